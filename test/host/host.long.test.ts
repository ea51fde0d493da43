/** Creating, joining, opening and closing groups, on hosts with in-memory links in virtual time. */
import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { encode } from '../../src/encoding/msgpack.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { Database } from '../../src/storage/database.ts';
import type { Connector } from '../../src/transport/transport.ts';
import { hostId, signalingUrl, intruder, list, listCalled, type List, Tabs } from './tabs.ts';

const running = (group: List) => group.status().phase === 'running';

describe('a new group', () => {
  test('has one member, which commits at once', async () => {
    const tabs = new Tabs();
    const group = await tabs.opened(tabs.open(0).create(list, signalingUrl));
    const { phase, noLeader, member } = group.status();
    expect([phase, noLeader, member.role]).toEqual(['running', null, 'leader']);
    expect(group.members.list).toEqual([{ id: group.memberId, kind: 'voter' }]);
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
  });

  test('M15 is persisted before it is announced to other hosts', async () => {
    const tabs = new Tabs();
    const events: string[] = [];
    const host = tabs.open(0, {
      connector: (received) => {
        const connector = tabs.network.connector(hostId(0))(received);
        const join: Connector['join'] = (entry, listener) => {
          events.push('others can hear of it');
          return connector.join(entry, listener);
        };
        return { ...connector, join };
      },
    });
    const [database] = tabs.databases as [Database];
    const addGroup = database.addGroup.bind(database);
    database.addGroup = async (record) => {
      const state = await new Promise((resolve) => database.storage(record.group).load(resolve));
      expect(state).toMatchObject({ start: { index: 0, configuration: { voters: [record.member] } } });
      events.push('its state is stored');
      await addGroup(record);
      events.push('its record is stored');
    };
    await tabs.opened(host.create(list, signalingUrl));
    expect(events).toEqual(['its state is stored', 'its record is stored', 'others can hear of it']);
  });

  test('admits members with its invite, and makes three of four members voters', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(4);
    const kinds = groups.map(({ members }) => members.list.map(({ kind }) => kind).sort());
    expect(kinds).toEqual(Array(4).fill(['learner', 'voter', 'voter', 'voter']));
    for (const group of groups) await tabs.outcome(group.propose('x'));
    await tabs.until(() => groups.every(({ state }) => state.length === 4), 'all to agree');
  });

  test('refuses a tab with another machine', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [first] = groups as [List];
    const host = tabs.open(1);
    const other = await tabs.opened(host.join(listCalled('another list'), decodeInvite(first.invite)));
    await tabs.until(() => other.status().phase === 'stopped', 'the refusal');
    expect(other.status().stopped).toMatchObject({ code: 'WRONG_MACHINE' });
    await tabs.until(() => host.openGroups === 0, 'its end');
    expect(await host.groups()).toEqual([]);
    await tabs.pass(5000);
    expect(first.members.list).toHaveLength(1);
  });
});

