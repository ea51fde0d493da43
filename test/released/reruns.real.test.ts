/** I13: today's code opens what release 0.5.0 has stored about rerun commands. README.md describes the group. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { hasPostgres } from '../../scripts/shared/postgres.ts';
import type { GroupId } from '../../src/index.ts';
import type { FlotillaServer } from '../../src/server/index.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { polling } from '../server/mounted.ts';
import { poolFor, usePostgres } from '../server/stores/postgres/fixture.ts';
import { extract, madeBy, previous } from './archives.ts';
import { note } from './backend-groups.ts';
import { closedAfterTest, serve, today } from './proxied-server.ts';
import { released } from './released-code.ts';
import type { Package } from './released-package.ts';
import { signedNotesBy } from './server-groups.ts';

vi.setConfig({ testTimeout: 90_000 });

interface Made {
  readonly merged: GroupId;
  /** The ids of the rerun commands of `cy`. */
  readonly unreported: readonly string[];
}

const made = madeBy('b5a8a54a') as Readonly<Record<'directory' | 'postgres', Made>>;
const builds = { today, [previous]: released };
const postgres = usePostgres();
const options = { keepVote: true, log: () => undefined };

const storedNotes = [
  note('ann', 'before the rollback'),
  note('ben', 'reported'),
  note('cy', 'not reported'),
  note('ben', 'after the merge'),
];

async function loadDump(folder: string): Promise<string> {
  const url = await postgres().createDatabase();
  await postgres().query(readFileSync(join(folder, 'dump.sql'), 'utf8'), url);
  return url;
}

/** Opens the stored browser of a user, and collects the ids that are reported to it. */
async function signIn(flotilla: FlotillaServer, pages: Package, folder: string, user: string) {
  const database = await closedAfterTest(pages.LevelDatabase.open(join(folder, user)));
  const account = { server: flotilla.address('merged'), token: () => `editor.${user}` };
  const machine = signedNotesBy(pages.defineMachine);
  const group = await closedAfterTest(pages.openRoom({ name: 'merged', machine, database, ...account }));
  const reported: string[] = [];
  group.on('conflict', ({ rerun }) => reported.push(...(rerun ?? [])));
  return { group, reported };
}

test.for([
  ['directory', 'today', 'today'],
  ['directory', 'today', previous],
  ['directory', previous, 'today'],
  ['postgres', 'today', 'today'],
] as const)(
  'with the %s store of b5a8a54a, a server of %s reports each rerun command once to pages of %s',
  async ([kind, ofServer, ofPages], { skip }) => {
    skip(kind === 'postgres' && !hasPostgres);
    const build = builds[ofServer];
    const folder = temporaryFolder();
    extract('b5a8a54a', kind === 'directory' ? 'server.br' : 'postgres.br', folder);
    const store =
      kind === 'directory' ? { directory: join(folder, 'data') } : build.postgres(poolFor(await loadDump(folder)));
    const flotilla = await serve(build, { store, ...options });
    const ben = await signIn(flotilla, builds[ofPages], folder, 'ben');
    await ben.group.propose('today');
    const cy = await signIn(flotilla, builds[ofPages], folder, 'cy');
    await expect.poll(() => cy.reported, polling).toEqual(made[kind].unreported);
    for (const { group } of [ben, cy]) {
      await group.barrier();
      expect(group.id).toBe(made[kind].merged);
      expect(group.state).toEqual([...storedNotes, note('ben', 'today')]);
    }
    expect(ben.reported).toEqual([]);
  },
);

test('the backup folder of b5a8a54a restores a merged group', async () => {
  const folder = temporaryFolder();
  extract('b5a8a54a', 'server.br', folder);
  const path = join(folder, 'backups');
  const store = { directory: temporaryFolder() };
  const flotilla = await serve(today, { store, backup: { directory: path }, ...options });
  await flotilla.restore({ path });
  await flotilla.recover({ id: made.directory.merged });
  const backend = await closedAfterTest(flotilla.open({ name: 'merged', machine: signedNotesBy(today.defineMachine) }));
  expect(backend.state).toEqual(storedNotes);
});
