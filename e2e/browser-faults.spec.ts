/** Makes the browser's APIs fail, answer late or never answer, between an opening call and its first commit. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { listsAt } from './library.ts';

/** `held` delays every call until the page calls `release`. The others affect the first call, or the first two. */
type Fault = 'fails once' | 'fails twice' | 'is lost once' | 'held';

/** Replaces a method such as `LockManager.query`, and counts the affected calls in the global `faults`. */
function inject({ path, fault }: { readonly path: string; readonly fault: Fault }): void {
  const [type = '', name = ''] = path.split('.');
  const { prototype } = Reflect.get(globalThis, type) as { readonly prototype: object };
  const original = Reflect.get(prototype, name) as (...given: unknown[]) => unknown;
  const released = new Promise((release) => Object.assign(globalThis, { release }));
  let faults = 0;
  Reflect.set(prototype, name, function faulty(this: unknown, ...given: unknown[]) {
    if (fault === 'held') return released.then(() => original.apply(this, given));
    if (faults === (fault === 'fails twice' ? 2 : 1)) return original.apply(this, given);
    Object.assign(globalThis, { faults: ++faults });
    const error = new DOMException('injected', 'UnknownError');
    if (type !== 'IDBFactory') return fault === 'is lost once' ? released : Promise.reject(error);
    if (fault !== 'is lost once') throw error;
    return Object.assign(original.call(this, 'unrelated') as object, { addEventListener: () => undefined });
  });
}

/** Keeps a transaction open on all of Flotilla's object stores until the page calls `release`. */
async function blockStorage(): Promise<void> {
  const [{ name = '' } = {}] = await indexedDB.databases();
  const opening = indexedDB.open(name);
  await new Promise((resolve) => (opening.onsuccess = resolve));
  const store = opening.result.transaction([...opening.result.objectStoreNames], 'readwrite').objectStore('host');
  let isReleased = false;
  const read = (): void => {
    if (!isReleased) store.get('id').onsuccess = read;
  };
  read();
  Object.assign(globalThis, { release: () => (isReleased = true) });
}

const open = (page: Page, call: string, more = ''): Promise<unknown> =>
  page.evaluate(`void (window.opening = flotilla.${call}({
    ...options, waiting: (_, cause) => (window.cause = cause), ${more}
  }))`);
const commit = (page: Page): Promise<unknown> => page.evaluate(`opening.then((group) => group.propose('a'))`);
const statusCause = 'opening.then((group) => group.status().cause)';
const untilSlow = (page: Page, api: string, source = 'window.cause'): Promise<void> =>
  expect.poll(() => page.evaluate(source)).toEqual({ kind: 'browser-slow', api });

