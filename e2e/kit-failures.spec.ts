/** Tests what `flotilla/playwright` reports about members that disagree, and how it transfers tables. */
import assert from 'node:assert';
import * as library from '../src/index.ts';
import type { Enter } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

declare const flotilla: typeof library;

const { Table } = library;

/** Gives the cluster its types. The pages define the machine that runs. */
const types = library.defineMachine({
  name: 'rows',
  initial: {},
  apply: (state, result: unknown) => ({ state, result }),
});

/** Opens a group whose reducer stores each command in a table, and the time instead of the command `now`. */
const enter: Enter = (page, address) =>
  page.evaluate(async ({ signaling, invite }) => {
    const machine = flotilla.defineMachine({
      name: 'rows',
      initial: { rows: new flotilla.Table<number, unknown>() },
      pinned: false,
      apply: (state, command: unknown) => {
        const rows = state.rows.set(state.rows.size, command === 'now' ? Date.now() + Math.random() : command);
        return { state: { rows }, result: rows };
      },
    });
    // In a sealed group, the other page would take the author's state, and both would agree.
    Object.assign(machine, { sealedOptionsOf: undefined });
    const options = { machine, iceServers: [] };
    await (invite === null
      ? flotilla.createGroup({ ...options, signaling })
      : flotilla.joinGroup({ ...options, invite }));
  }, address);

test('tables travel to and from pages, and `toAgree` explains an unpinned reducer that reads the clock', async ({
  cluster,
  harness,
}) => {
  const group = await cluster({ machine: types, members: 2, url: `${harness}library.html?%7B%7D`, enter });
  const [a, b] = group.members;
  const command = { seats: new Table([['A1', new Date(1)]]) };
  const rows = new Table([[0, command]]);
  expect(await a.propose(command)).toStrictEqual(rows);
  assert.deepStrictEqual(await b.read(), { rows });
  expect(await b.state()).toEqual({ rows });
  expect(await b.state()).not.toEqual({ rows: new Table([[0, { seats: new Table() }]]) });
  expect(await b.evaluate((_, given) => given.set('A2', new Date(2)), command.seats)).toHaveProperty('size', 2);
  await expect(group).toAgree();

  // A member whose first comparison fails repairs itself, and then needs a second command to halt.
  await expect(async () => {
    await a.propose('now');
    await expect(expect(group).toAgree()).rejects.toThrow(
      /a b cannot agree[^]*halted with DIVERGED[^]*state\.rows\.get\(\d\)[^]*reads the clock/,
    );
  }).toPass();
});
