import type { Page } from '@playwright/test';
import { expect, type OpenCluster, test } from 'flotilla/playwright';
import { runChaos } from 'flotilla/testing';
import { machine } from '../src/board.ts';

const doing = (page: Page) => page.getByRole('region', { name: 'Doing' });

async function addCard(page: Page, text: string) {
  await doing(page).getByRole('textbox').fill(text);
  await doing(page).getByRole('button', { name: 'Add', exact: true }).click();
}

/** Opens three browsers. The first starts a board, and the others open its share link. */
function openBoard(cluster: OpenCluster) {
  let link = '/';
  return cluster({
    machine,
    isolation: 'browser',
    failOnPageErrors: true,
    url: () => link,
    async enter(page, { invite }) {
      if (invite !== null) return;
      await page.getByRole('button', { name: 'New board' }).click();
      await page.getByRole('button', { name: 'Share' }).click();
      link = await page.getByLabel('Share link').inputValue();
      await page.getByRole('button', { name: 'Close' }).click();
    },
  });
}

test('both sides of a partition take the last place: the majority gets it, and no text is lost', async ({
  cluster,
}) => {
  const group = await openBoard(cluster);
  const [ann, ben, eve] = group.members;
  await addCard(ann.page, 'Pack');
  await addCard(ann.page, 'Cook');
  await expect(doing(ben.page).getByRole('listitem')).toHaveText(['Pack', 'Cook']);

  const partition = await group.isolate(ann);
  await addCard(ann.page, 'Swim');
  await addCard(ben.page, 'Sail');
  await expect(doing(eve.page).getByRole('listitem')).toHaveText(['Pack', 'Cook', 'Sail']);
  await expect(doing(ann.page).getByRole('listitem')).toHaveText(['Pack', 'Cook', 'Swim']);
  await expect(ann.page.getByRole('main').getByRole('status')).toContainText('1 unsaved change');

  await partition.undo();
  for (const { page } of [ann, ben, eve]) {
    await expect(doing(page).getByRole('listitem')).toHaveText(['Pack', 'Cook', 'Sail']);
  }
  const refused = ann.page.getByRole('region', { name: 'Refused cards' });
  await expect(refused).toContainText('Swim');
  await expect(refused).toContainText('Not saved: “Doing” is full');
});

test('a column keeps its limit while users work during random faults', async ({ cluster }) => {
  await runChaos(await openBoard(cluster), {
    machine,
    seed: Number(process.env.SEED ?? 1), // another seed tries other faults
    durationMs: 10_000,
    async act({ page, random, id }) {
      if (random.below(3) > 0) return addCard(page, `Card ${id}`);
      const remove = doing(page).getByRole('button', { name: 'Remove' }).first();
      await remove.click({ timeout: 500 }).catch(() => undefined); // another user may have removed the last card
    },
    invariant: (board) => board.columns.doing.length <= 3,
  });
});
