/** Tests groups in a dedicated Web Worker, and pages whose Content Security Policy allows only `ws:` to the server. */
import { once } from 'node:events';
import type { BrowserContext, Page, Worker } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';
import { serve } from './served.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const group: Awaited<ReturnType<Flotilla['createGroup']>>;
declare function startWorker(): Promise<string>;
declare function startSharedWorker(): Promise<string>;

/** A page or a worker. */
type Scope = Pick<Worker, 'evaluate'>;
type Given = { readonly invite: string } | { readonly server?: string; readonly signaling?: string; member?: 'tab' };

/** @param browser a subdomain, whose separate storage makes the page act as another browser */
async function openPage(context: BrowserContext, harness: string, browser: string, policy?: string): Promise<Page> {
  const page = await context.newPage();
  await page.goto(`${harness.replace('//', `//${browser}.`)}workers.html?{}`);
  if (policy === undefined) return page;
  await page.evaluate((content) => {
    document.head.append(
      Object.assign(document.createElement('meta'), { httpEquiv: 'content-security-policy', content }),
    );
  }, policy);
  return page;
}

async function openWorker(page: Page): Promise<Worker> {
  const isOurs = (worker: Worker): boolean => !worker.url().startsWith('blob:');
  const [worker] = await Promise.all([page.waitForEvent('worker', isOurs), page.evaluate(() => startWorker())]);
  return worker;
}

/** Creates or joins a group, and returns its invite. */
const open = (scope: Scope, given: Given): Promise<string> =>
  scope.evaluate(async (to) => {
    const opened = await ('invite' in to
      ? flotilla.joinGroup({ ...options, ...to })
      : flotilla.createGroup({ ...options, ...to }));
    return Object.assign(globalThis, { group: opened }).group.invite;
  }, given);

const write = (scope: Scope, text: string): Promise<unknown> =>
  scope.evaluate((command) => group.propose(command, { timeoutMs: 60_000 }), text);
const status = (scope: Scope): Promise<ReturnType<typeof group.status>> => scope.evaluate(() => group.status());

test('a worker writes alone, and reaches another browser through a tab that opens later @long', async ({
  browserContext,
  harness,
  signaling,
}) => {
  const tab = await openPage(browserContext, harness, 'one');
  const worker = await openWorker(tab);
  const invite = await open(worker, { signaling: signaling.url });
  expect(await write(worker, 'alone')).toBe(1);
  const memberId = await worker.evaluate(() => group.memberId);

  await open(tab, { invite });
  await expect.poll(async () => (await status(tab)).member.id).toBe(memberId);
  const other = await openPage(browserContext, harness, 'two');
  await expect(open(await openWorker(other), { invite })).rejects.toThrow('a worker can only reach other browsers');
  await open(other, { invite });
  await expect.poll(async () => (await status(tab)).member.members.map(({ kind }) => kind)).toEqual(['voter', 'voter']);
  await other.evaluate(() => group.members.transferLeadership(group.memberId, { timeoutMs: 60_000 }));
  expect(await write(worker, 'relayed')).toBe(2);

  await tab.evaluate(() => group.close());
  await expect.poll(async () => (await status(worker)).cause).toEqual({ kind: 'no-webrtc' });
  expect((await status(worker)).noLeader).toContain('a worker');
});

test('workers share a group with each other, keep it across a restart, and can be separate members @long', async ({
  browserContext,
  harness,
}) => {
  const page = await openPage(browserContext, harness, 'one');
  const first = await openWorker(page);
  const second = await openWorker(page);
  const invite = await open(first, {});
  const { id } = (await status(first)).member;
  await open(second, { invite });
  expect(await write(second, 'one')).toBe(1);
  // The second worker waits for the lock, and must not be mistaken for a tab. Three pings are enough to tell.
  await page.evaluate(
    async (name) => {
      const pings = new BroadcastChannel(name);
      for (let asked = 0; asked < 3;) {
        if ((await new Promise<MessageEvent>((resolve) => (pings.onmessage = resolve))).data === 'ask') asked++;
      }
    },
    `flotilla.store.${await first.evaluate(() => group.id)}`,
  );
  expect((await status(first)).member.id).toBe(id);

  await page.reload();
  const restarted = await openWorker(page);
  await open(restarted, { invite });
  expect(await write(restarted, 'two')).toBe(2);

  const separate = await openWorker(page);
  await open(separate, { member: 'tab' });
  expect(await write(separate, 'own')).toBe(1);
  expect(await page.evaluate(() => startSharedWorker())).toContain('shared and service workers are unsupported');
});

test('a page that may only use `ws:` has its group hosted, and a worker joins it through the server @long', async ({
  browserContext,
  harness,
  profile,
}) => {
  const { server, address } = await serve(0, '--data', profile);
  try {
    const page = await openPage(browserContext, harness, 'one', `connect-src ${address.replace(/#.*/, '')}`);
    const invite = await open(page, { server: address });
    await expect.poll(async () => (await status(page)).server).toEqual({ isHosted: true, problem: null });
    await write(page, 'page');
    await page.close();
    const worker = await openWorker(await openPage(browserContext, harness, 'two'));
    await open(worker, { invite });
    expect(await write(worker, 'worker')).toBe(2);

    // A source that ends with a path allows only that path, so this policy also blocks the WebSocket of the request.
    const named = address.replace('#', '/g/strict#');
    const strict = await openPage(browserContext, harness, 'three', `connect-src ${named.replace(/#.*/, '')}`);
    await open(strict, { server: named });
    await expect.poll(async () => (await status(strict)).server?.problem).toContain('connect-src');
  } finally {
    server.kill('SIGKILL');
    await once(server, 'exit');
  }
});
