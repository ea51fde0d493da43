/** `signOut` in a page. `e2e/sign-out.spec.ts` covers real tabs. */
import { openPage } from './page.ts';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { customDatabaseLock } from '../../src/storage/indexeddb/database-names.ts';
import { signOutName, type SignOutRequest } from '../../src/browser/recent-sign-outs.ts';
import { currentListener, type SignOutAnswer, SignOutListener } from '../../src/browser/sign-out-listener.ts';
import { pagePlaces } from '../../src/browser/page-places.ts';
import { SignOut, signOutOfTabs } from '../../src/browser/sign-out.ts';
import { nameOf } from '../../src/browser/web-locks.ts';
import { RaftError } from '../../src/errors.ts';
import { createGroup, listGroups, signOut } from '../../src/index.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { createMemoryStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { otherGroup } from '../storage/fixtures.ts';
import { resetIndexedDb } from '../storage/reset-indexeddb.ts';

beforeEach(() => {
  openPage();
  resetIndexedDb();
});
afterEach(() => {
  vi.restoreAllMocks();
});

async function create(storage: 'indexeddb' | 'memory' = 'indexeddb'): Promise<List> {
  const group = await createGroup({ machine: list, storage });
  onTestFinished(() => group.close());
  await group.propose('only here');
  return group;
}

const storedIds = async () => (await listGroups()).map(({ id }) => id);
const holdLock = (name: string): Promise<void> =>
  new Promise((held) => void navigator.locks.request(name, {}, () => new Promise(() => held())));

/** Ends the next of the call's 3 s waits at once. */
const skipWait = () => vi.spyOn(AbortSignal, 'timeout').mockReturnValueOnce(AbortSignal.abort());

/** Adds a tab that answers one kind of request with `fields`, only after the caller has polled for it. */
async function addSlowTab(kind: SignOutRequest['kind'], fields: Partial<SignOutAnswer>): Promise<void> {
  const from = `${currentListener}other`;
  const channel = new BroadcastChannel(signOutName);
  const { mock } = vi.spyOn(navigator.locks, 'query');
  onTestFinished(() => channel.close());
  channel.onmessage = async ({ data }: MessageEvent<SignOutRequest>) => {
    const polls = mock.calls.length;
    channel.postMessage({ kind: 'answer', id: 'another request', from, losses: [] });
    await vi.waitUntil(() => mock.calls.length > polls, { interval: 1, timeout: 30_000 });
    channel.postMessage({ kind: 'answer', id: data.id, from, losses: [], ...(data.kind === kind && fields) });
  };
  await holdLock(from);
}

/** Adds a tab that answers at once, and returns the requests that it receives. */
async function addTab(lossesFor: (request: SignOutRequest) => SignOutAnswer['losses']): Promise<SignOutRequest[]> {
  const from = `${currentListener}other`;
  const channel = new BroadcastChannel(signOutName);
  const requests: SignOutRequest[] = [];
  onTestFinished(() => channel.close());
  channel.onmessage = ({ data }: MessageEvent<SignOutRequest>) => {
    requests.push(data);
    channel.postMessage({ kind: 'answer', id: data.id, from, losses: lossesFor(data) });
  };
  await holdLock(from);
  return requests;
}

/** Ends the wait for a handover at once. */
function skipHandOver(): void {
  const timeout = AbortSignal.timeout.bind(AbortSignal);
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => (ms === 5000 ? AbortSignal.abort() : timeout(ms)));
}

/** Opens a group in a simulated tab that has a custom database. */
async function createInCustomDatabase() {
  const tabs = new Tabs();
  const database = await openDatabase({ name: 'custom', store: createMemoryStore() });
  onTestFinished(() => database.close());
  const host = tabs.hostOn(database, database.host, {});
  onTestFinished(() => host.close());
  const group = await tabs.opened(host.create(list, signalingUrl));
  await tabs.outcome(group.propose('only here'));
  return { tabs, database, host, group };
}

test.each(['indexeddb', 'memory'] as const)('the only copy in %s is given up only with `discard`', async (storage) => {
  const group = await create(storage);
  const other = await create(storage);
  const stored = await storedIds();
  skipWait();
  await expect(signOut({ id: group.id })).rejects.toMatchObject({
    code: 'ONLY_COPY',
    outcome: 'not-done',
    cause: [group.id],
  });
  expect(group.status().stopped).toBeNull();
  await signOut({ id: group.id, discard: true });
  expect(group.status().stopped).toMatchObject({ code: 'SIGNED_OUT' });
  expect(await storedIds()).toEqual(stored.filter((id) => id !== group.id));
  expect(await other.propose('still open')).toBe(2);
});

test.each([
  ['check', 'not-done'],
  ['stop', 'unknown'],
] as const)("waits for another tab's answer to `%s`, and reports its unsent commands as %s", async (kind, outcome) => {
  await addSlowTab(kind, { losses: [{ code: 'UNSENT_COMMANDS', group: otherGroup }] });
  skipWait();
  await expect(signOut({ id: otherGroup })).rejects.toMatchObject({ code: 'UNSENT_COMMANDS', outcome });
});

