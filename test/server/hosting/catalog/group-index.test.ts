/** The server's catalog of groups and topics. */
import { expect, test } from 'vitest';
import { deriveTopic, fullAccess } from '../../../../src/identity/derived-keys.ts';
import { deriveRoomKey } from '../../../../src/features/rooms/room-key.ts';
import { addEmptyGroup, groupId, openDatabase, openIndex, startDate } from '../fixture.ts';

const one = groupId('A');
const two = groupId('B');
const access = fullAccess();
const room = { ...(await deriveRoomKey('kitchen')), changes: 0 };
const roomTopic = await deriveTopic(room.id, room.access);

test('a room belongs to its first group, and is released when its last group is removed', async () => {
  const index = await openIndex(await openDatabase());
  const released: string[] = [];
  index.onTopicReleased = (topic) => released.push(topic);
  for (const group of [one, two]) await index.add({ group, access, rooms: [room] }, { owner: 'token' });
  expect([await index.groupIn(roomTopic), index.countOf('token')]).toEqual([one, 2]);
  await index.remove(one);
  expect([await index.groupIn(roomTopic), index.countOf('token')]).toEqual([two, 1]);
  expect(released).toEqual([await deriveTopic(one, access)]);
  await index.remove(two);
  expect([await index.groupIn(roomTopic), index.size]).toEqual([null, 0]);
  expect(released).toContain(roomTopic);
});

test('an unlisted room does not resolve to its group', async () => {
  const index = await openIndex(await openDatabase());
  await index.add({ group: one, access, rooms: [{ ...room, changes: 1 }] }, {});
  expect(await index.groupIn(roomTopic)).toBeNull();
});

test('a group that awaits its restore keeps the rooms of its backup', async () => {
  const database = await openDatabase();
  const index = await openIndex(database);
  const record = await addEmptyGroup(database, one);
  await index.add({ ...record, rooms: [room] }, { restore: 'awaited' });
  await index.update(one, { usedAt: null });
  expect([await index.groupIn(roomTopic), index.awaitedCount]).toEqual([one, 1]);
});

test('at startup, drops an entry without a group unless it awaits its restore', async () => {
  const database = await openDatabase();
  const before = await openIndex(database);
  await before.add({ group: one, access }, {});
  await before.add({ group: two, access }, { restore: 'awaited' });
  const index = await openIndex(database);
  expect((await index.all()).map(([group]) => group)).toEqual([two]);
  expect([index.size, index.awaitedCount]).toEqual([1, 1]);
});

test('at startup, sets usedAt only for groups that were loaded at shutdown or had no index entry', async () => {
  const database = await openDatabase();
  const before = await openIndex(database);
  await before.add(await addEmptyGroup(database, one), { usedAt: 5 });
  await before.add(await addEmptyGroup(database, two), { usedAt: null });
  await addEmptyGroup(database, groupId('C'));
  const entries = await (await openIndex(database)).all();
  expect(entries.map(([, { usedAt }]) => usedAt)).toEqual([5, startDate, startDate]);
});

test('retains the latest checkpoint until the group is complete again', async () => {
  const index = await openIndex(await openDatabase());
  const at = (last: number) => ({ generation: [], index: last, version: 1, table: null });
  await index.add({ group: one, access }, { restore: 'awaited' });
  for (const last of [5, 7, 6]) await index.retainCheckpoint(one, at(last));
  expect(await index.checkpoint(one)).toEqual(at(7));
  const recovered = { ...at(2), generation: [{ id: two, index: 1, term: 1 }] };
  await index.retainCheckpoint(one, recovered);
  expect(await index.checkpoint(one)).toEqual(recovered);
  await index.markComplete(one);
  expect([await index.checkpoint(one), index.awaitedCount]).toEqual([null, 0]);
  expect(await index.entry(one)).toMatchObject({ restore: 'superseded' });
});
