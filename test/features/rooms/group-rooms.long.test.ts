/** Every member with write access offers its group in the group's rooms, no matter how it joined. */
import { describe, expect, test, vi } from 'vitest';
import { scoped } from '../../../src/clock.ts';
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { RoomKey } from '../../../src/identity/group-room.ts';
import type { GroupId } from '../../../src/ids.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { signalingUrl, list, type List, Tabs } from '../../host/tabs.ts';

const key: RoomKey = { id: 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId, access: fullAccess(new Uint8Array(32).fill(5)) };

const enter = (host: Host, wanted: GroupId | null = null): Promise<List> =>
  resolveRoom(host, list, key, { signaling: signalingUrl, wanted });

const recordIn = async (tabs: Tabs, number: number) => {
  const [record] = (await tabs.databases[number]?.groups()) ?? [];
  if (record === undefined) throw new Error(`tab ${number} has no group`);
  return record;
};

const knowsRoom = async (tabs: Tabs, number: number): Promise<boolean> =>
  (await recordIn(tabs, number)).rooms?.some(({ id }) => id === key.id) === true;

const toVote = (tabs: Tabs, group: List, count: number): Promise<void> => {
  const votes = (): boolean => group.members.list.filter(({ kind }) => kind === 'voter').length === count;
  return tabs.until(votes, `${count} to vote`);
};

/** Creates a room's group in one tab, joins a second tab by invite, and waits until that tab has learned the room. */
async function invited(tabs: Tabs) {
  const host = tabs.open(0);
  const friend = tabs.open(1);
  const first = await tabs.outcome(enter(host));
  await tabs.outcome(first.propose('milk'));
  const joined = await tabs.outcome(friend.join(list, first.invite));
  await tabs.until(() => joined.state.length === 1, 'the friend to have the state');
  await tabs.until(() => knowsRoom(tabs, 1), 'the friend to know the room');
  await toVote(tabs, joined, 2);
  return { host, friend, first, joined };
}

/** Checks that a visitor who knows only the room name joins `group` and receives its state. */
async function expectFound(tabs: Tabs, number: number, group: List): Promise<void> {
  const visitor = await tabs.outcome(enter(tabs.open(number)));
  expect(visitor.id).toBe(group.id);
  await tabs.until(() => visitor.state[0] === 'milk', 'the visitor to have the state');
  expect(visitor.status().conflicts).toEqual([]);
}

describe('N5 after all members who joined by room name have left, a visitor finds the group by name', () => {
  test('through a member that joined by invite', async () => {
    const tabs = new Tabs();
    const { host, joined } = await invited(tabs);
    host.close();
    await expectFound(tabs, 2, joined);
  });

  test('through a member that was invited by an invited member', async () => {
    const tabs = new Tabs();
    const { host, friend, joined } = await invited(tabs);
    host.close();
    await toVote(tabs, joined, 1);
    const last = await tabs.outcome(tabs.open(2).join(list, joined.invite));
    await tabs.until(() => knowsRoom(tabs, 2), 'the last to know the room');
    await tabs.until(() => last.state.length === 1, 'the last to have the state');
    await toVote(tabs, last, 2);
    friend.close();
    await expectFound(tabs, 3, last);
  });

  test('through a member that was reopened from the list of stored groups', async () => {
    const tabs = new Tabs();
    const { host, friend, joined } = await invited(tabs);
    host.close();
    await toVote(tabs, joined, 1);
    friend.close();
    const group = await tabs.outcome(tabs.open(1).open(list, await recordIn(tabs, 1)));
    await expectFound(tabs, 2, group);
  });

  test('through a log-only member', async () => {
    const tabs = new Tabs();
    const { host, friend, first } = await invited(tabs);
    const always = await tabs.outcome(tabs.open(2).join(statelessMachine, first.invite));
    await tabs.until(() => knowsRoom(tabs, 2), 'it to know the room');
    const isPair = (): boolean => {
      const { members, votersToSpare } = first.status().member;
      const voters = members.filter(({ kind }) => kind === 'voter');
      return voters.length === 2 && voters.some(({ id }) => id === always.memberId) && votersToSpare === 1;
    };
    await tabs.until(isPair, 'it to vote beside one page');
    host.close();
    friend.close();
    const visitor = await tabs.outcome(enter(tabs.open(1)));
    expect(visitor.id).toBe(always.id);
    const other = enter(tabs.open(3));
    expect((await tabs.outcome(other)).id).toBe(always.id);
  });
});

test('a member stores a room although its first attempts to write it have failed', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const friend = tabs.open(1);
  const database = tabs.databases[1] ?? expect.unreachable('the second tab has no database');
  const update = database.updateGroup.bind(database);
  let attempts = 0;
  vi.spyOn(database, 'updateGroup').mockImplementation((group, change) =>
    'rooms' in change && ++attempts <= 2 ? Promise.reject(new Error('IO error')) : update(group, change),
  );
  const first = await tabs.outcome(enter(host));
  await tabs.outcome(friend.join(list, first.invite));
  await tabs.until(() => knowsRoom(tabs, 1), 'the friend to know the room');
  expect(attempts).toBeGreaterThan(2);
});

