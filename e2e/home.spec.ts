/** The landing page: its introduction, its real cluster, and the redirect of old links to the visualizer. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Page } from 'playwright/test';
import { WebSocket } from 'ws';
import { seededRandom } from '../src/core/random.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';
import {
  expectBoats,
  expectScore,
  expectTruth,
  frameOf,
  leaderIn,
  memberIds,
  names,
  performStory,
  sinkBoat,
} from './landing-story.ts';

const expectReady = (page: Page): Promise<void> =>
  expect(page.getByRole('button', { name: 'Add a boat' })).toBeVisible();

test('shows its text, its code and the place of the cluster before the library has loaded @long', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.setViewportSize({ width: 1280, height: 720 });
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  await page.route('**/*.js', (route) => released.then(() => route.continue()));
  await page.goto(demo, { waitUntil: 'commit' });
  await expect(page.getByRole('heading', { level: 1 })).toContainText('Try to lose a boat');
  await expect(page.getByLabel('Install command')).toBeVisible();
  await expect(page.getByRole('contentinfo')).toContainText('Apache 2.0');
  await expect(page.getByRole('link', { name: 'Lessons' })).toHaveAttribute('href', 'lab/#learn');
  await expect(page.locator('[aria-labelledby="test"] code')).toHaveText(/^test\('a boat outlives/);
  const colourOf = (token: string): Promise<string> =>
    page
      .locator('#build')
      .getByText(token, { exact: true })
      .first()
      .evaluate((span) => getComputedStyle(span).color);
  expect(await colourOf('import')).not.toBe(await colourOf("'boats'"));
  const cluster = page.locator('#cluster');
  const box = await cluster.boundingBox();
  release();
  await expectReady(page);
  expect(await cluster.boundingBox()).toEqual(box);
  await expect(cluster).toBeInViewport({ ratio: 1 });
  await page.setViewportSize({ width: 390, height: 844 });
  for (const sea of await page.locator('.sea').all()) await expect(sea).toBeInViewport({ ratio: 0.8 });
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
});

test('wraps its command only between arguments', async ({ browserContext, demo }) => {
  const page = await browserContext.newPage();
  await page.route('**/*.js', (route) => route.abort());
  await page.goto(demo);
  const command = page.getByLabel('Install command');
  for (const width of [1280, 768, 375, 320]) {
    await page.setViewportSize({ width, height: 800 });
    const lines = await command.evaluate((pre) => {
      const byTop = new Map<number, string>();
      const texts = document.createTreeWalker(pre, NodeFilter.SHOW_TEXT);
      for (let text = texts.nextNode(); text instanceof Text; text = texts.nextNode()) {
        for (let i = 0; i < text.length; i++) {
          const range = new Range();
          range.setStart(text, i);
          range.setEnd(text, i + 1);
          const { top } = range.getBoundingClientRect();
          byTop.set(top, (byTop.get(top) ?? '') + text.data.charAt(i));
        }
      }
      return [...byTop.values()].map((line) => line.trim());
    });
    expect(lines.join(' '), `at ${width} px`).toBe('npm ci && npx flotilla create ../my-app --template react');
    expect(await command.evaluate((pre) => pre.scrollWidth - pre.clientWidth), `at ${width} px`).toBe(0);
  }
  await page.close();
});

// `live.spec.ts` performs the same story under `npm start`, over WebRTC.
test('without a signaling server, the story shows what the members really do @smoke', async ({ openTab, demo }) => {
  await performStory(await openTab(demo), 'BroadcastChannel');
});

test('a page that is open twice has two clusters, and each member finds its store after a reload @long', async ({
  openTab,
  demo,
}) => {
  const first = await openTab(demo);
  await expectReady(first);
  await first.getByRole('button', { name: 'Add a boat' }).click();
  await expectBoats(first, 3);
  // Like a duplicated tab, a popup has a copy of the session storage.
  const [second] = await Promise.all([first.waitForEvent('popup'), first.evaluate(() => void open(location.href))]);
  await expectReady(second);
  const ids = await Promise.all([first, second].map(memberIds));
  expect(new Set(ids.flat()).size).toBe(6);
  await Promise.all([first.reload(), second.reload()]);
  for (const page of [first, second]) await expectReady(page);
  expect(await Promise.all([first, second].map(memberIds))).toEqual(ids);
  await expectBoats(first, 3);
  await expectBoats(second, 2);
  await first.getByRole('button', { name: 'Start over' }).click();
  await expectBoats(first, 2);
  await expectReady(first);
  await expectTruth(first);
});

