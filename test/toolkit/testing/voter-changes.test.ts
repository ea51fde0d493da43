/** Tests how `untilConverged` waits for a change of voters. */
import { assert, describe, expect, test } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import { openCluster, registers, restore } from '../../../toolkit/testing/index.ts';
import { threeOf } from './members.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (n: number, _: null) => ({ state: n + 1, result: n + 1 }),
});

test.each([3, 4, 5])('the last of %i members can write after the others have closed in turn', async (members) => {
  const group = await openCluster({ machine, members, seed: 1 });
  const leader = await group.untilLeader();
  await leader.propose(null);
  await group.untilConverged();
  const start = group.now();
  for (const follower of group.members.filter((member) => member !== leader)) {
    await follower.close();
    await group.untilConverged();
  }
  expect(group.now() - start).toBeLessThan(2000);
  expect(await leader.propose(null)).toBe(2);
});

test.each([
  ['unconfirmed', 100],
  ['uncommitted', 450],
])('resolves at its timeout if the change is still %s', async (_, timeoutMs) => {
  const group = await openCluster({ machine, seed: 1 });
  const [a, b, c] = threeOf(group);
  await group.untilConverged();
  await group.slow(a, b, 200);
  await c.close();
  await group.until('a change is due', ({ member }) => member.autopilot?.isChangeDue === true, [a]);
  const start = group.now();
  await group.untilConverged({ timeoutMs });
  expect(group.now() - start).toBeGreaterThanOrEqual(timeoutMs);
  expect(group.now() - start).toBeLessThan(timeoutMs + 50);
});

test('`restore` does not wait for a due change, which would alter the seeds of chaos runs', async () => {
  const group = await openCluster({ machine: registers, seed: 1 });
  const [a, , c] = threeOf(group);
  await group.untilConverged();
  await c.close();
  await group.untilConverged();
  await c.reopen();
  await group.until('a change is due', ({ member }) => member.autopilot?.isChangeDue === true, [a]);
  await restore(group);
  expect((await a.status()).member.autopilot?.isChangeDue).toBe(true);
});

describe('with `minVoters: 3`, a closed follower keeps its vote after `untilConverged`', () => {
  async function withClosedFollower() {
    const group = await openCluster({ machine, seed: 1, voterPolicy: { minVoters: 3 } });
    const leader = await group.untilLeader();
    const [closed, other] = group.members.filter((member) => member !== leader);
    assert(closed && other);
    await leader.propose(null);
    await closed.close();
    await group.untilConverged();
    return { leader, closed, other };
  }

  test('so the leader cannot write alone', async () => {
    const { leader, other } = await withClosedFollower();
    await other.close();
    await expect(leader.propose(null)).rejects.toMatchObject({ code: 'TIMEOUT' });
  });

  test('so it can return and write with the other follower after the leader has crashed', async () => {
    const { leader, closed, other } = await withClosedFollower();
    await leader.crash();
    await closed.reopen();
    expect(await other.propose(null)).toBe(2);
  });
});
