/** Calls of replicas without a link to the leader, on links with a long delay (Q11, F8). */
import { expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { fullTier } from '../cases.ts';

/** With `due`, a tab's first command waits for a read (C13). */
const machine = defineMachine<number, number, null>({
  name: 'sum',
  initial: 0,
  apply: (state, amount) => ({ state: state + amount, result: null }),
  due: () => null,
});

const patiently = { timeoutMs: 90_000 };

test.each([
  ['a second tab', 300],
  ['a second tab', 3600],
  ['a relayed member', 200],
  ['a relayed member', 3600],
])('%s reads and writes at a delay of %i ms', { timeout: 30_000 }, async (who, delayMs) => {
  const tabs = who === 'a second tab' ? 2 : 1;
  const cluster = await openCluster({ machine, members: 2 + tabs, tabs });
  onTestFinished(() => cluster.close());
  const leader = await cluster.untilLeader();
  await leader.propose(1);
  const caller = cluster.members.findLast((member) => member !== leader) ?? expect.fail();
  // The delays add up. A sudden long one would close the links.
  for (const share of [0.25, 0.25, 0.5]) {
    for (const [i, one] of cluster.members.entries()) {
      const ofEarlierBrowsers = cluster.members.slice(0, i - (i % tabs));
      for (const other of ofEarlierBrowsers) await cluster.slow(one, other, share * delayMs);
    }
    await cluster.advance(10_000);
  }
  await cluster.cut(leader, caller);
  await cluster.cut(caller, leader);
  await caller.reload();
  await caller.propose(2, patiently);
  const read = caller.read(patiently);
  await cluster.advance(5000);
  expect(caller.group.status().cause ?? null).toEqual(
    delayMs > 1000 ? { kind: 'stalled', reason: 'replication' } : null,
  );
  await read;
  expect(caller.group.state).toBe(3);
  expect(caller.group.status().noLeader).toBeNull();
});

test(
  'a server admits a newcomer although its other voter responds late',
  { ...fullTier, timeout: 30_000 },
  async () => {
    const cluster = await openCluster({ machine, members: 1, server: true });
    onTestFinished(() => cluster.close());
    const voter = cluster.members[0] ?? expect.fail();
    await voter.propose(1);
    await cluster.advance(10_000);
    for (const delayMs of [200, 350, 550, 1100]) {
      await cluster.slow(cluster.server, voter, delayMs);
      await cluster.advance(10_000);
    }
    const newcomer = await cluster.join();
    expect(await newcomer.read(patiently)).toBe(1);
  },
);