test('a page whose members have lost their stores starts a new cluster @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await expectReady(page);
  await page.goto(`${demo}lab/`);
  await page.evaluate(async () => {
    for (const { name = '' } of await indexedDB.databases()) {
      await new Promise((resolve) => (indexedDB.deleteDatabase(name).onsuccess = resolve));
    }
  });
  await page.goto(demo);
  await page.getByRole('button', { name: 'Add a boat' }).click();
  await expectBoats(page, 3);
});

test('a minority cannot write, and the page is accessible in both colour schemes @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await expectReady(page);
  await page.getByRole('button', { name: 'Cut cable A–B' }).click();
  await expect(page.locator('#story')).toContainText('One cable is cut');
  await page.getByRole('button', { name: 'Close C' }).click();
  await expect(page.locator('#story')).toContainText('Without a majority, nothing commits');
  await frameOf(page, 'A').getByRole('button', { name: 'Place 1, free' }).press('ArrowDown');
  await page.keyboard.press('Enter');
  await expect(frameOf(page, 'A').getByRole('button', { name: 'Place 7, not known to be committed' })).toBeFocused();
  await page.getByRole('button', { name: 'Show messages' }).click();
  expect(await accessibilityViolations(page)).toEqual([]);
  await expectScore(page, 0);
  await expectBoats(page, 2, ['A', 'B']);
  await page.getByRole('button', { name: 'Bring all back' }).click();
  await expectBoats(page, 3);
});

test('the score counts a planted loss, but not a member that is behind @long', async ({ openTab, demo }) => {
  const page = await openTab(demo);
  await expectReady(page);
  const leader = leaderIn(await expectTruth(page)).name;
  const behind = names.find((name) => name !== leader) ?? '';
  const cables = page.getByRole('button', { name: new RegExp(` cable .*${behind}`) });
  for (const cable of await cables.all()) await cable.click();
  await frameOf(page, leader).getByRole('button', { name: 'Place 1, free' }).click();
  await expectScore(page, 1);
  // The cuts outlast the member's page.
  await page.getByRole('button', { name: `Close ${behind}` }).click();
  await page.getByRole('button', { name: `Reopen ${behind}` }).click();
  await expectTruth(page);
  await expectBoats(page, 2, [behind]);
  await page.reload();
  await expectReady(page);
  await expectBoats(page, 3);
  await expectScore(page, 1);
  await sinkBoat(page, 1);
  await expectScore(page, 1, 1);
  await expect(page.locator('#story')).toContainText('You lost a boat');
  await page.locator('.prompt').getByRole('button', { name: 'Start over' }).click();
  await expectReady(page);
  await expectScore(page, 0);
});

test('no fault is possible before all three vote, and a stalled start offers to start over @long', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await page.route(/name=C/, (route) => route.abort());
  await page.goto(demo);
  await expectBoats(page, 2, ['A']);
  const startOver = page.locator('.prompt').getByRole('button', { name: 'Start over' });
  await expect(startOver).toBeVisible();
  await expect(page.locator('.seas button:disabled')).toHaveCount(6);
  await page.unrouteAll();
  await startOver.click();
  await page.getByRole('button', { name: 'Close A' }).click();
  await expect(page.locator('.prompt').getByRole('button', { name: 'Reopen A' })).toBeVisible();
});

