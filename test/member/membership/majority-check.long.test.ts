/** V12: the autopilot changes the voters only on fresh evidence, through `flotilla/testing`. */
import { assert, describe, expect, onTestFinished, test } from 'vitest';
import { counter } from '../../../src/machines/counter.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';

async function meet(members: number) {
  const cluster = await openCluster({ machine: counter(), members, seed: 1 });
  onTestFinished(() => cluster.close());
  const leader = await cluster.untilLeader();
  const voters = () => leader.group.members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  const others = cluster.members.filter((member) => member !== leader);
  const [silent, reloading] = others.filter(({ group }) => voters().includes(group.memberId));
  assert(silent && reloading);
  return { cluster, leader, others, silent, reloading, voters };
}

describe.each(['freeze', 'crash', 'offline'] as const)('V12 after the fault "%s" of one of three voters', (fault) => {
  test.each([20, 500])('the reload of another %i ms later does not stop the group', async (gapMs) => {
    const { cluster, leader, silent, reloading } = await meet(3);
    await silent[fault]();
    await cluster.advance(gapMs);
    await reloading.reload();
    expect(await leader.propose({ add: 1 })).toBe(1);
  });
});

test('V12 the responses that confirmed a demotion do not confirm the same demotion later', async () => {
  const { cluster, leader, silent, reloading, voters } = await meet(3);
  await reloading.reload();
  await cluster.advance(4000);
  expect(voters()).toHaveLength(3);
  await silent.freeze();
  await reloading.reload();
  expect(await leader.propose({ add: 1 })).toBe(1);
});

test('V12 a learner that has just frozen gets no vote', async () => {
  const { cluster, others, reloading, voters } = await meet(4);
  await cluster.advance(3000);
  await others.find(({ group }) => !voters().includes(group.memberId))?.freeze();
  await reloading.close();
  await cluster.advance(500);
  expect(voters()).toHaveLength(2);
});
