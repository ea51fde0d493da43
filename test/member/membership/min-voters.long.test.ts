/**
 * V9: meetings of browsers with `autopilot.minVoters`, through `flotilla/testing`.
 *
 * @module-tag full
 */
import { assert, expect, onTestFinished, test } from 'vitest';
import { defineMachine } from '../../../src/index.ts';
import { openCluster, type VirtualClusterOptions } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';

const rules = { name: 'count', initial: 0, apply: (n: number, _: null) => ({ state: n + 1, result: n + 1 }) };
const open = defineMachine(rules);
const controlled = defineMachine({ ...rules, may: 'editor' });

async function meet(
  members: number,
  minVoters: number,
  more: Partial<VirtualClusterOptions<number, null, number>> = {},
) {
  const cluster = await openCluster({ machine: open, members, autopilot: { minVoters }, ...more });
  onTestFinished(() => cluster.close());
  const [first] = cluster.members;
  assert(first);
  await first.propose(null);
  await cluster.advance(3000);
  const voters = (page = first) => page.group.members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  const leave = async (pages = cluster.members, gapMs = 200): Promise<void> => {
    for (const page of pages) {
      await page.close();
      await cluster.advance(gapMs);
    }
  };
  return { cluster, first, voters, leave };
}

const pairs = [0, 1, 2, 3, 4].flatMap((one, _, all) => all.filter((other) => other > one).map((other) => [one, other]));

test.each(
  someOf([
    ['invites', open],
    ['access control', controlled],
  ] as const),
)('V9 with %s, any three of five continue, meeting after meeting', async (_, machine) => {
  const { cluster, leave } = await meet(5, 5, { machine });
  await leave();
  for (const [meeting, absent] of pairs.entries()) {
    const present = cluster.members.filter((_page, i) => !absent.includes(i));
    for (const page of present) await page.reopen();
    expect(await present[0]?.propose(null, { timeoutMs: 30_000 })).toBe(meeting + 2);
    await cluster.advance(5000);
    await leave(present);
  }
});

test('V9 the command of a minority waits, and the cause says how many of whom are needed', async () => {
  const { cluster, first, leave } = await meet(5, 5);
  const absent = cluster.members.slice(2);
  const ids = absent.map(({ group }) => group.memberId).sort();
  await leave(absent);
  const waiting = first.group.propose(null, { timeoutMs: Infinity });
  await cluster.advance(10_000);
  expect(first.group.status().cause).toMatchObject({
    kind: 'no-quorum',
    needed: 1,
    missing: ids.map((id) => ({ id })),
  });
  await absent[1]?.reopen();
  expect(await cluster.wait(waiting)).toBe(2);
});

test.each([0, 2, 4, 8, 500])('V9 a replacement leaves three voters if all close after %d ms', async (afterMs) => {
  const { cluster, first, voters, leave } = await meet(4, 3);
  const leaver = cluster.members.findLast(({ group }) => voters().includes(group.memberId));
  assert(leaver);
  const { memberId } = leaver.group;
  const others = cluster.members.filter((page) => page !== leaver);
  const counts = [voters().length];
  first.group.on('status', ({ member }) => counts.push(member.members.filter(({ kind }) => kind === 'voter').length));
  await leave([leaver], afterMs);
  await leave(others, 0);
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(3);
  for (const page of others) await page.reopen();
  expect(await first.propose(null)).toBe(2);
  await cluster.advance(6000);
  expect(voters()).toHaveLength(3);
  expect(voters()).not.toContain(memberId);
});

test('V9 a group of two keeps both voters, and grows when a third browser arrives', async () => {
  const { cluster, first, voters, leave } = await meet(2, 3);
  await leave(cluster.members.slice(1), 5000);
  expect(voters()).toHaveLength(2);
  const third = await cluster.join();
  await cluster.advance(5000);
  expect([await third.propose(null), await first.propose(null), voters().length]).toEqual([2, 3, 3]);
});

test.each([
  [0, 4],
  [1, 4],
  [2, 3],
])('V9 a removal takes the vote while %d of five are absent, and leaves %d voters', async (absent, remaining) => {
  const { cluster, first, voters, leave } = await meet(5, 5, { machine: controlled });
  const { me, memberId } = cluster.members[1]?.group ?? {};
  assert(me);
  await leave(cluster.members.slice(5 - absent));
  await cluster.wait(first.group.users.remove(me.id));
  expect(await first.propose(null)).toBe(2);
  await cluster.advance(5000);
  expect(voters()).not.toContain(memberId);
  expect(voters()).toHaveLength(remaining);
});

test('V9 a group with a server ignores the option', async () => {
  const { cluster, first, voters, leave } = await meet(3, 3, { server: true });
  await leave(cluster.members.slice(1), 5000);
  expect([await first.propose(null), voters().length]).toEqual([2, 2]);
});

test('V9 no report has the option, and a cluster applies the rest of the policy', async () => {
  const { first, voters } = await meet(5, 3, { autopilot: { minVoters: 3, voters: 3 } });
  expect(voters()).toHaveLength(3);
  expect(JSON.stringify(first.group.status().member.members)).not.toContain('minVoters');
});

test.each([{ minVoters: 1 }, { minVoters: 4 }, { minVoters: 7 }, { minVoters: 5, voters: 3 }])(
  'refuses %o',
  async (autopilot) => {
    await expect(openCluster({ machine: open, autopilot })).rejects.toThrow(/autopilot\.minVoters/);
  },
);
