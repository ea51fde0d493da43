/** `signOut` with several real tabs of one browser. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import type { BrowserContext, Page } from 'playwright/test';
import { defineMachine, type RaftError, type SignOutOptions } from '../src/index.ts';
import { createServer, type ServerOptions } from '../src/server/index.ts';
import type * as Storage from '../src/storage/key-value/index.ts';
import { expect, test } from './fixtures.ts';
import { stop } from './library.ts';
import { list } from './machine.ts';
import type { Flotilla, Options } from './pages/offer.ts';
import { dumpStorage } from './storage-dump.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const group: Awaited<ReturnType<Flotilla['createGroup']>>;
declare const storage: typeof Storage;
declare const opening: Promise<string>;

async function visit(context: BrowserContext, site: string): Promise<Page> {
  const page = await context.newPage();
  await page.goto(`${site}library.html?{}`);
  return page;
}

/** Joins a group, or creates one, and commits a command. */
const open = (page: Page, invite: string | null, more: object = {}) =>
  page.evaluate(
    async (given) => {
      const all = { ...options, ...given.more };
      const call =
        given.invite === null ? flotilla.createGroup(all) : flotilla.joinGroup({ ...all, invite: given.invite });
      Object.assign(globalThis, { group: await call });
      await group.propose('a', { timeoutMs: 60_000 });
      return { id: group.id, invite: group.invite };
    },
    { invite, more },
  );

const signOut = (page: Page, given: Pick<SignOutOptions, 'id' | 'server' | 'discard'>): Promise<string> =>
  page.evaluate(
    (json) =>
      flotilla.signOut(JSON.parse(json) as SignOutOptions).then(
        () => 'done',
        (error: unknown) => (error as RaftError).code,
      ),
    JSON.stringify(given),
  );
const stopped = (page: Page) => page.evaluate(() => group.status().stopped?.code ?? null);
const stored = (page: Page) =>
  page.evaluate(async () => (await flotilla.inspectStorage()).map(({ record }) => record.group));

async function startServer(site: string, directory: string, more: ServerOptions = {}) {
  const server = await createServer({
    store: { directory },
    allowedOrigins: [new URL(site).origin],
    keepVote: true,
    ...more,
  });
  const http = createHttpServer();
  server.attach(http);
  await once(http.listen(0, '127.0.0.1').unref(), 'listening');
  return server;
}

test('signOut ends all groups of a server, however tabs store them, and no others', async ({
  context,
  harness,
  profile,
}) => {
  await using server = await startServer(harness, profile);
  const board = await server.open({ name: 'board', machine: list });
  const closed = await server.open({ name: 'closed', machine: list });
  const tabs: Page[] = [];
  for (const more of [{ outbox: true }, {}, { member: 'tab' }, { storage: 'memory' }]) {
    const tab = await visit(context, harness);
    await open(tab, board.invite, more);
    tabs.push(tab);
  }
  const page = await visit(context, harness);
  await open(page, closed.invite, { outbox: true });
  await page.evaluate(() => group.propose('last').then(() => group.close()));
  const unrelated = await open(page, null);
  // This call waits for a group that the room does not have.
  await page.evaluate(
    (room) =>
      new Promise<void>((resolve) => {
        const waiting = ({ signaling }: { signaling: string }) => signaling === 'connected' && resolve();
        const call = flotilla.openRoom({ ...options, server: room, id: group.id, name: 'room', waiting });
        Object.assign(globalThis, { opening: call.catch((error: unknown) => (error as RaftError).code) });
      }),
    server.address('room'),
  );

  expect(await signOut(page, { server: server.address() })).toBe('done');
  for (const tab of tabs) expect(await stopped(tab)).toBe('SIGNED_OUT');
  expect(await page.evaluate(() => opening)).toBe('SIGNED_OUT');
  expect([await stopped(page), await stored(page)]).toEqual([null, [unrelated.id]]);
  expect(await signOut(page, { id: board.id })).toBe('done');
  await open(page, board.invite);
  await expect.poll(() => board.state).toHaveLength(5);
});

