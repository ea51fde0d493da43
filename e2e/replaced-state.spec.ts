/** Two real time zones: a rule with `getDay` gives Bo another result than Ann, and the author's state wins. */
import type { BrowserContext, Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const bookings: Group<string[], string, null>;

const friday = '2030-06-07T16:00-07:00';
const tuesday = '2030-06-04T12:00Z';

/** Creates or joins the group, shows its sync status, and returns its invite. */
const enter = (page: Page, place: { signaling: string } | { invite: string }): Promise<string> =>
  page.evaluate(async (given) => {
    const machine = flotilla.defineMachine({
      name: 'bookings',
      utc: false,
      initial: [] as string[],
      apply(state, time: string) {
        if ([0, 6].includes(new Date(time).getDay())) throw new Error('We are closed on weekends.');
        return { state: [...state, time], result: null };
      },
    });
    const options = { machine, iceServers: [] };
    const group = await ('invite' in given
      ? flotilla.joinGroup({ ...options, ...given })
      : flotilla.createGroup({ ...options, ...given }));
    Object.assign(globalThis, { bookings: group });
    const element = document.body.appendChild(document.createElement('div'));
    flotilla.showSyncStatus(flotilla.trackSync(group, { noun: 'calendar' }), element);
    return group.invite;
  }, place);

test('C42 a booking that only its author’s time zone accepts stays saved for everybody @long', async ({
  browser,
  harness,
  signaling,
}) => {
  async function openTab(context: BrowserContext): Promise<Page> {
    const page = await context.newPage();
    await page.goto(`${harness}library.html?{}`);
    return page;
  }
  const berlin = await browser.newContext({ timezoneId: 'Europe/Berlin' });
  const losAngeles = await browser.newContext({ timezoneId: 'America/Los_Angeles' });
  const ann = await openTab(berlin);
  const invite = await enter(ann, { signaling: signaling.url });
  await ann.evaluate((time) => bookings.propose(time), tuesday);
  const tabs = [await openTab(losAngeles), await openTab(losAngeles)] as const;
  for (const tab of tabs) {
    await enter(tab, { invite });
    await expect(tab.getByText('All changes are saved')).toBeVisible();
  }
  // In Berlin it is Saturday then, so Ann's reducer refuses the booking that Bo is told is saved.
  await tabs[0].evaluate((time) => bookings.propose(time), friday);

  const pages = [ann, ...tabs];
  async function expectBooked(): Promise<void> {
    for (const page of pages) {
      await expect.poll(() => page.evaluate(() => bookings.state)).toEqual([tuesday, friday]);
      await expect(page.getByText('All changes are saved')).toBeVisible();
    }
  }
  await expectBooked();
  for (const page of pages) {
    await page.reload();
    await enter(page, { invite });
  }
  await expectBooked();
  await Promise.all([berlin.close(), losAngeles.close()]);
});
