/** Tests how the visualizer draws the commands of a trace. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';

/** Returns a trace in which two servers commit 150 entries, and differ at the end of the command at index 60. */
function traceOf(one: string, other: string): string {
  const logOf = (value: string): object[] =>
    Array.from({ length: 150 }, (_, i) => ({
      term: 1,
      command: { note: 'in entry 3 of term 1, where '.repeat(5), seq: i, value: i === 59 ? value : 'bread' },
    }));
  const events = [
    { process: 'a', clock: { a: 1 }, role: 'leader', log: logOf(one) },
    { process: 'b', clock: { a: 1, b: 1 }, role: 'follower', log: logOf(other) },
  ];
  return events
    .map((event) => JSON.stringify({ event: 'commits', term: 1, commit: 150, first: 1, ...event }))
    .join('\n');
}

async function openTrace(page: Page, demo: string, trace: string): Promise<void> {
  await page.goto(`${demo}lab/#check`);
  await expect(page.getByRole('dialog')).toBeVisible();
  await page
    .locator('input[type=file]')
    .setInputFiles({ name: 'raft.jsonl', mimeType: 'text/plain', buffer: Buffer.from(trace) });
}

for (const viewport of [
  { width: 1280, height: 720 },
  { width: 390, height: 844 },
]) {
  test(`a difference far down a log is shown as text, ${viewport.width} pixels wide @long`, async ({
    browserContext,
    demo,
  }) => {
    const page = await browserContext.newPage();
    await page.setViewportSize(viewport);
    await openTrace(page, demo, traceOf('<b>milk</b>', '<b>tea</b>'));
    const cells = page.locator('.logs td.disputed');
    await expect(cells).toHaveText([/value: "<b>milk<\/b>"/, /value: "<b>tea<\/b>"/]);
    await page.screenshot({ path: test.info().outputPath('logs.png') });
    for (const cell of await cells.all()) await expect(cell).toBeInViewport({ ratio: 0.95 });

    // Commands without spaces must wrap too.
    await page.goto('about:blank');
    await openTrace(page, demo, traceOf('M'.repeat(40), 'W'.repeat(40)));
    for (const box of [page.locator('.violation'), page.locator('.story ol')]) {
      await expect(box).toContainText('WWWW');
      expect.soft(await box.evaluate((it) => it.scrollWidth - it.clientWidth)).toBeLessThanOrEqual(1);
    }
  });
}
