/** `signOut` in a page. `e2e/sign-out.spec.ts` covers real tabs. */
import { openPage } from './page.ts';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type SignOutAnswer, signOutName, type SignOutRequest } from '../../src/browser/sign-out-listener.ts';
import { nameOf } from '../../src/browser/web-locks.ts';
import { createGroup, listGroups, signOut } from '../../src/index.ts';
import { list, type List } from '../host/tabs.ts';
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
  const from = `${signOutName}.other`;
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

test("fails if another tab's database has failed", async () => {
  await addSlowTab('check', { failure: 'the disk is full' });
  await expect(signOut({ id: otherGroup })).rejects.toMatchObject({ code: 'STORAGE_FAILED', outcome: 'not-done' });
});

test('does not delete a group that a frozen tab has open', async () => {
  const group = await create();
  group.close();
  await holdLock(nameOf(group.id));
  await holdLock(`${signOutName}.frozen`);
  skipWait().mockReturnValueOnce(AbortSignal.abort());
  await expect(signOut({ id: group.id, discard: true })).rejects.toMatchObject({
    code: 'STORAGE_IN_USE',
    cause: [group.id],
  });
  expect(await storedIds()).toContain(group.id);
});
