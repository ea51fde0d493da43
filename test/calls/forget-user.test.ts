/** `signOut` with `forgetUser` in a page. `e2e/forget-user.spec.ts` covers real tabs, also of an earlier release. */
import { openPage } from './page.ts';
import { openDB } from 'idb';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { recentSignOuts, signOutName, type SignOutRequest } from '../../src/browser/recent-sign-outs.ts';
import { pageCode } from '../../src/features/page-features.ts';
import { StoredCopy } from '../../src/host/stored-copy.ts';
import { createGroup, defineMachine, inspectStorage, signOut, type TabOptions } from '../../src/index.ts';
import { keysLock, sharedDatabase } from '../../src/storage/indexeddb/database-names.ts';
import { deleteUnusedDatabase } from '../../src/storage/indexeddb/delete-database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { group as linkedGroup, otherGroup } from '../storage/fixtures.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

const machine = defineMachine({
  name: 'club',
  initial: 0,
  may: 'editor',
  apply: (state: number, _command: string) => ({ state: state + 1, result: null }),
});

beforeEach(() => {
  openPage();
  resetIndexedDb();
  // Each item is an own property, as in a browser.
  const items: Record<string, string> = {};
  const methods = {
    getItem: (key: string) => items[key] ?? null,
    setItem: (key: string, value: string) => void (items[key] = value),
    removeItem: (key: string) => void Reflect.deleteProperty(items, key),
  };
  vi.stubGlobal('localStorage', Object.setPrototypeOf(items, methods));
});
afterEach(() => {
  vi.restoreAllMocks();
});

/** Shortens the waits after which the call gives up. */
function shorten(): void {
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => timeout(ms >= 3000 ? 200 : ms));
}

async function create(options: TabOptions = {}) {
  const group = await createGroup({ machine, ...options });
  onTestFinished(() => group.close());
  await group.propose('entry');
  return group;
}

const forget = () => signOut({ forgetUser: true, discard: true });
const storedIds = async () => (await inspectStorage()).map(({ record }) => record.group);
const holdLock = (name: string, mode: LockMode = 'exclusive'): Promise<void> =>
  new Promise((held) => void navigator.locks.request(name, { mode }, () => new Promise(() => held())));

async function storedHost(name = sharedDatabase): Promise<string> {
  const database = await IndexedDbDatabase.open(name);
  await database.close();
  return database.host;
}

/** Runs `action` when the call sends its first request of a kind. */
function atRequest(kind: SignOutRequest['kind'], action: () => unknown): void {
  const channel = new BroadcastChannel(signOutName);
  onTestFinished(() => channel.close());
  channel.onmessage = ({ data }: MessageEvent<{ kind: string }>) => {
    if (data.kind !== kind) return;
    channel.onmessage = null;
    action();
  };
}

test('deletes every database, after which the same page is a new user', async () => {
  const kinds = [{ member: 'browser' }, { member: 'tab' }, { storage: 'memory' }] as const;
  const groups = [];
  for (const options of kinds) groups.push(await create(options));
  const users = groups.map(({ me }) => me?.id);
  await forget();
  expect(groups.map((group) => group.status().stopped?.code)).toEqual(kinds.map(() => 'SIGNED_OUT'));
  expect(await indexedDB.databases()).toEqual([]);
  for (const options of kinds) expect(users).not.toContain((await create(options)).me?.id);
});

test('the key stays without the option, and goes with it although no group is left', async () => {
  const { id } = await create();
  const host = await storedHost();
  await signOut({ id, discard: true, forgetUser: false });
  expect(await storedHost()).toBe(host);
  await signOut({ forgetUser: true });
  expect(await storedHost()).not.toBe(host);
});

test.each([{ id: otherGroup }, { server: 'wss://example.org#' + 'k'.repeat(43) }])(
  'refuses %o beside it',
  async (only) => {
    await expect(signOut({ ...only, forgetUser: true })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('omit `id` and `server`') as string,
    });
  },
);

test.each(['indexeddb', 'memory'] as const)(
  'warns of the only copy and the only owner in %s at once',
  async (storage) => {
    const group = await create({ storage });
    shorten();
    await expect(signOut({ forgetUser: true })).rejects.toMatchObject({
      code: 'ONLY_COPY',
      outcome: 'not-done',
      cause: [group.id],
      userMessage: expect.stringMatching(/only on this device.*only owner/) as string,
    });
    await group.propose('still open');
  },
);

test('a call that is aborted during its check deletes nothing, also with `discard`', async () => {
  const { id } = await create();
  const abort = new AbortController();
  atRequest('check', () => abort.abort());
  const call = signOut({ forgetUser: true, discard: true, signal: abort.signal });
  await expect(call).rejects.toMatchObject({ code: 'ABORTED' });
  // The rejection does not wait for the steps of the call, which hold this lock.
  await navigator.locks.request('flotilla.forget-user', {}, () => undefined);
  expect(await storedIds()).toEqual([id]);
});

