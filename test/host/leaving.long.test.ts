/** The group stays available when members leave, for every size down to one member. */
import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { cases } from '../cases.ts';
import { hostId, type List, list, signalingUrl, Tabs } from './tabs.ts';

const options = { autopilot: { votersOfTwo: 2 } } as const;

/** Creates a group of `count` tabs. With two tabs, both are voters. */
async function gather(tabs: Tabs, count: number): Promise<{ hosts: Host[]; groups: List[] }> {
  const hosts = Array.from({ length: count }, (_, i) => tabs.open(i));
  const [first, ...others] = hosts;
  if (first === undefined) throw new Error('no host');
  const created = await tabs.opened(first.create(list, signalingUrl, options));
  const joining = others.map((host) => host.join(list, decodeInvite(created.invite), options));
  const groups = [created, ...(await tabs.opened(Promise.all(joining)))];
  const voters = count === 4 ? 3 : count;
  const isComplete = ({ members }: List): boolean =>
    members.list.length === count && members.list.filter(({ kind }) => kind === 'voter').length === voters;
  await tabs.until(() => groups.every(isComplete), 'all to know the members');
  return { hosts, groups };
}

function split(groups: readonly List[]): { leader: List; others: List[] } {
  const leader = groups.find((group) => group.status().member.role === 'leader');
  if (leader === undefined) throw new Error('no leader');
  return { leader, others: groups.filter((group) => group !== leader) };
}

test('W4 when the leader of two voters closes the group but not its tab, the other voter can still commit', async () => {
  const tabs = new Tabs();
  const { groups } = await gather(tabs, 2);
  const { leader, others } = split(groups);
  await tabs.until(() => leader.status().member.votersToSpare === 1, 'a vote to leave');
  leader.close();
  expect(await tabs.outcome(others[0]?.propose('after') ?? Promise.reject(new Error('no group')))).toBe(1);
});

test('W4 when the leader of two voters calls host.leave() without closing, the other voter can still commit', async () => {
  const tabs = new Tabs();
  const { hosts, groups } = await gather(tabs, 2);
  const { leader, others } = split(groups);
  await tabs.until(() => leader.status().member.votersToSpare === 1, 'a vote to leave');
  const host = hosts[groups.indexOf(leader)];
  host?.leave();
  host?.leave();
  expect(await tabs.outcome(others[0]?.propose('after') ?? Promise.reject(new Error('no group')))).toBe(1);
  host?.close();
  expect(leader.status().stopped?.code).toBe('CLOSED');
});

describe('with a 20 ms round trip, the group stays available after closing', () => {
  /**
   * Closes `closing` of `count` hosts, with the leader first or last in order, and checks that the last host can
   * commit.
   */
  async function closeAll(count: number, closing: number, gapMs: number, isLeaderFirst: boolean): Promise<void> {
    const tabs = new Tabs();
    tabs.delayMs = 10;
    const { hosts, groups } = await tabs.gather(count);
    await tabs.outcome(groups[0]?.propose('before') ?? Promise.reject(new Error('no group')));
    const { leader } = split(groups);
    const others = hosts.filter((_, i) => groups[i] !== leader);
    const leading = hosts.filter((_, i) => groups[i] === leader);
    const order = isLeaderFirst ? [...leading, ...others] : [...others, ...leading];
    for (const host of order.slice(0, closing)) {
      host.close();
      const next = tabs.clock.now() + gapMs;
      await tabs.until(() => tabs.clock.now() >= next, 'the next one to close');
    }
    const last = groups[hosts.indexOf(order.at(-1) ?? tabs.open(0))];
    expect(await tabs.outcome(last?.propose('after') ?? Promise.reject(new Error('no group')))).toBe(2);
    expect(last?.state).toEqual(['before', 'after']);
  }

  test.each([true, false])('two of five tabs at the same time (leader first: %s)', (isLeaderFirst) =>
    closeAll(5, 2, 0, isLeaderFirst),
  );

  test.each([true, false])('four of five tabs, one every 300 ms (leader first: %s)', (isLeaderFirst) =>
    closeAll(5, 4, 300, isLeaderFirst),
  );
});