test.describe('@long', () => {
  let page: Page;

  test.beforeEach(async ({ harness, webrtc, browserContext }) => {
    page = await browserContext.newPage();
    await page.goto(listsAt(harness, { webrtc }).url);
    await page.waitForFunction(() => 'flotilla' in globalThis);
  });

  for (const path of ['IDBFactory.open', 'LockManager.query', 'SubtleCrypto.deriveBits', 'StorageManager.estimate']) {
    for (const fault of ['fails once', 'is lost once'] as const) {
      test(`a new group commits although ${path} ${fault}`, async () => {
        await page.evaluate(inject, { path, fault });
        await open(page, 'createGroup');
        expect(await commit(page)).toBe(1);
        expect(await page.evaluate('faults')).toBe(1);
      });
    }
  }

  for (const [path, fault] of [
    ['SubtleCrypto.encrypt', 'fails twice'],
    ['SubtleCrypto.decrypt', 'is lost once'],
    ['RTCPeerConnection.setLocalDescription', 'fails once'],
    ['RTCPeerConnection.setRemoteDescription', 'is lost once'],
  ] as const) {
    test(`a newcomer commits although ${path} ${fault} @webrtc`, async ({ cluster, lists }) => {
      const { members } = await cluster({ members: 1, ...lists({}) });
      await page.evaluate(inject, { path, fault });
      await open(page, 'joinGroup', `invite: '${members[0].group?.invite}'`);
      expect(await commit(page)).toBe(1);
      expect(await page.evaluate('faults')).toBeGreaterThan(0);
    });
  }

  for (const [call, more, path, api] of [
    ['openFromUrl', '', 'LockManager.request', 'locks'],
    ['openInApp', 'create: true', 'SubtleCrypto.generateKey', 'crypto'],
    ['openRoom', 'name: "room"', 'LockManager.query', 'locks'],
  ] as const) {
    test(`${call} reports a late ${path}, can be aborted, and otherwise succeeds`, async () => {
      await page.evaluate(inject, { path, fault: 'held' } as const);
      await open(page, call, more);
      await untilSlow(page, api);
      const second = page.evaluate(`flotilla.${call}({ ...options, signal: AbortSignal.timeout(1), ${more} })`);
      await expect(second).rejects.toThrow('aborted while waiting for');
      await page.evaluate('release()');
      expect(await commit(page)).toBe(1);
    });
  }

  test('a call without `waiting` warns about a blocked database', async () => {
    await page.evaluate('flotilla.listGroups()');
    await page.evaluate(blockStorage);
    const warning = page.waitForEvent('console', (message) => message.text().includes('waiting for IndexedDB'));
    await open(page, 'createGroup', 'waiting: undefined');
    await warning;
    await page.evaluate('release()');
    expect(await commit(page)).toBe(1);
  });

  for (const call of ['inspectStorage()', 'signOut({ id: group.id, discard: true })']) {
    test(`${call} warns about a late list of databases`, async () => {
      await open(page, 'createGroup');
      await page.evaluate(inject, { path: 'IDBFactory.databases', fault: 'held' } as const);
      const warning = page.waitForEvent('console', (message) => message.text().includes('waiting for IndexedDB'));
      const result = page.evaluate(`opening.then((group) => flotilla.${call}).then(() => 'done')`);
      await warning;
      await page.evaluate('release()');
      expect(await result).toBe('done');
    });
  }

  test('the status of a follower names its blocked storage', async ({ cluster, lists }) => {
    const { members } = await cluster({ members: 1, ...lists({}) });
    await open(page, 'joinGroup', `invite: '${members[0].group?.invite}', outbox: true, guest: true`);
    await commit(page);
    await page.evaluate(blockStorage);
    const second = commit(page);
    await expect.poll(() => page.evaluate(statusCause)).toEqual({ kind: 'stalled', reason: 'storage' });
    await page.evaluate('release()');
    expect(await second).toBe(2);
    await expect.poll(() => page.evaluate(statusCause)).toBeUndefined();
  });

  test('the status names Web Crypto while a command waits for its signature', async () => {
    const counter = `{ name: 'signed', initial: 0, apply: (n) => ({ state: n + 1, result: n }), may: () => true }`;
    await open(page, 'createGroup', `machine: flotilla.defineMachine(${counter})`);
    await commit(page);
    await page.evaluate(inject, { path: 'SubtleCrypto.sign', fault: 'held' } as const);
    const second = commit(page);
    await untilSlow(page, 'crypto', statusCause);
    await page.evaluate('release()');
    await second;
    expect(await page.evaluate('opening.then((group) => group.state)')).toBe(2);
    expect(await page.evaluate(statusCause)).toBeUndefined();
  });

  test('timers run although their worker never starts', async () => {
    await page.evaluate(
      `void (window.Worker = class extends Worker { constructor() { super('data:,'); } set onerror(_) {} })`,
    );
    await open(page, 'openRoom', 'name: "no worker", create: true');
    expect(await commit(page)).toBe(1);
    await page.evaluate(blockStorage);
    const proposed = `opening.then((group) => group.propose('b', { timeoutMs: 100 })).catch(refusal)`;
    expect(await page.evaluate(proposed)).toBe('TIMEOUT unknown');
    await expect.poll(() => page.evaluate(statusCause)).toEqual({ kind: 'stalled', reason: 'storage' });
  });

  test('a newcomer reports late networking code, and connects without simple-peer @webrtc', async ({
    cluster,
    lists,
  }) => {
    const { members } = await cluster({ members: 1, ...lists({}) });
    const held: (() => Promise<void>)[] = [];
    await page.route(/page-links/, (route) => void held.push(() => route.continue()));
    await page.route(/simple-peer-connection/, () => undefined);
    await open(page, 'joinGroup', `invite: '${members[0].group?.invite}', immediate: true`);
    await untilSlow(page, 'download', statusCause);
    for (const release of held) await release();
    expect(await commit(page)).toBe(1);
  });
});
