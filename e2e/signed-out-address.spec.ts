/**
 * After a sign-out, no address, tab or history entry opens the group. `back-forward-cache.spec.ts` has cached pages.
 */
import type { Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const shown: Group<readonly string[], string | Uint8Array, number>;

/** Opens the group of the page's address, and resolves with its id. */
async function open(page: Page): Promise<string> {
  await page.waitForFunction('globalThis.flotilla');
  return page.evaluate(async () => {
    const group = await flotilla.openFromUrl({ ...options, immediate: true });
    return Object.assign(globalThis, { shown: group }).shown.id;
  });
}

const invite = /flotilla=/;

for (const call of ['id', 'forgetUser']) {
  test(`a sign-out with ${call} clears other tabs and their history, and the link itself still works`, async ({
    openTab,
    harness,
  }) => {
    const address = `${harness}library.html?{}`;
    const page = await openTab(address);
    const id = await open(page);
    await expect(page).toHaveURL(invite);
    const link = page.url();
    const [running, closed, away] = [await openTab(link), await openTab(link), await openTab(link)];
    for (const tab of [running, closed, away]) expect(await open(tab)).toBe(id);
    await closed.evaluate(() => shown.close());
    await away.goto(`${harness}library.html?{}%20`);
    await page.evaluate(() => history.pushState(null, '', '#/settings'));
    await expect(page).toHaveURL(invite);

    await page.evaluate(
      (how) => flotilla.signOut({ ...(how === 'id' ? { id: shown.id } : { forgetUser: true }), discard: true }),
      call,
    );
    await expect(page).toHaveURL(/#\/settings$/);
    for (const tab of [running, closed]) await expect(tab).not.toHaveURL(invite);
    await away.goBack();
    expect(await open(away)).not.toBe(id);
    // Many applications clear it when they end a session.
    await page.evaluate(() => localStorage.clear());
    await page.goBack();
    await expect(page).not.toHaveURL(/settings|flotilla=/);
    await page.reload();
    expect(await open(page)).not.toBe(id);

    await Promise.all([running.waitForEvent('load'), running.goto(link)]);
    expect(await open(running)).toBe(id);
    await running.reload();
    expect(await open(running)).toBe(id);
  });
}

test('joinGroup refuses an invite that Back has brought into the address', async ({ openTab, harness }) => {
  const page = await openTab(`${harness}library.html?{}`);
  const id = await open(page);
  await expect(page).toHaveURL(invite);
  await page.goto(`${harness}library.html?{}%20`);
  await page.waitForFunction('globalThis.flotilla');
  await page.evaluate((given) => flotilla.signOut({ id: given as typeof shown.id, discard: true }), id);
  await page.goBack();
  await page.waitForFunction('globalThis.flotilla');
  const join = page.evaluate(() => flotilla.joinGroup({ ...options, invite: location.hash, immediate: true }));
  await expect(join).rejects.toThrow('signed out');
  await expect(page).not.toHaveURL(invite);
});
