/** Accounts across restarts, restores and outages, and beside released code. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { invalid } from '../../../src/arguments.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { GroupOpener } from '../../../src/host/group-opener.ts';
import { Host } from '../../../src/host/host.ts';
import type { HostId, PersonId } from '../../../src/ids.ts';
import { ReplicatedMachine } from '../../../src/machine/replicated-machine.ts';
import { backupFolderOf } from '../../../src/server/namespaces/backup-layout.ts';
import { NodeServer } from '../../../src/server/node/node-server.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { previous } from '../../released/archives.ts';
import { released } from '../../released/released-code.ts';
import { importChunks } from '../../released/released-package.ts';
import { signedNotesBy } from '../../released/server-groups.ts';
import { board, hasRole, newBrowser, notes, signIn, stopsWith, withAccounts } from './account-fixture.ts';
import { mount, polling } from '../mounted.ts';

vi.setConfig({ testTimeout: 60_000 });

test('P22 a changed role arrives when an open page reconnects', async () => {
  const server = await mount(withAccounts);
  await server.flotilla.open(board);
  let token = 'editor:ann';
  const page = await signIn(server, () => token);
  token = 'reader:ann';
  await server.restart();
  await hasRole(page, 'reader');
});

test.each(['online', 'offline'])(
  'P23 a browser that was removed while %s returns once its user is readmitted',
  async (when) => {
    const server = await mount(withAccounts);
    const backend = await server.flotilla.open(board);
    const database = await newBrowser();
    const page = await signIn(server, 'owner:ann', { database });
    const link = await page.invites.create();
    await expect(
      page.members.remove(page.members.list.find(({ id }) => id !== page.memberId)?.id ?? page.memberId),
    ).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
    if (when === 'offline') page.close();
    await backend.users.remove('ann');
    if (when === 'online') await stopsWith(page, 'REMOVED');
    await expect.poll(() => backend.members.list.length, polling).toBe(1);
    await expect(signIn(server, 'owner:ann', { database })).rejects.toMatchObject({ code: 'REMOVED' });
    expect([link !== '', backend.invites.list.filter(({ by, endedBy }) => by === 'ann' && endedBy === null)]).toEqual([
      true,
      [],
    ]);
    await backend.users.readmit('ann');
    expect(await (await signIn(server, 'owner:ann', { database })).propose('back')).toBe(1);
  },
);

test("P25 opens offline, and never sends the previous user's outbox as the next user", async () => {
  const first = await mount(withAccounts);
  await first.flotilla.open(board);
  const database = await newBrowser();
  const online = await signIn(first, 'editor:ann', { database, outbox: true });
  await online.propose('sent');
  online.close();
  await first.flotilla.close();
  const offline = await signIn(first, 'editor:ann', { database, outbox: true });
  expect(offline.state).toHaveLength(1);
  offline.propose('pending').catch(() => undefined);
  await expect.poll(() => database.waiting(offline.id, offline.id), polling).toBe(1);
  offline.close();
  const server = await first.restart();
  const refused = signIn(server, 'editor:ben', { database, outbox: true });
  await expect(refused).rejects.toMatchObject({ code: 'UNSENT_COMMANDS', cause: [offline.id] });
  const ann = await signIn(server, 'editor:ann', { database, outbox: true });
  await expect.poll(() => database.waiting(ann.id, ann.id), polling).toBe(0);
  ann.close();
  const ben = await signIn(server, 'editor:ben', { database, outbox: true });
  await ben.propose('next');
  expect(ben.state).toEqual([
    { by: 'ann', text: 'sent' },
    { by: 'ann', text: 'pending' },
    { by: 'ben', text: 'next' },
  ]);
});

test('P25 a tab of the previous user proposes nothing once its device has moved', async () => {
  const server = await mount(withAccounts);
  const backend = await server.flotilla.open(board);
  const database = await newBrowser();
  const ann = await signIn(server, 'editor:ann', { database });
  const write = async (): Promise<void> => {
    for (;;) await ann.propose('by ann');
  };
  const writing = write().catch((error: unknown) => error);
  // Another tab has the same device key and, here, a store of its own.
  const tab = new MemoryDatabase(database);
  signIn(server, 'editor:ben', { database: tab }).catch(() => undefined);
  expect(await writing).toMatchObject({ code: 'NOT_ALLOWED' });
  await backend.barrier();
  expect(backend.state.filter(({ by }) => by !== 'ann')).toEqual([]);
});

test('rejects with CLOSED if the host closes while it waits for a tab of the previous user', async () => {
  const server = await mount(withAccounts);
  await server.flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'editor:ann', { database })).close();
  // Node has no other tab that could hold the store.
  const groups = vi.spyOn(Host.prototype, 'groups');
  const forget = vi.spyOn(GroupOpener.prototype, 'forget').mockImplementationOnce(() => {
    (groups.mock.contexts.at(-1) as Host).close();
    return Promise.reject(invalid('the group is open in another tab'));
  });
  onTestFinished(() => groups.mockRestore());
  onTestFinished(() => forget.mockRestore());
  const failed = vi.fn();
  signIn(server, 'editor:ben', { database }).catch(failed);
  await expect.poll(() => failed, polling).toHaveBeenCalledWith(expect.objectContaining({ code: 'CLOSED' }));
});

test('waits for an unreachable server, and does not create the group when the first request has failed', async () => {
  const server = await mount(withAccounts);
  const realFetch = fetch;
  const spy = vi.spyOn(globalThis, 'fetch').mockRejectedValueOnce(new TypeError('fetch failed'));
  // Signaling works meanwhile, so the search gets as far as creating a group.
  for (let i = 0; i < 3; i++) spy.mockResolvedValueOnce(new Response(null, { status: 502 }));
  onTestFinished(() => spy.mockRestore());
  await expect(signIn(server, 'editor:ann')).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  expect(await server.flotilla.groups()).toEqual([]);
  spy.mockImplementation(realFetch);

  await server.flotilla.open(board);
  await server.flotilla.close();
  const waiting = vi.fn();
  const opening = signIn(server, 'editor:ann', { waiting });
  await expect.poll(() => waiting.mock.calls.length, polling).toBeGreaterThan(1);
  await server.restart();
  expect((await opening).me?.id).toBe('ann');
});

test('is an ordinary room without an account, in a namespace of pages, and if the route fails', async () => {
  const server = await mount(withAccounts);
  const guest = await signIn(server, 'anonymous');
  await expect.poll(() => guest.status().server?.isHosted, polling).toBe(true);
  const ann = await signIn(server, 'editor:ann');
  expect([ann.id, ann.me?.id]).toEqual([guest.id, ann.me?.device]);
  const spy = vi.spyOn(globalThis, 'fetch').mockRejectedValue(new TypeError('blocked by CORS'));
  onTestFinished(() => spy.mockRestore());
  expect((await signIn(server, 'anonymous', { name: 'other' })).me?.role).toBe('owner');
});

test('P23 a restore of an older backup keeps removals and demotions', async () => {
  const backup = { directory: temporaryFolder() };
  const server = await mount({ ...withAccounts, backup });
  const { flotilla } = server;
  const backend = await flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'editor:ann', { database })).close();
  if (!(flotilla instanceof NodeServer)) throw new Error('not a server in Node');
  await flotilla.namespaces.find('board')?.core.deps.backups?.exportNow(backend.id);
  await backend.users.setRole('ann', 'reader');
  await backend.users.remove('eve');
  const folder = backupFolderOf(backup.directory, 'board');
  const file = readdirSync(folder)
    .filter((name) => name.startsWith(backend.id) && name.endsWith('.flotilla'))
    .sort()
    .at(-1);
  await flotilla.restore({ path: join(folder, file ?? ''), name: 'board' });
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
  await hasRole(await signIn(server, 'editor:ann'), 'reader');
  await stopsWith(await signIn(server, 'editor:ann', { database }), 'RECOVERED');
  await hasRole(await signIn(server, 'editor:ann', { database }), 'reader');
});

test('P20 a snapshot with accounts is that of the previous release, and is restored', async () => {
  const old = await importChunks<{ AccessTable: typeof AccessTable }>(previous, 'entry-proofs');
  const [table, oldTable] = [new AccessTable(), new old.AccessTable()];
  const at = { index: 1, time: 0, wallTime: 0 };
  for (const each of [table, oldTable]) {
    each.enable({ users: [{ device: 'backend' as HostId, role: 'owner' }], invites: [] }, at);
    each.act({ kind: 'accounts' }, { id: 'backend' as PersonId, role: 'owner' }, at);
  }
  const machine = new ReplicatedMachine(notes, undefined, table);
  const oldMachine = new released.ReplicatedMachine(signedNotesBy(released.defineMachine), undefined, oldTable);
  expect(machine.snapshot()).toEqual(oldMachine.snapshot());
  const restored = new AccessTable();
  new ReplicatedMachine(notes, undefined, restored).restore(machine.snapshot());
  expect(restored.backend).toBe('backend');
});
