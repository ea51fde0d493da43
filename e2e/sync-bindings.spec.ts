/** `useSyncStatus` in each framework, with a real group. */
import { expect, test } from './fixtures.ts';

for (const framework of ['react', 'vue', 'svelte'] as const) {
  test(`useSyncStatus in ${framework} follows a group that fails, opens, stops and reopens`, async ({
    openTab,
    harness,
    signaling,
  }) => {
    const page = await openTab(`${harness}sync-bindings.html`);
    const unmount = await page.getByRole('main').evaluateHandle((main, name) => syncBindings[name](main), framework);
    const status = page.getByRole('status');
    const send = page.locator('#send');
    const reopen = async () => {
      await expect(send).toHaveText('blocked');
      await page.getByRole('button', { name: 'Open again' }).click();
      await expect(status).toHaveText('Opening…');
      const group = await page.evaluateHandle((url) => syncBindings.succeed(url), signaling.url);
      await expect(send).toHaveText('saved');
      await expect(status).toHaveText('All changes are saved');
      await send.click();
      await expect.poll(() => group.evaluate(({ state }) => state)).toBe(0);
      return group;
    };

    await expect(status).toHaveText('Opening…');
    await send.click();
    await page.evaluate(() => syncBindings.fail());
    await expect(page.getByRole('alert')).toContainText('already open somewhere else');
    const first = await reopen();
    await send.click();
    await expect(page.getByRole('alert')).toContainText('No seat is left.');
    await first.evaluate((group) => group.close());
    await reopen();
    expect(await page.evaluate(() => syncBindings.outcomes)).toEqual(['CLOSED', 'accepted', 'REJECTED', 'accepted']);

    const view = await page.locator('.flotilla-sync').evaluateHandle((element) => element);
    await unmount.evaluate((call) => call());
    await expect.poll(() => view.evaluate((element) => element.childElementCount)).toBe(0);
  });
}
