/** Members that join and leave a group, in virtual time: M10 to M19 as applications see them. */
import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { HostId, NodeId } from '../../src/ids.ts';
import { hostOf } from '../../src/ids.ts';
import { type List, list, Tabs } from '../host/tabs.ts';

const running = (group: List) => group.status().phase === 'running';
const kindOf = (group: List, { memberId }: List) => group.members.list.find(({ id }) => id === memberId)?.kind;
const stoppedBy = (group: List) => group.status().stopped?.code;

/** A group, and tabs that join later. */
class Group extends Tabs {
  hosts: Host[] = [];
  groups: List[] = [];
  /** Whether the autopilot is enabled. By default the tests select the voters. */
  isAutomatic = false;

  static async of(count: number, isAutomatic = false): Promise<Group> {
    const group = new Group();
    group.isAutomatic = isAutomatic;
    Object.assign(group, await group.gather(count, group.options));
    await group.until(() => group.groups.every((one) => one.status().member.applied > 0), 'a first entry');
    return group;
  }

  get options() {
    return { autopilot: this.isAutomatic };
  }

  get invite(): string {
    return this.groups[0]?.invite ?? '';
  }

  /** Joins from a new tab, by default with the full-access invite. */
  async join(number: number, invite: string = this.invite): Promise<List> {
    const host = (this.hosts[number] = this.open(number));
    const joined = await this.opened(host.join(list, decodeInvite(invite), this.options));
    this.groups[number] = joined;
    return joined;
  }

  /** Joins from a new tab, and waits until all members list it. */
  async learner(number: number, invite: string = this.invite): Promise<List> {
    const joined = await this.join(number, invite);
    await this.until(() => this.groups.every((group) => kindOf(group, joined) !== undefined), 'the newcomer to be in');
    return joined;
  }

  /** Reloads a tab. */
  async reload(number: number): Promise<List> {
    this.hosts[number]?.close();
    const [record] = (await this.databases[number]?.groups()) ?? [];
    if (record === undefined) throw new Error('the group is not stored');
    this.hosts[number] = this.open(number);
    const again = await this.opened(this.hosts[number].open(list, record, this.options));
    this.groups[number] = again;
    return again;
  }

  get leader(): List {
    const leader = this.groups.find((group) => group.status().member.role === 'leader');
    if (leader === undefined) throw new Error('nobody leads');
    return leader;
  }

  /** Returns a group that is neither the leader nor one of `without`. */
  follower(...without: readonly List[]): List {
    const { leader } = this;
    const follower = this.groups.find((group) => group !== leader && !without.includes(group));
    if (follower === undefined) throw new Error('nobody follows');
    return follower;
  }

  /** Returns the host on which a group is open. */
  hostOf(group: List): Host {
    const host = this.hosts[this.groups.indexOf(group)];
    if (host === undefined) throw new Error('no host has this group open');
    return host;
  }

  async ends(group: List, code: string): Promise<void> {
    await this.until(() => group.status().phase === 'stopped', 'the end');
    expect(stoppedBy(group)).toBe(code);
  }

  error(promise: Promise<unknown>): Promise<unknown> {
    return this.outcome(
      promise.then(
        () => 'done',
        (error: unknown) => error,
      ),
    );
  }
}

