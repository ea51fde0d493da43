/** Members come and go in virtual time, while a client writes. Real tabs do the same in `e2e/lives.spec.ts`. */
import { expect, test } from 'vitest';
import { registers } from '../../../toolkit/simulation/clients/register-machine.ts';
import { playTurnover } from '../../../toolkit/testing/turnover.ts';
import { openCluster } from '../../../toolkit/testing/virtual/virtual-cluster.ts';

test('members close in any order, down to one, and come back: a client writes throughout, and no write is lost', async () => {
  const cluster = await openCluster({ machine: registers, members: 2 });
  const pace = { now: () => cluster.now(), pause: (milliseconds: number) => cluster.advance(milliseconds) };
  const options = { seed: 1, members: 6, durationMs: 15_000, thinkMs: 100, pace };
  const report = await playTurnover(cluster, options);
  expect(report.alone).toBeGreaterThan(0);
  // Far below an election timeout: leaders hand over when they close.
  expect(report.longestPauseMs).toBeLessThan(500);
});

test('the 33rd visitor and later ones see the state, write and read', async () => {
  const cluster = await openCluster({ machine: registers, members: 2 });
  const [creator] = cluster.members;
  await creator?.propose({ id: 1, key: 'x', input: { operation: 'put', value: 'seen' } });
  while (cluster.members.length < 32) await cluster.join();
  for (const id of [33, 34]) {
    const visitor = await cluster.join();
    expect((await visitor.read()).values.x).toBe('seen');
    await visitor.propose({ id, key: `visitor ${id}`, input: { operation: 'put', value: id } });
    await cluster.untilConverged();
    expect((await creator?.state())?.values[`visitor ${id}`]).toBe(id);
  }
});
