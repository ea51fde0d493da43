/** Two real time zones: a rule with `getDay` gives Bo another state than the group, and his tabs say so. */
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
    const options = { machine, iceServers: [], history: true };
    const group = await ('invite' in given
      ? flotilla.joinGroup({ ...options, ...given })
      : flotilla.createGroup({ ...options, ...given }));
    Object.assign(globalThis, { bookings: group });
    const element = document.body.appendChild(document.createElement('div'));
    flotilla.showSyncStatus(flotilla.trackSync(group, { noun: 'calendar' }), element);
    return group.invite;
  }, place);

const readHistory = (page: Page): Promise<unknown[]> =>
  page.evaluate(async () => Promise.all((await bookings.history.list()).map((entry) => bookings.history.read(entry))));

test('C32 a booking that only one time zone accepts is not dropped in silence @long', async ({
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
  const [first, second] = tabs;
  for (const tab of tabs) {
    await enter(tab, { invite });
    await expect(tab.getByText('All changes are saved')).toBeVisible();
  }
  const warned = first.waitForEvent('console', (message) => message.text().includes('`utc: false`'));
  await first.evaluate((time) => bookings.propose(time), friday);
  await warned;

  async function expectAfterReload(text: string): Promise<void> {
    for (const tab of tabs) {
      await tab.reload();
      await enter(tab, { invite });
    }
    for (const tab of tabs) await expect(tab.getByText(text)).toBeVisible();
  }
  await expectAfterReload('looked different here');
  await expect.poll(() => first.evaluate(() => bookings.state)).toEqual([tuesday]);
  expect(await readHistory(first)).toContainEqual([tuesday, friday]);
  await expect(ann.getByText('All changes are saved')).toBeVisible();

  await second.getByRole('button', { name: 'Dismiss' }).click();
  for (const tab of tabs) await expect(tab.getByText('All changes are saved')).toBeVisible();
  await expectAfterReload('All changes are saved');
  await Promise.all([berlin.close(), losAngeles.close()]);
});
