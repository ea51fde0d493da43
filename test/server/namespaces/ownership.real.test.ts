/** A backend's namespace across expiry, deletion and restore, also with the stores and pages of a release. */
import { copyFileSync, cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, TemporaryPostgres } from '../../../scripts/shared/postgres.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { type FlotillaServer, postgres, type ServerOptions } from '../../../src/server/index.ts';
import { list } from '../../host/tabs.ts';
import { extract } from '../../released/archives.ts';
import { released } from '../../released/released-code.ts';
import { signedNotesBy } from '../../released/server-groups.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { createInPage, mount, type Mounted, polling } from '../mounted.ts';
import { poolFor } from '../stores/postgres/fixture.ts';
import { board, hasRole, newBrowser, signIn, withAccounts } from './account-fixture.ts';
import { lenient } from '../../released/lenient.ts';

const releasedBoard = { name: board.name, machine: signedNotesBy(released.defineMachine) };
const expiring = { closeAfterMs: 100, forgetAfterMs: 200 };
const withBackups = (): ServerOptions => ({ ...withAccounts, backup: { directory: temporaryFolder() } });

const idsIn = async (flotilla: FlotillaServer): Promise<string[]> => (await flotilla.groups()).map(({ id }) => id);
const hasGroups = (flotilla: FlotillaServer, ids: readonly string[]): Promise<void> =>
  expect.poll(() => idsIn(flotilla), polling).toEqual(ids);

async function expire(server: Mounted, options: ServerOptions = withAccounts): Promise<Mounted> {
  const next = await server.restart({ ...options, ...expiring });
  await hasGroups(next.flotilla, []);
  return next.restart(options);
}

/** Deletes the board, and returns the file that undoes that. */
async function deleteBoard(flotilla: FlotillaServer): Promise<string> {
  const { report } = await flotilla.delete({ name: board.name });
  return /\/[^\s"]+\.flotilla/.exec(report)?.[0] ?? '';
}

async function expectClosedToPages({ flotilla }: Mounted): Promise<void> {
  const page = await createInPage(flotilla.address(board.name));
  expect(page.status().server?.problem).toMatch(/only group/);
  page.close();
}

/** Returns a data directory that a server of 0.3.0 has left, and the ids of its groups. */
function directoryOf030(name: 'two groups' | 'expired' | 'given to pages'): { directory: string; ids: string[] } {
  const folder = temporaryFolder();
  extract('c185246a', 'ownership.br', folder);
  const ids = JSON.parse(readFileSync(join(folder, name, 'ids.json'), 'utf8')) as string[];
  return { directory: join(folder, name, 'data'), ids };
}

test('O3 a successor keeps removals and roles, and a browser with the expired group gets a conflict', async () => {
  let server = await mount(withAccounts);
  const first = await server.flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'editor:ann', { database })).close();
  await first.users.setRole('ann', 'commenter');
  await first.users.remove('eve');
  server = await expire(server);
  await expectClosedToPages(server);
  await expect(signIn(server, 'editor:bob')).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });

  const successor = await server.flotilla.open(board);
  await successor.propose('new');
  const ann = await signIn(server, 'editor:ann', { database });
  expect([ann.id, ann.status().conflicts]).toEqual([successor.id, [first.id]]);
  await hasRole(ann, 'commenter');
  expect(JSON.stringify(server.log)).toContain(`a browser has the expired group ${first.id}`);
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
  await successor.users.readmit('eve');
  await hasRole(await signIn(server, 'editor:eve'), 'editor');
}, 60_000);

test('O1 deleting an expired namespace keeps its group from returning, and leaves it with the backend', async () => {
  let server = await mount(withAccounts);
  const { id } = await server.flotilla.open(board);
  const database = await newBrowser();
  (await signIn(server, 'editor:ann', { database })).close();
  server = await expire(server);
  expect((await server.flotilla.delete({ name: board.name })).deleted).toEqual([id]);
  await expectClosedToPages(server);
  const next = await server.flotilla.open(board);
  const ann = await signIn(server, 'editor:ann', { database });
  expect([ann.id, ann.status().conflicts]).toEqual([next.id, []]);
}, 60_000);

test('O1 a deletion returns the empty namespace to pages', async () => {
  const { flotilla } = await mount();
  const { id } = await flotilla.open({ name: '', machine: list });
  await flotilla.delete({ name: '', id });
  expect((await createInPage(flotilla.address(''))).status().server?.isHosted).toBe(true);
});