test('a member that has stored only the room id learns the room key when opened by name, and shares it with its peers', async () => {
  const tabs = new Tabs();
  const { host, friend, joined } = await invited(tabs);
  host.close();
  friend.close();
  for (const number of [0, 1]) await tabs.databases[number]?.updateGroup(joined.id, { rooms: [] });
  await tabs.databases[1]?.updateGroup(joined.id, { room: 'XXXXXXXXXXXXXXXXXXXXXA' as GroupId });
  await tabs.outcome(tabs.open(1).open(list, await recordIn(tabs, 1)));
  const named = await tabs.outcome(enter(tabs.open(0)));
  expect(named.id).toBe(joined.id);
  await tabs.until(async () => (await knowsRoom(tabs, 0)) && (await knowsRoom(tabs, 1)), 'both to know the room');
});

test('a reader does not receive the room key, and does not offer the group in the room', async () => {
  const tabs = new Tabs();
  const { host, friend, first } = await invited(tabs);
  const reader = await tabs.outcome(tabs.open(2).join(list, first.readOnlyInvite));
  await tabs.until(() => reader.state.length === 1, 'the reader to have the state');
  const told = await tabs.outcome(tabs.open(3).join(list, first.invite));
  await tabs.until(() => knowsRoom(tabs, 3), 'a later member to know the room');
  expect((await recordIn(tabs, 2)).rooms).toBeUndefined();
  for (const each of [host, friend]) each.close();
  told.close();
  const other = await tabs.outcome(enter(tabs.open(4)));
  expect(other.id).not.toBe(first.id);
});

/** Creates two groups under one room name, and connects them. The first has a command and a presence name. */
async function conflicting(tabs: Tabs) {
  const first = await tabs.outcome(enter(tabs.open(0)));
  await tabs.outcome(first.propose('milk'));
  first.close();
  await tabs.pass(10);
  const empty = await tabs.outcome(enter(tabs.open(1)));
  const host = tabs.open(0);
  const full = await tabs.outcome(enter(host));
  full.presence.set({ name: 'Ann' });
  await tabs.until(() => empty.status().conflicts.length > 0, 'the conflict to be known');
  expect(full.id).toBe(first.id);
  return { host, full, empty };
}

describe('two groups with the same room name', () => {
  test('are described in the ROOM_CONFLICT error, and unlisting one sends later visitors to the other', async () => {
    const tabs = new Tabs();
    const { full, empty } = await conflicting(tabs);
    const refused = await tabs.outcome(enter(tabs.open(2)).catch((error: unknown) => error as RaftError));
    if (!(refused instanceof RaftError)) throw new Error('it was let in');
    expect(refused).toMatchObject({ code: 'ROOM_CONFLICT', cause: [full.id, empty.id].sort() });
    const described = new Map(refused.groups?.map((about) => [about.id, about]));
    expect(described.get(full.id)).toMatchObject({ members: 1, people: ['Ann'], changedAt: full.changedAt });
    expect(described.get(empty.id)).toMatchObject({ members: 1, people: [], changedAt: null });
    expect(full.changedAt).not.toBeNull();

    const host = tabs.open(3);
    const other = await tabs.outcome(enter(host, empty.id));
    await tabs.outcome(other.setFindable(false));
    other.close();
    await tabs.until(async () => (await recordIn(tabs, 1)).rooms?.[0]?.changes === 1, 'its member to know');
    const chosen = await tabs.outcome(enter(host));
    expect(chosen.id).toBe(full.id);
    expect((await tabs.outcome(enter(tabs.open(4)))).id).toBe(full.id);
    // The unlisted group still works.
    expect(await tabs.outcome(empty.propose('still here'))).toBe(1);
  });

  test('cause a ROOM_CONFLICT with their details, even for a visitor that has requested to join one of them', async () => {
    const tabs = new Tabs();
    const { full, empty } = await conflicting(tabs);
    empty.close();
    // The visitor has already requested to join one group when it discovers the other.
    const entering = enter(tabs.open(2)).catch((error: unknown) => error as RaftError);
    await tabs.until(async () => (await tabs.databases[2]?.groups())?.length === 1, 'it to ask', 1);
    tabs.delayMs = 100;
    const back = enter(tabs.open(1));
    const refused = await tabs.outcome(entering);
    expect(refused).toMatchObject({ code: 'ROOM_CONFLICT' });
    const about = refused instanceof RaftError ? refused.groups?.find(({ id }) => id === full.id) : undefined;
    expect(about).toMatchObject({ members: 1, people: ['Ann'], changedAt: full.changedAt });
    await tabs.outcome(back);
  });

  describe('a member that was offline while its group was unlisted stops offering it', () => {
    /** Unlists the group that has the command, while its original member is closed. */
    async function putAway(tabs: Tabs) {
      const { host: away, full, empty } = await conflicting(tabs);
      const host = tabs.open(3);
      const wrong = await tabs.outcome(enter(host, full.id));
      await toVote(tabs, wrong, 2);
      away.close();
      await toVote(tabs, wrong, 1);
      await tabs.outcome(wrong.setFindable(false));
      return { host, empty, wrong };
    }

    test('when another member of that group is online', async () => {
      const tabs = new Tabs();
      const { empty } = await putAway(tabs);
      await tabs.outcome(enter(tabs.open(0)));
      await tabs.until(async () => (await recordIn(tabs, 0)).rooms?.[0]?.changes === 1, 'it to know');
      expect((await tabs.outcome(enter(tabs.open(4)))).id).toBe(empty.id);
    });

    test('when the other members have moved to the chosen group', async () => {
      const tabs = new Tabs();
      const { host, empty, wrong } = await putAway(tabs);
      wrong.close();
      const chosen = await tabs.outcome(enter(host));
      expect(chosen.id).toBe(empty.id);
      await tabs.outcome(enter(tabs.open(0)));
      await tabs.until(async () => (await recordIn(tabs, 0)).rooms?.[0]?.changes === 1, 'it to know');
      expect((await tabs.outcome(enter(tabs.open(4)))).id).toBe(empty.id);
      expect(chosen.status().conflicts).toEqual([]);
    });
  });

  test('can each be unlisted and listed again with setFindable', async () => {
    const tabs = new Tabs();
    const { full, empty } = await conflicting(tabs);
    await tabs.outcome(full.setFindable(false));
    expect((await tabs.outcome(enter(tabs.open(2)))).id).toBe(empty.id);
    await tabs.outcome(empty.setFindable(false));
    await tabs.outcome(full.setFindable(true));
    expect((await tabs.outcome(enter(tabs.open(3)))).id).toBe(full.id);
  });
});

