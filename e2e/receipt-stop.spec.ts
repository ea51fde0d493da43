/** A browser lacks a built-in that a saved command needs. Its page waits, and its user's change is saved afterwards. */
import type { BrowserContext, Page } from 'playwright/test';
import type { Group, SyncTracker } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const shed: Group<string[], string, null>;
declare const sync: SyncTracker<string>;

/** Creates or joins the group, shows its sync status, and returns its invite. */
const enter = (page: Page, place: { signaling: string } | { invite: string }): Promise<string> =>
  page.evaluate(async (given) => {
    const machine = flotilla.defineMachine({
      name: 'shed',
      initial: [] as string[],
      apply(items, item: string) {
        if (item === 'loan') Object.groupBy(items, String);
        return { state: [...items, item], result: null };
      },
    });
    const options = { machine, iceServers: [] };
    const group = await ('invite' in given
      ? flotilla.joinGroup({ ...options, ...given })
      : flotilla.createGroup({ ...options, ...given }));
    const tracker = flotilla.trackSync(group, { noun: 'list', copy: () => undefined });
    Object.assign(globalThis, { shed: group, sync: tracker });
    flotilla.showSyncStatus(tracker, document.body.appendChild(document.createElement('div')));
    return group.invite;
  }, place);

test('C42 an old browser waits for the saved state, on a narrow screen @long', async ({
  browser,
  harness,
  signaling,
}) => {
  async function openTab(context: BrowserContext): Promise<Page> {
    const page = await context.newPage();
    await page.goto(`${harness}library.html?{}`);
    return page;
  }
  const modern = await browser.newContext();
  const old = await browser.newContext({ viewport: { width: 360, height: 640 } });
  await old.addInitScript(() => Reflect.deleteProperty(Object, 'groupBy'));
  const ann = await openTab(modern);
  const invite = await enter(ann, { signaling: signaling.url });
  await ann.evaluate(() => shed.propose('rake'));
  const ben = await openTab(old);
  await enter(ben, { invite });
  await expect(ben.getByText('All changes are saved')).toBeVisible();

  // A leader that leaves passes on its receipt, but not its state.
  await ann.evaluate(async () => {
    await shed.propose('loan');
    shed.close();
  });
  await expect(ben.getByText('is waiting for it')).toBeVisible();
  await ben.evaluate(() => void sync.submit('saw'));
  await expect(ben.getByText('1 unsaved change')).toBeVisible();
  await expect(ben.getByRole('button')).toHaveText(['Download a backup', 'Copy to a new list', 'Continue anyway']);
  expect(await ben.evaluate(() => document.documentElement.scrollWidth)).toBeLessThanOrEqual(360);
  const downloading = ben.waitForEvent('download');
  await ben.getByRole('button', { name: 'Download a backup' }).click();
  await ben.getByRole('dialog').getByRole('button', { name: 'Download', exact: true }).click();
  await downloading;

  await ann.reload();
  await enter(ann, { invite });
  await expect(ben.getByText('All changes are saved')).toBeVisible();
  expect(await ben.evaluate(() => shed.state)).toEqual(['rake', 'loan', 'saw']);
  await Promise.all([modern.close(), old.close()]);
});
