/**
 * Pages with WebRTC switched off, in a sandboxed frame, and without a secure address. Groups of the page's own browser
 * work wherever they can, and each refusal says what is missing and what to do.
 */
import type { Frame, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { LimitedPage } from './pages/limited.ts';
import { append } from './registers.ts';

declare const opened: LimitedPage['opened'];

/** Writes into the group that a page has opened, and returns the list there; or why the page has no group. */
async function write(page: Page | Frame, value: number): Promise<unknown> {
  await page.waitForFunction(() => 'opened' in globalThis);
  return page.evaluate(async (command) => {
    const group = await opened;
    return typeof group === 'string' ? group : group.propose(command);
  }, append(value));
}

/** No server answers there. */
const nowhere = encodeURIComponent('ws://127.0.0.1:9');

test('without WebRTC, the tabs of a browser share a group, also offline', async ({ cluster, harness }) => {
  const group = await cluster({
    members: 2,
    isolation: 'none',
    url: ({ signaling, invite }) =>
      `${harness}limited.html?without=webrtc&signaling=${encodeURIComponent(signaling)}${invite ?? ''}`,
  });
  const [a, b] = group.members;
  expect(await a.page.evaluate(() => typeof RTCPeerConnection)).toBe('undefined');
  expect((await a.status()).signaling).toBe('no-webrtc');
  // Not `offline` of the kit, which also parts the tabs.
  await a.page.context().setOffline(true);
  await a.propose(append(1));
  expect(await b.propose(append(2))).toEqual([1, 2]);
  await a.close();
  expect(await b.propose(append(3))).toEqual([1, 2, 3]);
});

test('without WebRTC, the tabs of a browser share a room at once', async ({ browserContext, harness }) => {
  for (const value of [1, 2]) {
    const page = await browserContext.newPage();
    await page.goto(`${harness}limited.html?without=webrtc&room=kitchen&signaling=${nowhere}`);
    expect(await write(page, value)).toHaveLength(value);
  }
});

test('a page that cannot load the code for links commits, and links later', async ({ browserContext, harness }) => {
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
  // A second tab cannot follow the first without that code.
  const second = await browserContext.newPage();
  await second.route(codeForLinks, (route) => route.abort());
  await second.goto(`${harness}limited.html${(await look())[1]}`);
  expect(await write(second, 2)).toMatch(/^NOT_SUPPORTED: .*failed to load.*reload the page/);
  await second.close();
  await page.unroute(codeForLinks);
  await expect.poll(async () => (await look())[0]).toBe('none');
  const other = await browserContext.newPage();
  await other.goto(`${harness}limited.html${(await look())[1]}`);
  expect(await write(other, 2)).toEqual([1, 2]);
});

/** A frame without an origin, which has neither storage nor locks. */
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

test('a sandboxed frame has groups and rooms of its own, in memory', async ({ browserContext, harness }) => {
  const page = await browserContext.newPage();
  for (const what of ['', '&room=kitchen', `&without=webrtc&signaling=${nowhere}`]) {
    const frame = await openSandbox(page, `${harness}limited.html?storage=memory${what}`);
    expect(await frame.evaluate(() => origin)).toBe('null');
    expect(await write(frame, 1)).toEqual([1]);
  }
});

test('each refusal says what is missing, and what to do', async ({ browserContext, harness, signaling }) => {
  const page = await browserContext.newPage();
  const frame = await openSandbox(page, `${harness}limited.html`);
  expect(await write(frame, 1)).toMatch(/^NOT_SUPPORTED: .*site data is blocked.*`storage: 'memory'`/);

  // As a phone sees a server on the local network.
  const insecure = new URL(`${harness}limited.html`);
  insecure.hostname = '0.0.0.0';
  await page.goto(insecure.href);
  expect(await page.evaluate(() => isSecureContext)).toBe(false);
  expect(await write(page, 1)).toMatch(/^NOT_SUPPORTED: .*not a secure context.*https:/);

  // An invite of another browser: another origin has none of its groups either.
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