test('setFindable resolves if its host closes before another member has confirmed the change', async () => {
  const tabs = new Tabs();
  const { friend } = await invited(tabs);
  const { database } = friend.internals().groups.platform;
  friend.close();
  const clock = scoped(tabs.clock);
  const host = tabs.hostOn(database, database.host, { clock, release: () => clock.close() });
  const group = await tabs.outcome(enter(host));
  await tabs.outcome(group.barrier());
  const resolved = vi.fn();
  void group.setFindable(false).then(resolved);
  // Virtual time stands still, so no confirmation arrives.
  await tabs.until(async () => (await recordIn(tabs, 1)).rooms?.[0]?.changes === 1, 'the change to be stored', 0);
  expect(resolved).not.toHaveBeenCalled();
  host.close();
  await expect.poll(() => resolved).toHaveBeenCalled();
});

describe('a room name that differs from its normalized form', () => {
  const typed: RoomKey = { id: 'PPPPPPPPPPPPPPPPPPPPPQ' as GroupId, access: fullAccess(new Uint8Array(32).fill(6)) };
  const request = { signaling: signalingUrl, wanted: null };
  const type = (host: Host, wanted: GroupId | null = null): Promise<List> =>
    resolveRoom(host, list, typed, { ...request, wanted, meant: () => Promise.resolve(key) });

  test('resolves to the group of the normalized name, which is then listed under both names', async () => {
    const tabs = new Tabs();
    const group = await tabs.outcome(enter(tabs.open(0)));
    expect((await tabs.outcome(type(tabs.open(1)))).id).toBe(group.id);
    // A tab with version 0.1 looks up only the exact name.
    expect((await tabs.outcome(resolveRoom(tabs.open(2), list, typed, request))).id).toBe(group.id);
  });

  test('creates a single group together with tabs that enter the normalized name at the same time', async () => {
    const tabs = new Tabs();
    const hosts = [0, 1, 2, 3].map((number) => tabs.open(number));
    const groups = await tabs.outcome(Promise.all(hosts.map((host, i) => (i % 2 === 0 ? type(host) : enter(host)))));
    expect(new Set(groups.map(({ id }) => id)).size).toBe(1);
  });

  test('prefers an existing group with exactly that name', async () => {
    const tabs = new Tabs();
    const plain = await tabs.outcome(enter(tabs.open(0)));
    const exact = await tabs.outcome(resolveRoom(tabs.open(1), list, typed, request));
    expect(exact.id).not.toBe(plain.id);
    expect((await tabs.outcome(type(tabs.open(2)))).id).toBe(exact.id);
    expect((await tabs.outcome(enter(tabs.open(3)))).id).toBe(plain.id);
  });

  test('reports a conflict if two groups have the normalized name', async () => {
    const tabs = new Tabs();
    const { full, empty } = await conflicting(tabs);
    const refused = await tabs.outcome(type(tabs.open(2)).catch((error: unknown) => error as RaftError));
    expect(refused).toMatchObject({ code: 'ROOM_CONFLICT', cause: [full.id, empty.id].sort() });
  });

  test('resolves to the group that is requested by id', async () => {
    const tabs = new Tabs();
    const group = await tabs.outcome(enter(tabs.open(0)));
    expect((await tabs.outcome(type(tabs.open(1), group.id))).id).toBe(group.id);
  });
});
