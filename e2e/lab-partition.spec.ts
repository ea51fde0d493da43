/** Tests the visualizer's partition experiment at a student's pace: the screen must explain the final state. */
import type { Page } from 'playwright/test';
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';

const screens = { laptop: { width: 1366, height: 768 }, phone: { width: 390, height: 844 } };

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const leader = (page: Page) => page.locator('[data-role="leader"]');
const clockOf = async (page: Page) => Number.parseFloat(await page.locator('.clock').innerText());

async function partition(page: Page, name: string): Promise<void> {
  await press(page, 'Partition');
  await page.getByRole('menuitem', { name, exact: true }).click();
}

/** Plays until a condition holds. The run is paused otherwise, so that a slow machine does not lengthen a pause. */
async function playUntil(page: Page, speed: number, condition: () => Promise<boolean>): Promise<void> {
  await page.getByRole('combobox', { name: 'Speed' }).selectOption(String(speed));
  await press(page, 'Play');
  await expect.poll(condition, { intervals: [50], timeout: 30_000 }).toBe(true);
  await press(page, 'Pause');
  await expect(page.getByRole('button', { name: 'Play', exact: true })).toBeVisible();
}

async function write(page: Page, value: string): Promise<void> {
  await page.locator('.client input').last().fill(value);
  await press(page, 'Write');
}

async function open(page: Page, demo: string, screen: keyof typeof screens): Promise<void> {
  await page.setViewportSize(screens[screen]);
  await page.goto(`${demo}lab/`);
  await expect(page.getByRole('region', { name: 'Events' })).toContainText('Entry 1 is committed');
  await press(page, 'Pause');
}

for (const screen of ['laptop', 'phone'] as const) {
  for (const pause of [1, 6, 30]) {
    test(`a ${screen} explains a write to the minority after ${pause} s @long`, async ({
      browserContext,
      demo,
    }, info) => {
      const page = await browserContext.newPage();
      await open(page, demo, screen);
      const requests = page.getByRole('region', { name: 'Requests' });
      const minorityWrite = requests.getByRole('listitem').filter({ hasText: 'x = 2 at' });
      const old = await leader(page).getAttribute('data-member');
      const next = page.locator(`[data-role="leader"]:not([data-member="${old}"])`);
      await partition(page, 'Leader in the minority');
      await expect(page.locator('.links .cut')).toHaveCount(6);
      const end = (await clockOf(page)) + pause;
      await playUntil(page, { 1: 0.5, 6: 2 }[pause] ?? 10, async () => (await clockOf(page)) >= end);

      const oldMember = page.locator(`[data-member="${old}"]`);
      const stillLeads = (await oldMember.getAttribute('data-role')) === 'leader';
      if (pause !== 6) expect(stillLeads).toBe(pause === 1);
      await oldMember.click();
      await write(page, '2');
      await expect(minorityWrite).toContainText(
        stillLeads ? 'waits for a majority' : 'in no log. It waits for a leader',
      );
      await playUntil(page, 5, async () => (await next.count()) === 1 && (await leader(page).count()) === 1);
      await next.click();
      await write(page, '3');
      await playUntil(page, 5, () => requests.getByText(/x = 3 at .: ✓/).isVisible());
      await partition(page, 'Heal all links');
      await playUntil(page, 5, () => minorityWrite.getByText('✓ success').isVisible());

      await page.screenshot({ path: info.outputPath('final.png'), fullPage: true });
      await expect(page.getByRole('region', { name: 'Events' })).toContainText('steps down: no majority has responded');
      await expect(minorityWrite).toContainText(stillLeads ? /did not commit.*retried/ : /waited in no log.*forwarded/);
      const advice = requests.getByRole('status');
      await expect(advice).toContainText(stillLeads ? /truncates its log .*x = 2/ : 'To see a truncation, go back');
      if (screen === 'laptop') {
        await expect(advice).toBeInViewport({ ratio: 1 });
        expect(await page.evaluate(() => document.documentElement.scrollHeight - innerHeight)).toBeLessThanOrEqual(1);
      }
      if (pause !== 30) return;

      expect(await accessibilityViolations(page)).toEqual([]);
      await press(page, 'Go back to the partition');
      await write(page, '2');
      await playUntil(page, 5, async () => (await next.count()) === 1);
      await partition(page, 'Heal all links');
      await playUntil(page, 5, () => advice.getByText(/truncates its log .*x = 2/).isVisible());
    });
  }
}

test('a phone shows the whole toolbar, and a partition replaces the previous one @long', async ({
  browserContext,
  demo,
}) => {
  const page = await browserContext.newPage();
  await open(page, demo, 'phone');
  for (const button of await page.getByRole('toolbar', { name: 'Cluster' }).getByRole('button').all())
    await expect(button).toBeInViewport({ ratio: 1 });
  await partition(page, 'Isolate the leader');
  await expect(page.locator('.links .cut')).toHaveCount(4);
  await partition(page, 'Leader in the majority');
  await expect(page.locator('.links .cut')).toHaveCount(6);
  await leader(page).click();
  await write(page, '1');
  await playUntil(page, 2, () => page.getByText(/x = 1 at .: ✓/).isVisible());
});
