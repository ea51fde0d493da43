/** The demos show why a page is waiting. Each test produces the cause in real browsers. */
import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from 'playwright';
import { expect, test } from './fixtures.ts';

declare const releaseBulk: () => void;

/** Holds back what a page sends on the bulk lane, as a slow link would, until `releaseBulk` is called. */
function holdBulk(): void {
  const send = Reflect.get(RTCDataChannel.prototype, 'send') as (this: RTCDataChannel, data: unknown) => void;
  const held: (() => void)[] = [];
  RTCDataChannel.prototype.send = function holding(this: RTCDataChannel, data: unknown) {
    if (this.label === 'bulk') held.push(() => send.call(this, data));
    else send.call(this, data);
  };
  const release = (): void => {
    RTCDataChannel.prototype.send = send;
    for (const deliver of held) deliver();
  };
  Object.assign(globalThis, { releaseBulk: release });
}

async function inviteOf(page: Page): Promise<string> {
  await expect(page.getByLabel('Connection')).toContainText('Only you are here');
  await expect(page).toHaveURL(/#flotilla=/);
  return page.url();
}

test('a joining page shows a progress bar until the state has loaded @long', async ({
  page: guest,
  demo,
  openTab,
  signaling,
}) => {
  const first = await openTab(`${demo}chat/?signaling=${encodeURIComponent(signaling.url)}#new`);
  const invite = await inviteOf(first);
  await first.evaluate(holdBulk);
  await guest.goto(invite);
  await expect(guest.getByRole('progressbar', { name: 'Loading the latest data' })).toBeVisible();
  await expect(guest.getByRole('alert')).toHaveText('Loading the latest data…');
  expect((await new AxeBuilder({ page: guest }).setLegacyMode().analyze()).violations).toEqual([]);
  await first.evaluate(() => releaseBulk());
  await expect(guest.getByLabel('Connection')).toContainText('Connected');
  await expect(guest.getByRole('progressbar')).toHaveCount(0);
});

test('a waiting page tells a missing member, a dead server and being offline apart', async ({
  page: guest,
  demo,
  openTab,
  signaling,
}) => {
  const first = await openTab(`${demo}chat/?signaling=${encodeURIComponent(signaling.url)}#new`);
  const invite = await inviteOf(first);
  await first.close();
  await guest.goto(invite);
  const notice = guest.getByRole('alert');
  await expect(notice).toContainText('Too few members are online');
  await signaling.close();
  await expect(notice).toContainText('server');
  await guest.context().setOffline(true);
  await expect(notice).toContainText('you are offline');
  await guest.context().setOffline(false);
  await expect(notice).toContainText('the server cannot be reached');
});
