/** Today's starter opens what the starter of 0.8.0 has left in two browsers. See `test/released/README.md`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Plugin } from 'vite';
import { at, type Site } from '../scripts/shared/pages.ts';
import { extract } from '../test/released/archives.ts';
import { expect, test } from './fixtures.ts';
import { resume } from './recorded-starter.ts';
import { button, cards, region, serveStarter, status } from './starter.ts';

/** Replaces the starter's rules with those of a project, as if its owner had copied today's other files. */
function rulesOf(project: string): Plugin {
  const from = (path: string): string => `from ${JSON.stringify(join(project, path))};`;
  const code = `export * ${from('src/board.ts')} export { machine } ${from('releases/index.ts')}`;
  return {
    name: 'released-rules',
    enforce: 'pre',
    config: () => ({ resolve: { dedupe: ['zod'] } }),
    load: (id) => (id === at('examples/board/src/board.ts') ? code : null),
  };
}

let site: Site;
test.beforeAll(async () => {
  const project = mkdtempSync(join(tmpdir(), 'flotilla-project-'));
  extract('f9bebdbc', 'project.br', project);
  site = await serveStarter(rulesOf(project)).finally(() => rmSync(project, { recursive: true }));
});
test.afterAll(() => site.close());

test('every kind of unsaved work of f9bebdbc is shown, and reaches the board @long', async ({ browser, page: ben }) => {
  await resume(ben, 'ben', site.url);
  await expect(ben.getByLabel('Your name')).toHaveValue('Ben');
  await expect(cards(ben, 'To do')).toHaveText(['Pack', 'Queued']);
  await expect(ben.getByLabel('New card in Done')).toHaveValue('Draft');
  await expect(region(ben, 'Refused cards').getByText('Refused', { exact: true })).toBeVisible();
  await expect(region(ben, 'Waiting changes').getByText('Waiting', { exact: true })).toBeVisible();

  await using ann = await browser.newPage();
  await resume(ann, 'ann', site.url);
  await expect(cards(ann, 'Review')).toHaveText(['Waiting']);
  await ben.getByLabel('New card in Done').press('Enter');
  await button(ben, 'Add as a new card').click();
  await button(ben, 'Add to the board').click();
  for (const page of [ann, ben]) {
    await expect(cards(page, 'To do')).toHaveText(['Pack', 'Queued', 'Refused']);
    await expect(cards(page, 'Doing')).toHaveText(['Late']);
    await expect(cards(page, 'Review')).toHaveText(['Waiting']);
    await expect(cards(page, 'Done')).toHaveText(['Draft', 'Lost']);
    await expect(status(page)).toHaveText('All changes are saved');
  }
});
