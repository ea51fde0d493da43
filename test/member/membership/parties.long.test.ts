/**
 * V13 to V15: phones, first-time visitors and guests, through `flotilla/testing`.
 *
 * @module-tag full
 */
import { assert, expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import { openCluster, type VirtualClusterOptions } from '../../../toolkit/testing/index.ts';
import { fullTier } from '../../cases.ts';

const rules = { name: 'count', initial: 0, apply: (n: number, _: null) => ({ state: n + 1, result: n + 1 }) };
const machine = defineMachine(rules);
const dayMs = 24 * 3_600_000;

async function meet(members: number, more: Partial<VirtualClusterOptions<number, null, number>> = {}) {
  const cluster = await openCluster({ machine, members, seed: 1, ...more });
  onTestFinished(() => cluster.close());
  const page = (name: string) => cluster.members.find((member) => member.name === name) ?? expect.fail(name);
  /** Returns the names of the open pages that vote. */
  const voters = (): string =>
    cluster.members
      .filter(({ isAwake }) => isAwake)
      .filter(({ group }) => group.members.list.some(({ id, kind }) => id === group.memberId && kind === 'voter'))
      .map(({ name }) => name)
      .join('');
  const leave = async (names: string): Promise<void> => {
    for (const name of names) {
      await page(name).close();
      await cluster.advance(500);
    }
  };
  const arrive = async (names: string): Promise<void> => {
    for (const name of names) await page(name).reopen();
  };
  return { cluster, page, voters, leave, arrive };
}

test.each([2, 3, 4])('V13 the leader of %i phones is locked, and the others write without a timeout', async (count) => {
  const { cluster, page } = await meet(count, { phones: ['a', 'b', 'c', 'd'] });
  expect(await cluster.untilLeader()).toBe(page('a'));
  await page('a').hide();
  await cluster.advance(500);
  expect(page('a').group.status().member.role).toBe('follower');
  await page('a').freeze();
  // The leader of two voters first notices the silence of the other (W1).
  expect(await page('b').propose(null, { timeoutMs: count === 2 ? 3000 : 100 })).toBe(1);
});

test.each([
  ['busy', 0],
  ['resting', 70_000],
])('V13 a laptop in a %s group continues when all four phones are locked', async (_, idleMs) => {
  const { cluster, page, voters } = await meet(5, { phones: ['a', 'b', 'c', 'd'] });
  await cluster.advance(idleMs);
  for (const name of 'abcd') await page(name).hide();
  await cluster.advance(500);
  expect(voters()).toMatch(/^.e$/);
  for (const name of 'abcd') await page(name).freeze();
  expect(await page('e').propose(null, { timeoutMs: 5000 })).toBe(1);
});

test('V13 hidden phones continue when the laptop leaves, and vote again once they are visible', async () => {
  const { cluster, page, voters, leave } = await meet(4, { phones: ['b', 'c', 'd'] });
  for (const name of 'bcd') await page(name).hide();
  await cluster.advance(5000);
  await leave('a');
  expect(await page('b').propose(null)).toBe(1);
  await cluster.heal();
  await cluster.advance(5000);
  expect(voters()).toContain('bcd');
});

test('V13 a phone hands over the leadership each time that it is hidden', async () => {
  const { cluster, page } = await meet(2, { phones: ['a', 'b'] });
  for (const name of 'abab') {
    const hidden = await page(name).hide();
    await cluster.advance(500);
    expect(await cluster.untilLeader()).not.toBe(page(name));
    await hidden.undo();
    await cluster.advance(500);
  }
});

test('V13 a hidden phone does not offer the leadership to a halted page', async () => {
  const next = defineMachine({ ...rules, version: 2, previous: machine, migrate: (n: number) => n });
  const { cluster, page } = await meet(3, { machines: [next, next, machine], phones: ['a', 'b'] });
  await page('a').propose(null);
  await page('b').hide();
  await cluster.advance(500);
  await page('a').hide();
  await cluster.advance(500);
  expect(await page('a').propose(null, { timeoutMs: 300 })).toBe(2);
});

test('V13 with an explicit `hiddenMs`, a hidden phone keeps its vote and the leadership', async () => {
  const { cluster, page, voters } = await meet(3, { phones: ['a', 'b'], voterPolicy: { hiddenMs: 60_000 } });
  for (const name of 'ab') await page(name).hide();
  await cluster.advance(3000);
  expect([voters(), (await cluster.untilLeader()).name]).toEqual(['abc', 'a']);
});

test.each([
  [5, 'abcfghde', 'abc'],
  [3, 'abdefc', 'ab'],
])(
  'V14 three visitors of its second meeting take no vote from a team of %i',
  fullTier,
  async (size, leaving, returning) => {
    const { cluster, page, leave, arrive } = await meet(size, { autopilot: { minVoters: size } });
    const team = 'abcde'.slice(0, size);
    await leave(team);
    for (const name of team) await page(name).jumpClock(dayMs);
    await arrive(team);
    for (let i = 0; i < 3; i++) await cluster.join();
    await cluster.advance(3000);
    await leave(leaving);
    await arrive(returning);
    expect(await page('a').propose(null)).toBe(1);
  },
);

test.each([
  ['invites', machine],
  ['access control', defineMachine({ ...rules, may: 'editor' })],
])('V15 with %s, a guest writes without a vote, and waits once the voters have left', async (_, given) => {
  const { cluster, page, voters, leave, arrive } = await meet(1, { machine: given });
  const guest = await cluster.join({ guest: true });
  expect([await guest.propose(null), page('a').group.status().member.autopilot?.lastChange]).toEqual([1, null]);
  await guest.reload();
  await cluster.advance(5000);
  expect(voters()).toBe('a');
  await leave('a');
  const waiting = guest.group.propose(null, { timeoutMs: Infinity });
  await cluster.advance(5000);
  expect(guest.group.status().cause).toMatchObject({ kind: 'no-quorum', needed: 1 });
  await arrive('a');
  expect(await cluster.wait(waiting)).toBe(2);
});

test('V15 the only voter that returns as a guest hands its vote to the next member', async () => {
  const { cluster, voters } = await meet(1);
  const [first] = cluster.members;
  assert(first);
  await first.reload({ guest: true });
  expect(await first.propose(null)).toBe(1);
  await cluster.join();
  await cluster.advance(3000);
  expect([voters(), await first.propose(null)]).toEqual(['b', 2]);
});
