/** The operator's procedures of docs/guides/recovery.md and docs/server/postgresql.md, on real servers and stores. */
import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { hasPostgres } from '../../../../scripts/shared/postgres.ts';
import type { RaftError } from '../../../../src/errors.ts';
import { joinGroup } from '../../../../src/node/index.ts';
import { notNow, postgres, type ServerOptions } from '../../../../src/server/index.ts';
import { backupFolderOf } from '../../../../src/server/namespaces/backup-layout.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { copyBackups } from '../../backup-copy.ts';
import { mount, type Mounted, polling } from '../../mounted.ts';
import {
  board,
  newBrowser,
  notes,
  type Notes,
  signIn,
  stopsWith,
  withAccounts,
} from '../../namespaces/account-fixture.ts';
import { poolFor, usePostgres } from '../../stores/postgres/fixture.ts';
import { temporaryFolder } from '../fixture.ts';
import { Member } from '../../../../src/member/member.ts';

vi.setConfig({ testTimeout: 120_000 });

const cluster = usePostgres();
const linesOf = ({ state }: Notes): string[] => state.map(({ by, text }) => `${by}: ${text}`);
const lossesIn = ({ log }: Mounted): string[] =>
  log
    .filter(({ subject }) => subject.startsWith('lost commands'))
    .map(({ problem }) => problem?.split(': ').at(-1) ?? '');

/** Writes in a new browser, closes the page at once, and returns the browser. */
async function visit(server: Mounted, token: string, ...texts: string[]) {
  const database = await newBrowser();
  const page = await signIn(server, token, { database });
  for (const text of texts) await page.propose(text);
  page.close();
  // Without direct links, pages cannot pass their entries to each other.
  return { database, iceTransportPolicy: 'relay' } as const;
}

const isReportedAsRolledBack = (page: Notes): Promise<void> =>
  expect.poll(() => page.status().server?.problem ?? '', polling).toContain('rolled back');

type Store = NonNullable<ServerOptions['store']>;

/** Each has a store, and a function that copies it while no server runs. */
const stores = {
  directory: () => {
    const directory = temporaryFolder();
    const copy = (): Promise<Store> => {
      const volume = temporaryFolder();
      cpSync(directory, volume, { recursive: true });
      return Promise.resolve({ directory: volume });
    };
    return { store: { directory }, copy };
  },
  PostgreSQL: () => {
    const storeOn = (database: string): Store => postgres(poolFor(cluster().url(database), { idleTimeoutMillis: 100 }));
    const copy = async (): Promise<Store> => {
      await poolFor(cluster().url('template1')).query('CREATE DATABASE restored TEMPLATE postgres');
      return storeOn('restored');
    };
    return { store: storeOn('postgres'), copy };
  },
};

test.for(['directory', 'PostgreSQL'] as const)(
  'I11 a rolled-back %s store keeps the commands, authors and removals of both histories',
  async (kind, { skip }) => {
    if (kind === 'PostgreSQL' && !hasPostgres) skip();
    const { store, copy } = stores[kind]();
    let server = await mount({ ...withAccounts, store });
    const { id } = await server.flotilla.open(board);
    await visit(server, 'editor:eve', 'old');
    await server.flotilla.close();
    const earlier = await copy();
    server = await server.restart();
    await (await server.flotilla.open(board)).users.remove('eve');
    const ann = await visit(server, 'editor:ann', 'lost by the server');

    server = await server.restart({ ...withAccounts, store: earlier });
    const ben = await visit(server, 'editor:ben', 'after', 'the rollback');
    const page = await signIn(server, 'editor:ann', ann);
    await isReportedAsRolledBack(page);
    expect(await server.flotilla.recover({ id })).toContain('forked');
    await stopsWith(page, 'RECOVERED');
    expect(page.status().stopped?.cause).toEqual([]);

    await stopsWith(await signIn(server, 'editor:ben', ben), 'RECOVERED');
    const reopened = await signIn(server, 'editor:ben', ben);
    await reopened.propose('next');
    const expected = ['eve: old', 'ann: lost by the server', 'ben: after', 'ben: the rollback', 'ben: next'];
    expect(linesOf(reopened)).toEqual(expected);
    await expect(signIn(server, 'editor:eve')).rejects.toMatchObject({ code: 'REMOVED' });
    expect(lossesIn(server)).toEqual([]);
  },
);