test.skipIf(!hasPostgres)(
  'O2 a released page brings an expired group back to PostgreSQL with its invites, and a reader does not',
  async () => {
    const cluster = await TemporaryPostgres.create();
    onTestFinished(() => cluster.remove());
    const options = { ...withAccounts, store: postgres(poolFor(cluster.url())) };
    let server = await mount(options);
    const { id, invite } = await server.flotilla.open({ ...board, machine: lenient(signedNotesBy(defineMachine)) });
    const ofReader = { database: await newBrowser() };
    (await signIn(server, 'reader:rita', ofReader)).close();
    const database = await released.LevelDatabase.open(temporaryFolder());
    onTestFinished(() => database.close());
    const page = { ...releasedBoard, database, server: server.flotilla.address(board.name), token: () => 'editor:ann' };
    const before = await released.openRoom(page);
    await before.propose('kept');
    before.close();
    server = await expire(server, options);

    const successor = await server.flotilla.open(board);
    const reader = await signIn(server, 'reader:rita', ofReader);
    await expect.poll(() => reader.status().server?.problem, polling).toMatch(/only a user with write access/);
    expect([reader.id, await idsIn(server.flotilla)]).toEqual([id, [successor.id]]);
    reader.close();
    const ann = await released.openRoom(page);
    onTestFinished(() => ann.close());
    await expect.poll(() => ann.status().stopped?.code, polling).toBe('RECOVERED');
    const backend = await server.flotilla.open(board);
    expect([backend.invite, await backend.propose('more')]).toEqual([invite, 2]);
  },
  90_000,
);

test("O4 undoing a deletion needs a free namespace, and a backend's namespace takes no foreign file", async () => {
  const server = await mount(withBackups());
  const { flotilla } = server;
  const first = await flotilla.open(board);
  await first.propose('old');
  const path = await deleteBoard(flotilla);
  const second = await flotilla.open(board);
  await expect(flotilla.restore({ path })).rejects.toThrow(`group ${second.id} has taken the namespace`);
  await hasGroups(flotilla, [second.id]);
  await deleteBoard(flotilla);

  const page = await createInPage(flotilla.address('pages'));
  await expect(flotilla.restore({ path, name: 'pages' })).rejects.toThrow(`group ${page.id} has taken the namespace`);
  const foreign = /--restore (\S+)/.exec((await flotilla.delete({ name: 'pages' })).report)?.[1] ?? '';
  await expect(flotilla.restore({ path: foreign, name: board.name })).rejects.toThrow('belongs to the backend');

  // Without a manifest, only the namespace's record shows whose the file is.
  const moved = join(temporaryFolder(), 'board.flotilla');
  copyFileSync(path, moved);
  const next = await server.restart(withAccounts);
  await next.flotilla.restore({ path: moved, name: board.name });
  expect((await next.flotilla.open(board)).id).toBe(first.id);
  await expectClosedToPages(next);
}, 60_000);

test("O4 undoing the deletion of a page's group returns the namespace that `open` has taken", async () => {
  const { flotilla } = await mount(withBackups());
  const page = await createInPage(flotilla.address(board.name));
  const path = await deleteBoard(flotilla);
  await flotilla.open(board);
  await expect(flotilla.restore({ path })).rejects.toThrow('has taken the namespace');
  await deleteBoard(flotilla);
  await flotilla.restore({ path });
  await hasGroups(flotilla, [page.id]);
}, 60_000);

test('O1 reports the two groups that a server of 0.3.0 has left, and serves the same one', async () => {
  const { directory, ids } = directoryOf030('two groups');
  const [served, other = ''] = ids;
  const { flotilla, log } = await mount(withAccounts, directory);
  const readiness = async (): Promise<string> => JSON.stringify(await flotilla.readiness());
  expect((await flotilla.open(board)).id).toBe(served);
  expect(log).toContainEqual(expect.objectContaining({ subject: 'surplus groups' }));
  expect(await readiness()).toContain('"surplus-group":1');
  await flotilla.delete({ name: board.name, id: other });
  expect(await readiness()).not.toContain('surplus-group');
}, 60_000);

test('O1 finds the owner of a namespace that has expired on a server of 0.3.0', async () => {
  const { directory } = directoryOf030('expired');
  const server = await mount(withAccounts, directory);
  await expectClosedToPages(server);
  await server.flotilla.open(board);
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
}, 60_000);

test("O1 reclaims a backend's group that a server of 0.3.0 has given to pages, beside a second group", async () => {
  const { directory, ids } = directoryOf030('given to pages');
  const server = await mount(withAccounts, directory);
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
  expect((await signIn(server, 'editor:ann')).id).toBe(ids[0]);
  expect(await (await server.flotilla.open(board)).propose('new')).toBe(2);
}, 60_000);

test('O3 a namespace that was lost without a backup is not taken by a page, which gets a conflict', async () => {
  const empty = temporaryFolder();
  const initial = await mount(withAccounts);
  await initial.flotilla.close();
  cpSync(initial.directory, empty, { recursive: true });
  let server = await initial.restart();
  await server.flotilla.open(board);
  const database = await newBrowser();
  const before = await signIn(server, 'editor:ann', { database });
  server = await server.restart({ ...withAccounts, store: { directory: empty } });
  await expect.poll(() => before.status().server?.problem, polling).toMatch(/no record/);
  before.close();
  await server.flotilla.open(board);
  expect((await signIn(server, 'editor:ann', { database })).status().conflicts).toEqual([before.id]);
}, 60_000);

test('O3 an erased user stays removed in a successor, until the backend readmits that user', async () => {
  let server = await mount(withAccounts);
  await (await server.flotilla.open(board)).users.erase('eve');
  server = await expire(server);
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
  const successor = await server.flotilla.open(board);
  await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
  await successor.users.readmit('eve');
  await hasRole(await signIn(server, 'editor:eve'), 'editor');
}, 60_000);
