/** `group.sinceLeaderContact()` and the log index of a proposed command. */
import { describe, expect, test, vi } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import type { HostId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { defaultSnapshotOptions } from '../../src/member/snapshots/snapshot-options.ts';
import { TestBrowser } from './browser.ts';
import { hostId, list, type List, signalingUrl, Tabs } from './tabs.ts';

const age = (group: Pick<List, 'sinceLeaderContact'>): number => group.sinceLeaderContact() ?? Number.NaN;

/** Lets virtual time pass, and calls `check` every 100 ms. */
function pass(tabs: Tabs, milliseconds: number, check?: () => void): Promise<void> {
  const end = tabs.clock.now() + milliseconds;
  const isOver = (): boolean => {
    check?.();
    return tabs.clock.now() >= end;
  };
  return tabs.until(isOver, 'the time to pass', 100);
}

function link(tabs: Tabs, action: 'connect' | 'disconnect', one: HostId, ...others: readonly number[]): void {
  for (const other of others) tabs.network[action](one, hostId(other));
}

describe('sinceLeaderContact', () => {
  test('is null before any contact and after closing, and 0 on a leader that needs no other voter', async () => {
    const tabs = new Tabs();
    const { group, comeBack } = await tabs.waitToJoin(list);
    await pass(tabs, 3000);
    expect(group.sinceLeaderContact()).toBeNull();
    const leader = await comeBack();
    expect(leader.sinceLeaderContact()).toBe(0);
    await tabs.until(() => group.status().phase === 'running', 'the admission');
    expect(age(group)).toBeLessThan(250);
    leader.close();
    expect(leader.sinceLeaderContact()).toBeNull();
  });

  test('stays within a heartbeat on the leader, the voters and a learner, without status events', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(4);
    await pass(tabs, 5000);
    const onStatus = vi.fn();
    for (const group of groups) group.on('status', onStatus);
    const ages = new Set<number>();
    await pass(tabs, 3000, () => groups.forEach((group) => ages.add(age(group))));
    expect(Math.max(...ages)).toBeLessThanOrEqual(250);
    expect(onStatus).not.toHaveBeenCalled();
  });

  test('grows on a leader that reaches only a minority, also after it has stepped down', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(5);
    const [leader] = groups as [List];
    for (const minority of [0, 1]) link(tabs, 'disconnect', hostId(minority), 2, 3, 4);
    await pass(tabs, 800);
    expect(leader.status().member.role).toBe('leader');
    expect(age(leader)).toBeGreaterThanOrEqual(600);
    await pass(tabs, 7200);
    expect(leader.status().member.role).not.toBe('leader');
    expect(age(leader)).toBeGreaterThanOrEqual(7800);
    for (const minority of [0, 1]) link(tabs, 'connect', hostId(minority), 2, 3, 4);
    await tabs.until(() => age(leader) < 250, 'new contact');
  });

  test('stays 0 on the leader of two voters, which commits alone, and grows on the other', async () => {
    const tabs = new Tabs();
    tabs.durability = 'strict';
    const leader = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    const follower = await tabs.outcome(tabs.open(1).join(list, leader.invite));
    await tabs.until(() => follower.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two voters');
    link(tabs, 'disconnect', hostId(0), 1);
    await pass(tabs, 4000, () => expect(age(leader)).toBe(0));
    expect(age(follower)).toBeGreaterThanOrEqual(4000);
    await tabs.outcome(leader.propose('alone'));
  });

  test('follows the leader through a sync source, but not a source that has lost it', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(4, { autopilot: false });
    const [, , , learner] = groups as [List, List, List, List];
    link(tabs, 'disconnect', hostId(3), 0, 2);
    await pass(tabs, 4000);
    await pass(tabs, 3000, () => expect(age(learner)).toBeLessThanOrEqual(1300));
    link(tabs, 'disconnect', hostId(1), 0, 2);
    await pass(tabs, 8000);
    expect(age(learner)).toBeGreaterThanOrEqual(7000);
  });

  test('follows the primary tab in a secondary tab, and survives the failover', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1, { autopilot: false });
    const [{ invite }] = groups as [List];
    const browser = new TestBrowser(tabs, 5);
    const primary = await tabs.outcome(browser.open(0).join(list, invite));
    const secondary = await tabs.outcome(browser.open(1).join(list, invite));
    await pass(tabs, 2000);
    await pass(tabs, 3000, () => expect(age(secondary)).toBeLessThanOrEqual(1300));
    hosts[0]?.close();
    await pass(tabs, 6000);
    const { memberId } = primary;
    primary.close();
    await tabs.until(() => secondary.memberId === memberId, 'the failover');
    expect(age(secondary)).toBeGreaterThanOrEqual(5000);
  });

  test('grows between slow heartbeats, and a command resets it', async () => {
    const tabs = new Tabs();
    tabs.durability = 'strict';
    const browser = new TestBrowser(tabs, 1);
    browser.database.durability = 'strict';
    const page = await tabs.opened(browser.open(0).create(list, signalingUrl));
    const secondary = await tabs.outcome(browser.open(1).join(list, page.invite));
    const server = await tabs.opened(tabs.open(0).join(statelessMachine, page.invite));
    await tabs.until(() => server.members.list.filter(({ kind }) => kind === 'voter').length === 2, 'two voters');
    await tabs.outcome(server.members.transferLeadership(server.memberId));
    await pass(tabs, 15_000, () => expect(age(page)).toBeLessThanOrEqual(4600));
    // The responses of the primary tab are no contact unless they bring a newer heartbeat.
    await tabs.until(() => age(secondary) > 2000, 'a pause in the secondary tab', 100);
    await tabs.until(() => age(page) > 2000, 'a pause between heartbeats', 100);
    await tabs.outcome(page.propose('x'));
    expect(age(page)).toBeLessThan(50);
  });

  test('counts a sleep that stops the monotonic clock, and ignores a wall clock that is set back', async () => {
    const tabs = new Tabs();
    const [, follower] = (await tabs.gather(3)).groups as [List, List];
    const before = age(follower);
    const wallTime = tabs.clock.wallTime();
    const wall = vi.spyOn(tabs.clock, 'wallTime').mockReturnValue(wallTime + 3_600_000);
    expect(age(follower)).toBe(before + 3_600_000);
    wall.mockReturnValue(wallTime - 3_600_000);
    expect(age(follower)).toBe(before);
  });
});

