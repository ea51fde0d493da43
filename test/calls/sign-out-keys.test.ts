/** Which key a page has in a group after `signOut`. `test/host/renewed-keys.long.test.ts` has the other members. */
import { openPage } from './page.ts';
import { openDB } from 'idb';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { forgettingListener } from '../../src/browser/sign-out-listener.ts';
import { nameOf } from '../../src/browser/web-locks.ts';
import { RaftError } from '../../src/errors.ts';
import { hostOf, type PersonId } from '../../src/ids.ts';
import {
  createGroup,
  defineMachine,
  exportStore,
  forgetGroup,
  type GroupId,
  importStore,
  joinGroup,
  openGroup,
  signOut,
  type TabOptions,
} from '../../src/index.ts';
import { borrowDatabase } from '../../src/storage/borrowed-database.ts';
import { sharedDatabase } from '../../src/storage/indexeddb/database-names.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { list } from '../host/tabs.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

beforeEach(() => {
  openPage();
  resetIndexedDb();
});
afterEach(() => {
  vi.restoreAllMocks();
});

const club = defineMachine({
  name: 'club',
  initial: 0,
  may: 'editor',
  apply: (state: number, _command: string) => ({ state: state + 1, result: null }),
});

async function create(options: TabOptions = {}) {
  const group = await createGroup({ machine: list, ...options });
  onTestFinished(() => group.close());
  await group.propose('entry');
  return { group, id: group.id, invite: group.invite, key: hostOf(group.status().member.id) };
}

/** Follows an invite, and returns the key under which the page asks for admission. */
async function keyAt(invite: string, options: TabOptions = {}): Promise<string> {
  const group = await joinGroup({ machine: list, invite, immediate: true, ...options });
  group.close();
  return hostOf(group.status().member.id);
}

async function inDatabase<Result>(action: (database: IndexedDbDatabase) => Promise<Result>): Promise<Result> {
  const database = await IndexedDbDatabase.open(sharedDatabase);
  return action(database).finally(() => database.close());
}

const leave = (id: GroupId) => signOut({ id, discard: true });
const holdLock = (name: string): Promise<() => void> =>
  new Promise((held) => void navigator.locks.request(name, {}, () => new Promise<void>((release) => held(release))));

function shortenWaits(): void {
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => timeout(ms >= 3000 ? 200 : ms));
}

test.each([{ member: 'browser' }, { member: 'tab' }, { storage: 'memory' }] as const)(
  'with %o, each sign-out gives its group a new key, and no other group',
  async (options) => {
    const open = await create(options);
    const deleted = await create(options);
    deleted.group.close();
    await forgetGroup(deleted.id, options);
    const { id, invite, key } = await create(options);
    const keys: string[] = [key];
    for (let i = 0; i < 3; i++) {
      await leave(id);
      keys.push(await keyAt(invite, options));
    }
    expect(new Set(keys).size).toBe(4);
    expect(await open.group.propose('still open')).toBe(2);
    expect(await keyAt(deleted.invite, options)).toBe(key);

    await forgetGroup(id, options);
    expect(await keyAt(invite, options)).toBe(keys.at(-1));
    await forgetGroup(id, options);
    await leave(id);
    expect(keys).not.toContain(await keyAt(invite, options));
  },
);

test.each(['id', 'forgetUser'])(
  'a sign-out with %s renews the keys of a custom database, also in deleted groups',
  async (how) => {
    const database = await openDatabase({ name: 'custom', store: createMemoryStore() });
    onTestFinished(() => database.close());
    const stored = await create({ database });
    const deleted = await create({ database });
    await signOut({ id: deleted.id, keepUser: true, discard: true });
    stored.group.close();
    for (const { id } of [stored, deleted]) {
      await signOut({ ...(how === 'id' ? { id } : { forgetUser: true }), database, discard: true });
    }
    const keys = [await keyAt(stored.invite, { database }), await keyAt(deleted.invite, { database })];
    expect(new Set([database.host, ...keys]).size).toBe(3);
    expect(await keyAt(stored.invite, { database })).toBe(keys[0]);
  },
);

test('a custom database that cannot renew keys needs `keepUser`', async () => {
  const opened = await openDatabase({ name: 'custom', store: createMemoryStore() });
  onTestFinished(() => opened.close());
  const { groupIdentities: _, ...database } = borrowDatabase(opened);
  const { id, group } = await create({ database });
  for (const target of [{ id }, { forgetUser: true }]) {
    await expect(signOut({ ...target, discard: true })).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
  }
  expect(group.status().stopped).toBeNull();
  await signOut({ id, keepUser: true, discard: true });
  expect(await database.groups()).toEqual([]);
});

