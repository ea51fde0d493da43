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
  await expect(page.getByLabel('Seats')).toHaveValue(String(maxSeats + 1));
});

test('a double click removes one guest', async ({ page }) => {
  await page.goto('/');
  for (const name of ['Ann', 'Ben']) await signUp(page, name, 1);
  await page.getByRole('button', { name: 'Remove Ann' }).dblclick({ delay: 50 });
  await expect(page.getByText('All changes are saved')).toBeVisible();
  await expect(page.getByRole('listitem')).toHaveText([/Ben/]);
});

test('two users want the same seats: one gets them, and the other edits the form', async ({ cluster }) => {
  const group = await cluster({ machine, url: '/', members: 2, isolation: 'browser', failOnPageErrors: true });
  const [ann, ben] = group.members;
  const partition = await group.isolate(ben);
  await signUp(ann.page, 'Ann', maxSeats - 1);
  await signUp(ben.page, 'Ben', maxSeats - 1);
  await expect(ben.page.getByText('1 unsaved change')).toBeVisible();
  await expect(ben.page.getByRole('listitem')).toContainText('Not saved yet');

  await partition.undo();
  await expect.poll(async () => (await ben.state()).guests).toHaveLength(1);
  const { guests } = await ben.state();
  const [winner, loser] = guests[0]?.name === 'Ann' ? [ann, ben] : [ben, ann];
  await expect(loser.page.getByText('Not saved: There are not enough free seats.')).toBeVisible();
  await expect(loser.page.getByText(/Sign up (Ann|Ben)/)).toBeVisible();

  await loser.page.getByRole('button', { name: 'Edit' }).click();
  await expect(loser.page.getByLabel('Your name')).toBeFocused();
  await loser.page.getByLabel('Seats').fill('1');
  await loser.page.getByRole('button', { name: 'Sign up' }).click();
  await expect(winner.page.getByRole('listitem').last()).toContainText(loser === ann ? 'Ann' : 'Ben');
  await expect(loser.page.getByLabel('Your name')).toHaveValue('');
  await expect(loser.page.getByText('All changes are saved')).toBeVisible();
  await expect(loser.page.getByText('Not saved yet')).toBeHidden();
});