describe('the index of a proposed command', () => {
  const picky = defineMachine({
    name: 'picky',
    initial: 0,
    apply(state: number, command: string) {
      if (command === 'bad') throw new Error('refused');
      return { state: state + 1, result: command };
    },
  });

  async function indexesIn(tabs: Tabs, group: Group<number, string, string>, count: number): Promise<number[]> {
    const commands = group.commands({ from: 1 });
    const indexes: number[] = [];
    while (indexes.length < count) {
      const next = await tabs.outcome(commands.next());
      if (next.done !== true) indexes.push(next.value.index);
    }
    return indexes;
  }

  test('equals that in commands() if it is forwarded or rejected, and is null if it is not committed', async () => {
    const tabs = new Tabs();
    const leader = await tabs.opened(tabs.open(0).create(picky, signalingUrl));
    const follower = await tabs.outcome(tabs.open(1).join(picky, leader.invite));
    const proposed = ['a', 'bad', 'b'].map((command) => follower.propose(command));
    const withdrawn = follower.propose('c', { signal: AbortSignal.abort() });
    expect(proposed.map(({ index }) => index)).toEqual([null, null, null]);
    const outcomes = await tabs.outcome(Promise.allSettled([...proposed, withdrawn]));
    expect(outcomes).toMatchObject([{ value: 'a' }, { reason: { code: 'REJECTED' } }, { value: 'b' }, {}]);
    expect(proposed.map(({ index }) => index)).toEqual(await indexesIn(tabs, leader, 3));
    expect(withdrawn.index).toBeNull();
  });

  test('is null if a command that waits for more disks ends with an unknown outcome', async () => {
    const tabs = new Tabs();
    tabs.durability = 'strict';
    const leader = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    await tabs.outcome(tabs.open(1).join(list, leader.invite));
    await tabs.outcome(leader.setMinDurableCopies(2));
    expect(await tabs.outcome(leader.propose('stored'))).toBe(1);
    tabs.delayMs = 100;
    const { lastIndex } = leader.status().member;
    const proposed = leader.propose('held');
    await tabs.until(() => leader.status().member.lastIndex > lastIndex, 'the append', 1);
    link(tabs, 'disconnect', hostId(0), 1);
    await tabs.until(() => leader.state.length === 2, 'the commit');
    leader.close();
    await expect(proposed).rejects.toMatchObject({ outcome: 'unknown' });
    expect(proposed.index).toBeNull();
  });

  /** Commits a command of the third member, which is cut off before it learns the outcome. */
  async function unconfirmed(options: Parameters<Tabs['gather']>[1]) {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(3, { autopilot: false, ...options });
    const [leader, , proposer] = groups as [List, List, List];
    // The next entry must be the command, and not the seal.
    await tabs.outcome(proposer.propose('first'));
    tabs.delayMs = 20;
    const commands = leader.commands();
    const { lastIndex } = leader.status().member;
    const proposed = proposer.propose('x', { timeoutMs: 500 });
    proposed.catch(() => undefined);
    await tabs.until(() => leader.status().member.lastIndex > lastIndex, 'the append', 1);
    link(tabs, 'disconnect', hostId(2), 0, 1);
    const first = await tabs.outcome(commands.next());
    const index = first.done === true ? null : first.value.index;
    await expect(tabs.outcome(proposed)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    expect([proposed.index, proposer.pending[0]?.index]).toEqual([null, null]);
    return { tabs, hosts, leader, proposer, proposed, index };
  }

  test('is that of the first copy if it is retried after a timeout', async () => {
    const { tabs, leader, proposed, index } = await unconfirmed({});
    await tabs.outcome(leader.propose('y'));
    link(tabs, 'connect', hostId(2), 0, 1);
    await tabs.outcome(proposed.settled);
    expect([proposed.index, leader.state]).toEqual([index, ['first', 'x', 'y']]);
  });

  test('is known after a reload with the outbox, even if a snapshot has replaced its entry', async () => {
    const settings = { snapshots: { ...defaultSnapshotOptions, entries: 4 }, raft: { trailingEntries: 0 } };
    const { tabs, hosts, leader, index } = await unconfirmed({ outbox: true, settings });
    hosts[2]?.close();
    for (let i = 0; i < 12; i++) await tabs.outcome(leader.propose('y'));
    await pass(tabs, 3000);
    const reloaded = await tabs.opened(tabs.open(2).join(list, leader.invite, { outbox: true }));
    const [restored] = reloaded.restored;
    expect(restored?.index).toBeNull();
    link(tabs, 'connect', hostId(2), 0, 1);
    expect(await tabs.outcome(Promise.resolve(restored?.settled))).toBe(2);
    expect([restored?.index, reloaded.metrics().counters.snapshotsInstalled]).toEqual([index, 1]);
  });
});