test('`keepUser` deletes the copy, and keeps the key', async () => {
  const { id, invite, key } = await create();
  await signOut({ id, keepUser: true, discard: true });
  await expect(openGroup({ machine: list, id })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  expect(await keyAt(invite)).toBe(key);
  await expect(signOut({ forgetUser: true, keepUser: true })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
});

test("an account's group keeps its key", async () => {
  const { group, id, key } = await create();
  group.close();
  await inDatabase((database) => database.updateGroup(id, { account: 'ann' as PersonId }));
  await leave(id);
  expect((await inDatabase((database) => database.groupIdentities.current(id))).host).toBe(key);
});

test('a backup is restored under the new key, and the database does not name the group', async () => {
  const { id, key } = await create();
  const file = await exportStore(sharedDatabase, id);
  await leave(id);
  const raw = await openDB(sharedDatabase);
  expect(JSON.stringify([await raw.getAllKeys('host'), await raw.getAll('host')])).not.toContain(id);
  raw.close();
  await importStore(file, { as: 'member' });
  const record = await inDatabase((database) => database.group(id));
  expect(record?.member).not.toContain(key);
});

test('the key and the record change in one transaction, so a failure changes neither', async () => {
  const { id, key } = await create();
  // oxlint-disable-next-line typescript/unbound-method -- it is applied to its store below
  const { delete: remove } = IDBObjectStore.prototype;
  const failing = vi.spyOn(IDBObjectStore.prototype, 'delete').mockImplementation(function (this: IDBObjectStore, row) {
    if (this.name === 'groups' && row === id) throw new DOMException('the disk is full', 'QuotaExceededError');
    return remove.call(this, row);
  });
  await expect(leave(id)).rejects.toBeInstanceOf(RaftError);
  failing.mockRestore();
  expect((await inDatabase((database) => database.groupIdentities.current(id))).host).toBe(key);
  expect((await inDatabase((database) => database.group(id)))?.member).toContain(key);
});

test('a tab that has read the old key while the sign-out held the lock stops, and stores nothing', async () => {
  const { group, id, invite } = await create();
  group.close();
  const release = await holdLock(nameOf(id));
  const late = await joinGroup({ machine: list, invite, immediate: true });
  onTestFinished(() => late.close());
  await inDatabase((database) => database.groupIdentities.removeAndRenew(id));
  release();
  await expect.poll(() => late.status().stopped?.code, { timeout: 10_000 }).toBe('SIGNED_OUT');
  expect(await inDatabase((database) => database.groups())).toEqual([]);
});

test('so does a tab with a database of its own, which a sign-out does not lock', async () => {
  const options = { member: 'tab' } as const;
  const { id, invite } = await create(options);
  await signOut({ id, keepUser: true, discard: true });
  const adding = vi.spyOn(IndexedDbDatabase.prototype, 'addMember');
  adding.mockImplementationOnce(async function (this: IndexedDbDatabase, ...member) {
    await this.groupIdentities.removeAndRenew(id);
    return this.addMember(...member);
  });
  await expect(keyAt(invite, options)).rejects.toMatchObject({ code: 'SIGNED_OUT' });
  await expect(openGroup({ machine: list, id, ...options })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
});

test('a tab of an earlier release, which would use the old key, prevents the sign-out', async () => {
  const { group, id } = await create();
  const release = await holdLock(`${forgettingListener}rc.2`);
  onTestFinished(release);
  shortenWaits();
  await expect(leave(id)).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'not-done' });
  expect(group.status().stopped).toBeNull();
  release();
  await leave(id);
});

test.each(['indexeddb', 'memory'] as const)('warns the only owner in %s, unless she stays', async (storage) => {
  const other = await createGroup({ machine: club, storage });
  const group = await createGroup({ machine: club, storage });
  onTestFinished(() => [other, group].forEach((each) => each.close()));
  await group.propose('entry');
  shortenWaits();
  const refusal = (keepUser: boolean) => signOut({ id: group.id, keepUser }).catch((error: unknown) => error);
  const aboutOwner = expect.stringContaining('only owner') as string;
  expect(await refusal(false)).toMatchObject({ code: 'ONLY_COPY', cause: [group.id], userMessage: aboutOwner });
  expect(await refusal(true)).not.toMatchObject({ userMessage: aboutOwner });
});

test('tells the only member of a group with roles that deleting her copy ends it', async () => {
  const group = await createGroup({ machine: club });
  await group.propose('entry');
  group.close();
  shortenWaits();
  await expect(signOut({ id: group.id, keepUser: true })).rejects.toMatchObject({
    code: 'ONLY_COPY',
    userMessage: 'Nobody else has a copy. If you delete yours, it ends for good.',
  });
  await signOut({ id: group.id, discard: true });
});
