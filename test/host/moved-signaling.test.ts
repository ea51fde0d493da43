/** The option `movedSignaling`. */
import { expect, test, vi } from 'vitest';
import { resolveRoom } from '../../src/features/rooms/resolve-room.ts';
import { deriveRoomKey } from '../../src/features/rooms/room-key.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { list, type List, signalingUrl, Tabs } from './tabs.ts';

const to = 'ws://moved.example';
const key = await deriveRoomKey('lobby');
const moved = { movedSignaling: { from: `${signalingUrl}/`, to } };
const addressOf = ({ invite }: List): string | null => decodeInvite(invite).signaling;

test('replaces the address in a stored group and in an old invite, and can be undone', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(list, signalingUrl));
  const { invite } = created;
  created.close();
  const [record = expect.fail()] = await host.groups();
  const stored = await tabs.opened(host.open(list, record, moved));
  const newcomer = await tabs.opened(tabs.open(1).join(list, invite, moved));
  expect([stored, newcomer].map(addressOf)).toEqual([to, to]);
  expect(await tabs.outcome(newcomer.propose('met'))).toBe(1);
  stored.close();
  const bookmarked = await tabs.opened(host.join(list, invite));
  expect(addressOf(bookmarked)).toBe(to);
  bookmarked.close();
  const back = { movedSignaling: { from: to, to: signalingUrl } };
  expect(addressOf(await tabs.opened(host.join(list, invite, back)))).toBe(signalingUrl);
});

test.each([`${signalingUrl}/other`, null])('leaves a group at %s alone', async (address) => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(list, address));
  created.close();
  expect(addressOf(await tabs.opened(host.join(list, created.invite, moved)))).toBe(address);
});

test('moves a group that is already open', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl));
  await tabs.opened(host.join(list, group.invite, moved));
  const newcomer = await tabs.opened(tabs.open(1).join(list, group.invite, moved));
  expect(await tabs.outcome(newcomer.propose('met'))).toBe(1);
  expect(addressOf(group)).toBe(to);
});

test.each(['stored', 'open'])('offers a room that is %s at the new address', async (state) => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const joins = vi.spyOn(host.internals().groups.connector, 'join');
  const before = await tabs.outcome(resolveRoom(host, list, key, { signaling: signalingUrl, wanted: null }));
  if (state === 'stored') before.close();
  const request = { signaling: to, wanted: null };
  const options = { ...moved, outbox: false };
  const after = await tabs.outcome(resolveRoom(host, list, key, request, options));
  const visitor = await tabs.outcome(resolveRoom(tabs.open(1), list, key, request));
  expect([after.id, visitor.id]).toEqual([before.id, before.id]);
  const latest = new Map(joins.mock.calls.map(([entry]) => [entry.member, entry.signalingUrl]));
  expect([...latest.values()]).toEqual([to, to]);
});

test.each([to, { to }, { from: 'https://old.example', to }])('refuses %o', async (movedSignaling) => {
  await expect(new Tabs().open(0).join(list, '', { movedSignaling } as never)).rejects.toThrow(/movedSignaling/);
});
