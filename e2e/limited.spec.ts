/**
 * Tests pages without WebRTC, in a sandboxed frame, and in an insecure context. Groups within one browser work wherever
 * possible, and each error names the missing feature and the remedy.
 */
import type { Frame, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { LimitedPage } from './pages/limited.ts';
import { append } from './registers.ts';

declare const opened: LimitedPage['opened'];

/**
 * Appends a value through the page's group. Returns the resulting list, or the error text if the group did not open.
 */
async function write(page: Page | Frame, value: number): Promise<unknown> {
  await page.waitForFunction(() => 'opened' in globalThis);
  return page.evaluate(async (command) => {
    const group = await opened;
    return typeof group === 'string' ? group : group.propose(command);
  }, append(value));
}

/** A signaling address at which no server listens. */
const nowhere = encodeURIComponent('ws://127.0.0.1:9');

test('without WebRTC, the tabs of a browser share a group, even while offline @long', async ({ cluster, harness }) => {
  const group = await cluster({
    members: 2,
    isolation: 'none',
    url: ({ signaling, invite }) =>
      `${harness}limited.html?without=webrtc&signaling=${encodeURIComponent(signaling)}${invite ?? ''}`,
  });
  const [a, b] = group.members;
  expect(await a.page.evaluate(() => typeof RTCPeerConnection)).toBe('undefined');
  expect((await a.status()).signaling).toBe('no-webrtc');
  // Does not use `member.offline()`, which would also disconnect the tabs from each other.
  await a.page.context().setOffline(true);
  await a.propose(append(1));
  expect(await b.propose(append(2))).toEqual([1, 2]);
  await a.close();
  expect(await b.propose(append(3))).toEqual([1, 2, 3]);
});

test('without WebRTC or a signaling address, the tabs of a browser share a room', async ({
  browserContext,
  harness,
}) => {
  for (const value of [1, 2]) {
    const page = await browserContext.newPage();
    await page.goto(`${harness}limited.html?without=webrtc&room=kitchen`);
    expect(await write(page, value)).toHaveLength(value);
  }
});

test('a page whose network chunk fails to load still commits, and connects to other tabs once the chunk loads @long', async ({
  browserContext,
  harness,
}) => {
  const page = await browserContext.newPage();
  const codeForLinks = /\/page-links-[^/]+\.js$/;
  await page.route(codeForLinks, (route) => route.abort());
  await page.goto(`${harness}limited.html`);
  expect(await write(page, 1)).toEqual([1]);
  const look = (): Promise<readonly string[]> =>
    page.evaluate(async () => {
      const group = await opened;
      return typeof group === 'string' ? [group] : [group.status().signaling, group.invite];
    });
  await expect.poll(async () => (await look())[0]).toBe('not-loaded');
  // A second tab opens from the shared store, but cannot reach the primary tab without the network chunk.
  const second = await browserContext.newPage();
  await second.route(codeForLinks, (route) => route.abort());
  await second.goto(`${harness}limited.html${(await look())[1]}`);
  await second.waitForFunction(() => 'opened' in globalThis);
  const causeInSecond = (): Promise<string> =>
    second.evaluate(async () => {
      const group = await opened;
      return typeof group === 'string' ? group : `${group.status().cause?.kind}: ${group.status().noLeader}`;
    });
  await expect.poll(causeInSecond).toMatch(/^not-loaded: .*failed to load.*reload the page/);
  const waiting = write(second, 2);
  await Promise.all([page.unroute(codeForLinks), second.unroute(codeForLinks)]);
  await expect.poll(async () => (await look())[0]).toBe('none');
  expect(await waiting).toEqual([1, 2]);
  const other = await browserContext.newPage();
  await other.goto(`${harness}limited.html${(await look())[1]}`);
  expect(await write(other, 3)).toEqual([1, 2, 3]);
});

/** Opens `address` in a sandboxed frame, which has an opaque origin and therefore neither storage nor locks. */
async function openSandbox(page: Page, address: string): Promise<Frame> {
  await page.goto(`${new URL(address).origin}/links.html`);
  await page.evaluate((src) => {
    const frame = document.createElement('iframe');
    frame.setAttribute('sandbox', 'allow-scripts');
    frame.src = src;
    document.body.append(frame);
  }, address);
  await expect.poll(() => page.frames().length).toBe(2);
  const [, frame] = page.frames();
  if (frame === undefined) throw new Error('the page has no frame');
  return frame;
}

test('a sandboxed frame can open groups and rooms with in-memory storage @long', async ({
  browserContext,
  harness,
}) => {
  const page = await browserContext.newPage();
  for (const what of ['', '&room=kitchen', `&without=webrtc&signaling=${nowhere}`]) {
    const frame = await openSandbox(page, `${harness}limited.html?storage=memory${what}`);
    expect(await frame.evaluate(() => origin)).toBe('null');
    expect(await write(frame, 1)).toEqual([1]);
  }
});

test('NOT_SUPPORTED errors name the cause: blocked storage, an insecure context, or missing WebRTC @long', async ({
  browserContext,
  harness,
  signaling,
}) => {
  const page = await browserContext.newPage();
  const frame = await openSandbox(page, `${harness}limited.html`);
  expect(await write(frame, 1)).toMatch(/^NOT_SUPPORTED: .*site data is blocked.*`storage: 'memory'`/);

  // An insecure origin, as when a phone opens a server on the local network.
  const insecure = new URL(`${harness}limited.html`);
  insecure.hostname = '0.0.0.0';
  await page.goto(insecure.href);
  expect(await page.evaluate(() => isSecureContext)).toBe(false);
  expect(await write(page, 1)).toMatch(/^NOT_SUPPORTED: .*not a secure context.*https:/);

  // Uses a second origin in place of a second browser, because origins share no stored groups.
  await page.goto(`${harness}limited.html?signaling=${encodeURIComponent(signaling.url)}`);
  expect(await write(page, 1)).toEqual([1]);
  const invite = await page.evaluate(async () => {
    const group = await opened;
    return typeof group === 'string' ? group : group.invite;
  });
  const elsewhere = new URL(`${harness}limited.html?without=webrtc${invite}`);
  elsewhere.hostname = `other.${elsewhere.hostname}`;
  await page.goto(elsewhere.href);
  expect(await write(page, 1)).toMatch(/^NOT_SUPPORTED: .*cannot connect.*enable WebRTC/);
});
