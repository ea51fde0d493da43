/** Which transport the landing page and the live view choose where WebRTC is slow or fails silently. */
import type { Page } from 'playwright/test';
import { expect, test as base } from './fixtures.ts';
import { expectBoats } from './landing-story.ts';

const test = base.extend({
  async page({ browserContext, signaling }, use) {
    const page = await browserContext.newPage();
    // In the address at load, `?signaling` would redirect to the visualizer.
    await page.addInitScript((url) => {
      if (self !== top) return;
      const addSignaling = (): void => history.replaceState(null, '', `?signaling=${url}`);
      document.addEventListener('readystatechange', addSignaling, { once: true });
    }, signaling.url);
    await use(page);
  },
});

const notice = 'the members use BroadcastChannel';

/** Without a TURN server, this policy finds no candidate. */
const findNoCandidates = `window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor() { super({ iceServers: [], iceTransportPolicy: 'relay' }); }
}`;

/** The page's probe gets its candidates only after a call of `releaseCandidates`. */
const holdCandidates = `if (self === top) {
  const released = new Promise((resolve) => (window.releaseCandidates = resolve));
  const { addIceCandidate } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.addIceCandidate = function (candidate) {
    return released.then(() => addIceCandidate.call(this, candidate));
  };
}`;

const failures = {
  'finds no candidates': findNoCandidates,
  'finds candidates that never connect': 'RTCPeerConnection.prototype.addIceCandidate = async () => {}',
  'makes no offer': 'RTCPeerConnection.prototype.createOffer = () => new Promise(() => {})',
};

/** Returns a growing list with the `links` parameter of each member that the page loads. */
function recordLoads(page: Page): readonly (string | null)[] {
  const loads: (string | null)[] = [];
  page.on('request', (request) => {
    const query = new URL(request.url()).searchParams;
    if (query.has('name')) loads.push(query.get('links'));
  });
  return loads;
}

async function expectToPlayOver(page: Page, transport: string): Promise<void> {
  await page.getByRole('button', { name: 'Show messages' }).click();
  await expect(page.locator('.links .transport')).toHaveText([transport, transport, transport]);
  await page.getByRole('button', { name: 'Add a boat' }).click();
  await expectBoats(page, 3);
}

for (const [failure, script] of Object.entries(failures)) {
  test(`if WebRTC ${failure}, no member waits for it @long`, async ({ page, demo }) => {
    await page.addInitScript(script);
    const loads = recordLoads(page);
    await page.goto(demo);
    await expect(page.getByText(notice)).toBeVisible();
    await expectToPlayOver(page, 'BroadcastChannel');
    await page.goto(`${demo}live/`);
    await expect(page.locator('.transports')).toHaveText('Links: 3 BroadcastChannel');
    await expect(page.getByText(notice)).toBeVisible();
    expect(loads).toEqual(Array(6).fill(null));
  });
}

test('a slow computer uses WebRTC @long', async ({ page, demo }) => {
  const session = await page.context().newCDPSession(page);
  await session.send('Emulation.setCPUThrottlingRate', { rate: 6 });
  await page.goto(demo);
  await expect(page.locator('iframe[src*="links=webrtc"]')).toHaveCount(3);
  await session.send('Emulation.setCPUThrottlingRate', { rate: 1 });
  await expectToPlayOver(page, 'WebRTC');
});

test('the members switch to WebRTC if it connects late @long', async ({ page, demo }) => {
  await page.addInitScript(holdCandidates);
  await page.goto(demo);
  await expect(page.getByText(notice)).toBeVisible();
  await page.evaluate('releaseCandidates()');
  await expect(page.getByText(notice)).toBeHidden();
  await expectToPlayOver(page, 'WebRTC');
});

test('WebRTC that connects late does not interrupt a visitor @long', async ({ page, demo }) => {
  await page.addInitScript(holdCandidates);
  const loads = recordLoads(page);
  await page.goto(demo);
  await page.getByText(notice).click();
  await expect.poll(() => loads).toHaveLength(3);
  await page.evaluate('releaseCandidates()');
  await expect(page.getByText(notice)).toBeHidden();
  await expectToPlayOver(page, 'BroadcastChannel');
  expect(loads).toHaveLength(3);
});

test('if only the members fail to connect, the page explains the wait and falls back @long', async ({ page, demo }) => {
  await page.addInitScript(`if (self !== top) ${findNoCandidates}`);
  await page.goto(demo);
  await expect(page.locator('#story')).toContainText('WebRTC has not connected yet');
  await expectToPlayOver(page, 'BroadcastChannel');
});