test('a custom database loses its groups, and keeps its key', async () => {
  const database = await openDatabase({ name: 'custom', store: createMemoryStore() });
  onTestFinished(() => database.close());
  const { me } = await create({ database });
  await forget();
  expect(await database.groups()).toEqual([]);
  expect((await create({ database })).me?.id).toBe(me?.id);
});

test('deletes pending invites, held links, and the drafts of a group that is not stored', async () => {
  const { id, invite } = await create();
  localStorage.setItem(`flotilla.invite.${id}`, `${Date.now()}${invite}`);
  localStorage.setItem('flotilla.personal-lease.x', JSON.stringify({ group: linkedGroup, capturedAt: Date.now() }));
  localStorage.setItem(`flotilla.kept.${otherGroup}`, '');
  localStorage.setItem(`draft ${otherGroup} note`, '{}');
  localStorage.setItem(`flotilla.user.${'u'.repeat(22)}`, '{}');
  localStorage.setItem('theme', 'dark');
  await forget();
  expect(Object.keys(localStorage).sort()).toEqual(['flotilla.asked-to-persist', signOutName, 'theme']);
});

test.each([
  ['a field', { text: 'typed', was: '' }],
  ['a form', { text: '', was: '', form: {} }],
])('deletes the draft of %s only with `discard`', async (_, draft) => {
  const group = await create();
  const key = `draft ${group.id} note`;
  localStorage.setItem(`flotilla.kept.${group.id}`, '');
  localStorage.setItem(key, JSON.stringify(draft));
  vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(AbortSignal.abort());
  await expect(signOut({ id: group.id })).rejects.toMatchObject({ code: 'UNSENT_COMMANDS', outcome: 'not-done' });
  expect(localStorage.getItem(key)).not.toBeNull();
  await signOut({ id: group.id, discard: true });
  expect(localStorage.getItem(key)).toBeNull();
});

test('leaves a request for cached pages that names no group, which makes an earlier release stop them all', async () => {
  await forget();
  expect(recentSignOuts().map(({ target }) => target)).toEqual([
    { isEverything: true, startedAt: expect.any(Number) as number, rooms: [], serverKey: null },
  ]);
});

test('a group that is opened during the call waits, and belongs to the new user', async () => {
  const first = await create();
  const user = first.me?.id;
  const next = new Promise<typeof first>((resolve) => void first.on('stopped', () => resolve(create())));
  await forget();
  expect((await next).me?.id).not.toBe(user);
  expect(await storedIds()).toEqual([(await next).id]);
});

test('a call that is interrupted while it stores its group fails with SIGNED_OUT', async () => {
  const first = await create();
  const stopped = new Promise((resolve) => void first.on('stopped', resolve));
  vi.spyOn(IndexedDbDatabase.prototype, 'addMember').mockImplementationOnce(() => stopped.then(() => false));
  const interrupted = expect(create()).rejects.toMatchObject({ code: 'SIGNED_OUT' });
  await forget();
  await interrupted;
});

test.each([
  ['a tab of 1.0.0-rc.1', `${signOutName}.1234`],
  ['a frozen tab', `${signOutName}.v2.1234`],
])('refuses before it stops anything while %s has a host', async (kind, lock) => {
  const group = await create();
  await holdLock(lock);
  const channel = new BroadcastChannel(signOutName);
  onTestFinished(() => channel.close());
  channel.onmessage = ({ data }: MessageEvent<{ id: string }>) => {
    if (kind !== 'a frozen tab') channel.postMessage({ kind: 'answer', id: data.id, from: lock, losses: [] });
  };
  shorten();
  for (const discard of [false, true]) {
    const refusal = { code: 'STORAGE_IN_USE', outcome: 'not-done' };
    await expect(signOut({ forgetUser: true, discard })).rejects.toMatchObject(refusal);
  }
  await group.propose('still open');
});

test.each([
  ['a host that is still opening has read the key', () => holdLock(keysLock, 'shared')],
  [
    'an earlier release starts during the call',
    () => Promise.resolve().then(() => atRequest('stop', () => holdLock(`${signOutName}.1234`))),
  ],
])('deletes nothing if %s', async (_, prepare) => {
  const { id } = await create();
  const host = await storedHost();
  await prepare();
  shorten();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'unknown' });
  expect([await storedIds(), await storedHost()]).toEqual([[id], host]);
});

test('keeps the key if an earlier release starts while the groups are deleted', async () => {
  await create();
  const host = await storedHost();
  const removal = vi.spyOn(IndexedDbDatabase.prototype, 'removeGroup');
  removal.mockImplementationOnce(async function (this: IndexedDbDatabase, ...given) {
    await holdLock(`${signOutName}.1234`);
    return this.removeGroup(...given);
  });
  shorten();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'unknown' });
  expect([await storedIds(), await storedHost()]).toEqual([[], host]);
});