test.each([
  ['check', 'not-done'],
  ['stop', 'unknown'],
] as const)("fails if another tab's database has failed during `%s`", async (kind, outcome) => {
  await addSlowTab(kind, { failure: 'the disk is full' });
  await expect(signOut({ id: otherGroup })).rejects.toMatchObject({ code: 'STORAGE_FAILED', outcome });
});

test.each([
  [{ id: otherGroup }, 'NOT_SUPPORTED'],
  [{ forgetUser: true }, 'STORAGE_FAILED'],
] as const)('%o does not pass over a database that fails to open with %s', async (options, code) => {
  await create();
  vi.spyOn(IndexedDbDatabase, 'open').mockRejectedValue(new RaftError(code, 'the database does not open'));
  await expect(signOut({ ...options, discard: true })).rejects.toMatchObject({ code });
});

test.each([
  ['before it stops the tabs, with `discard`', true],
  ['during the handover', false],
])('deletes nothing if it is aborted %s', async (_, discard) => {
  const abort = new AbortController();
  const requests = await addTab(({ resigns }) => {
    if (resigns === true) abort.abort();
    return [];
  });
  // The public call rejects at once, and would not show what its steps go on to do.
  const steps = signOutOfTabs({
    group: otherGroup,
    serverKey: null,
    discard,
    customDatabases: [],
    signal: abort.signal,
  });
  if (discard) abort.abort();
  await expect(steps).rejects.toMatchObject({ code: 'ABORTED' });
  expect(requests.map(({ kind }) => kind)).not.toContain('stop');
});

test('without Web Locks, waits for answers until its deadline', async () => {
  const deadline = new AbortController();
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(deadline.signal);
  const polls = vi.spyOn(deadline.signal, 'aborted', 'get');
  const losses = [{ code: 'UNSENT_COMMANDS', group: otherGroup }];
  const channel = new BroadcastChannel(signOutName);
  const observer = new BroadcastChannel(signOutName);
  for (const each of [channel, observer]) onTestFinished(() => each.close());
  channel.onmessage = async ({ data }: MessageEvent<SignOutRequest>) => {
    await vi.waitUntil(() => polls.mock.calls.length > 0, { interval: 1, timeout: 30_000 });
    observer.onmessage = () => deadline.abort();
    channel.postMessage({ kind: 'answer', id: data.id, from: 'slow', losses });
  };
  const target = { group: otherGroup, rooms: [], serverKey: null };
  expect(await new SignOut(null, [], target, false).stop([])).toMatchObject({ losses });
});

test('reaches a page that has returned from the back-forward cache', async () => {
  const { tabs, database, host, group } = await createInCustomDatabase();
  const listener = new SignOutListener(host, navigator.locks, database);
  onTestFinished(() => listener.close());
  listener.pause();
  await expect.poll(async () => JSON.stringify(await navigator.locks.query())).not.toContain(signOutName);
  listener.resume();
  await tabs.outcome(signOut({ id: group.id, discard: true }));
  expect([group.status().stopped?.code, await database.groups()]).toEqual(['SIGNED_OUT', []]);
});

test('does not delete a group that a frozen tab has open', async () => {
  const group = await create();
  group.close();
  await holdLock(nameOf(group.id));
  await holdLock(`${currentListener}frozen`);
  skipWait().mockReturnValueOnce(AbortSignal.abort());
  await expect(signOut({ id: group.id, discard: true })).rejects.toMatchObject({
    code: 'STORAGE_IN_USE',
    cause: [group.id],
  });
  expect(await storedIds()).toContain(group.id);
});

test('keeps the drafts of a group that it could not delete', async () => {
  const group = await create();
  group.close();
  const deleteDrafts = vi.spyOn(pagePlaces, 'drafts');
  await holdLock(nameOf(group.id));
  await holdLock(`${signOutName}.frozen`);
  skipWait().mockReturnValueOnce(AbortSignal.abort());
  await expect(signOut({ id: group.id, discard: true })).rejects.toMatchObject({ code: 'STORAGE_IN_USE' });
  expect(deleteDrafts).not.toHaveBeenCalled();
});

test('does not delete from the custom database of a frozen tab', async () => {
  const { database, group } = await createInCustomDatabase();
  await holdLock(customDatabaseLock(database.host));
  skipWait().mockReturnValueOnce(AbortSignal.abort());
  await expect(signOut({ id: group.id, database, discard: true })).rejects.toMatchObject({ code: 'STORAGE_IN_USE' });
  expect(await database.groups()).toHaveLength(1);
});

