/** V12: the voters change only on fresh evidence, through `flotilla/testing`. */
import { assert, describe, expect, onTestFinished, test } from 'vitest';
import type { CallOptions } from '../../../src/group/calls.ts';
import { counter } from '../../../src/machines/counter.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';

async function meet(members: number, options: { autopilot?: { minVoters: number } } = {}) {
  const cluster = await openCluster({ machine: counter(), members, seed: 1, ...options });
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

describe.each(['freeze', 'crash'] as const)('V12 a request after the fault "%s" of one of three voters', (fault) => {
  test.each(['remove', 'ban', 'demote'] as const)(
    'to %s another waits until the silent one is demoted',
    async (call) => {
      const { cluster, leader, silent, reloading } = await meet(3);
      const { members } = leader.group;
      const { memberId: id } = reloading.group;
      await silent[fault]();
      await cluster.advance(500);
      await cluster.wait(call === 'demote' ? members.demote(id) : members.remove(id, { ban: call === 'ban' }));
      expect(await leader.propose({ add: 1 })).toBe(1);
    },
  );

  test('is not done while `minVoters` keeps the silent one, whoever asks', async () => {
    const { cluster, leader, silent, reloading, voters } = await meet(3, { autopilot: { minVoters: 3 } });
    const { memberId: silentId } = silent.group;
    await silent[fault]();
    for (const { group } of [leader, reloading]) {
      for (const { group: leaving } of [leader, reloading]) {
        const removal = cluster.wait(group.members.remove(leaving.memberId, { timeoutMs: 3000 }));
        // A follower's last attempt may still be on its way.
        const error = group === leader.group ? { code: 'NOT_CAUGHT_UP', outcome: 'not-done' } : { name: 'RaftError' };
        await expect(removal).rejects.toMatchObject(error);
      }
    }
    expect(voters()).toHaveLength(3);
    expect(await leader.propose({ add: 1 })).toBe(1);
    await cluster.wait(leader.group.members.remove(silentId));
    expect(await leader.propose({ add: 1 })).toBe(2);
  });
});

test('V12 a request does not promote a learner that has just frozen, but removes it', async () => {
  const { cluster, leader, others, voters } = await meet(4);
  const { members } = leader.group;
  const learner = others.find(({ group }) => !voters().includes(group.memberId));
  assert(learner);
  const { memberId: id } = learner.group;
  await learner.freeze();
  await expect(cluster.wait(members.promote(id, { timeoutMs: 1000 }))).rejects.toMatchObject({ code: 'NOT_CAUGHT_UP' });
  await cluster.wait(members.remove(id, { timeoutMs: 1000 }));
});

test('V12 requests for different changes do not keep each other waiting', async () => {
  const { cluster, leader, silent, reloading } = await meet(3);
  await cluster.advance(600_000);
  const removals = [silent, reloading].map(({ group }) =>
    leader.group.members.remove(group.memberId, { timeoutMs: 2000 }),
  );
  await cluster.wait(Promise.all(removals));
  expect(leader.group.members.list).toHaveLength(1);
});

test('V12 the responses to an abandoned request do not confirm a later one', async () => {
  const { cluster, leader, silent, reloading } = await meet(3, { autopilot: { minVoters: 3 } });
  const remove = (options: CallOptions) => leader.group.members.remove(reloading.group.memberId, options);
  const abandon = new AbortController();
  const first = remove({ signal: abandon.signal }).catch((error: unknown) => error);
  await cluster.advance(20);
  abandon.abort();
  expect(await first).toMatchObject({ outcome: 'not-done' });
  await cluster.advance(10_000);
  await silent.freeze();
  await expect(cluster.wait(remove({ timeoutMs: 1000 }))).rejects.toMatchObject({ outcome: 'not-done' });
});