for (const outbox of [false, true]) {
  test(`signOut keeps the unsent commands of ${outbox ? 'a closed' : 'another'} tab unless told to discard them`, async ({
    context,
    harness,
    profile,
  }) => {
    await using server = await startServer(harness, profile);
    const { id, invite } = await server.open({ name: 'board', machine: list });
    const other = await visit(context, harness);
    await open(other, invite, { outbox });
    await server.close();
    await other.evaluate(() => void group.propose('unsent', { timeoutMs: Infinity }).catch(() => undefined));
    await expect.poll(() => other.evaluate(() => group.pending[0]?.isPersisted)).toBe(outbox);
    const page = await visit(context, harness);
    if (outbox) await other.close();
    expect(await signOut(page, { id })).toBe('UNSENT_COMMANDS');
    expect(await stored(page)).toEqual([id]);
    expect(await signOut(page, { id, discard: true })).toBe('done');
    expect(await stored(page)).toEqual([]);
  });
}

test('signOut keeps the only copy, and reports a paused tab', async ({ context, harness }) => {
  const page = await visit(context, harness);
  const { id, invite } = await open(page, null);
  const other = await visit(context, harness);
  await open(other, invite);
  expect([await signOut(page, { id }), await stopped(page)]).toEqual(['ONLY_COPY', null]);
  const resume = await stop({ page: other });
  expect(await signOut(page, { id, discard: true })).toBe('STORAGE_IN_USE');
  expect([await stopped(page), await stored(page)]).toEqual(['SIGNED_OUT', [id]]);
  await resume();
  expect(await signOut(page, { id, discard: true })).toBe('done');
  expect(await stored(page)).toEqual([]);
});

/** Returns the words that start with `private-` anywhere in the origin's storage. */
const traces = async (page: Page) =>
  [...new Set((await dumpStorage(page)).match(/private-(command|state|unsent|user|name|token)/g))].sort();

/** Overwrites a group's record, or one of its fields. */
const damage = (page: Page, key: string | string[]) =>
  page.evaluate(async (given) => {
    const request = indexedDB.open((await flotilla.inspectStorage())[0]?.database ?? '');
    await new Promise((resolve) => (request.onsuccess = resolve));
    request.result.transaction('groups', 'readwrite').objectStore('groups').put('damaged', given);
    request.result.close();
  }, key);

test('signOut leaves no command, state or user in any storage', async ({ context, harness, profile }) => {
  const authorize = () => ({ user: 'private-user', name: 'private-name', role: 'editor' });
  await using server = await startServer(harness, profile, { authorize });
  const definition = { name: 'notes', initial: '', may: 'editor' } as const;
  await server.open({
    name: 'notes',
    machine: defineMachine<string, string, null>({
      ...definition,
      apply: () => ({ state: 'private-state', result: null }),
    }),
  });
  const address = server.address('notes');
  const tabs: Page[] = [];
  for (const member of ['browser', 'browser', 'tab'] as const) {
    const tab = await visit(context, harness);
    await tab.evaluate(
      async (given) => {
        const machine = flotilla.defineMachine<string, string, null>({
          ...given.definition,
          apply: () => ({ state: 'private-state', result: null }),
        });
        const notes = await flotilla.openRoom({
          machine,
          iceServers: [],
          server: given.address,
          member: given.member,
          outbox: true,
          token: () => 'private-token',
        });
        notes.presence.set({ name: 'private-name' });
        await notes.propose('first');
        if (given.member === 'tab') await notes.snapshot();
        await notes.propose('private-command');
        Object.assign(globalThis, { group: notes });
      },
      { definition, address, member },
    );
    tabs.push(tab);
  }
  await server.close();
  for (const tab of tabs) {
    await tab.evaluate(() => void group.propose('private-unsent').catch(() => undefined));
    await expect.poll(() => tab.evaluate(() => group.pending[0]?.isPersisted)).toBe(true);
  }
  const page = await visit(context, harness);
  expect(await traces(page)).toEqual(['command', 'name', 'state', 'unsent', 'user'].map((word) => `private-${word}`));
  expect(await signOut(page, { server: address, discard: true })).toBe('done');
  for (const tab of [page, ...tabs]) expect(await traces(tab)).toEqual([]);
});