test('reports an earlier release that shows itself only after the deletion', async () => {
  await create();
  const deleteDatabase = indexedDB.deleteDatabase.bind(indexedDB);
  vi.spyOn(indexedDB, 'deleteDatabase').mockImplementation((name) => {
    void holdLock(`${signOutName}.1234`);
    return deleteDatabase(name);
  });
  shorten();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'unknown' });
});

test('keeps the key if a group cannot be deleted, and completes when it is repeated', async () => {
  const { id } = await create();
  const host = await storedHost();
  // The record stays, as if a tab had stored it again.
  const removal = vi.spyOn(IndexedDbDatabase.prototype, 'removeGroup').mockResolvedValue();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'unknown' });
  expect([await storedIds(), await storedHost()]).toEqual([[id], host]);
  removal.mockRestore();
  await forget();
  expect(await storedHost()).not.toBe(host);
});

test('fails if a tab freezes between the check and the stop', async () => {
  const from = `${signOutName}.v2.1234`;
  await holdLock(from);
  const channel = new BroadcastChannel(signOutName);
  onTestFinished(() => channel.close());
  channel.onmessage = ({ data: { kind, id } }: MessageEvent<{ kind: string; id: string }>) => {
    if (kind === 'check') channel.postMessage({ kind: 'answer', id, from, losses: [] });
  };
  shorten();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'unknown' });
});

test('refuses before it stops anything if the others need the vote of a tab', async () => {
  const from = `${signOutName}.v2.1234`;
  await holdLock(from);
  const channel = new BroadcastChannel(signOutName);
  onTestFinished(() => channel.close());
  channel.onmessage = ({ data: { id, resigns } }: MessageEvent<SignOutRequest>) => {
    const losses = resigns === true ? [{ code: 'ONLY_COPY', group: otherGroup, vote: 'needed' }] : [];
    channel.postMessage({ kind: 'answer', id, from, losses });
  };
  shorten();
  await expect(signOut({ forgetUser: true })).rejects.toMatchObject({ code: 'ONLY_COPY', outcome: 'not-done' });
  expect(recentSignOuts()).toEqual([]);
});

test('deletes nothing if the only owner loses her link between the check and the stop', async () => {
  const group = await create();
  group.close();
  const losesLastOwner = vi.fn(() => Promise.resolve(false));
  const code = { ...(await pageCode.accessControl()), losesLastOwner };
  vi.spyOn(pageCode, 'accessControl').mockResolvedValue(code);
  vi.spyOn(StoredCopy.prototype, 'loss').mockResolvedValue(null);
  atRequest('stop', () => losesLastOwner.mockResolvedValue(true));
  await expect(signOut({ forgetUser: true })).rejects.toMatchObject({ code: 'ONLY_COPY', outcome: 'unknown' });
  expect(await storedIds()).toEqual([group.id]);
});

test('the only owner in a custom database needs a link too', async () => {
  const database = await openDatabase({ name: 'custom', store: createMemoryStore() });
  onTestFinished(() => database.close());
  (await create({ database })).close();
  vi.spyOn(StoredCopy.prototype, 'loss').mockResolvedValue(null);
  shorten();
  await expect(signOut({ forgetUser: true, database })).rejects.toMatchObject({ code: 'ONLY_COPY' });
  expect(await database.groups()).toHaveLength(1);
});

test('does not start while a frozen tab is in the same call', async () => {
  await holdLock('flotilla.forget-user');
  shorten();
  await expect(forget()).rejects.toMatchObject({ code: 'STORAGE_IN_USE', outcome: 'not-done' });
});

test('concurrent calls take turns', async () => {
  await create();
  await Promise.all([forget(), forget(), forget()]);
  expect(await indexedDB.databases()).toEqual([]);
});

test('a connection that stays open fails the deletion, but the key is gone', async () => {
  await storedHost();
  const connection = await openDB(sharedDatabase);
  onTestFinished(() => connection.close());
  expect(await deleteUnusedDatabase(sharedDatabase, 1)).toBe(false);
  expect(await connection.count('host')).toBe(0);
});

test('a host that has missed the sign-out cannot use the database of the next user', async () => {
  const stale = await IndexedDbDatabase.open(sharedDatabase);
  onTestFinished(() => stale.close());
  await forget();
  await create();
  await expect(stale.groups()).rejects.toMatchObject({ code: 'STORAGE_LOST' });
});

test('a worker is refused, because it cannot reach Web Storage', async () => {
  vi.resetModules();
  vi.doMock(import('../../src/transport/transport.ts'), async (actual) => ({ ...(await actual()), isWorker: true }));
  onTestFinished(() => vi.doUnmock('../../src/transport/transport.ts'));
  const { forgetUser } = await import('../../src/browser/forget-user.ts');
  const call = forgetUser({ discard: true, customDatabases: [], signal: undefined });
  await expect(call).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
});
