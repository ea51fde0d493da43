/** The short examples of the documentation work exactly as they are printed. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

test('the documented Svelte example reads a group as a store', async ({ browserContext, harness, signaling }) => {
  const page = await browserContext.newPage();
  await page.goto(`${harness}examples.html?signaling=${encodeURIComponent(signaling.url)}`);
  const count = page.getByRole('paragraph');
  await expect(count).toHaveText('0');
  await page.getByRole('button').click();
  await expect(count).toHaveText('1');
});

for (const [kind, hasServer] of [
  ['over a signaling server', true],
  ['without any server @long', false],
] as const) {
  test(`three tabs that run the documented room example share a counter, ${kind}`, async ({
    browserContext,
    harness,
    signaling,
  }) => {
    const address = `${harness}room.html${hasServer ? `?signaling=${encodeURIComponent(signaling.url)}` : ''}`;
    const pages = [await browserContext.newPage(), await browserContext.newPage(), await browserContext.newPage()];
    const count = (page: Page) => page.locator('output');
    await Promise.all(pages.map((page, i) => page.goto(i === 0 ? `${address}#host` : address)));
    for (const page of pages) await expect(count(page)).toHaveText('0');
    for (const page of pages) await page.locator('button').click();
    for (const page of pages) await expect(count(page)).toHaveText('3');
    const [first, ...others] = pages;
    await first?.reload();
    for (const page of pages) await expect(count(page)).toHaveText('3');
    await first?.locator('button').click();
    for (const page of others) await expect(count(page)).toHaveText('4');
  });
}
