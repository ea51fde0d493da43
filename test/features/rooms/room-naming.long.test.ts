/**
 * `group.setRoomName`, in virtual time.
 *
 * @module-tag full
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { deriveRoomKey } from '../../../src/features/rooms/room-key.ts';
import { mergeRooms } from '../../../src/features/rooms/room-list.ts';
import type { RoomRequest } from '../../../src/features/rooms/room.ts';
import {
  firstVersionOf,
  type GroupRoom,
  isOpenRoom,
  maxRooms,
  type RoomKey,
} from '../../../src/identity/group-room.ts';
import type { GroupId } from '../../../src/ids.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';
import { otherGroup } from '../../storage/fixtures.ts';
import { Browsers, sayings, type Sayings } from '../access-control/browsers.ts';

const [oldKey, newKey] = await Promise.all([deriveRoomKey('OLD1'), deriveRoomKey('NEW2')]);
const joining = { signaling: signalingUrl, wanted: null, isJoinOnly: true };

class Party extends Browsers {
  async enter(number: number, key: RoomKey, more: Partial<RoomRequest> = {}): Promise<Sayings> {
    const host = await this.browser(number, { idle: () => host.close() });
    return this.outcome(resolveRoom(host, sayings, key, { ...joining, ...more }));
  }

  start(): Promise<Sayings> {
    return this.enter(0, oldKey, { isJoinOnly: false });
  }

  async listedIn(number: number): Promise<readonly GroupId[]> {
    const [record] = (await this.databases[number]?.groups()) ?? [];
    return (record?.rooms ?? []).filter(isOpenRoom).map(({ id }) => id);
  }
}

test('after a removal, the new name admits newcomers, and members reopen the group by the old name', async () => {
  const party = new Party();
  const owner = await party.start();
  const player = await party.enter(1, oldKey);
  await party.enter(2, oldKey);
  await party.outcome(owner.users.remove(party.user(2)));
  await party.outcome(owner.setRoomName('NEW2'));
  await party.outcome(owner.setFindable(true));
  expect(await party.listedIn(1)).toEqual([newKey.id]);
  expect(await party.listedIn(2)).toEqual([oldKey.id]);

  player.close();
  await party.pass(100);
  const reloaded = await party.enter(1, oldKey);
  expect(await party.outcome(reloaded.propose('back'))).toBe(1);
  const newcomer = await party.enter(3, newKey);
  expect(await party.outcome(newcomer.propose('new'))).toBe(2);
  await party.until(async () => (await party.listedIn(3)).includes(newKey.id), 'the newcomer to store the room');

  const cancel = new AbortController();
  const stranger = party.enter(4, oldKey, {
    signal: cancel.signal,
    waiting: (_why, cause) => {
      if ('noSuchRoom' in cause) cancel.abort();
    },
  });
  await expect(stranger).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a new name revokes the invite of the old one, and only an owner can set it', async () => {
  const party = new Party();
  const owner = await party.start();
  const editor = await party.enter(1, oldKey);
  await expect(party.outcome(editor.setRoomName('NEW2'))).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
    outcome: 'not-done',
  });
  await party.outcome(owner.setRoomName('NEW2'));
  const revoked = owner.invites.list.filter(({ endedBy }) => endedBy !== null);
  expect(revoked.map(({ id }) => id)).toEqual([owner.users.list[1]?.cameBy]);
});

test('a member neither stores nor forwards a new name whose invite it has not applied', async () => {
  const party = new Party();
  await party.start();
  await party.enter(1, oldKey);
  const { links } = party.replicaOf(1).connections;
  const rooms = [{ ...newKey, changes: firstVersionOf(50) }];
  expect([...links].map(({ link }) => links.sendOver(link, { kind: 'Rooms', rooms }, 'control'))).toEqual([true]);
  await party.pass(500);
  expect(await party.listedIn(0)).toEqual([oldKey.id]);
  expect(await party.listedIn(1)).toEqual([oldKey.id]);
});

test('a member that reopens with a stored name ahead of its log does not send that name', async () => {
  const party = new Party();
  const owner = await party.start();
  (await party.enter(1, oldKey)).close();
  await party.pass(100);
  await party.databases[1]?.updateGroup(owner.id, { rooms: [{ ...newKey, changes: firstVersionOf(50) }] });
  const frames: Buffer[] = [];
  party.onFrame = (_at, _receiver, frame) => frames.push(Buffer.from(frame));
  await party.outcome((await party.enter(1, newKey)).propose('connected'));
  expect(frames.some((frame) => frame.includes(oldKey.access))).toBe(true);
  expect(frames.some((frame) => frame.includes(newKey.access))).toBe(false);
});

test('a newcomer never reports a new name as an original one, which members would forward unchecked', async () => {
  const party = new Party();
  await party.outcome((await party.start()).setRoomName('NEW2'));
  const frames: Uint8Array[] = [];
  party.onFrame = (_at, receiver, frame) => receiver === 0 && frames.push(frame);
  await party.outcome((await party.enter(1, newKey)).propose('connected'));
  const [peer] = party.replicaOf(0).connections.links;
  const messages = frames.map((frame) => peer?.link.decode(frame)?.message);
  const sent = messages.flatMap((message) => (message?.kind === 'Rooms' ? message.rooms : []));
  expect(sent).toContainEqual(expect.objectContaining(newKey));
  expect(sent).not.toContainEqual({ ...newKey, changes: 0 });
});

test('without a quorum, the call times out and changes nothing', async () => {
  const party = new Party();
  const [, editor = expect.fail()] = await party.users(2);
  party.divertMessages(1);
  await expect(party.outcome(editor.setRoomName('NEW2', { timeoutMs: 300 }))).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'not-done',
  });
  expect(await party.listedIn(1)).toEqual([]);
});

test('a group without access control or a room takes the last of two names, normalized, with its password', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  await tabs.outcome(Promise.all([group.setRoomName('first'), group.setRoomName('Quiz ', { password: 'p' })]));
  const found = await tabs.outcome(resolveRoom(tabs.open(1), list, await deriveRoomKey('quiz', 'p'), joining));
  expect(found.id).toBe(group.id);
});

test('a full room list drops the oldest name, and a former name cannot be listed again', () => {
  const named = (edition: number): GroupRoom => ({
    ...newKey,
    id: `${edition}` as GroupId,
    changes: firstVersionOf(edition),
  });
  let rooms: readonly GroupRoom[] = [];
  for (let edition = 0; edition <= 40; edition++) rooms = mergeRooms(rooms, [named(edition)]);
  rooms = mergeRooms(rooms, [named(0), { ...named(39), changes: firstVersionOf(39) + 2 }]);
  expect(rooms).toHaveLength(maxRooms);
  expect(rooms.filter(isOpenRoom)).toEqual([named(40)]);
});

test('an aborted call changes nothing later, and does not block the next one', async () => {
  const party = new Party();
  const owner = await party.start();
  const cancel = new AbortController();
  const aborted = owner.setRoomName('other', { signal: cancel.signal });
  cancel.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
  await party.outcome(owner.setRoomName('NEW2'));
  expect(await party.databases[0]?.groups()).toMatchObject([{ rooms: [newKey, oldKey] }]);
});

test.each(['ABORTED', 'CLOSED'])('queued calls that fail with %s derive no key', async (code) => {
  const party = new Party();
  const owner = await party.start();
  const importKey = vi.spyOn(crypto.subtle, 'importKey');
  onTestFinished(() => importKey.mockRestore());
  const derivations = (): number => importKey.mock.calls.filter((call) => call[2] === 'PBKDF2').length;
  const cancel = new AbortController();
  const calls = ['a', 'ab', 'abc'].map((name) => owner.setRoomName(name, { signal: cancel.signal }));
  await party.until(() => derivations() > 0, 'the first derivation');
  if (code === 'ABORTED') cancel.abort();
  else owner.close();
  const notDone = { reason: { code, outcome: 'not-done' } };
  expect(await party.outcome(Promise.allSettled(calls))).toMatchObject([notDone, notDone, notDone]);
  await party.pass(500);
  expect(derivations()).toBe(1);
});

test('a call that is aborted after it has begun has an unknown outcome, and completes', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.enter(1, oldKey);
  await party.pass(500);
  party.delayMs = 20;
  const invites = owner.invites.list.length;
  const cancel = new AbortController();
  const aborted = owner.setRoomName('NEW2', { signal: cancel.signal });
  await party.until(() => owner.invites.list.length > invites, 'the new invite');
  cancel.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  await party.pass(500);
  expect(await party.listedIn(1)).toEqual([newKey.id]);
});

test('a name that cannot be stored has an unknown outcome, and the call can be repeated', async () => {
  const party = new Party();
  const owner = await party.start();
  const error = new RaftError('STORAGE_FAILED', 'the disk is busy', { outcome: 'not-done' });
  const update = vi.spyOn(party.databases[0] ?? expect.fail(), 'updateGroup').mockRejectedValue(error);
  await expect(party.outcome(owner.setRoomName('NEW2'))).rejects.toMatchObject({
    code: 'STORAGE_FAILED',
    outcome: 'unknown',
  });
  update.mockRestore();
  await party.outcome(owner.setRoomName('NEW2'));
  expect(await party.outcome((await party.enter(1, newKey)).propose('new'))).toBe(1);
});

test('a former name does not reopen a group that has been unlisted', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.outcome(owner.setRoomName('NEW2'));
  await party.outcome(owner.setFindable(false));
  owner.close();
  await party.pass(100);
  expect((await party.start()).id).not.toBe(owner.id);
});

test('a renamed group is not opened by a name that it never had, or that another stored group has taken', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const enter = (key: RoomKey) => tabs.outcome(resolveRoom(host, list, key, { ...joining, isJoinOnly: false }));
  const renamed = await enter(oldKey);
  await tabs.outcome(renamed.setRoomName('NEW2'));
  const other = await enter({ ...oldKey, id: otherGroup });
  expect(other.id).not.toBe(renamed.id);
  await tabs.outcome(other.setRoomName('OLD1'));
  expect((await enter(oldKey)).id).toBe(other.id);
});

test('a new name also revokes the invite of a room that was listed again', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.outcome(owner.setFindable(false));
  await party.outcome(owner.setFindable(true));
  await party.enter(1, oldKey);
  await party.outcome(owner.setRoomName('NEW2'));
  const revoked = owner.invites.list.filter(({ endedBy }) => endedBy !== null);
  expect(revoked.map(({ id }) => id)).toContain(owner.users.list[1]?.cameBy);
});

test('a name without an invite is not accepted when its sender follows it with another list', async () => {
  const party = new Party();
  await party.start();
  await party.enter(1, oldKey);
  const { links } = party.replicaOf(1).connections;
  for (const edition of [50, 51]) {
    const rooms = [{ ...newKey, changes: firstVersionOf(edition) }];
    for (const { link } of links) links.sendOver(link, { kind: 'Rooms', rooms }, 'control');
    await party.pass(100);
  }
  expect(await party.listedIn(0)).toEqual([oldKey.id]);
});

test.each(['removed', 'a reader'])(
  'a lagging member sends no new name to a peer that turns out to be %s',
  async (fate) => {
    const party = new Party();
    const owner = await party.start();
    for (const group of [await party.enter(1, oldKey), await party.enter(2, oldKey)]) {
      await party.pass(300);
      group.close();
    }
    const user = party.user(2);
    await party.outcome(fate === 'removed' ? owner.users.remove(user) : owner.users.setRole(user, 'reader'));
    await party.outcome(owner.setRoomName('NEW2'));
    const { rooms = [] } = (await party.databases[0]?.group(owner.id)) ?? {};
    owner.close();
    await party.pass(100);
    await party.databases[1]?.updateGroup(owner.id, { rooms });

    const frames: Buffer[] = [];
    party.onFrame = (_at, receiver, frame) => receiver === 2 && frames.push(Buffer.from(frame));
    const lagging = await party.enter(1, newKey);
    await party.enter(2, oldKey);
    await party.until(() => party.isLinked(1, 2), 'the link');
    await party.enter(0, newKey);
    party.network.disconnect(party.host(0), party.host(2));
    await party.outcome(lagging.propose('caught up'));
    await party.pass(100);
    expect(frames.some((frame) => frame.includes(newKey.access))).toBe(false);
  },
);

test('a newcomer that reloads before it has received the rooms does not list the new name as an original one', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.outcome(owner.setRoomName('NEW2'));
  (await party.enter(1, newKey)).close();
  owner.close();
  await party.pass(100);
  await party.databases[1]?.updateGroup(owner.id, { rooms: [] });
  await party.enter(1, newKey);
  await party.pass(100);
  expect(await party.listedIn(1)).toEqual([]);
});

test('without other members, the call resolves as soon as the new invite exists', async () => {
  const party = new Party();
  const owner = await party.start();
  const invites = owner.invites.list.length;
  const counted = owner.setRoomName('NEW2', { timeoutMs: 500 }).then(() => owner.invites.list.length);
  expect(await party.outcome(counted)).toBe(invites + 1);
});

test('the call waits until another member has stored the new name, and no longer', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.enter(1, oldKey);
  await party.pass(300);
  party.delayMs = 50;
  const listed = owner.setRoomName('NEW2', { timeoutMs: 1500 }).then(() => party.listedIn(1));
  await party.until(async () => (await party.listedIn(0)).includes(newKey.id), 'the owner to store the name');
  // An outdated list is no confirmation.
  const { connections } = party.replicaOf(0);
  const rooms = [oldKey, newKey].map((key) => ({ ...key, changes: 0 }));
  for (const { link } of connections.links) connections.dispatch(link, { kind: 'Rooms', rooms });
  expect(await party.outcome(listed)).toEqual([newKey.id]);
});

test('a new name whose invite was revoked can be unlisted', async () => {
  const party = new Party();
  const owner = await party.start();
  await party.outcome(owner.setRoomName('NEW2'));
  await party.enter(1, newKey);
  await party.outcome(owner.invites.revoke(owner.users.list[1]?.cameBy ?? expect.fail()));
  await party.outcome(owner.setFindable(false));
  expect(await party.listedIn(0)).toEqual([]);
});
