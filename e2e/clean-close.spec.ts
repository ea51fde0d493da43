/**
 * Tests rule D14 in a real browser: after an unload, and in an export, the stored commit index covers the last
 * acknowledged command.
 */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { openBeside } from './library.ts';
import type { Flotilla, Options } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;

/** The stored commit index, read without opening the group. */
const storedCommit = (page: Page): Promise<number | undefined> =>
  page.evaluate(async () => (await flotilla.inspectStorage())[0]?.hardState?.commit);

test('D14 a reload right after a commit keeps the commit index @long', async ({ cluster, lists }) => {
  const group = await cluster({ members: 1, isolation: 'browser', ...lists({ autopilot: false }) });
  const { page } = await group.join();
  const loaded = page.waitForEvent('load');
  await page.evaluate(async () => {
    const opened = await flotilla.openGroup(options);
    await opened.propose('x');
    sessionStorage.setItem('applied', String(opened.status().member.applied));
    setTimeout(() => location.reload());
  });
  await loaded;
  await page.waitForFunction(() => 'flotilla' in globalThis);
  // The write of the unloaded page can still be under way.
  const applied = await page.evaluate(() => Number(sessionStorage.getItem('applied')));
  await expect.poll(() => storedCommit(page)).toBe(applied);
});

test('D14 an export right after a commit includes that commit, from both the primary tab and a secondary tab @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 1, isolation: 'browser', ...lists({ autopilot: false }) });
  const learner = await group.join();
  for (const page of [learner.page, await openBeside(learner)]) {
    const { applied, exported } = await page.evaluate(async () => {
      const opened = await flotilla.openGroup(options);
      await opened.propose('x');
      const { member } = opened.status();
      const report = await flotilla.inspectStoreFile(await flotilla.exportStore('flotilla-stores', opened.id));
      return { applied: member.applied, exported: report.hardState?.commit };
    });
    expect(exported).toBeGreaterThanOrEqual(applied);
  }
});

for (const event of ['an export', 'a change of visibility'] as const) {
  test(`D18 ${event} stores the commit index without waiting for the member's timer`, async ({ cluster, lists }) => {
    const group = await cluster({ members: 1, isolation: 'browser', ...lists({ autopilot: false }) });
    const { page } = await group.join();
    const applied = await page.evaluate(async (isExport) => {
      const opened = await flotilla.openGroup(options);
      await opened.propose('x');
      // The member's ticks come from this clock, so it does not store the index by itself from here on.
      const now = performance.now();
      performance.now = () => now;
      const index = opened.status().member.applied;
      if (isExport) await flotilla.exportStore('flotilla-stores', opened.id);
      else document.dispatchEvent(new Event('visibilitychange'));
      return index;
    }, event === 'an export');
    await expect.poll(() => storedCommit(page)).toBeGreaterThanOrEqual(applied);
  });
}