test('I9 I10 a rollback keeps an acknowledged command that a closed page does not know as committed', async () => {
  const first = await mount({ ...withAccounts, keepVote: true });
  const backend = await first.flotilla.open(board);
  const database = await newBrowser();
  const page = await signIn(first, 'editor:ann', { database });
  await page.propose('old');
  const volume = temporaryFolder();
  cpSync(first.directory, volume, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  // The page's connection fails as soon as the command has arrived.
  const receive = Reflect.get(Member.prototype, 'receive');
  let isCut = false;
  const cut = vi.spyOn(Member.prototype, 'receive').mockImplementation(function (
    this: Member<unknown, never, unknown>,
    message,
  ) {
    if (this.id !== page.memberId) receive.call(this, message);
    if (this.id !== page.memberId || isCut) return;
    receive.call(this, message.kind === 'AppendEntries' ? { ...message, commit: 0 } : message);
    isCut = this.logTail(1)[0]?.command === ('second copy' as never);
  });
  await backend.propose('second copy');
  await expect.poll(() => isCut, polling).toBe(true);
  await database.flush();
  expect(linesOf(page)).toEqual(['ann: old']);
  page.close();
  cut.mockRestore();

  const server = await first.restart({ ...withAccounts, store: { directory: volume } });
  await isReportedAsRolledBack(await signIn(server, 'editor:ann', { database }));
  await server.flotilla.recover({ id: backend.id });
  expect((await server.flotilla.open(board)).state).toMatchObject([{ text: 'old' }, { text: 'second copy' }]);
});

test('I12 a rollback keeps a command that the only returning page has received from another page', async () => {
  const options = { ...withAccounts, keepVote: true };
  const { store, copy } = stores.directory();
  let server = await mount({ ...options, store });
  const { id } = await server.flotilla.open(board);
  const ann = await signIn(server, 'editor:ann');
  const database = await newBrowser();
  const ben = await signIn(server, 'editor:ben', { database });
  await ben.propose('old');
  await expect.poll(() => ben.status().member.members.every(({ connected }) => connected), polling).toBe(true);
  await server.flotilla.close();
  const earlier = await copy();
  const authorize: ServerOptions['authorize'] = ({ headers }) =>
    headers.get('authorization')?.endsWith('ann') === true ? { user: 'ann', role: 'editor' } : notNow;
  server = await server.restart({ ...options, store, authorize });
  await ann.propose('passed on', { timeoutMs: 60_000 });
  await expect.poll(() => linesOf(ben), polling).toContain('ann: passed on');
  await database.flush();
  ann.close();
  ben.close();

  server = await server.restart({ ...options, store: earlier });
  await visit(server, 'editor:cy', 'after');
  await isReportedAsRolledBack(await signIn(server, 'editor:ben', { database }));
  await server.flotilla.recover({ id });
  expect(linesOf(await server.flotilla.open(board))).toEqual(['ben: old', 'ann: passed on', 'cy: after']);
});

/** Starts a server, and returns a copy of its backup folder from before any user has joined. */
async function withEarlyBackup(prepare: (group: Notes) => Promise<unknown> = () => Promise.resolve()) {
  const backup = { directory: temporaryFolder() };
  const first = await mount({ ...withAccounts, backup });
  const group = await first.flotilla.open(board);
  await prepare(group);
  const namespaces = first.flotilla instanceof NodeServer ? first.flotilla.namespaces : expect.fail();
  await namespaces.find(board.name)?.core.deps.backups?.exportNow(group.id);
  await first.flotilla.close();
  const path = temporaryFolder();
  copyBackups(backup.directory, path);
  const server = await first.restart();
  const loseDisk = async (): Promise<Mounted> => {
    const store = { directory: temporaryFolder() };
    const next = await server.restart({ ...withAccounts, backup: { directory: path }, store });
    await next.flotilla.restore({ path });
    return next;
  };
  return { server, path, loseDisk };
}

function newestFileIn(backups: string): string {
  const folder = backupFolderOf(backups, board.name);
  return join(folder, readdirSync(folder).findLast((name) => name.endsWith('.flotilla')) ?? expect.fail());
}

const conflictOf = (page: Notes): Promise<RaftError> => new Promise((resolve) => page.on('conflict', resolve));

test('P26 a restore takes the log of an account that `authorize` lets write, and reports that of a reader', async () => {
  const { server: first, loseDisk } = await withEarlyBackup();
  const ann = await visit(first, 'editor:ann', 'kept');
  const ben = await visit(first, 'editor:ben', 'dropped');
  const server = await loseDisk();
  const pages = await Promise.all([signIn(server, 'editor:ann', ann), signIn(server, 'reader:ben', ben)]);
  for (const page of pages) await stopsWith(page, 'RECOVERED');
  expect(linesOf(await server.flotilla.open(board))).toEqual(['ann: kept']);

  const { cause, message } = await conflictOf(await signIn(server, 'reader:ben', ben));
  expect(cause).toContainEqual(expect.objectContaining({ command: 'dropped' }));
  await expect.poll(() => lossesIn(server), polling).toEqual([message.split('Lost commands: ')[1]]);
});

test.each(['the log', 'a snapshot'])(
  'P26 a restore takes the log of a browser that has joined since the backup, and received %s',
  async (received) => {
    let invite = '';
    const { server: first, loseDisk } = await withEarlyBackup(
      async (group) => (invite = await group.invites.create({ role: 'editor' })),
    );
    const options = {
      machine: notes,
      invite,
      server: first.flotilla.address(board.name),
      token: () => 'guest',
      database: await newBrowser(),
    };
    // A server takes the state for a newcomer from a member that has the group open.
    if (received === 'a snapshot') await (await first.flotilla.open(board)).propose('earlier');
    const before = await joinGroup(options);
    await before.propose('kept');
    expect(before.metrics().counters.snapshotsInstalled).toBe(received === 'a snapshot' ? 1 : 0);
    before.close();
    const server = await loseDisk();
    // With `waiting`, the call would reject with RECOVERED if it did not open the stored state.
    await stopsWith(await joinGroup({ ...options, waiting: () => undefined }), 'RECOVERED');
    const texts = (await server.flotilla.open(board)).state.map(({ text }) => text);
    expect(texts).toEqual(received === 'a snapshot' ? ['earlier', 'kept'] : ['kept']);
  },
);

test('I4 a browser whose invite a rollback has lost reports its commands', async () => {
  const { store, copy } = stores.directory();
  let server = await mount({ store });
  await server.flotilla.open(board);
  await server.flotilla.close();
  const earlier = await copy();
  server = await server.restart();
  const invite = await (await server.flotilla.open(board)).invites.create({ role: 'editor' });
  const options = { machine: notes, invite, database: await newBrowser() };
  const before = await joinGroup(options);
  await before.propose('lost');
  before.close();
  server = await server.restart({ store: earlier });
  const page = await joinGroup(options);
  await stopsWith(page, 'REMOVED');
  expect(page.status().stopped?.cause).toMatchObject([{ command: 'lost' }]);
  expect(page.status().problem).toMatch(/restored/);

  const newInvite = await (await server.flotilla.open(board)).invites.create({ role: 'editor' });
  const rejoined = await joinGroup({ ...options, invite: newInvite });
  await expect.poll(() => rejoined.listCopies()).toMatchObject([{ commands: ['lost'] }]);
  rejoined.close();
});

test('I4 a server that gives up its copy for a later generation logs the commands that it loses', async () => {
  const { server: first, path } = await withEarlyBackup();
  const ann = await visit(first, 'editor:ann', 'old');
  await first.flotilla.close();
  const volume = temporaryFolder();
  cpSync(first.directory, volume, { recursive: true });
  let server = await first.restart();
  await server.flotilla.restore({ path: newestFileIn(path) });
  await stopsWith(await signIn(server, 'editor:ann', ann), 'RECOVERED');
  const page = await signIn(server, 'editor:ann', ann);
  await page.propose('later generation');
  page.close();

  server = await server.restart({ ...withAccounts, store: { directory: volume } });
  await (await server.flotilla.open(board)).propose('lost');
  await signIn(server, 'editor:ann', ann);
  await expect
    .poll(() => lossesIn(server), { ...polling, timeout: 90_000 })
    .toEqual([expect.stringMatching(/^\S+#1 \S+#1$/)]);
});

test("I4 a deliberate rollback reports the same ids to the page and in the server's log", async () => {
  const { server, path } = await withEarlyBackup();
  const ann = await visit(server, 'editor:ann', 'one', 'two');
  const page = await signIn(server, 'editor:ann', ann);
  expect((await server.flotilla.restore({ path: newestFileIn(path) })).report).toContain('The previous state is in');
  const [ids] = lossesIn(server);
  expect(ids).toMatch(/^\S+#1-2$/);
  await stopsWith(page, 'RECOVERED');
  expect(page.status().stopped?.cause).toMatchObject([{ command: 'one' }, { command: 'two' }]);
  const reopened = await signIn(server, 'editor:ann', ann);
  expect((await conflictOf(reopened)).message).toContain(`Lost commands: ${ids}`);
  expect(reopened.state).toEqual([]);
});
