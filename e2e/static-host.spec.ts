/** Tests the demo on a host that only serves files, such as GitHub Pages: invites, and lessons in sandboxed frames. */
import type { Browser, FrameLocator, Locator, Page } from 'playwright/test';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';

const site = 'https://pages.example/flotilla/';

/** Opens a page in a new browser profile, in which `site` is answered with the built demo. */
async function openDevice(browser: Browser): Promise<Page> {
  const page = await browser.newPage({ serviceWorkers: 'block' });
  await page.context().route(`${site}**`, async (route) => {
    const url = route.request().url();
    // Unlike a browser, Playwright does not by default repeat a request on an idle connection that the server closes.
    const response = await route.fetch({ url: url.replace(site, process.env.DEMO_SITE ?? ''), maxRetries: 3 });
    await route.fulfill({ response });
  });
  return page;
}

test.afterEach(async ({ browser }) => {
  for (const context of browser.contexts()) {
    await context.unrouteAll({ behavior: 'ignoreErrors' });
    await context.close();
  }
});

const qrCode = (page: Page): Locator => page.getByRole('img', { name: /link/i });
const linkOn = (page: Page): Promise<string> => page.getByLabel('Link', { exact: true }).inputValue();

async function expectNoCode(page: Page, reason: string): Promise<void> {
  const alert = page.getByRole('alert').filter({ hasText: 'Other devices cannot join' });
  await expect(alert).toContainText(reason);
  await expect(alert.getByRole('link')).toHaveAttribute('href', /teaching\/visualizer\.html#add-a-signaling-server$/);
  await expect(qrCode(page)).toHaveCount(0);
}

test('without signaling the lecture says what is missing, and shows a QR code once a server is supplied @long', async ({
  browser,
}) => {
  const laptop = await openDevice(browser);
  await laptop.goto(`${site}lecture/`);
  await expect(laptop.getByText('Phones cannot join on this site')).toBeVisible();
  await laptop.getByRole('button', { name: 'Start' }).click();
  await expectNoCode(laptop, 'this site has none');

  const phone = await openDevice(browser);
  await phone.goto(await linkOn(laptop));
  await expect(phone.getByText('this site has no signaling server')).toBeVisible();
  await expect(phone.getByText('Wi-Fi')).toHaveCount(0);

  // Accepts connections, which is all that the page probes.
  await laptop.routeWebSocket('wss://signal.example/', () => undefined);
  await laptop.goto(`${site}lecture/?signaling=wss://signal.example`);
  await laptop.getByRole('button', { name: 'Continue' }).click();
  await expect(qrCode(laptop)).toBeVisible();
  const link = await linkOn(laptop);
  await laptop.reload();
  expect(await linkOn(laptop)).toBe(link);
});

test('without signaling a shared board has no QR code, and its link tells another device why @long', async ({
  browser,
}) => {
  const laptop = await openDevice(browser);
  await laptop.goto(`${site}board/`);
  await laptop.getByRole('button', { name: 'Share' }).click();
  await expectNoCode(laptop, 'this site has none');
  expect(await accessibilityViolations(laptop)).toEqual([]);
  const phone = await openDevice(browser);
  await phone.goto(await linkOn(laptop));
  await expect(phone.getByRole('alert')).toContainText('the site has no signaling server');
});

test('the live view has no QR code on an https host, nor on an http host without signaling @long', async ({
  browser,
  demo,
}) => {
  for (const host of [site, demo]) {
    const laptop = await openDevice(browser);
    // Makes the probe fail, even if `npm start` has the usual signaling port of this computer.
    await laptop.addInitScript(() => Reflect.deleteProperty(globalThis, 'WebSocket'));
    await laptop.goto(`${host}live/`);
    await laptop.getByRole('button', { name: 'Why no phones?' }).click();
    await expectNoCode(laptop, 'this site has none');
  }
});

test('a link has no QR code if its signaling server does not answer @long', async ({ openTab, demo, signaling }) => {
  const { url } = signaling;
  await signaling.close();
  const page = await openTab(`${demo}lab/?signaling=${encodeURIComponent(url)}`);
  await page.getByRole('button', { name: 'More', exact: true }).click();
  await page.getByRole('menuitem', { name: 'Remote control' }).click();
  await expectNoCode(page, `none answers at ${new URL(url).host}`);
  const remote = await openTab(await linkOn(page));
  await expect(remote.getByRole('button', { name: 'Next' })).toBeVisible();
  expect(await accessibilityViolations(remote)).toEqual([]);
});

async function embedLesson(page: Page, demo: string): Promise<FrameLocator> {
  const source = `${demo}lab/?embed=1#lesson=election`;
  await page.setContent(`<iframe sandbox="allow-scripts" src="${source}" width="900" height="700"></iframe>`);
  return page.frameLocator('iframe');
}

test('a lesson runs in a frame that is sandboxed without `allow-same-origin` @long', async ({ openTab, demo }) => {
  const frame = await embedLesson(await openTab(`${demo}examples/`), demo);
  await expect(frame.locator('[data-role="follower"]')).toHaveCount(5);
  await frame.getByText('It requests votes from the other members').click();
  await frame.getByRole('button', { name: 'Show me' }).click();
  await expect(frame.locator('[data-role="leader"]')).toHaveCount(1);
});

test('a sandboxed frame links to its lesson if the host does not allow its origin @long', async ({ openTab, demo }) => {
  const page = await openTab(`${demo}examples/`);
  await page.route('**/assets/*', (route) => route.abort('accessdenied'));
  const alert = (await embedLesson(page, demo)).getByRole('alert');
  await expect(alert).toContainText('allow-same-origin');
  await expect(alert.getByRole('link')).toHaveAttribute('href', `${demo}lab/#lesson=election`);
});
