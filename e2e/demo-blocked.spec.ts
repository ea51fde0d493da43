/** Tests the demo's pages in browsers that block storage or WebRTC. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { expect, test } from './fixtures.ts';

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const linkOn = (page: Page): Promise<string> => page.getByLabel('Link', { exact: true }).inputValue();
const noWebRtc = 'WebRTC does not work in this browser';

async function remoteLink(lab: Page): Promise<string> {
  await press(lab, 'More');
  await lab.getByRole('menuitem', { name: 'Remote control' }).click();
  return linkOn(lab);
}

test('with site data blocked, each page works or says what to allow @long', async ({
  profile,
  demo,
  signaling,
  openTab,
}) => {
  const query = `?signaling=${encodeURIComponent(signaling.url)}`;
  const blocked = 2;
  mkdirSync(join(profile, 'Default'));
  const preferences = { profile: { default_content_setting_values: { cookies: blocked } } };
  writeFileSync(join(profile, 'Default/Preferences'), JSON.stringify(preferences));
  // The full browser hides its addresses behind mDNS names, which not every test machine resolves.
  const more = ['--disable-features=WebRtcHideLocalIpsWithMdns'];
  await using context = await openBrowser(profile, { kind: 'full', more });
  const errors: string[] = [];
  context.on('weberror', (error) => errors.push(String(error.error())));
  const page = await context.newPage();
  for (const path of ['', 'live/', 'board/', 'chat/', 'booking/']) {
    await page.goto(demo + path);
    await expect(page.getByText('Allow cookies and site data'), `/${path}`).toBeVisible();
  }

  await page.goto(`${demo}lecture/${query}`);
  await press(page, 'Start');
  const phone = await openTab(await linkOn(page));
  await expect(page.locator('#done')).toHaveText('1 joined');
  await phone.close();
  await page.keyboard.press('PageDown');
  await expect(page.frameLocator('iframe.shown').getByRole('region', { name: 'Lesson' })).toBeVisible();

  await page.goto(`${demo}lab/${query}`);
  const link = await remoteLink(page);
  const remote = await context.newPage();
  await remote.goto(link);
  await expect(remote.getByRole('button', { name: 'Next' })).toBeVisible();
  expect(errors).toEqual([]);
});

test('with WebRTC blocked, the pages work and say that no other device can join @long', async ({
  openTab,
  demo,
  signaling,
}) => {
  const query = `?signaling=${encodeURIComponent(signaling.url)}`;
  const page = await openTab('about:blank');
  await page.addInitScript(() => {
    globalThis.RTCPeerConnection = new Proxy(RTCPeerConnection, {
      construct() {
        throw new DOMException('blocked', 'NotAllowedError');
      },
    });
  });
  for (const [path, button] of Object.entries({ 'board/': 'Share', 'lecture/': 'Start', 'live/': 'Why no phones?' })) {
    await page.goto(demo + path + query);
    await press(page, button);
    await expect(page.getByText(noWebRtc)).toBeVisible();
  }
  await expect(page.locator('.transports')).toHaveText('Links: 3 BroadcastChannel');
  const lab = await openTab(`${demo.replace('://', '://projector.')}lab/${query}`);
  await page.goto(`${demo}remote/${new URL(await remoteLink(lab)).hash}`);
  await expect(page.getByText('This browser blocks WebRTC')).toBeVisible();
});

test('the live view explains its wait for WebRTC, and then falls back @long', async ({ openTab, demo, signaling }) => {
  const page = await openTab('about:blank');
  // Without a TURN server, this policy leaves no ICE candidate. The page's own probe succeeds.
  await page.addInitScript(() => {
    if (self === top) return;
    globalThis.RTCPeerConnection = new Proxy(RTCPeerConnection, {
      construct: (Connection) => new Connection({ iceServers: [], iceTransportPolicy: 'relay' }),
    });
  });
  await page.goto(`${demo}live/?signaling=${encodeURIComponent(signaling.url)}`);
  await press(page, 'Close A');
  await expect(page.getByRole('alert')).toContainText('A is the only voter');
  await press(page, 'Bring back A');
  await expect(page.getByRole('alert')).toContainText('switch to BroadcastChannel');
  await expect(page.locator('.transports')).toHaveText('Links: 3 BroadcastChannel');
  await expect(page.getByRole('alert')).toHaveCount(0);
  await press(page, 'Why no phones?');
  await expect(page.getByText(noWebRtc)).toBeVisible();
});
