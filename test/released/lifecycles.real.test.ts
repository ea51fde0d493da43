/**
 * Today's code opens what release 0.4.0 has stored about scheduled commands, erasure, merged recoveries and former
 * groups, and shares those groups with the previous release. README.md in this folder describes them.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { hasPostgres } from '../../scripts/shared/postgres.ts';
import type { GroupId } from '../../src/index.ts';
import type { LevelDatabase } from '../../src/node/index.ts';
import type { FlotillaServer, ServerOptions } from '../../src/server/index.ts';
import { DirectoryStore } from '../../src/server/stores/directory-store.ts';
import { withDue } from '../machine/timers.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { createInPage, polling } from '../server/mounted.ts';
import { openStore, poolFor, usePostgres } from '../server/stores/postgres/fixture.ts';
import { extract, madeBy, previous } from './archives.ts';
import { note } from './backend-groups.ts';
import { closedAfterTest, serve, today } from './proxied-server.ts';
import { released } from './released-code.ts';
import type { Package } from './released-package.ts';
import { signedNotesBy } from './server-groups.ts';
import { lenient } from './lenient.ts';

vi.setConfig({ testTimeout: 90_000 });

type StoreKind = 'directory' | 'postgres';

interface Made {
  /** The address of the name `timers`. */
  readonly address: string;
  readonly groups: Readonly<Record<'timers' | 'erased' | 'merged' | 'expired' | 'gone', GroupId>>;
  /** When the timer `pending` rings, in Unix milliseconds. */
  readonly dueAt: number;
  /** The stored wake time of `timers`. */
  readonly wakeAt: number;
}

const made = madeBy('e52f9690') as Readonly<Record<StoreKind, Made>>;
const builds = { today, [previous]: released };
const postgres = usePostgres();

const rungTimers = ['in the snapshot rang', 'in the log rang', 'pending rang'];
const storedNotes = {
  erased: [note('ann', 'before the erasure'), note('ann', 'after the erasure')],
  merged: [
    note('ann', 'shared'),
    note('ann', 'in the page'),
    note('ben', 'after the rollback'),
    note('ann', 'after the merge'),
  ],
  expired: [note('eve', 'before the removal'), note('ann', 'before the expiry')],
};

const notesIn = (build: Package, name: string) => ({ name, machine: signedNotesBy(build.defineMachine) });
const applyTimer = withDue.apply.bind(withDue);
const timersOf = (build: Package, apply = applyTimer) => ({
  name: 'timers',
  machine: build.defineMachine({ ...withDue, apply, may: 'editor' }),
});

// The wall clock continues from the stored deadlines, so that no test depends on today's date.
beforeEach(() => {
  const realNow = Date.now;
  const offset = Math.ceil(Math.max(made.directory.dueAt, made.postgres.dueAt)) - realNow();
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + offset);
  onTestFinished(() => clock.mockRestore());
});

function extractStore(kind: StoreKind): string {
  const folder = temporaryFolder();
  extract('e52f9690', kind === 'directory' ? 'server.br' : 'postgres.br', folder);
  return folder;
}

/** Loads the dump into a new database, and returns its URL. */
async function loadDump(folder: string): Promise<string> {
  const url = await postgres().createDatabase();
  await postgres().query(readFileSync(join(folder, 'dump.sql'), 'utf8'), url);
  return url;
}

/** Opens a name in a page, by default in a new browser. */
function signIn(flotilla: FlotillaServer, pages: Package, name: string, user: string, database?: LevelDatabase) {
  const store = database === undefined ? { storage: 'memory' as const } : { database };
  const account = { server: flotilla.address(name), token: () => `editor.${user}` };
  return closedAfterTest(pages.openRoom({ ...notesIn(pages, name), ...store, ...account }));
}