test('after random clicks, every wait ends, the page is true, and no boat counts as lost @long', async ({
  openTab,
  demo,
}) => {
  const page = await openTab(demo);
  await expectReady(page);
  const random = seededRandom(1);
  const next = page.locator('.prompt .primary');
  for (let place = 1; place <= 18; place++) {
    const sea = frameOf(page, names[random.below(3)] ?? 'A');
    if (await sea.owner().isVisible()) await sea.getByRole('button', { name: `Place ${place},` }).click();
    for (let click = 0; click < 2; click++) await page.locator('.seas button').nth(random.below(6)).click();
    await expect(next).toBeEnabled();
    await expect(next).not.toHaveText('Start over');
    if (place % 3 > 0) continue;
    if (
      (await page
        .locator('.seas')
        .getByLabel(/^(Repair|Reopen)/)
        .count()) > 0
    )
      await next.getByText(/^(Re|Bring)/).click();
    await expect(next).toHaveText(/^(Add|Claim|Cut|Close|Break)/);
    await expectTruth(page);
  }
  await expect(page.locator('#score dd').last()).toHaveText('0');
});

test('the story ends at the rules to break, and offers a phone at an address that phones can reach @long', async ({
  browser,
  signaling,
}) => {
  const site = 'https://pages.example/';
  await using context = await browser.newContext({ serviceWorkers: 'block' });
  await context.route(`${site}**`, async (route) => {
    const url = route.request().url();
    await route.fulfill({
      response: await route.fetch({ url: url.replace(site, process.env.DEMO_SITE ?? ''), maxRetries: 3 }),
    });
  });
  await context.routeWebSocket('wss://signal.example/**', (socket) => {
    const server = new WebSocket(socket.url().replace('wss://signal.example', signaling.url.replace(/\/$/, '')));
    const opened = once(server, 'open');
    socket.onMessage((message) => void opened.then(() => server.send(message)));
    server.on('message', (data: Buffer, isBinary) => socket.send(isBinary ? data : String(data)));
    socket.onClose(() => void opened.then(() => server.close()));
  });
  await context.addInitScript(() => {
    if (self !== top || location.pathname !== '/') return;
    document.addEventListener('readystatechange', () =>
      history.replaceState(null, '', '?signaling=wss://signal.example'),
    );
  });
  const page = await context.newPage();
  await page.goto(site);
  const prompt = page.locator('.prompt');
  for (const name of [/Add a boat/, /Claim/, /Cut off/, /Reconnect/, /Close the/, /Reopen/, /Add your phone/]) {
    await prompt.getByRole('button', { name }).click();
  }
  await expect(page.getByRole('img', { name: 'The link as a QR code' })).toBeVisible();
  await page.keyboard.press('Escape');
  await prompt.getByRole('button', { name: 'Break a rule' }).click();
  await expect(page.getByRole('menu', { name: 'Break a rule' })).toBeVisible();
  await page.goto(`${site}live/?signaling=wss://signal.example`);
  await expect(page.getByRole('button', { name: 'Invite a phone' })).toBeEnabled();
  await page.goto(`${site}lecture/?signaling=wss://signal.example`);
  await expect(page.getByText('Students join on their phones')).toBeVisible();
  await context.unrouteAll({ behavior: 'ignoreErrors' });
});

test('at a local address, the lecture does not offer phones although it has a signaling server', async ({
  openTab,
  demo,
  signaling,
}) => {
  const page = await openTab(`${demo}lecture/?signaling=${encodeURIComponent(signaling.url)}`);
  await expect(page.getByText('The link only works on this computer')).toBeVisible();
  await expect(page.getByText('Students join on their phones')).toBeHidden();
});

test('redirects old links and embedded frames to the visualizer @long', async ({ openTab, demo }) => {
  const made = new URL('../test/released/9e36701/made.json', import.meta.url);
  const { lab: run } = JSON.parse(readFileSync(made, 'utf8')) as { readonly lab: string };
  const page = await openTab(demo + run);
  await expect(page).toHaveURL(`${demo}lab/${run}`);
  await expect(page.getByRole('button', { name: 'Pause', exact: true })).toBeVisible();
  const frame = await openTab(`${demo}?embed=1#lesson=election`);
  await expect(frame.getByRole('region', { name: 'Lesson' })).toContainText('1 of 6');
  await expect(frame.getByRole('toolbar')).toHaveCount(0);
  await expect(frame.getByRole('navigation')).toBeHidden();
});
