/** Tests which store a frame gets with `member: 'tab'`, while frames and tabs open, close and reload. */
import type { Frame, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';
import { resumeScene } from './recorded-storage.ts';

declare const flotilla: Flotilla;
declare const options: Options;

const pageAt = (site: string, name = 'library'): string =>
  `${site}${name}.html?${encodeURIComponent(JSON.stringify({ member: 'tab' }))}`;

/** Opens the group in the page's store, or creates one if the store is new. Returns the id of the member. */
const memberOf = (page: Page | Frame): Promise<string> =>
  page.evaluate(async () => {
    const [stored] = await flotilla.listGroups(options);
    const group = await (stored ? flotilla.openGroup({ ...options, id: stored.id }) : flotilla.createGroup(options));
    return group.memberId;
  });

async function openFrame(page: Page, name: string, src = page.url()): Promise<string> {
  const element = await page.evaluateHandle(
    async (attributes) => {
      const frame = document.body.appendChild(Object.assign(document.createElement('iframe'), attributes));
      await new Promise((resolve) => frame.addEventListener('load', resolve));
      return frame;
    },
    { name, src },
  );
  const frame = await element.contentFrame();
  await element.dispose();
  if (frame === null) throw new Error('the frame did not load');
  return memberOf(frame);
}

async function closeFrame(page: Page, name: string): Promise<void> {
  await page.locator(`iframe[name="${name}"]`).evaluate((frame) => frame.remove());
  await page.requestGC();
}

const heldLocks = (page: Page): Promise<unknown> => page.evaluate(async () => (await navigator.locks.query()).held);

test('a closed frame keeps its store from other tabs, also after a reload @long', async ({ openTab, harness }) => {
  const page = await openTab(pageAt(harness));
  const a = await openFrame(page, 'a');
  const b = await openFrame(page, 'b');
  await closeFrame(page, 'a');
  expect(await openFrame(await openTab(page.url()), 'a')).not.toBe(a);
  expect(b).not.toBe(a);
  await page.reload();
  expect(await openFrame(page, 'b')).toBe(b);
  expect(await memberOf(await openTab(page.url()))).not.toBe(a);
  expect(await openFrame(page, 'a')).toBe(a);
});

for (const release of ['released-b11e9923', 'library']) {
  test(`a frame whose name changes on each load keeps its member: ${release} @long`, async ({ openTab, harness }) => {
    const page = await openTab(pageAt(harness, release));
    const member = await openFrame(page, 'first');
    await closeFrame(page, 'first');
    expect(await openFrame(page, 'second')).toBe(member);
    await page.reload();
    await expect.poll(() => heldLocks(page)).toEqual([]);
    expect(await openFrame(page, 'third')).toBe(member);
  });
}

for (const name of ['a', '']) {
  test(`a duplicated tab does not get the store of the closed frame "${name}" @long`, async ({ openTab, harness }) => {
    const page = await openTab(pageAt(harness));
    const member = await openFrame(page, name);
    await closeFrame(page, name);
    // Like a duplicated tab, a popup has a copy of the session storage.
    const [copy] = await Promise.all([page.waitForEvent('popup'), page.evaluate(() => void open(location.href))]);
    await copy.waitForLoadState();
    expect(await openFrame(copy, name)).not.toBe(member);
    expect(await openFrame(page, name)).toBe(member);
  });
}

test('a frame finds its store of 0.5.0, and a new tab finds it once that tab has closed @long', async ({
  page,
  context,
  harness,
}) => {
  const members = await resumeScene(page, pageAt(harness), 'b5a8a54a', 'frames');
  expect(await openFrame(page, 'a')).toBe(members.a);
  await page.close();
  const next = await context.newPage();
  await next.goto(pageAt(harness));
  await expect.poll(() => heldLocks(next)).toEqual([]);
  expect(await memberOf(next)).toBe(members.a);
});

test('named frames find their stores of 0.6.0 in any order @long', async ({ page, harness }) => {
  const members = await resumeScene(page, pageAt(harness), '29316d1d', 'frames');
  for (const name of ['b', 'a', 'c']) expect(await openFrame(page, name)).toBe(members[name]);
});

test('in a page of another origin, frames keep the stores of their closed siblings @long', async ({
  openTab,
  harness,
}) => {
  const src = pageAt(harness);
  const page = await openTab(src.replace('://', '://embedder.'));
  const a = await openFrame(page, 'a', src);
  await openFrame(page, 'b', src);
  const c = await openFrame(page, 'c', src);
  for (const name of ['a', 'c']) await closeFrame(page, name);
  expect([a, c]).not.toContain(await openFrame(await openTab(page.url()), 'a', src));
  expect([await openFrame(page, 'a', src), await openFrame(page, 'c', src)]).toEqual([a, c]);
});
