/**
 * `runChaos`, `checkMachineHistory` and the virtual server in groups whose followers commit before their leader.
 *
 * @module-tag full
 */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import { checkMachineHistory, type CommandSource, openCluster, runChaos } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';
import { EarlyCommits } from '../../early-commits.ts';
import { list } from '../../host/tabs.ts';

const machine = defineMachine({
  name: 'sum',
  initial: 0,
  apply: (sum: number, added: number) => ({ state: sum + added, result: sum }),
});
const chaos = { machine, command: ({ id }: CommandSource<number>) => id, durationMs: 20_000, print: () => undefined };

test.each(
  someOf([
    { members: 2, seed: 1 },
    { members: 3, seed: 2 },
    { members: 4, seed: 3 },
    { members: 6, tabs: 2, seed: 4 },
    { members: 3, server: true, seed: 5 },
  ]),
)('the history is linearizable, and its log has no gap: %o', async (options) => {
  const early = new EarlyCommits();
  const group = await openCluster({ ...options, machine, earlyCommit: true, trace: early.observe });
  onTestFinished(() => group.close());
  const { history } = await runChaos(group, { ...chaos, seed: options.seed });
  const { verdict, explanation } = checkMachineHistory(history);
  expect(verdict, explanation).toBe('linearizable');
  expect(history.log.filter(({ kind }) => kind === 'gap')).toEqual([]);
  expect(early.count).toBeGreaterThan(20);
});

test('with a server, each page commits early, and the backend reads the command', async () => {
  const early = new EarlyCommits();
  const group = await openCluster({ machine: list, server: true, earlyCommit: true, trace: early.observe });
  onTestFinished(() => group.close());
  const delayMs = 40;
  await group.advance(10_000);
  const backend = await group.server.run((flotilla) => flotilla.open({ name: 'test', machine: list }));
  for (const member of group.members) await group.slow(member, group.server, delayMs);
  for (const member of group.members) {
    const start = group.now();
    await member.propose(member.name);
    expect(Math.round((group.now() - start) / (2 * delayMs))).toBe(1);
    expect((await group.wait(backend.read())).value.at(-1)).toBe(member.name);
    await group.untilConverged();
  }
  expect(early.count).toBeGreaterThan(0);
  backend.close();
});
