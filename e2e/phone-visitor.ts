/** A user with a browser of her own and a phone's screen, who confirms every question. */
import type { Browser, Locator, Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

const phone = { width: 375, height: 700 };

export const button = (page: Page, name: string): Locator => page.getByRole('button', { name, exact: true });

export async function visit(browser: Browser, link: string): Promise<Page> {
  const page = await (await browser.newContext({ viewport: phone })).newPage();
  page.on('dialog', (dialog) => void dialog.accept());
  page.on('pageerror', (error) => expect.soft(error).toBeUndefined());
  await page.goto(link);
  return page;
}

export async function submit(page: Page, label: string, text: string, name: string): Promise<void> {
  await page.getByLabel(label).fill(text);
  await button(page, name).click();
}

/** Checks the page's width, and saves its picture with the test's results. */
export async function inspect(page: Page, name: string): Promise<void> {
  await page.screenshot({ path: test.info().outputPath(`${name}.png`), fullPage: true });
  expect.soft(await page.evaluate(() => document.documentElement.scrollWidth), name).toBe(phone.width);
}