describe('a new member', () => {
  test('becomes a learner, gets the log, reads, and proposes', async () => {
    const tabs = await Group.of(3);
    await tabs.outcome(tabs.leader.propose('before'));
    const fourth = await tabs.learner(3);
    expect(kindOf(fourth, fourth)).toBe('learner');
    await tabs.until(() => fourth.state.length === 1, 'the log');
    expect(fourth.status().phase).toBe('running');
    expect(await tabs.outcome(fourth.propose('mine'))).toBe(2);
    await tabs.until(() => tabs.groups.every(({ state }) => state.length === 2), 'all to follow');
    const kinds = fourth.status().member.members.map(({ kind }) => kind);
    expect(kinds.sort()).toEqual(['learner', 'voter', 'voter', 'voter']);
  });

  test('joins with a snapshot if the start of the log was discarded', async () => {
    const tabs = await Group.of(1);
    const [first] = tabs.groups as [List];
    // Enough for snapshots, after which the start of the log is discarded.
    const command = 'x'.repeat(400_000);
    for (let i = 0; i < 14; i++) await tabs.outcome(first.propose(command));
    const second = await tabs.learner(1);
    await tabs.until(() => second.state.length === 14, 'the state');
    expect(second.log(100).length).toBeLessThan(14);
    expect(await tabs.outcome(second.propose('mine'))).toBe(15);
    const again = await tabs.reload(1);
    await tabs.until(() => again.state.length === 15, 'the state after a reload');
    expect(kindOf(again, again)).toBe('learner');
  });

  test('is accepted by the next leader if the first one leaves too early', async () => {
    const tabs = await Group.of(3);
    const { leader } = tabs;
    const fourth = await tabs.join(3);
    tabs.hostOf(leader).close();
    await tabs.until(() => running(fourth), 'the new member to be accepted');
    expect(await tabs.outcome(fourth.propose('x'))).toBe(1);
  });

  test('that reloads while waiting to join retries under the same member id', async () => {
    const tabs = await Group.of(3);
    for (const i of [1, 2]) tabs.hosts[i]?.close();
    const fourth = await tabs.join(3);
    await tabs.until(() => fourth.status().phase === 'joining', 'the new member to wait');
    const { memberId } = fourth;
    const again = await tabs.reload(3);
    await tabs.until(() => again.status().phase === 'joining', 'the new member to wait again');
    expect(again.memberId).toBe(memberId);
    await tabs.reload(1);
    await tabs.until(() => running(again), 'the new member to be accepted');
    expect(await tabs.outcome(again.propose('x'))).toBe(1);
  });

  test('keeps its first command until it is accepted, however long that takes', async () => {
    const tabs = await Group.of(3);
    for (const i of [1, 2]) tabs.hosts[i]?.close();
    const fourth = await tabs.join(3);
    const early = fourth.propose('early');
    await tabs.until(() => fourth.status().phase === 'joining', 'the new member to wait');
    await tabs.pass(60_000);
    expect(fourth.status().phase).toBe('joining');
    await tabs.reload(1);
    expect(await tabs.outcome(early)).toBe(1);
  });

  test('can join together with many others', async () => {
    const tabs = await Group.of(3);
    const before = tabs.leader.members.version;
    const numbers = [3, 4, 5, 6, 7, 8];
    await Promise.all(numbers.map((number) => tabs.join(number)));
    await tabs.until(() => tabs.groups.every(running), 'all to be accepted');
    await tabs.until(() => tabs.groups.every(({ members }) => members.list.length === 9), 'all to know');
    expect(tabs.leader.members.version - before).toBeLessThan(numbers.length + 1);
  });
});

describe('a learner', () => {
  test('is promoted from any tab, votes, and is demoted again', async () => {
    const tabs = await Group.of(3);
    const fourth = await tabs.learner(3);
    for (const asking of tabs.groups) {
      await tabs.outcome(asking.members.promote(fourth.memberId));
      expect(kindOf(asking, fourth)).toBe('voter');
      await tabs.outcome(asking.members.demote(fourth.memberId));
      expect(kindOf(asking, fourth)).toBe('learner');
    }
    await tabs.outcome(fourth.members.promote(fourth.memberId));
    // Three of four are a majority only with the vote of the new voter.
    tabs.hostOf(tabs.follower(fourth)).close();
    expect(await tabs.outcome(fourth.propose('x'))).toBe(1);
    tabs.hosts[3]?.close();
    expect(await tabs.error(tabs.leader.propose('y', { timeoutMs: 3000 }))).toMatchObject({ code: 'TIMEOUT' });
  });

  test('can get the leadership once it votes', async () => {
    const tabs = await Group.of(3);
    const fourth = await tabs.learner(3);
    const { leader } = tabs;
    expect(await tabs.error(leader.members.transferLeadership(fourth.memberId))).toMatchObject({
      code: 'CANNOT_LEAD',
      outcome: 'not-done',
    });
    await tabs.outcome(leader.members.promote(fourth.memberId));
    const other = tabs.follower(fourth);
    await tabs.outcome(other.members.transferLeadership(fourth.memberId));
    expect(other.status().member.leader).toBe(fourth.memberId);
    // A transfer to the current leader changes nothing.
    await tabs.outcome(other.members.transferLeadership(fourth.memberId));
  });
});