describe.each([
  ['directory', 'today', 'today'],
  ['directory', 'today', previous],
  ['directory', previous, 'today'],
  ['postgres', 'today', 'today'],
] as const)('the %s store of e52f9690, with a server of %s and pages of %s', (kind, ofServer, ofPages) => {
  const build = builds[ofServer];
  const pages = builds[ofPages];
  const { address, groups } = made[kind];
  beforeEach(({ skip }) => skip(kind === 'postgres' && !hasPostgres));

  async function start(options: ServerOptions = {}) {
    const folder = extractStore(kind);
    const store =
      kind === 'directory' ? { directory: join(folder, 'data') } : build.postgres(poolFor(await loadDump(folder)));
    const flotilla = await serve(build, { store, keepVote: true, log: () => undefined, ...options });
    const browserOfAnn = await closedAfterTest(pages.LevelDatabase.open(join(folder, 'ann')));
    return { flotilla, browserOfAnn };
  }

  test('applies the scheduled command without a visitor, and repeats no earlier one', async () => {
    const apply = vi.fn(applyTimer);
    const machine = lenient(timersOf(build, apply).machine);
    const { flotilla } = await start({ machines: (name) => (name === 'timers' ? machine : null) });
    await expect.poll(() => apply.mock.calls.map(([, command]) => command), polling).toContainEqual({ id: 'pending' });

    const account = { server: address, token: () => 'editor.ann' };
    const page = await closedAfterTest(pages.openRoom({ ...timersOf(pages), ...account, storage: 'memory' }));
    const backend = await closedAfterTest(flotilla.open(timersOf(build)));
    await page.propose({ id: 'today', inMs: 0 });
    for (const group of [page, backend])
      await expect.poll(() => group.state, polling).toEqual({ running: [], log: [...rungTimers, 'today rang'] });
  });

  test.each(['erased', 'merged'] as const)('keeps the commands, authors and removal of `%s`', async (name) => {
    const { flotilla, browserOfAnn } = await start();
    const machine = lenient(signedNotesBy(build.defineMachine));
    const backend = await closedAfterTest(flotilla.open({ name, machine }));
    const ann = await signIn(flotilla, pages, name, 'ann', browserOfAnn);
    await ann.propose('today');
    await expect(signIn(flotilla, pages, name, 'eve')).rejects.toMatchObject({ code: 'REMOVED' });
    await backend.users.readmit('eve');
    const eve = await signIn(flotilla, pages, name, 'eve');
    for (const group of [backend, ann, eve]) {
      expect(group.id).toBe(groups[name]);
      await expect.poll(() => group.state, polling).toEqual([...storedNotes[name], note('ann', 'today')]);
    }
  });

  test('lets a browser bring the expired group back, with its removal', async () => {
    const { flotilla, browserOfAnn } = await start();
    await expect(signIn(flotilla, pages, 'expired', 'eve')).rejects.toMatchObject({ code: 'REMOVED' });
    const ann = await signIn(flotilla, pages, 'expired', 'ann', browserOfAnn);
    await expect.poll(() => ann.status().stopped?.code, polling).toBe('RECOVERED');
    const backend = await closedAfterTest(flotilla.open(notesIn(build, 'expired')));
    expect([backend.id, backend.state]).toEqual([groups.expired, storedNotes.expired]);
    await expect(signIn(flotilla, pages, 'expired', 'eve')).rejects.toMatchObject({ code: 'REMOVED' });
  });

  test('keeps the name of the deleted group with the backend', async () => {
    const { flotilla } = await start();
    const page = await createInPage(flotilla.address('gone'));
    expect(page.status().server?.problem).toMatch(/only group/);
  });
});

test.for(['directory', 'postgres'] as const)(
  'reads the wake time in the %s store of e52f9690',
  async (kind, { skip }) => {
    skip(kind === 'postgres' && !hasPostgres);
    const folder = extractStore(kind);
    const store = await (kind === 'directory'
      ? DirectoryStore.open(await today.LevelDatabase.open(join(folder, 'data')))
      : openStore(await loadDump(folder), 'flotilla'));
    onTestFinished(() => store.close());
    const { wakeAt } = made[kind];
    expect(await store.nextWakeAt()).toBe(wakeAt);
    expect(await store.namesToWake(wakeAt)).toEqual(['timers']);
  },
);

test.skipIf(!hasPostgres).each([
  ['today', previous],
  [previous, 'today'],
] as const)('a process of %s writes through a process of %s, and then takes over', async (second, first) => {
  const url = await loadDump(extractStore('postgres'));
  const start = async (build: Package) => {
    const flotilla = await serve(build, { store: build.postgres(poolFor(url)), log: () => undefined });
    const machine = lenient(signedNotesBy(build.defineMachine));
    return { flotilla, group: await closedAfterTest(flotilla.open({ name: 'merged', machine })) };
  };
  const owner = await start(builds[first]);
  const other = await start(builds[second]);
  expect(await other.group.propose('forwarded')).toBe(storedNotes.merged.length + 1);
  await expect.poll(() => owner.group.state, polling).toEqual(other.group.state);
  await owner.flotilla.close();
  expect(await other.group.propose('alone', { timeoutMs: polling.timeout })).toBe(storedNotes.merged.length + 2);
});

test('the backup folder of e52f9690 restores due commands, an erasure and a merge', async () => {
  const path = join(extractStore('directory'), 'backups');
  const store = { directory: temporaryFolder() };
  const flotilla = await serve(today, { store, backup: { directory: path }, log: () => undefined });
  const { groups } = made.directory;
  await flotilla.restore({ path });
  await Promise.all([groups.timers, groups.erased, groups.merged].map((id) => flotilla.recover({ id })));
  for (const name of ['erased', 'merged'] as const) {
    const ann = await signIn(flotilla, today, name, 'ann');
    await expect.poll(() => ann.state, polling).toEqual(storedNotes[name]);
    await expect(signIn(flotilla, today, name, 'eve')).rejects.toMatchObject({ code: 'REMOVED' });
  }
  const timers = await closedAfterTest(flotilla.open(timersOf(today)));
  await expect.poll(() => timers.state.log, polling).toEqual(rungTimers);
});
