/** Release 1.0.0-rc.1 opens a store whose group record has the later field `unreceivedLinks`, and hands it back. */
import 'fake-indexeddb/auto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { LevelDatabase } from '../../src/node/index.ts';
import type { Database } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { hostId, Tabs } from '../host/tabs.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { unpackModules } from './released-package.ts';
import { notesBy } from './server-groups.ts';
import { unsealed } from './unsealed.ts';
import { builds, openHost } from './virtual-hosts.ts';

const source = unpackModules('03f91977');
const load = (path: string): Promise<unknown> => import(pathToFileURL(join(source, path)).href);
const today = { IndexedDbDatabase, LevelDatabase };
const databases = {
  today,
  '03f91977': Object.assign({}, await load('../chunks/browser.js'), await load('node/index.js')) as typeof today,
};

const unreceivedLinks = [hostId(7)];

test.each([
  ['IndexedDbDatabase', unreceivedLinks],
  // The release rewrites the whole record, with the fields that it knows.
  ['LevelDatabase', undefined],
] as const)('a group in %s continues in 1.0.0-rc.1, and again in this version', async (kind, remaining) => {
  const name = temporaryFolder();

  /** Opens or creates the group with a build's own host and database, adds a note, and closes both. */
  async function visit(build: keyof typeof databases, change?: Parameters<Database['updateGroup']>[1]) {
    const tabs = new Tabs();
    const database = await databases[build][kind].open(name);
    tabs.databases[0] = database;
    const host = openHost(tabs, 0, builds[build]);
    const machine = unsealed(notesBy(builds[build].defineMachine));
    const [record] = await host.groups();
    const group = await tabs.outcome(record ? host.open(machine, record) : host.create(machine, null), 0);
    await tabs.outcome(group.propose(build), 0);
    if (change) await database.updateGroup(group.id, change);
    const seen = { notes: group.state, links: (await database.group(group.id))?.unreceivedLinks };
    host.close();
    await database.close();
    return seen;
  }

  expect(await visit('today', { unreceivedLinks })).toEqual({ notes: ['today'], links: unreceivedLinks });
  expect((await visit('03f91977')).notes).toEqual(['today', '03f91977']);
  expect(await visit('today')).toEqual({ notes: ['today', '03f91977', 'today'], links: remaining });
});
