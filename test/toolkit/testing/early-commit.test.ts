/** The option `earlyCommit` of `openCluster`, and the cluster's waits while a follower is ahead of its leader. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { list } from '../../host/tabs.ts';
import { threeOf } from './members.ts';

type Options = Omit<Parameters<typeof openCluster>[0], 'machine'>;
type Lists = Awaited<ReturnType<typeof open>>;
type Member = Lists['members'][number];

const delayMs = 40;

async function open(options: Options) {
  const group = await openCluster({ machine: list, ...options });
  onTestFinished(() => group.close());
  return group;
}

/** Returns the round trips between browsers until `member` has its result. */
async function roundTripsOf(group: Lists, member: Member): Promise<number> {
  await member.propose('connected');
  await group.until('all vote', (status) => status.member.members.every(({ kind }) => kind === 'voter'));
  await group.untilConverged();
  for (const [i, one] of group.members.entries()) {
    for (const other of group.members.slice(i + 1)) await group.slow(one, other, delayMs);
  }
  const start = group.now();
  await member.propose('timed');
  const elapsedMs = group.now() - start;
  await group.heal();
  return Math.round(elapsedMs / (2 * delayMs));
}

test.each([
  [true, 1],
  [false, 2],
  [undefined, 1],
])('with `earlyCommit: %s`, a follower has its result in %i round trips', async (earlyCommit, roundTrips) => {
  const warn = vi.spyOn(console, 'warn');
  onTestFinished(() => warn.mockRestore());
  const group = await open({ earlyCommit });
  expect(await roundTripsOf(group, threeOf(group)[1])).toBe(roundTrips);
  expect(warn).not.toHaveBeenCalled();
});

/** Returns the round trips to the server until each member has its result. */
async function roundTripsToServer(group: Lists): Promise<number[]> {
  for (const member of group.members) await group.slow(member, group.server, delayMs);
  const trips: number[] = [];
  for (const member of group.members) {
    await group.advance(1000);
    const start = group.now();
    await member.propose('timed');
    trips.push(Math.round((group.now() - start) / (2 * delayMs)));
  }
  await group.heal();
  return trips;
}

test('R28 while a backend has the group open, only a page with `earlyCommit: true` commits early', async () => {
  const group = await open({ members: 2, server: { machines: () => undefined } });
  await group.join({ earlyCommit: true });
  await group.advance(60_000);
  expect(await roundTripsToServer(group)).toEqual([1, 1, 1]);
  const held = await group.server.run((flotilla) => flotilla.open({ name: 'test', machine: list }));
  expect(await roundTripsToServer(group)).toEqual([2, 2, 1]);
  held.close();
  await group.advance(60_000);
  expect(await roundTripsToServer(group)).toEqual([1, 1, 1]);
});

test("R28 a backend's `state` has a command when its page has the result", async () => {
  const group = await open({ members: 2, server: true });
  const held = await group.server.run((flotilla) => flotilla.open({ name: 'test', machine: list }));
  for (const member of group.members) await group.slow(member, group.server, delayMs);
  for (const [i, member] of [...group.members, ...group.members].entries()) {
    await member.propose(`item ${i}`);
    expect(held.state.at(-1)).toBe(`item ${i}`);
  }
});

test.each([true, false])("a member's own option overrides `earlyCommit: %s`, also after reloads", async (ofCluster) => {
  const group = await open({ members: 2, earlyCommit: ofCluster });
  await group.join({ earlyCommit: !ofCluster });
  const [, b, c] = threeOf(group);
  const [usual, opposite] = ofCluster ? [1, 2] : [2, 1];
  expect([await roundTripsOf(group, b), await roundTripsOf(group, c)]).toEqual([usual, opposite]);
  await b.reload({ earlyCommit: !ofCluster });
  await b.reload();
  expect(await roundTripsOf(group, b)).toBe(opposite);
});

test('a value that is no boolean is refused', async () => {
  const wrong = { earlyCommit: 'yes' as unknown as boolean };
  await expect(open(wrong)).rejects.toThrow('earlyCommit');
  await expect((await open({ members: 1 })).join(wrong)).rejects.toThrow('earlyCommit');
});

test('the second tab of a browser has its result in one round trip, also once it has taken over', async () => {
  const group = await open({ members: 6, tabs: 2 });
  const [primary = expect.fail(), second = expect.fail()] = group.members.slice(2);
  expect(await roundTripsOf(group, second)).toBe(1);
  await primary.close();
  expect(await roundTripsOf(group, second)).toBe(1);
});

test.each(['untilConverged', 'untilCommitted'] as const)('`%s` waits for a leader that is behind', async (wait) => {
  const group = await open({});
  const [a, b, c] = threeOf(group);
  for (const follower of [b, c]) await group.slow(a, follower, delayMs);
  await b.propose('early');
  expect(a.group.state).toEqual([]);
  await (wait === 'untilConverged' ? group.untilConverged() : group.untilCommitted(b.group.status().member.commit));
  expect(await a.state()).toEqual(['early']);
});

test('`untilConverged` fails while only the followers can know of a commit', async () => {
  const group = await open({});
  const [a, b, c] = threeOf(group);
  for (const follower of [b, c]) await group.cut(follower, a);
  a.group.propose('early').catch(() => undefined);
  await group.advance(delayMs);
  await expect(group.untilConverged({ timeoutMs: 200 })).rejects.toThrow('waiting until a b c agree');
  expect(group.members.map((member) => member.group.state)).toEqual([[], ['early'], ['early']]);
});