describe('a tab that joins while no member is online', () => {
  test('is admitted when a member comes back online', async () => {
    const tabs = new Tabs();
    const { group, comeBack } = await tabs.waitToJoin(list);
    await tabs.pass(60_000);
    expect(group.status()).toMatchObject({
      phase: 'joining',
      noLeader: 'joining: waiting for someone who already has access to open this page',
    });
    const first = await comeBack();
    await tabs.until(() => running(group), 'it to be let in');
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
    await tabs.until(() => first.state.length === 1, 'the other to follow');
  });

  test('queues commands in order, copies them when proposed, and validates their type and size', async () => {
    const tabs = new Tabs();
    const words = defineMachine({
      name: 'words',
      initial: [] as readonly string[],
      apply: (state, { add }: { add: string }) => ({ state: [...state, add], result: state.length + 1 }),
    });
    const { group, comeBack } = await tabs.waitToJoin(words);
    const command = { add: 'as it was' };
    const early = [group.propose(command), group.propose({ add: 'second' })];
    command.add = 'as it is now';
    await expect(group.propose({ add: 1n } as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await expect(group.propose({ add: 'x'.repeat(2_000_000) })).rejects.toMatchObject({ code: 'TOO_LARGE' });
    await tabs.pass(60_000);
    const other = await comeBack();
    expect(await tabs.outcome(Promise.all(early))).toEqual([1, 2]);
    await tabs.until(() => other.state.length === 2, 'the other to follow');
    expect(other.state).toEqual(['as it was', 'second']);
  });

  test('serves local reads immediately, and other reads once it is admitted', async () => {
    const tabs = new Tabs();
    const { group, comeBack } = await tabs.waitToJoin(list);
    expect(await group.read(undefined, { consistency: 'local' })).toEqual({ value: [], index: 0 });
    const reads = Promise.all([group.read((state) => state.length), group.barrier(), group.waitFor(1)]);
    const write = group.propose('x');
    expect(group.pending).toMatchObject([{ command: 'x', phase: 'waiting' }]);
    await tabs.pass(60_000);
    await comeBack();
    const [{ index }, barrier, waited] = await tabs.outcome(reads);
    expect(Math.min(index, barrier, waited)).toBeGreaterThan(0);
    expect(await tabs.outcome(write)).toBe(1);
  });

  test('rejects commands that time out or are aborted with the outcome not-done', async () => {
    const tabs = new Tabs();
    const { group } = await tabs.waitToJoin(list);
    const timed = group.propose('x', { timeoutMs: 1000 });
    await expect(tabs.outcome(timed)).rejects.toMatchObject({ code: 'TIMEOUT', outcome: 'not-done' });
    const controller = new AbortController();
    const aborted = group.propose('x', { signal: controller.signal });
    controller.abort();
    await expect(tabs.outcome(aborted)).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
    await expect(group.propose('x', { signal: controller.signal })).rejects.toMatchObject({ code: 'ABORTED' });
    await expect(group.propose('x', { timeoutMs: NaN })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

describe('a group', () => {
  test('replicates its state, notifies listeners of each change, and returns the same state object between changes', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(3);
    const [a, b] = groups as [List, List, List];
    const seen: string[][] = [];
    const unsubscribe = b.on('state', (state) => seen.push(state));
    let calls = 0;
    a.subscribe(() => calls++);
    expect(a.state).toBe(a.state);
    expect(await tabs.outcome(a.propose('x'))).toBe(1);
    expect(await tabs.outcome(b.propose('y'))).toBe(2);
    await tabs.until(() => groups.every(({ state }) => state.length === 2), 'all to agree');
    expect(seen.at(-1)).toEqual(['x', 'y']);
    expect(calls).toBe(3);

    unsubscribe();
    const before = seen.length;
    await tabs.outcome(a.propose('z'));
    await tabs.until(() => b.state.length === 3, 'b to follow');
    expect(seen).toHaveLength(before);
  });

  test('that is opened without other members shows its last state', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(3);
    const [a, b] = groups as [List, List, List];
    await tabs.outcome(a.propose('hello'));
    await tabs.until(() => b.state.length === 1, 'the other to follow');
    await tabs.pass(1000);
    await new Promise(setImmediate);
    await tabs.pass(1000);
    for (const host of hosts) host.close();
    const [record] = (await tabs.databases[1]?.groups()) ?? [];
    if (record === undefined) throw new Error('the group is not stored');
    const alone = await tabs.outcome(tabs.open(1).open(list, record));
    expect(alone.state).toEqual(['hello']);
  });

  test('stores a new signaling URL when reopened with it, and puts that URL in its invite', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const [host] = hosts as [Host];
    group.close();
    const moved = { ...decodeInvite(group.invite), signaling: 'ws://elsewhere.example' };
    const again = await tabs.outcome(host.join(list, moved));
    expect(decodeInvite(again.invite)).toEqual(moved);
    again.close();
    expect(await tabs.databases[0]?.groups()).toMatchObject([{ signaling: 'ws://elsewhere.example' }]);
  });

  test('fails to open with STORAGE_CORRUPT if its store is corrupt', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1);
    const [group] = groups as [List];
    group.close();
    const [database] = tabs.databases;
    const storage = database?.storage(group.id);
    const hardState = { term: 0, vote: null, commit: 99 };
    await new Promise((done) => storage?.load(done));
    await new Promise((done) => storage?.write({ hardState, truncateFrom: null, entries: [] }, done));
    await expect(hosts[0]?.join(list, decodeInvite(group.invite))).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    expect(hosts[0]?.openGroups).toBe(0);
  });

  test('emits the stopped event also to listeners added after it stopped', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const reasons: string[] = [];
    group.on('stopped', ({ code }) => reasons.push(code));
    group.close();
    await tabs.pass(10);
    group.on('stopped', ({ code }) => reasons.push(`late ${code}`));
    await tabs.pass(10);
    expect(reasons).toEqual(['CLOSED', 'late CLOSED']);
  });

  test('D8 closes when its member loses its store, disconnects from its peers, and can be reopened', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(3);
    const [, host] = hosts;
    const [first, broken] = groups as [List, List, List];
    const reasons: string[] = [];
    broken.on('stopped', ({ code }) => reasons.push(code));
    // Another host takes over its store.
    const thief = tabs.databases[1]?.storage(broken.id);
    await tabs.outcome(new Promise((done) => thief?.load(done)));
    expect(await tabs.outcome(first.propose('x'))).toBe(1);
    await tabs.until(() => reasons.length > 0, 'the end of its member');
    expect(reasons).toEqual(['STORAGE_LOST']);
    expect(broken.status()).toMatchObject({ phase: 'stopped', stopped: { code: 'STORAGE_LOST' } });
    expect(host?.openGroups).toBe(0);
    const connected = () => first.status().member.members.find(({ id }) => id === broken.memberId)?.connected;
    await tabs.until(() => connected() === false, 'its absence to be noticed');
    const [record] = (await host?.groups()) ?? [];
    if (host === undefined || record === undefined) throw new Error('the group is gone');
    const again = await tabs.outcome(host.open(list, record));
    await tabs.until(() => again.state.length === 1, 'its state');
    expect(await tabs.outcome(again.propose('y'))).toBe(2);
  });

  test('without a quorum rejects a timed-out command with the outcome unknown', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(3);
    const [a] = groups as [List, List, List];
    await tabs.until(() => a.status().member.applied > 0, 'the group to be at work');
    hosts[1]?.close();
    hosts[2]?.close();
    await expect(tabs.outcome(a.propose('x', { timeoutMs: 200 }))).rejects.toMatchObject({
      code: 'TIMEOUT',
      outcome: 'unknown',
    });
  });

  test('stays available when a tab closes, and the tab reopens with its member id and log', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(3);
    const [a, b, c] = groups as [List, List, List];
    await tabs.outcome(b.propose('x'));
    hosts[0]?.close();
    expect(a.status().stopped).toMatchObject({ code: 'CLOSED' });
    expect(await tabs.outcome(c.propose('y'))).toBe(2);

    const [record] = (await tabs.databases[0]?.groups()) ?? [];
    if (record === undefined) throw new Error('the group is not stored');
    const again = await tabs.outcome(tabs.open(0).open(list, record));
    expect(again.memberId).toBe(a.memberId);
    expect(again.log(10).map(({ command }) => command)).toContain('x');
    await tabs.until(() => again.state.length === 2, 'the old member to catch up');
    expect(await tabs.outcome(again.propose('z'))).toBe(3);
  });

  test('is shared by all callers in a tab, and closes when the last caller closes it', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const [host] = hosts as [Host];
    const invite = decodeInvite(group.invite);
    expect(await tabs.outcome(Promise.all([host.join(list, invite), host.join(list, invite)]))).toEqual([group, group]);
    group.close();
    group.close();
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
    group.close();
    expect(group.status().stopped).toMatchObject({ code: 'CLOSED' });
    expect(await tabs.outcome(host.join(list, invite))).not.toBe(group);
  });

  test('fails to open with WRONG_MACHINE if the machine name differs', async () => {
    const tabs = new Tabs();
    const { hosts, groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const [host] = hosts as [Host];
    const other = listCalled('other');
    await expect(host.join(other, decodeInvite(group.invite))).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
    group.close();
    await expect(host.join(other, decodeInvite(group.invite))).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
    const again = await tabs.outcome(host.join(list, decodeInvite(group.invite)));
    expect(again.memberId).toBe(group.memberId);
  });

  test('is independent of another group of the same hosts', async () => {
    const tabs = new Tabs();
    const a = tabs.open(0);
    const b = tabs.open(1);
    const make = async (): Promise<[List, List]> => {
      const first = await tabs.opened(a.create(list, signalingUrl));
      return [first, await tabs.opened(b.join(list, decodeInvite(first.invite)))];
    };
    const one = await make();
    const other = await make();
    await tabs.until(() => [...one, ...other].every(running), 'all to be in');
    await tabs.outcome(Promise.all([one[0].propose('one'), other[1].propose('other')]));
    await tabs.until(() => one[1].state.length === 1 && other[0].state.length === 1, 'all to follow');
    expect(one[1].state).toEqual(['one']);
    expect(other[0].state).toEqual(['other']);
    one[0].close();
    expect(await tabs.outcome(other[0].propose('more'))).toBe(2);
  });
});