describe('a member with a read-only invite', () => {
  const withReader = async (): Promise<{ tabs: Group; reader: List }> => {
    const tabs = await Group.of(3);
    const reader = await tabs.learner(3, tabs.groups[0]?.readOnlyInvite ?? '');
    return { tabs, reader };
  };

  test('M18 becomes a reader that replicates the log but cannot propose, upgrade, change members or be promoted', async () => {
    const { tabs, reader } = await withReader();
    await tabs.outcome(tabs.leader.propose('x'));
    await tabs.until(() => reader.state.length === 1, 'the reader to follow');
    expect(kindOf(tabs.leader, reader)).toBe('reader');
    const refused = { code: 'READ_ONLY', outcome: 'not-done' };
    await expect(reader.propose('y')).rejects.toMatchObject(refused);
    await expect(reader.upgrade({ timeoutMs: Infinity })).rejects.toMatchObject(refused);
    await expect(reader.members.promote(reader.memberId)).rejects.toMatchObject(refused);
    await expect(reader.members.remove(tabs.leader.memberId)).rejects.toMatchObject(refused);
    for (const asking of tabs.groups.slice(0, 3)) {
      expect(await tabs.error(asking.members.promote(reader.memberId))).toMatchObject(refused);
    }
    await tabs.pass(10_000);
    expect(running(reader)).toBe(true);
    expect(kindOf(tabs.leader, reader)).toBe('reader');
  });

  test('M18 becomes an ordinary learner after it reopens the group with a full-access invite', async () => {
    const { tabs, reader } = await withReader();
    const { memberId } = reader;
    tabs.hosts[3]?.close();
    const again = await tabs.join(3);
    expect(again.memberId).toBe(memberId);
    await tabs.until(() => kindOf(tabs.leader, again) === 'learner', 'the reader to become a learner');
    await tabs.outcome(again.members.promote(memberId));
    expect(await tabs.outcome(again.propose('x'))).toBe(1);
  });

  test('M18 stays a reader when demote() is called for it', async () => {
    const { tabs, reader } = await withReader();
    await tabs.outcome(tabs.leader.members.demote(reader.memberId));
    expect(kindOf(tabs.leader, reader)).toBe('reader');
  });
});

