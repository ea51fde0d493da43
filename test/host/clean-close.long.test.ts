/** D14: a store contains every command that its member has acknowledged, both after a close and while it is open. */
import 'fake-indexeddb/auto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import type { GroupId } from '../../src/ids.ts';
import { importStore } from '../../src/node/index.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import type { RecordDatabase } from '../../src/storage/record-storage.ts';
import { exportGroup } from '../../src/storage/write-backup.ts';
import { TestBrowser } from './browser.ts';
import { hostId, keys, type List, list, signalingUrl, Tabs } from './tabs.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-close-'));
afterAll(() => {
  rmSync(root, { recursive: true });
});

let databases = 0;
const adapters = {
  LevelDB: (name: string) => LevelDatabase.open(join(root, name)),
  IndexedDB: (name: string) => IndexedDbDatabase.open(name),
};
const roles = ['leader', 'follower', 'learner', 'observer'] as const;
type Role = (typeof roles)[number];

/** Counts the writes in flight, so that virtual time waits for the real disk. */
function trackWrites(tabs: Tabs, database: RecordDatabase): void {
  let pending = 0;
  const records = database.records.bind(database);
  database.records = (store) => {
    const tables = records(store);
    const commit = tables.commit.bind(tables);
    tables.commit = (changes) => {
      pending++;
      return commit(changes).finally(() => pending--);
    };
    return tables;
  };
  tabs.isDiskBusy = () => pending > 0;
}

/** Puts `host` into a group with one other host, which is returned as well. */
async function enter(tabs: Tabs, host: Host, role: Role): Promise<{ group: List; other: Host }> {
  const other = tabs.open(0);
  const options = { autopilot: false, ...(role === 'observer' && { settings: { maxLearners: 0 } }) };
  const [first, second] = role === 'leader' ? [host, other] : [other, host];
  const created = await tabs.opened(first.create(list, signalingUrl, options));
  const joined = await tabs.opened(second.join(list, created.invite, options));
  await tabs.outcome(joined.propose('first'), 1);
  if (role !== 'observer') await tabs.until(() => created.members.list.length === 2, 'the admission', 1);
  if (role === 'leader' || role === 'follower') await tabs.outcome(created.members.promote(joined.memberId), 1);
  return { group: role === 'leader' ? created : joined, other };
}

/** Returns the state that a host shows when it opens its only group without any peer. */
async function offlineState(database: RecordDatabase): Promise<readonly string[]> {
  const tabs = new Tabs();
  const host = tabs.hostOn(database, database.host, {});
  const [record] = await host.groups();
  if (record === undefined) throw new Error('no group is stored');
  const { state } = await tabs.opened(host.open(list, record));
  host.close();
  return state;
}

async function restoredState(database: RecordDatabase, group: GroupId): Promise<readonly string[]> {
  const pieces: Uint8Array<ArrayBuffer>[] = [];
  for await (const piece of exportGroup(database, group)) pieces.push(new Uint8Array(piece));
  const target = new MemoryDatabase({ host: hostId(9), keys });
  await importStore(target, new Blob(pieces), 'group');
  return offlineState(target);
}

describe.each(Object.entries(adapters))('%s', (_, open) => {
  async function acknowledge(role: Role) {
    const name = `close-${databases++}`;
    const tabs = new Tabs();
    const database = await open(name);
    trackWrites(tabs, database);
    const host = tabs.hostOn(database, database.host, {});
    const { group } = await enter(tabs, host, role);
    await tabs.outcome(group.propose('last'), 1);
    return { name, tabs, database, host, group };
  }

  test.each(roles)('D14 a %s whose host and database close right after a commit reopens with it', async (role) => {
    const { name, database, host } = await acknowledge(role);
    host.close();
    await database.close();
    const reopened = await open(name);
    expect(await offlineState(reopened)).toEqual(['first', 'last']);
    await reopened.close();
  });

  test.each(roles)('D14 a %s that closes the group and reopens it at once shows its last command', async (role) => {
    const { database, group } = await acknowledge(role);
    group.close();
    expect(await offlineState(database)).toEqual(['first', 'last']);
    await database.close();
  });

  test.each(roles)('D14 an export from the open store of a %s restores with its last command', async (role) => {
    const { tabs, database, host, group } = await acknowledge(role);
    expect(await restoredState(database, group.id)).toEqual(['first', 'last']);
    expect(await tabs.outcome(group.propose('more'), 1)).toBe(3);
    host.close();
    expect(await restoredState(database, group.id)).toEqual(['first', 'last', 'more']);
    await database.close();
  });

  test('D14 a database that closes under an open member with pending writes keeps what was acknowledged', async () => {
    const { name, database, host, group } = await acknowledge('leader');
    const pending = group.propose('pending').catch(() => null);
    await Promise.resolve();
    await database.close();
    host.close();
    await pending;
    const reopened = await open(name);
    expect((await offlineState(reopened)).slice(0, 2)).toEqual(['first', 'last']);
    await reopened.close();
  });
});

test('D14 a tab keeps the lock until its last write is done, and can reopen the group as the member', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 1);
  const host = browser.open(0);
  const { group, other } = await enter(tabs, host, 'learner');
  await tabs.outcome(group.propose('last'), 1);
  group.close();
  other.close();
  // Those of the member's store and of the tab's outbox.
  expect(browser.locks.held).toBe(2);
  const reopened = await tabs.opened(host.join(list, group.invite));
  expect(reopened.memberId).toBe(group.memberId);
  expect(reopened.state).toEqual(['first', 'last']);
});