for (const isOpen of [true, false]) {
  test(`signOut deletes from a custom database that ${isOpen ? 'another tab uses' : 'it is given'}`, async ({
    context,
    harness,
  }) => {
    const other = await visit(context, harness);
    const database = await other.evaluateHandle(async () =>
      storage.openDatabase({ name: 'own', store: await storage.openIndexedDbStore('own') }),
    );
    await database.evaluate((own) => void Object.assign(options, { database: own }));
    const { id } = await open(other, null);
    await other.evaluate(() => group.propose('private-command'));
    if (!isOpen) await other.evaluate(() => group.close());
    const page = await visit(context, harness);
    const call = (discard: boolean) =>
      isOpen
        ? signOut(page, { id, discard })
        : database.evaluate(
            (own, given) =>
              flotilla.signOut({ id: group.id, database: own, discard: given }).then(
                () => 'done',
                (error: unknown) => (error as RaftError).code,
              ),
            discard,
          );
    expect([await call(false), await traces(page)]).toEqual(['ONLY_COPY', ['private-command']]);
    expect(await stopped(other)).toBe(isOpen ? null : 'CLOSED');
    expect([await call(true), await traces(page)]).toEqual(['done', []]);
  });
}

test('signOut deletes the log that a recovery has dropped, also after its report', async ({
  browser,
  context,
  harness,
  signaling,
}) => {
  await using elsewhere = await browser.newContext();
  const page = await visit(context, harness);
  const other = await visit(elsewhere, harness);
  const { id, invite } = await open(page, null, { signaling: signaling.url, autopilot: false });
  await open(other, invite, { autopilot: false });
  await other.reload();
  await page.evaluate(() => group.propose('private-command'));
  await page.reload();
  const reopen = (tab: Page) =>
    tab.evaluate(async (link) => {
      Object.assign(globalThis, { group: await flotilla.joinGroup({ ...options, invite: link, immediate: true }) });
    }, invite);
  await reopen(other);
  await other.evaluate(() => group.recover({ acceptDataLoss: true }));
  await reopen(other);
  await reopen(page);
  await expect.poll(() => stopped(page)).toBe('RECOVERED');
  await open(page, invite);
  const unreported = () =>
    page.evaluate(async () => (await flotilla.inspectStorage()).map(({ record }) => record.retainedLogs?.length ?? 0));
  await expect.poll(unreported).toEqual([0, 0]);
  expect([await signOut(page, { id }), await traces(page)]).toEqual(['ONLY_COPY', ['private-command']]);
  // The recovery has moved the group's own log to a store that only its record names.
  await page.evaluate(() => group.propose('private-state'));
  await damage(page, [id, 'member']);
  expect([await signOut(page, { id, discard: true }), await traces(page)]).toEqual(['done', []]);
});

test('signOut deletes a corrupt group, unless its record shows that it is unrelated', async ({
  context,
  harness,
  profile,
}) => {
  await using server = await startServer(harness, profile);
  const page = await visit(context, harness);
  const hosted = await open(page, (await server.open({ name: 'board', machine: list })).invite);
  await page.evaluate(() => group.propose('private-command'));
  const unrelated = await open(page, null);
  await page.evaluate(() => group.propose('private-state'));
  await page.reload();
  await damage(page, hosted.id);
  await damage(page, [unrelated.id, 'member']);
  expect(await signOut(page, { server: server.address() })).toBe('ONLY_COPY');
  expect([await signOut(page, { server: server.address(), discard: true }), await traces(page)]).toEqual([
    'done',
    ['private-state'],
  ]);
  expect([await signOut(page, { id: unrelated.id, discard: true }), await traces(page)]).toEqual(['done', []]);
});

