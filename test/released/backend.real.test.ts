/**
 * Today's `flotilla/server` opens the data directory, the backups and the PostgreSQL schema of release 0.3.0, and
 * shares those groups with the previous release. README.md in this folder describes the groups.
 */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres, TemporaryPostgres } from '../../scripts/shared/postgres.ts';
import type * as node from '../../src/node/index.ts';
import * as server from '../../src/server/index.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { polling } from '../server/mounted.ts';
import { poolFor } from '../server/stores/postgres/fixture.ts';
import { decompress, extract, previous } from './archives.ts';
import { consumedNotes, made, type MadeServer, note, pendingNotes, serverOptions } from './backend-groups.ts';
import { closedAfterTest, serve, today } from './proxied-server.ts';
import { released } from './released-code.ts';
import type { Package } from './released-package.ts';
import { notesBy, signedNotesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

const builds = { today, [previous]: released };
const storedNotes = [...consumedNotes, ...pendingNotes];
const boardOf = (build: Package) => ({ name: 'Board', machine: lenient(signedNotesBy(build.defineMachine)) });
const ledgerOf = (build: Package) => ({ name: 'ledger', machine: lenient(notesBy(build.defineMachine)) });

/** Extracts `server.br`, and returns a function that returns the path of one of its folders. */
function extractServer(): (folder: 'data' | 'backups' | 'ann') => string {
  const directory = temporaryFolder();
  extract('c185246a', 'server.br', directory);
  return (folder) => join(directory, folder);
}

/** Opens `Board` in a page, by default in a new browser. `authorize` returns the role `editor` for every user. */
function signIn(build: Package, { address }: MadeServer, user: string, database?: node.LevelDatabase) {
  const store = database === undefined ? { storage: 'memory' as const } : { database };
  return closedAfterTest(
    build.openRoom({ ...boardOf(build), ...store, server: address, token: () => `editor.${user}` }),
  );
}

/** Checks that the demotion of `ben` and the removal of `eve` outlast tokens with the role `editor`. */
async function expectAccounts(pages: Package, stored: MadeServer): Promise<void> {
  await expect(signIn(pages, stored, 'eve')).rejects.toMatchObject({ code: 'REMOVED' });
  const ben = await signIn(pages, stored, 'ben');
  await expect.poll(() => ben.me).toMatchObject({ id: 'ben', role: 'reader' });
  await expect(ben.propose('refused')).rejects.toMatchObject({ outcome: 'not-done' });
}

/** Checks that the feed continues after the stored cursor, up to the note `today`. */
async function expectFeed(flotilla: server.FlotillaServer, build: Package, { cursor }: MadeServer): Promise<void> {
  const changes: server.FeedChange<string, number>[] = [];
  for await (const change of flotilla.changes({ ...boardOf(build), feed: 'sql', after: cursor })) {
    changes.push(change);
    if (change.command === 'today') break;
  }
  const expected = [...pendingNotes, note('ann', 'today')].map(({ by, text }, i) => ({
    author: { id: by },
    command: text,
    result: consumedNotes.length + i + 1,
    previous: changes[i - 1]?.cursor ?? cursor,
  }));
  expect(changes).toMatchObject(expected);
}

/** Checks that `ledger` has its notes, and accepts a command only once a second disk has joined. */
async function expectLedger(flotilla: server.FlotillaServer, build: Package, pages: Package, stored: MadeServer) {
  const ledger = await closedAfterTest(flotilla.open(ledgerOf(build)));
  expect([ledger.minDurableCopies, ledger.state]).toEqual([2, ['backend', 'page']]);
  await expect.poll(() => ledger.status().cause).toEqual({ kind: 'too-few-copies', required: 2, available: 1 });

  const database = await closedAfterTest(pages.LevelDatabase.open(temporaryFolder()));
  const machine = notesBy(pages.defineMachine);
  const page = await closedAfterTest(pages.joinGroup({ machine, database, invite: stored.ledgerInvite }));
  expect(await page.propose('today')).toBe(3);
  expect([page.minDurableCopies, page.state]).toEqual([2, ['backend', 'page', 'today']]);
}

/** Checks all content of a server that runs `build`, with pages that run `pages`. */
async function expectServer(
  flotilla: server.FlotillaServer,
  { build, pages }: Readonly<Record<'build' | 'pages', Package>>,
  stored: MadeServer,
  browserOfAnn?: string,
): Promise<void> {
  expect(flotilla.address('Board')).toBe(stored.address);
  expect((await flotilla.groups()).map(({ name, id }) => [name, id])).toEqual(Object.entries(stored.groups));
  const backend = await closedAfterTest(flotilla.open(boardOf(build)));
  expect(backend.state).toEqual(storedNotes);

  const database = await closedAfterTest(pages.LevelDatabase.open(browserOfAnn ?? temporaryFolder()));
  const ann = await signIn(pages, stored, 'ann', database);
  expect(await ann.propose('today')).toBe(storedNotes.length + 1);
  for (const group of [ann, backend])
    await expect.poll(() => group.state).toEqual([...storedNotes, note('ann', 'today')]);
  await expectFeed(flotilla, build, stored);
  await expectAccounts(pages, stored);
  await expectLedger(flotilla, build, pages, stored);
}

test.each([
  ['today', 'today'],
  ['today', previous],
  [previous, 'today'],
] as const)('a server of %s and pages of %s continue from the directories of c185246a', async (ofServer, ofPages) => {
  const build = builds[ofServer];
  const pages = builds[ofPages];
  const path = extractServer();
  const flotilla = await serve(build, { store: { directory: path('data') } });
  await expectServer(flotilla, { build, pages }, made.directory, path('ann'));
});

test.each([
  ['today', 'today'],
  ['today', previous],
  [previous, 'today'],
] as const)('P30 with a server of %s, a readmitted page of %s sends no queued command', async (ofServer, ofPage) => {
  const build = builds[ofServer];
  const pages = builds[ofPage];
  let isDown = false;
  const flotilla = await serve(build, {
    store: { directory: temporaryFolder() },
    authorize: () => (isDown ? build.notNow : { user: 'ann', role: 'editor' }),
    log: () => undefined,
  });
  const backend = await closedAfterTest(flotilla.open(boardOf(build)));
  const database = await closedAfterTest(pages.LevelDatabase.open(temporaryFolder()));
  const options = { ...boardOf(pages), database, server: flotilla.address('Board'), outbox: true };
  const open = () => closedAfterTest(pages.openRoom(options));
  const first = await open();
  await first.propose('before');
  first.close();
  await backend.users.remove('ann');

  isDown = true;
  const waiting = await open();
  const queued = waiting.propose('queued').catch((error: unknown) => error);
  await expect.poll(() => database.waiting(first.id, first.id), polling).toBe(1);
  await expect.poll(() => waiting.status().cause, polling).toEqual({ kind: 'server-refused', reason: 'unavailable' });
  waiting.close();
  isDown = false;
  expect(await queued).toMatchObject({ outcome: 'unknown' });

  await backend.users.readmit('ann');
  expect(await (await open()).propose('after')).toBe(2);
});

test('the directory of c185246a keeps its feed registration and its tombstone', async () => {
  const path = extractServer();
  const flotilla = await serve(today, { store: { directory: path('data') } });
  expect(await flotilla.removeFeed({ name: 'Board', feed: 'sql' })).toBe(true);
  // Without the tombstone of the backup folder, only the directory's tombstone prevents a restore.
  rmSync(join(path('backups'), 'names/g-gone', `${made.deleted}.deleted`));
  const { report } = await flotilla.restore({ path: path('backups') });
  expect(report).toContain('restored: 0, already present: 2, skipped as deleted: 1, failed: 0');
});

test('the backup folder of c185246a restores the server after its disk was lost', async () => {
  const backups = extractServer()('backups');
  const log = vi.fn<server.ServerLog>();
  const flotilla = await serve(today, { store: { directory: temporaryFolder() }, backup: { directory: backups }, log });
  await expect
    .poll(() => JSON.stringify(log.mock.calls))
    .toContain('2 groups of 2 namespaces are only in the backup folder');
  const { report } = await flotilla.restore({ path: backups });
  expect(report).toContain('restored: 2, already present: 0, skipped as deleted: 1, failed: 0');
  // The server would otherwise wait several seconds for browsers that have later commands.
  for (const id of Object.values(made.directory.groups)) await flotilla.recover({ id });
  await expectServer(flotilla, { build: today, pages: today }, made.directory);
});

test.skipIf(!hasPostgres)('a server continues from the PostgreSQL schema of c185246a', async () => {
  const cluster = await TemporaryPostgres.create();
  onTestFinished(() => cluster.remove());
  await cluster.query(new TextDecoder().decode(decompress('c185246a', 'postgres.br')));
  const flotilla = await serve(today, { store: server.postgres(poolFor(cluster.url())) });
  await expectServer(flotilla, { build: today, pages: today }, made.postgres);
});

test.skipIf(!hasPostgres)(
  'a process of the previous release shares a schema that was created and repaired today',
  async () => {
    await using cluster = await TemporaryPostgres.create();
    const start = (build: Package, schema: string) =>
      build.createServer({ ...serverOptions, store: server.postgres(poolFor(cluster.url()), { schema }) });
    const add = async (flotilla: server.FlotillaServer, build: Package): Promise<number> => {
      await using group = await flotilla.open(ledgerOf(build));
      return await group.propose('note');
    };
    const first = await start(today, 'original');
    await add(first, today);
    await first.close();
    await cluster.query('ALTER SCHEMA original RENAME TO renamed');

    await using current = await start(today, 'renamed');
    await using old = await start(released, 'renamed');
    expect(await add(old, released)).toBe(2);
    await old.close();
    expect(await add(current, today)).toBe(3);
  },
);