describe('one of two voters leaves just before a third member joins', () => {
  /**
   * Closes one voter after `milliseconds`, or earlier when the third member has the kind `place`, and checks that the
   * group can commit. Returns the milliseconds that passed until the voter closed.
   */
  async function leaveAfter(milliseconds: number, place: 'learner' | 'voter', isLeader: boolean): Promise<number> {
    const tabs = new Tabs();
    const { hosts, groups } = await gather(tabs, 2);
    tabs.delayMs = 10;
    const { leader, others } = split(groups);
    const [follower] = others;
    if (follower === undefined) throw new Error('no group');
    const [leaving, staying] = isLeader ? [leader, follower] : [follower, leader];
    const joined = tabs.opened(tabs.open(2).join(list, decodeInvite(leader.invite), options));
    const start = tabs.clock.now();
    const sinceStart = (): number => tabs.clock.now() - start;
    const isThere = (): boolean => leader.members.list[2]?.kind === place;
    await tabs.until(() => isThere() || sinceStart() >= milliseconds, 'the moment to leave', 1);
    const left = sinceStart();
    hosts[groups.indexOf(leaving)]?.close();
    expect(await tabs.outcome(staying.propose('after'))).toBe(1);
    const third = await joined;
    await tabs.until(() => third.state.length === 1, 'the third to have the state');
    return left;
  }

  test.each([
    ['the leader', 'learner'],
    ['the leader', 'voter'],
    ['the follower', 'learner'],
    ['the follower', 'voter'],
  ] as const)('W2 W4 the group can commit if %s leaves while the third member is becoming a %s', async (who, place) => {
    const isLeader = who === 'the leader';
    const there = await leaveAfter(Number.POSITIVE_INFINITY, place, isLeader);
    for (let i = cases(12); i > 0; i--) await leaveAfter(there - (60 * i) / cases(12), place, isLeader);
  });
});

describe('a leader that is removed', () => {
  test.each([2, 3, 4, 5])('M11 M20 stops, and the rest of a group of %i can still commit', async (count) => {
    const tabs = new Tabs();
    const { leader, others } = split((await gather(tabs, count)).groups);
    await tabs.outcome(leader.propose('before'));
    // The commit notification takes longer to arrive than the removed tab would wait.
    tabs.delayMs = 40;
    await tabs.outcome(leader.members.remove(leader.memberId));
    await tabs.until(() => leader.status().stopped?.code === 'REMOVED', 'its end');
    const [other] = others;
    expect(await tabs.outcome(other?.propose('after') ?? Promise.reject(new Error('nobody is left')))).toBe(2);
    expect(other?.members.list).toHaveLength(count - 1);
  });

  test('M20 keeps running until the only other member, which reloads meanwhile, learns that the removal is committed', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await gather(tabs, 2);
    const { leader, others } = split(groups);
    const [other] = others;
    const number = groups.findIndex((group) => group === other);
    await tabs.outcome(leader.propose('precious'));
    tabs.delayMs = 40;
    const removal = leader.members.remove(leader.memberId);
    await tabs.until(() => leader.members.list.length === 1, 'the leader to have applied its removal', 1);
    expect(other?.members.list).toHaveLength(2);
    hosts[number]?.close();
    await tabs.outcome(removal);
    await tabs.pass(30_000);
    expect(leader.status().stopped).toBeNull();

    const [record] = (await tabs.databases[number]?.groups()) ?? [];
    if (record === undefined) throw new Error('nothing is stored');
    const again = await tabs.opened(tabs.open(number).open(list, record, options));
    expect(await tabs.outcome(again.propose('after'))).toBe(2);
    await tabs.until(() => leader.status().stopped?.code === 'REMOVED', 'its end');
    expect(again.state).toEqual(['precious', 'after']);
  });
});

test('M20 a removed member that misses the reports of voters, which are removed in turn, is disconnected and stops', async () => {
  const tabs = new Tabs();
  const connect = tabs.network.connector.bind(tabs.network);
  tabs.network.connector = (host) => (received) =>
    connect(host)((link, frame, lane) => {
      const isLost = host === hostId(4) && link.peer !== hostId(0) && link.decode(frame)?.message.kind === 'Report';
      if (!isLost) received(link, frame, lane);
    });
  const { groups } = await tabs.gather(5, { autopilot: false });
  const { leader, others } = split(groups);
  expect(leader).toBe(groups[0]);
  for (const { memberId } of others.toReversed()) await tabs.outcome(leader.members.remove(memberId));
  expect(groups[4]?.status().stopped).toBeNull();
  await tabs.until(() => groups[4]?.status().stopped?.code === 'REMOVED', 'the removed member to stop');
});
