/** The meetings of a team in `examples/planning-poker`, for `recipes.spec.ts`. Each user has a profile on disk. */
import { join } from 'node:path';
import { AxeBuilder } from '@axe-core/playwright';
import type { BrowserContext, Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { expect, test } from './fixtures.ts';

const names = ['Ann', 'Ben', 'Cem', 'Dee', '<b>Eve</b>'];

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const row = (page: Page, name: string) => page.getByRole('listitem').filter({ hasText: name });

async function secondsLeft(page: Page): Promise<number> {
  await expect(page.getByRole('timer')).toHaveText(/\d+ s/);
  return Number.parseInt(await page.getByRole('timer').innerText(), 10);
}

async function startRound(host: Page, story: string, seconds: number): Promise<void> {
  await host.getByLabel('Next story').fill(story);
  await host.getByLabel('Seconds').fill(String(seconds));
  await button(host, 'Start the round').click();
  await expect(host.getByLabel('Next story')).toHaveValue('');
}

export class PokerTeam {
  readonly #profile: string;
  readonly #browsers = new Set<BrowserContext>();
  #address: string;

  constructor(profile: string, address: string) {
    this.#profile = profile;
    this.#address = address;
  }

  async #arrive(user: number): Promise<Page> {
    const browser = await openBrowser(join(this.#profile, String(user)));
    this.#browsers.add(browser);
    const page = await browser.newPage();
    await page.goto(this.#address);
    await page.getByLabel('Your name').fill(names[user] ?? '');
    await page.getByLabel('Your name').press('Enter');
    this.#address = page.url();
    return page;
  }

  async #leave(...pages: Page[]): Promise<void> {
    for (const page of pages) {
      await page.close();
      await page.context().close();
    }
  }

  /** The host reloads while alone, and leaves during a round. At the end, all close one after another. */
  async firstMeeting(): Promise<void> {
    const ann = await this.#arrive(0);
    await button(ann, 'Become the host').click();
    await startRound(ann, 'Search', 600);
    await expect.poll(() => secondsLeft(ann)).toBeLessThan(590);
    await ann.reload();
    expect(await secondsLeft(ann)).toBeLessThanOrEqual(590);

    const ben = await this.#arrive(1);
    const guests = [ben, await this.#arrive(2), await this.#arrive(3), await this.#arrive(4)];
    for (const page of guests) await button(page, '5').click();
    await expect(row(ann, 'voted')).toContainText(names.slice(1));
    await ben.screenshot({ path: test.info().outputPath('round.png') });
    expect((await new AxeBuilder({ page: ben }).analyze()).violations).toEqual([]);
    await button(ann, 'Reveal now').click();

    await startRound(ann, 'Export', 30);
    await button(ben, '8').click();
    // Meanwhile the last browser has been online long enough to vote.
    await expect.poll(() => secondsLeft(ben)).toBeLessThan(20);
    await this.#leave(ann);
    await expect(row(ben, 'Ann')).toContainText('host, away');
    for (const page of guests) await expect(row(page, 'Ben')).toHaveText('Ben 8');
    await button(ben, 'Become the host').click();
    for (const page of guests) await expect(row(page, 'Ben')).toContainText('host');
    await this.#leave(...guests);
  }

  /** Two users wait for a third, and play. The previous host is absent, and the first was there last time. */
  async laterMeeting([one, two, three]: readonly [number, number, number]): Promise<void> {
    const host = await this.#arrive(one);
    const second = await this.#arrive(two);
    await expect(host.getByRole('status')).toContainText(names[three] ?? '');
    await host.screenshot({ path: test.info().outputPath('waiting.png') });
    const third = await this.#arrive(three);
    await expect(host.getByRole('status')).toContainText('Send the address');
    await button(host, 'Become the host').click();
    await startRound(host, `Story ${one}`, 600);
    await expect(third.getByRole('heading', { level: 2 })).toContainText(`Story ${one}`);
    await button(third, '13').click();
    await expect(row(host, 'voted')).toHaveCount(1);
    await button(host, 'Reveal now').click();
    await expect(row(second, names[three] ?? '')).toContainText('13');
    await this.#leave(host, second, third);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#browsers].map((browser) => browser.close()));
  }
}