test('another tab deletes the group from its custom database, but the only copy only with `discard`', async () => {
  const { tabs, database, host, group } = await createInCustomDatabase();
  const listener = new SignOutListener(host, navigator.locks, database);
  onTestFinished(() => listener.close());
  // `signOut` would refuse before the stop, but a tab can write between the two steps.
  const channel = new BroadcastChannel(signOutName);
  onTestFinished(() => channel.close());
  const answer = new Promise((resolve) => (channel.onmessage = ({ data }: MessageEvent<unknown>) => resolve(data)));
  const target = { group: group.id, rooms: [], serverKey: null };
  channel.postMessage({ kind: 'stop', id: 'first', target, discard: false } satisfies SignOutRequest);
  expect(await tabs.outcome(answer)).toMatchObject({ losses: [{ code: 'ONLY_COPY' }] });
  expect(await database.groups()).toHaveLength(1);
  await tabs.outcome(signOut({ id: group.id, discard: true }));
  expect(await database.groups()).toEqual([]);
});

test('keeps and reports a group that has become the only copy since the check', async () => {
  const { database, group } = await createInCustomDatabase();
  const read = vi.spyOn(database, 'group').mockResolvedValue(null);
  await addTab(({ kind }) => {
    if (kind === 'stop') read.mockRestore();
    return [];
  });
  await expect(signOut({ id: group.id, database })).rejects.toMatchObject({ code: 'ONLY_COPY', outcome: 'unknown' });
  expect(await database.groups()).toHaveLength(1);
});

test('V10 asks no tab to resign if data would be lost', async () => {
  const requests = await addTab(() => [{ code: 'UNSENT_COMMANDS', group: otherGroup }]);
  skipWait();
  await expect(signOut({ id: otherGroup })).rejects.toMatchObject({ code: 'UNSENT_COMMANDS' });
  expect(requests).toMatchObject([{ kind: 'check', resigns: false }]);
});

test('V10 stops no tab if a needed vote cannot be handed over', async () => {
  const requests = await addTab(() => [{ code: 'ONLY_COPY', group: otherGroup, vote: 'needed' }]);
  skipHandOver();
  const refusal = signOut({ id: otherGroup });
  await expect(refusal).rejects.toMatchObject({ code: 'ONLY_COPY', outcome: 'not-done' });
  await expect(refusal).rejects.toThrow("cannot write without this browser's vote");
  await expect.poll(() => requests).toMatchObject([{ resigns: false }, { resigns: true }, { kind: 'cancel' }]);
});

test('V10 signs out although a spare vote has not been handed over', async () => {
  const requests = await addTab(({ resigns }) =>
    resigns === true ? [{ code: 'ONLY_COPY', group: otherGroup, vote: 'spare' }] : [],
  );
  skipHandOver();
  await signOut({ id: otherGroup });
  expect(requests.slice(-2)).toMatchObject([{ resigns: true }, { kind: 'stop' }]);
});

test('V10 a tab hands over its vote before it stops', async () => {
  const tabs = Object.assign(new Tabs(), { durability: 'strict' });
  const { hosts, groups } = await tabs.gather(2, { autopilot: false });
  const [host = expect.unreachable()] = hosts;
  const [leaver, other] = groups as [List, List];
  const listener = new SignOutListener(host, navigator.locks, null);
  onTestFinished(() => listener.close());
  // The handover runs in virtual time, which a busy machine slows down.
  vi.spyOn(AbortSignal, 'timeout').mockReturnValue(new AbortController().signal);
  const signedOut = signOut({ id: leaver.id });
  // The call renews its announcement in real time. Virtual time must not run so far ahead that it expires in between.
  const hasStopped = (): Promise<boolean> => tabs.pass(50).then(() => leaver.status().stopped !== null);
  await vi.waitUntil(hasStopped, { interval: 10, timeout: 30_000 });
  await tabs.outcome(signedOut);
  expect(leaver.status().stopped?.code).toBe('SIGNED_OUT');
  expect(await tabs.outcome(other.propose('later'))).toBe(1);
});

test('V11 a tab cancels its announcement if the sign-out is refused', async () => {
  const tabs = Object.assign(new Tabs(), { durability: 'strict' });
  const { hosts, groups } = await tabs.gather(2, { autopilot: false });
  const listener = new SignOutListener(hosts[1] ?? expect.unreachable(), navigator.locks, null);
  onTestFinished(() => listener.close());
  const [{ id }] = groups as [List];
  await addTab(() => [{ code: 'ONLY_COPY', group: id, vote: 'needed' }]);
  skipHandOver();
  await expect(signOut({ id })).rejects.toMatchObject({ code: 'ONLY_COPY' });
  tabs.clock.pass(10);
  // From here on virtual time stands still, so the announcement cannot expire instead.
  tabs.delayMs = 0;
  const phase = async () => (await tabs.databases[0]?.group(id))?.signOuts?.[0]?.phase;
  await tabs.until(async () => (await phase()) === 'cancelled', 'the cancellation', 0);
});

test('stops a group in memory in a page without IndexedDB', async () => {
  const group = await create('memory');
  vi.stubGlobal('indexedDB', undefined);
  await signOut({ id: group.id, discard: true });
  expect(group.status().stopped?.code).toBe('SIGNED_OUT');
});