for (const end of ['close', 'reload']) {
  test(`signOut knows that another browser has the last command of a leader after its ${end}`, async ({
    browser,
    context,
    harness,
    signaling,
  }) => {
    await using elsewhere = await browser.newContext();
    const page = await visit(context, harness);
    const { id, invite } = await open(page, null, { signaling: signaling.url });
    await open(await visit(elsewhere, harness), invite);
    await expect
      .poll(() => page.evaluate(() => group.members.list.map(({ kind }) => kind)))
      .toEqual(['voter', 'voter']);
    const index = await page.evaluate(async (how) => {
      const last = group.propose('last');
      await last;
      if (how === 'close') group.close();
      return last.index;
    }, end);
    const recorded = () =>
      page.evaluate(async () => Object.values((await flotilla.inspectStorage())[0]?.record.seen ?? {})[0]?.kept);
    // The periodic save would take a minute.
    await expect
      .poll(async () => (await recorded()) ?? 0, { timeout: 20_000 })
      .toBeGreaterThanOrEqual(index ?? Infinity);
    await page.reload();
    expect(await signOut(page, { id })).toBe('done');
  });
}

test('signOut keeps the only vote until another browser can take it', async ({
  browser,
  context,
  harness,
  signaling,
}) => {
  await using elsewhere = await browser.newContext();
  const manual = { signaling: signaling.url, autopilot: false };
  const page = await visit(context, harness);
  const { id, invite } = await open(page, null, manual);
  const friend = await visit(elsewhere, harness);
  await open(friend, invite, manual);
  await expect.poll(() => page.evaluate(() => group.status().copies)).toBe(2);
  await friend.reload();
  const caller = await visit(context, harness);
  expect(await signOut(caller, { id })).toBe('ONLY_COPY');
  expect(await stopped(page)).toBeNull();

  await open(friend, invite, manual);
  expect(await signOut(caller, { id })).toBe('done');
  expect(await stopped(page)).toBe('SIGNED_OUT');
  await friend.reload();
  await open(friend, invite, manual);
  expect(await friend.evaluate(() => group.state)).toHaveLength(4);
});

test('signOut does not count a browser that has signed out, with two tabs in each and after a reload', async ({
  browser,
  context,
  harness,
  signaling,
}) => {
  await using elsewhere = await browser.newContext();
  const page = await visit(context, harness);
  const { id, invite } = await open(page, null, { signaling: signaling.url });
  const caller = await visit(context, harness);
  const friend = await visit(elsewhere, harness);
  const secondary = await visit(elsewhere, harness);
  for (const tab of [caller, friend, secondary]) await open(tab, invite);
  expect(await signOut(caller, { id })).toBe('done');
  for (const tab of [friend, secondary]) {
    await expect.poll(() => tab.evaluate(() => group.status())).toMatchObject({ copies: 1, absent: [] });
  }
  for (const tab of [friend, secondary]) await tab.reload();
  expect(await signOut(friend, { id })).toBe('ONLY_COPY');
});

test('a saved session without usable keys gets new ones, and deletes nothing unasked', async ({
  browser,
  context,
  harness,
  signaling,
}) => {
  const { id, invite } = await open(await visit(context, harness), null, { signaling: signaling.url });
  await using copy = await browser.newContext({ storageState: await context.storageState({ indexedDB: true }) });
  const [page, other] = [await visit(copy, harness), await visit(copy, harness)];
  const [, created] = await Promise.all([open(page, null), open(other, null)]);
  await open(page, created.invite);
  await expect(open(page, invite)).rejects.toThrow(`${id} with forgetGroup`);
  expect(await stored(page)).toContain(id);
  await page.evaluate((given) => flotilla.forgetGroup(given), id);
  await open(page, invite);
  expect(await page.evaluate(() => group.state)).toEqual(['a', 'a']);
});

for (const call of ['signOut', 'forgetGroup'] as const) {
  test(`${call} deletes the time that a page has saved when it closed the group`, async ({ context, harness }) => {
    const page = await visit(context, harness);
    const { id } = await open(page, null);
    const saved = () => page.evaluate(() => localStorage.getItem('flotilla.idle-times'));
    await page.evaluate(() => group.close());
    expect(await saved()).toContain(id);
    if (call === 'signOut') expect(await signOut(page, { id, discard: true })).toBe('done');
    else await page.evaluate((closed) => flotilla.forgetGroup(closed), id);
    expect(await saved()).toBeNull();
  });
}