describe('a member that is removed', () => {
  test('M12 stops with REMOVED, also after a reload, and the group continues without it', async () => {
    const tabs = await Group.of(3);
    const gone = tabs.follower();
    const number = tabs.groups.indexOf(gone);
    const others = tabs.groups.filter((group) => group !== gone);
    const events: string[] = [];
    gone.on('stopped', ({ code }) => events.push(code));
    await tabs.outcome(tabs.leader.propose('x'));
    await tabs.outcome(tabs.leader.members.remove(gone.memberId));
    await tabs.ends(gone, 'REMOVED');
    await tabs.until(() => events.length > 0, 'the event');
    expect(events).toEqual(['REMOVED']);
    expect(gone.state).toEqual(['x']);
    await expect(gone.propose('y')).rejects.toMatchObject({ code: 'REMOVED', outcome: 'not-done' });
    for (const other of others) {
      await tabs.until(() => kindOf(other, gone) === undefined, 'the others to know');
      expect(await tabs.outcome(other.propose('y'))).toBeGreaterThan(1);
    }
    const again = await tabs.reload(number);
    await tabs.ends(again, 'REMOVED');
    expect(again.state[0]).toBe('x');
  });

  test('M12 M20 does not stop on its own log entry alone, but only once another member confirms the removal', async () => {
    const tabs = await Group.of(3);
    const gone = tabs.follower();
    const number = tabs.groups.indexOf(gone);
    await tabs.outcome(tabs.leader.members.remove(gone.memberId));
    await tabs.ends(gone, 'REMOVED');
    for (const host of tabs.hosts) host.close();
    const alone = await tabs.reload(number);
    await tabs.until(() => kindOf(alone, gone) === undefined, 'it to know');
    await tabs.pass(60_000);
    expect(alone.status().stopped).toBeNull();
    await tabs.reload((number + 1) % 3);
    await tabs.ends(alone, 'REMOVED');
  });

  test('M12 while offline stops with REMOVED when it returns', async () => {
    const tabs = await Group.of(3);
    const gone = tabs.follower();
    const number = tabs.groups.indexOf(gone);
    tabs.hosts[number]?.close();
    await tabs.outcome(tabs.leader.members.remove(gone.memberId));
    for (let i = 0; i < 2; i++) await tabs.ends(await tabs.reload(number), 'REMOVED');
    expect(await tabs.hosts[number]?.groups()).toHaveLength(1);
  });

  test('M11 while it is the leader stops with REMOVED, and the group continues under a new leader', async () => {
    const tabs = await Group.of(3);
    const { leader } = tabs;
    const rest = tabs.groups.filter((group) => group !== leader);
    const [asking] = rest as [List];
    await tabs.outcome(asking.members.remove(leader.memberId));
    await tabs.ends(leader, 'REMOVED');
    expect(await tabs.outcome(asking.propose('x'))).toBe(1);
    expect(rest.every(running)).toBe(true);
  });

  test('M11 at its own request sees the call succeed, and stops with REMOVED', async () => {
    const tabs = await Group.of(3);
    for (const itself of [tabs.leader, tabs.follower()]) {
      await tabs.outcome(itself.members.remove(itself.memberId));
      await tabs.ends(itself, 'REMOVED');
    }
  });

  test('M10 can rejoin under a new id after its host has deleted the stored group', async () => {
    const tabs = await Group.of(3);
    const gone = tabs.follower();
    const host = tabs.hostOf(gone);
    await tabs.outcome(tabs.leader.members.remove(gone.memberId));
    await tabs.ends(gone, 'REMOVED');
    await host.forget(gone.id);
    const again = await tabs.outcome(host.join(list, decodeInvite(tabs.invite)));
    await tabs.until(() => running(again), 'the new member to be accepted');
    expect(again.memberId).not.toBe(gone.memberId);
    expect(hostOf(again.memberId)).toBe(host.id);
    expect(await tabs.outcome(again.propose('x'))).toBe(1);
  });

  test('host.forget() rejects for a group that is open or unknown', async () => {
    const tabs = await Group.of(1);
    const [host] = tabs.hosts as [Host];
    const [group] = tabs.groups as [List];
    await expect(host.forget(group.id)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    group.close();
    await host.forget(group.id);
    expect(await host.groups()).toEqual([]);
    await expect(host.forget(group.id)).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  });
});

describe('a host that is banned', () => {
  test('M19 stops with BANNED, and is refused under every member id until the ban is lifted', async () => {
    const tabs = await Group.of(3);
    const gone = tabs.follower();
    const number = tabs.groups.indexOf(gone);
    const host = tabs.hostOf(gone);
    await tabs.outcome(tabs.leader.members.remove(gone.memberId, { ban: true }));
    await tabs.ends(gone, 'BANNED');
    expect(tabs.leader.members.banned).toEqual([host.id]);
    await tabs.ends(await tabs.reload(number), 'BANNED');
    await tabs.hosts[number]?.forget(gone.id);
    for (let i = 0; i < 2; i++) {
      tabs.hosts[number]?.close();
      const again = await tabs.join(number);
      expect(again.memberId).not.toBe(gone.memberId);
      await tabs.ends(again, 'BANNED');
      // A host that was never accepted keeps nothing, so it returns as another member.
      expect(await tabs.hosts[number]?.groups()).toEqual([]);
    }
    await tabs.outcome(tabs.leader.members.unban(host.id));
    expect(tabs.leader.members.banned).toEqual([]);
    tabs.hosts[number]?.close();
    const welcome = await tabs.join(number);
    await tabs.until(() => running(welcome), 'the new member to be accepted');
  });

  test('M19 can be banned before it joins, by the id of a member that it once had', async () => {
    const tabs = await Group.of(2);
    const third = await tabs.learner(2);
    await tabs.outcome(tabs.leader.members.remove(third.memberId));
    await tabs.ends(third, 'REMOVED');
    await tabs.outcome(tabs.leader.members.remove(third.memberId, { ban: true }));
    await tabs.hosts[2]?.forget(third.id);
    await tabs.ends(await tabs.join(2), 'BANNED');
  });
});

describe('a change of membership', () => {
  const someId = `${'X'.repeat(22)}.${'Y'.repeat(11)}` as NodeId;

  test.each<[string, (group: List, tabs: Group) => Promise<void>, string]>([
    ['an unknown member', ({ members }) => members.promote(someId), 'NOT_A_MEMBER'],
    ['an unknown member', ({ members }) => members.demote(someId), 'NOT_A_MEMBER'],
    ['an unknown member', ({ members }) => members.remove(someId), 'NOT_A_MEMBER'],
    ['an unknown member', ({ members }) => members.transferLeadership(someId), 'CANNOT_LEAD'],
    ['an invalid member id', ({ members }) => members.remove('x' as NodeId), 'INVALID_ARGUMENT'],
    ['an invalid host id', ({ members }) => members.unban('x' as HostId), 'INVALID_ARGUMENT'],
    ['an invalid version', ({ members }) => members.remove(someId, { ifVersion: -1 }), 'INVALID_ARGUMENT'],
    ['an invalid timeout', ({ members }) => members.remove(someId, { timeoutMs: -1 }), 'INVALID_ARGUMENT'],
    ['the last voter', ({ members, memberId }) => members.remove(memberId), 'LAST_VOTER'],
    ['the last voter', ({ members, memberId }) => members.demote(memberId), 'LAST_VOTER'],
    ['the last voter', ({ members, memberId }) => members.remove(memberId, { ban: true }), 'LAST_VOTER'],
  ])('of %s is refused', async (_, change, code) => {
    const tabs = await Group.of(1);
    const [group] = tabs.groups as [List];
    expect(await tabs.error(change(group, tabs))).toMatchObject({ code, outcome: 'not-done' });
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
  });

  test('M9 with ifVersion succeeds only if the configuration still has that version', async () => {
    const tabs = await Group.of(3);
    const fourth = await tabs.learner(3);
    const [first, second] = tabs.groups as [List, List];
    const { version } = first.members;
    await tabs.outcome(second.members.promote(fourth.memberId, { ifVersion: version }));
    await tabs.until(() => first.members.version > version, 'the first to know');
    expect(await tabs.error(first.members.demote(fourth.memberId, { ifVersion: version }))).toMatchObject({
      code: 'MEMBERS_CHANGED',
      outcome: 'not-done',
    });
    expect(kindOf(first, fourth)).toBe('voter');
    await tabs.outcome(first.members.demote(fourth.memberId, { ifVersion: first.members.version }));
  });

  test('M1 requested by several members at once succeeds for all, one after the other', async () => {
    const tabs = await Group.of(3);
    const learners = [await tabs.learner(3), await tabs.learner(4)];
    await tabs.outcome(
      Promise.all(tabs.groups.flatMap(({ members }) => learners.map(({ memberId }) => members.promote(memberId)))),
    );
    for (const group of tabs.groups) {
      await tabs.until(() => group.members.list.every(({ kind }) => kind === 'voter'), 'five voters');
    }
  });

  test('that is already in effect succeeds', async () => {
    const tabs = await Group.of(3);
    const [first, second] = tabs.groups as [List, List];
    await tabs.outcome(first.members.promote(second.memberId));
    await tabs.outcome(first.members.unban(hostOf(second.memberId)));
    const fourth = await tabs.learner(3);
    await tabs.outcome(first.members.demote(fourth.memberId));
    await tabs.outcome(first.members.remove(fourth.memberId));
    await tabs.outcome(second.members.remove(fourth.memberId));
    expect(kindOf(first, second)).toBe('voter');
  });

  test('that promotes a lagging learner waits for it to catch up, or times out with NOT_CAUGHT_UP', async () => {
    const tabs = await Group.of(3);
    const fourth = await tabs.learner(3);
    tabs.hosts[3]?.close();
    await tabs.outcome(tabs.leader.propose('x'));
    await tabs.pass(5000);
    const promotion = tabs.leader.members.promote(fourth.memberId, { timeoutMs: 2000 });
    expect(await tabs.error(promotion)).toMatchObject({ code: 'NOT_CAUGHT_UP', outcome: 'not-done' });
    const patient = tabs.leader.members.promote(fourth.memberId, { timeoutMs: 60_000 });
    await tabs.reload(3);
    await tabs.outcome(patient);
    expect(kindOf(tabs.leader, fourth)).toBe('voter');
  });

  test('times out without a quorum, as unknown if it was appended, and succeeds when retried with a quorum', async () => {
    const tabs = await Group.of(3);
    const { leader } = tabs;
    const [one, other] = tabs.groups.filter((group) => group !== leader) as [List, List];
    const numbers = [one, other].map((group) => tabs.groups.indexOf(group));
    for (const number of numbers) tabs.hosts[number]?.close();
    const removal = leader.members.remove(other.memberId, { timeoutMs: 200 });
    expect(await tabs.error(removal)).toMatchObject({ code: 'NOT_CAUGHT_UP', outcome: 'not-done' });
    const unban = leader.members.unban(other.memberId, { timeoutMs: 300 });
    expect(await tabs.error(unban)).toMatchObject({ code: 'TIMEOUT', outcome: 'unknown' });
    const again = leader.members.remove(other.memberId, { timeoutMs: 60_000 });
    await tabs.reload(numbers[0] ?? 0);
    await tabs.outcome(again);
    expect(kindOf(leader, other)).toBeUndefined();
  });

  test('that is aborted before it is sent fails with ABORTED and the outcome not-done', async () => {
    const tabs = await Group.of(3);
    const controller = new AbortController();
    const { leader } = tabs;
    for (const [i, group] of tabs.groups.entries()) if (group !== leader) tabs.hosts[i]?.close();
    await tabs.pass(10_000);
    const asked = leader.members.unban(hostOf(leader.memberId), { signal: controller.signal });
    await tabs.pass(100);
    controller.abort();
    expect(await tabs.error(asked)).toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
    await expect(leader.members.unban(hostOf(leader.memberId), { signal: controller.signal })).rejects.toMatchObject({
      code: 'ABORTED',
    });
  });

  test('fails while this tab waits to join', async () => {
    const { group } = await new Tabs().waitToJoin(list);
    await expect(group.members.remove(group.memberId)).rejects.toMatchObject({ code: 'NOT_A_MEMBER' });
    expect([group.members.list, group.members.banned, group.members.version]).toEqual([[], [], 0]);
  });

  test('that waits fails when its tab closes the group', async () => {
    const tabs = await Group.of(3);
    const { leader } = tabs;
    for (const [i, group] of tabs.groups.entries()) if (group !== leader) tabs.hosts[i]?.close();
    const demotion = leader.members.demote(leader.memberId).catch((error: unknown) => error);
    const unban = leader.members.unban(leader.memberId);
    await tabs.pass(100);
    leader.close();
    expect(await tabs.error(unban)).toMatchObject({ code: 'CLOSED', outcome: 'unknown' });
    expect(await demotion).toMatchObject({ code: 'CLOSED', outcome: 'not-done' });
  });
});
