/** What the version history still has after weeks of edits, at its bounds, and after an erasure. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test, vi } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { LocalGroup } from '../../../src/host/local-group.ts';
import { defineMachine } from '../../../src/index.ts';
import { SeededIdentities } from '../../../toolkit/testing/virtual/seeded-identities.ts';
import { VirtualCluster } from '../../../toolkit/testing/virtual/virtual-cluster.ts';
import { cases } from '../../cases.ts';
import { dayMs, type Edit, keep, notes, openNotes, type Page, rules, statesOf } from './notes.ts';

const shout = (state: string[]): string[] => state.map((note) => note.toUpperCase());
const upgraded = defineMachine({ ...rules, version: 2, previous: notes, migrate: shout });
const edited = defineMachine({ ...rules, apply: (state: string[], edit: Edit) => rules.apply(shout(state), edit) });

const damages = ['an emptying', 'a slow emptying', 'an upgrade', 'a replay that differs'] as const;
const runs = damages.flatMap((damage) => Array.from({ length: cases(4) }, (_, i) => [damage, i + 1] as const));

test.each(runs)('K19 the last state before %s outlasts random edits, seed %i', async (damage, seed) => {
  vi.spyOn(console, 'warn').mockReturnValue();
  const random = seededRandom(seed);
  const { cluster, a } = await openNotes({ seed });
  const committed: string[] = [];
  const newNote = (): string => `note ${1000 + committed.length}`;
  async function commit(edit: Edit): Promise<void> {
    await keep(a, edit);
    committed.push(String(a.group.state));
  }
  async function work(edits: number): Promise<void> {
    for (let i = 0; i < edits; i++) {
      const { state } = a.group;
      await commit(random.below(3) === 0 ? state.slice(1) : newNote());
      await a.jumpClock(random.below(12) === 0 ? dayMs : random.below(600_000));
      if (random.below(30) !== 0) continue;
      await (random.below(2) === 0 ? a.crash() : a.close());
      await a.reopen();
    }
  }

  await commit(Array.from({ length: 30 }, (_, i) => `first ${i}`));
  await work(30 + random.below(30));
  // The good state is no peak, and lasts only a moment.
  await commit(a.group.state.slice(2));
  await commit(newNote());
  const good = String(a.group.state);
  if (damage === 'an emptying') await commit([]);
  else if (damage === 'a slow emptying') while (a.group.state.length > 0) await commit(a.group.state.slice(1));
  else await a.reload({ machine: damage === 'an upgrade' ? upgraded : edited });
  if (damage === 'an upgrade') await cluster.wait(a.group.upgrade());
  if (damage === 'a replay that differs') await cluster.wait(a.group.acceptReplay());
  committed.push(String(a.group.state));
  await work(100);

  const kept = (await statesOf(a.group, 'readRaw')).map(String);
  expect(kept).toHaveLength(50);
  expect(kept).toContain(good);
  expect(kept.at(-1)).toBe(committed.at(-1));
  let position = -1;
  for (const state of kept) {
    position = committed.indexOf(state, position + 1);
    expect(position, 'each state was committed, in this order').not.toBe(-1);
  }
});

test('K19 regular edits of the same size leave states of every day', async () => {
  const { a } = await openNotes();
  for (let hour = 100; hour < 268; hour++) {
    await keep(a, [String(hour)]);
    await a.jumpClock(dayMs / 24);
  }
  const hours = (await statesOf(a.group)).map(Number);
  expect(new Set(hours.map((hour) => Math.floor((hour - 100) / 24))).size).toBe(7);
  expect(hours.slice(-3)).toEqual([265, 266, 267]);
});

test('K19 large states stay within 8 MiB, and the one before a loss is among them', async () => {
  const { a } = await openNotes();
  const fill = async (): Promise<void> => {
    for (let i = 0; i < 4; i++) await a.propose(randomBytes(750_000).toString('base64'));
  };
  await fill();
  const good = a.group.state;
  await keep(a, []);
  await fill();
  await keep(a, 'a', 'b');
  const kept = (await statesOf(a.group)) as string[][];
  expect(kept.map(({ length }) => length)).toEqual([4, 0, 6]);
  expect(String(kept[0]) === String(good)).toBe(true);
});

/** Counts on the disk, because `list` also hides states that should have been deleted. */
async function countStored({ group }: Page): Promise<number> {
  const { owner } = group.control;
  const history = owner instanceof LocalGroup && owner.platform.database.history;
  return typeof history === 'function' ? (await history(group.id).list()).length : expect.fail();
}

test.each([true, false])('K21 an erasure deletes earlier states, online or away, with history: %s', async (history) => {
  const machine = defineMachine({ ...rules, may: 'editor' });
  // Unlike `openCluster`, the constructor does not copy the options, so that a later page can have others.
  const options = { machine, members: 2, server: true, history: true };
  const cluster = new VirtualCluster(options, await SeededIdentities.open(1));
  onTestFinished(() => cluster.close());
  await cluster.begin();
  const [online = expect.fail(), away = expect.fail()] = cluster.members;
  for (const page of cluster.members) await keep(page, 'secret');
  await away.close();
  options.history = history;
  await online.reload();
  expect(await countStored(online)).toBeGreaterThan(0);
  await cluster.server.run(async (flotilla) => {
    await using group = await flotilla.open({ name: 'test', machine });
    for (const edit of ['late secret', ['x']]) await group.propose(edit);
    await group.users.erase('eve');
  });
  await away.reopen();
  await cluster.untilConverged();
  await cluster.advance(3000);
  for (const page of cluster.members) expect(await countStored(page)).toBe(history ? 1 : 0);

  options.history = true;
  await away.reload();
  await keep(away, 'y');
  await away.reload();
  expect(await statesOf(away.group)).toEqual([['x'], ['x', 'y']]);
});
