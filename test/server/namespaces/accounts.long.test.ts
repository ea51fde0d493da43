import { expect, test } from 'vitest';
import { encryptForServer } from '../../../src/features/server-client/server-public-key.ts';
import { encryptJoinRequest } from '../../../src/features/server-client/join-messages.ts';
import { hostSigner } from '../../../src/identity/host-keys.ts';
import type { PersonId } from '../../../src/ids.ts';
import { openRoom } from '../../../src/node/index.ts';
import { list } from '../../host/tabs.ts';
import { otherGroup, record } from '../../storage/fixtures.ts';
import { board, hasRole, newBrowser, type notes, signIn, stopsWith, withAccounts } from './account-fixture.ts';
import { mount } from '../mounted.ts';

test('P21 an account is one user on several browsers, and a reload appends nothing', async () => {
  const server = await mount(withAccounts);
  const backend = await server.flotilla.open(board);
  const database = await newBrowser();
  const user = 'auth0|zoë@example.org';
  const [laptop, phone] = await Promise.all([
    signIn(server, `editor:${user}`, { database }),
    signIn(server, `editor:${user}`),
  ]);
  await laptop.propose('a');
  await phone.propose('b');
  await backend.barrier();
  expect(backend.state.map(({ by }) => by)).toEqual([user, user]);
  expect(backend.users.list[1]).toMatchObject({
    id: user,
    role: 'editor',
    name: user.toUpperCase(),
    devices: { length: 2 },
  });
  expect(laptop.invites.list.map(({ link }) => link)).toEqual([null, null]);
  const { changedAt } = backend;
  laptop.close();
  await (await signIn(server, `editor:${user}`, { database })).barrier();
  await backend.barrier();
  expect([backend.changedAt, server.log]).toEqual([changedAt, []]);
});

test('fails at once for a refused user, and for an account before the backend has created the group', async () => {
  const server = await mount(withAccounts);
  await expect(signIn(server, 'nobody')).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  await expect(signIn(server, 'editor:ann')).rejects.toThrow('the backend must call `open` first');
  await expect(signIn(server, 'editor:ann')).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  expect(await server.flotilla.groups()).toEqual([]);
  const { me } = await server.flotilla.open(board);
  for (const token of [`editor:${String(me?.id)}`, 'server:ann', 'rédacteur:ann'])
    await expect(signIn(server, token)).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
});

test('P23 the backend sets the role of a user, and removes one, before either has joined', async () => {
  const server = await mount(withAccounts);
  const { users } = await server.flotilla.open(board);
  await users.remove('eve@example.org');
  await users.setRole('ann', 'reader');
  await hasRole(await signIn(server, 'owner:ann'), 'reader');
  await expect(signIn(server, 'editor:eve@example.org')).rejects.toMatchObject({ code: 'REMOVED' });
  await users.readmit('eve@example.org');
  await hasRole(await signIn(server, 'editor:eve@example.org'), 'editor');
});

test('P25 another user of the browser stops the open group, and writes as themselves', async () => {
  const server = await mount(withAccounts);
  await server.flotilla.open(board);
  const database = await newBrowser();
  const ann = await signIn(server, 'owner:ann', { database });
  await ann.propose('a');
  const ben = await signIn(server, 'editor:ben', { database });
  await stopsWith(ann, 'NOT_ALLOWED');
  await ben.propose('b');
  expect([ben.state.map(({ by }) => by), ben.me?.role]).toEqual([['ann', 'ben'], 'editor']);
});

test.each([
  ['stored', 'ben', []],
  ['forgotten', 'ben', []],
  ['stored', 'ann', [otherGroup]],
  ['forgotten', 'ann', [otherGroup]],
])("P25 when Ann's group is %s, the sign-in of %s leaves these copies: %j", async (state, user, copies) => {
  const server = await mount(withAccounts);
  const { id } = await server.flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'owner:ann', { database })).close();
  const replaced = { account: 'ann' as PersonId };
  await database.addGroup({ ...record(otherGroup), origin: { group: id, serverKey: null }, replaced });
  if (state === 'forgotten') await database.removeGroup(id);
  await signIn(server, `owner:${user}`, { database });
  expect((await database.groups()).map(({ group }) => group).filter((group) => group !== id)).toEqual(copies);
});

test("P25 another user's sign-in deletes the group that the namespace had for the previous user", async () => {
  const server = await mount(withAccounts);
  const { id } = await server.flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'owner:ann', { database })).close();
  const { room = id } = (await database.group(id)) ?? {};
  await database.addGroup({ ...record(otherGroup), room, account: 'ann' as PersonId });
  await signIn(server, 'owner:ben', { database });
  expect(await database.groups()).toMatchObject([{ group: id, account: 'ben' }]);
});

test('without `may`, a reader gets read-only access', async () => {
  const server = await mount(withAccounts);
  const machine = list as unknown as typeof notes;
  await server.flotilla.open({ ...board, machine });
  await (await signIn(server, 'editor:ann', { machine })).propose('a');
  const reader = await signIn(server, 'reader:ben', { machine });
  expect([reader.state, reader.invite]).toEqual([['a'], reader.readOnlyInvite]);
  await expect(reader.propose('b')).rejects.toMatchObject({ code: 'READ_ONLY' });
  await expect(reader.propose('b')).rejects.toThrow('read-only access: ask an owner');
});

test('refuses a request that is signed for another namespace, and the registration of a reader', async () => {
  const server = await mount(withAccounts);
  await server.flotilla.open(board);
  const [, key = ''] = server.flotilla.address().split('#');
  const post = async (path: string, body: Uint8Array<ArrayBuffer>): Promise<number> =>
    (await fetch(server.at(path), { method: 'POST', body, headers: { authorization: 'Bearer reader:ann' } })).status;
  const device = await hostSigner(await newBrowser());
  const bodyFor = async (name: string) =>
    (await encryptJoinRequest(key, name, device, { member: null, openAs: null })).body;
  expect(await post('/sync/g/board/join', await bodyFor('other'))).toBe(400);
  expect(await post('/sync/g/board/join', await encryptForServer(key, Uint8Array.of(1)))).toBe(400);
  expect(await post('/sync/g/board/join', await bodyFor('board'))).toBe(200);
  expect(await post('/sync/g/other/keep', await bodyFor('other'))).toBe(403);
});

test('`openRoom` needs `name` only if the address has none', async () => {
  const { flotilla } = await mount(withAccounts);
  const { id } = await flotilla.open(board);
  const options = { machine: board.machine, database: await newBrowser(), token: () => 'editor:ann' };
  await expect(openRoom({ ...options, server: flotilla.address() })).rejects.toThrow('name is required');
  await using group = await openRoom({ ...options, server: flotilla.address(board.name) });
  expect(group.id).toBe(id);
});