describe('a listener that throws', () => {
  test('does not stop other listeners or the member', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const errors = tabs.catchErrors();
    let calls = 0;
    group.on('state', () => {
      throw new Error('not ours');
    });
    group.on('state', () => calls++);
    await tabs.outcome(group.propose('x'));
    await tabs.until(() => errors.length > 0, 'the error');
    expect(calls).toBe(1);
    expect(errors).toMatchObject([{ message: 'not ours' }]);
  });
});

describe('N1 a connected peer', () => {
  /** The peer in these tests is a malicious host that has a valid invite. */
  test('that sends invalid frames is disconnected, and the group continues', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [group] = groups as [List];
    const { state } = await intruder(tabs, group.invite);
    for (let i = 0; i < 20; i++) state.link?.send(new Uint8Array([1, 2, 3, i]), 'control');
    await tabs.until(() => state.isClosed, 'the end of the link');
    expect(await tabs.outcome(group.propose('x'))).toBe(1);
  });

  test('that sends too many commands in one frame is disconnected, with the limit as the reason', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [a] = groups as [List];
    const { lastIndex } = a.status().member;
    for (const [count, reason] of [
      [21_846, 'the frame has 21846 items; the limit is 21845'],
      [400_000, /^an array or object has more than 50010 elements/],
    ] as const) {
      const { state, member } = await intruder(tabs, a.invite);
      const head = [1, a.id, 16, member, a.memberId, member, 'AAAAAAAAAAAAAAAAAAAAAA@1', 1, 0, count];
      state.link?.send(encode([...head, ...Array.from({ length: count }, () => new Uint8Array())]), 'bulk');
      await tabs.until(() => state.isClosed, 'the end of the link');
      expect(state.details).toEqual([expect.stringMatching(reason)]);
    }
    expect(a.status().member.lastIndex).toBe(lastIndex);
    expect(await tabs.outcome(a.propose('x'))).toBe(1);
  });

  test('that impersonates another member is disconnected', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(2);
    const [a, b] = groups as [List, List];
    const { state } = await intruder(tabs, a.invite);
    const { encodeFrame } = await import('../../src/transport/wire/frame-codec.ts');
    const term = 1_000_000;
    const forged = encodeFrame(a.id, {
      kind: 'Heartbeat',
      roundTrip: 0,
      from: b.memberId,
      to: a.memberId,
      term,
      commit: 0,
      round: 1,
    });
    for (let i = 0; i < 10; i++) state.link?.send(forged, 'control');
    await tabs.until(() => state.isClosed, 'the end of the link');
    expect(a.status().member.term).toBeLessThan(term);
  });

  test('that is not a member cannot stop members by claiming that they are banned or removed', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(3);
    const [a] = groups as [List];
    const { links } = await intruder(tabs, a.invite);
    await tabs.until(() => links.length === 3, 'a link to each');
    links.forEach((link, i) => link.refuse(a.id, i === 0 ? 'banned-key' : 'removed-incarnation', 'not true'));
    expect(await tabs.outcome(a.propose('x'))).toBe(1);
    await tabs.until(() => groups.every(({ state }) => state.length === 1), 'all to agree');
    expect(groups.every(running)).toBe(true);
  });

  test('with a read-only invite may send learner messages, and is disconnected when it proposes', async () => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(1);
    const [a] = groups as [List];
    const { encodeFrame } = await import('../../src/transport/wire/frame-codec.ts');
    const { state, member, received } = await intruder(tabs, a.readOnlyInvite);
    const to = a.memberId;
    state.link?.send(encodeFrame(a.id, { kind: 'HeartbeatResponse', from: member, to, term: 1, round: 0 }), 'control');
    state.link?.send(encodeFrame(a.id, { kind: 'Join', member, machine: list.name }), 'control');
    await tabs.until(() => received.length > 0, 'the list of members');
    expect(state.refusals).toEqual([]);
    const payloads = [Uint8Array.of(1)];
    const session = 'AAAAAAAAAAAAAAAAAAAAAA' as never;
    state.link?.send(
      encodeFrame(a.id, {
        kind: 'Propose',
        from: member,
        to,
        proposer: member,
        session,
        sequence: 1,
        known: 0,
        payloads,
      }),
      'bulk',
    );
    await tabs.until(() => state.refusals.length > 0, 'the refusal');
    expect(state.refusals).toEqual(['read-only']);
    expect(state.isClosed).toBe(true);
    expect(a.state).toEqual([]);
  });
});
