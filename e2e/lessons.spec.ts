/** Compares what each step of a lesson draws with the run against which `lessons.long.test.ts` checks its text. */
import type { Page } from 'playwright/test';
import { lessons } from '../demo/lessons/all.ts';
import { notationAt } from '../demo/lessons/lesson.ts';
import { rehearse } from '../demo/lessons/rehearsal.ts';
import { requestsAt } from '../demo/view/client-requests.ts';
import { entryText } from '../demo/view/names.ts';
import type { Notation } from '../demo/view/notation.ts';
import { Timeline } from '../demo/view/timeline.ts';
import type { Recording } from '../toolkit/trace/recording.ts';
import { expect, test } from './fixtures.ts';

type Drawing = Readonly<Record<'roles' | 'terms' | 'logs' | 'responses', readonly string[]>>;

function drawingOn(page: Page): Promise<Drawing> {
  return page.evaluate(() => {
    const all = (selector: string, root: ParentNode = document): Element[] => [...root.querySelectorAll(selector)];
    const cellText = (cell: Element): string => cell.textContent + (cell.matches('.open') ? ' dashed' : '');
    return {
      roles: all('.member').map((member) => member.getAttribute('data-role') ?? ''),
      terms: all('.member .term-badge text').map(({ textContent }) => textContent),
      logs: all('.logs tbody tr').map((row) => all('.entry', row).map(cellText).join()),
      responses: all('.ring-client:not(.idle) .response')
        .map(({ textContent }) => textContent)
        .sort(),
    };
  });
}

function drawingOf(recording: Recording, time: number, notation: Notation): Drawing {
  const members = [...recording.pictureAt(time).members.values()];
  const { isRetry } = new Timeline(recording);
  const logs = members.map(({ log, commit }) =>
    log.entries.map((entry) => {
      const border = notation.has('commitment') && entry.index > commit ? ' dashed' : '';
      return `${notation.has('terms') ? entry.term : ''}${entryText(entry)}${isRetry(entry) ? 'retry' : ''}${border}`;
    }),
  );
  return {
    roles: members.map(({ condition, role }) =>
      condition === 'running' ? (notation.has('roles') ? role : 'server') : condition,
    ),
    terms: notation.has('terms') ? members.map(({ term }) => String(term)) : [],
    logs: notation.has('logs') ? logs.map((log) => log.join()) : [],
    responses: requestsAt(recording.operations, time)
      .map(({ response }) => response)
      .sort(),
  };
}

for (const lesson of lessons) {
  test(`the lesson ${lesson.id} draws its run at the start and end of every step @long`, async ({ page, demo }) => {
    const drawings: Drawing[] = [];
    rehearse(lesson, ({ begin, end }, recording) => {
      const step = drawings.length / 2;
      drawings.push(drawingOf(recording, begin, notationAt(lesson, step, false)));
      drawings.push(drawingOf(recording, end, notationAt(lesson, step, true)));
    });
    // Going backwards visits the same pictures without playing the steps.
    await page.goto(`${demo}lab/?embed=1#lesson=${lesson.id}&step=99`);
    for (const drawing of drawings.toReversed()) {
      await expect.poll(() => drawingOn(page)).toEqual(drawing);
      await page.keyboard.press('PageUp');
    }
  });
}

test('the first lesson draws a client, a server and a log, and everything else on request', async ({ page, demo }) => {
  await page.goto(`${demo}lab/#lesson=basics`);
  await expect(page.getByRole('img', { name: 'Client: idle' })).toBeVisible();
  await page.getByRole('button', { name: 'Show me' }).click();
  await expect(page.getByRole('img', { name: 'Client of S1: x = 1, ✓ success' })).toBeVisible();
  await expect(page.getByRole('cell')).toHaveText(['x = 1']);
  const lab = page.locator('.workbench');
  await expect(lab).not.toContainText(/matchIndex|nextIndex|linearizable|leader|term|commit/i);

  await page.getByLabel('All details').check();
  await expect(lab).toContainText(/Leader.*matchIndex.*Linearizable/);
  await page.getByLabel('All details').uncheck();
  await expect(lab).not.toContainText('matchIndex');
  await page.keyboard.press('PageDown');
  await page.keyboard.press('PageDown');
  await expect(lab).toContainText('2 of 5');
  await page.getByLabel('All details').check();
  await page.getByRole('button', { name: 'End the lesson' }).click();
  await expect(lab).toContainText('matchIndex');
});

test('the step that introduces matchIndex and nextIndex marks both in the restarted log @long', async ({
  page,
  demo,
}) => {
  await page.goto(`${demo}lab/#lesson=replication&step=5`);
  const log = page.locator('.logs tr.starting');
  await expect(log.locator('.match')).toBeVisible();
  await expect(log.locator('.next')).toBeVisible();
});

test('on a phone, a step plays with the ring and the logs in sight @long', async ({ page, demo }) => {
  await page.setViewportSize({ width: 390, height: 664 });
  await page.goto(`${demo}lab/#figure=8&step=3`);
  await page.getByLabel('Not yet').check();
  await page.getByRole('button', { name: 'Show me' }).click();
  for (const part of ['.ring', '.logs']) await expect(page.locator(part)).toBeInViewport({ ratio: 0.99 });
});
