import type { Page } from '@playwright/test';
import { expect, test } from 'flotilla/playwright';
import { machine, maxSeats } from '../src/rules.ts';

async function signUp(page: Page, name: string, seats: number) {
  await page.getByLabel('Your name').fill(name);
  await page.getByLabel('Seats').fill(String(seats));
  await page.getByRole('button', { name: 'Sign up' }).click();
}

test('the form explains a mistake, and keeps its draft across a reload', async ({ page }) => {
  await page.goto('/');
  await signUp(page, '', 1);
  await expect(page.getByText('Enter your name.')).toBeVisible();
  await signUp(page, 'Ann', maxSeats + 1);
  await expect(page.getByText('not enough free seats')).toBeVisible();
  await page.reload();
  await expect(page.getByLabel('Your name')).toHaveValue('Ann');
});

test('two users take the last seats: one gets them, and the other can try again', async ({ cluster }) => {
  const group = await cluster({ machine, url: '/', members: 2, isolation: 'browser', failOnPageErrors: true });
  const [ann, ben] = group.members;
  const partition = await group.isolate(ben);
  await signUp(ann.page, 'Ann', maxSeats);
  await signUp(ben.page, 'Ben', maxSeats);
  await expect(ben.page.getByText('1 unsaved change')).toBeVisible();

  await partition.undo();
  await expect.poll(async () => (await ben.state()).guests).toHaveLength(1);
  const { guests } = await ben.state();
  const [winner, loser] = guests[0]?.name === 'Ann' ? [ann, ben] : [ben, ann];
  await expect(loser.page.getByText('Not saved: There are not enough free seats.')).toBeVisible();

  await winner.page.getByRole('button', { name: 'Remove' }).click();
  await expect(loser.page.getByRole('listitem')).toHaveCount(0);
  await loser.page.getByRole('button', { name: 'Try again' }).click();
  await expect(winner.page.getByRole('listitem')).toContainText(loser === ann ? 'Ann' : 'Ben');
});
