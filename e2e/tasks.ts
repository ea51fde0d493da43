/** How a student does tasks in the lab, with a mouse or a finger. */
import type { FrameLocator, Page } from 'playwright/test';
import { expect } from './fixtures.ts';

type Lab = Page | FrameLocator;

const press = (lab: Lab, name: string): Promise<void> => lab.getByRole('button', { name, exact: true }).click();

/** Cuts the leader off, and waits until the others have another one. */
export async function makeTwoLeaders(lab: Lab): Promise<void> {
  await lab.locator('[data-role="leader"]').click();
  await press(lab, 'Isolate');
  await expect(lab.getByText('2 leaders now')).toBeVisible();
  await expect(lab.getByText(/^Done\. The two leaders are in different terms/)).toBeVisible();
}

/** Writes through a leader that is cut off, then through the next one, and lets the first one hear of that. */
export async function loseAnEntry(lab: Lab): Promise<void> {
  const leaders = lab.locator('[data-role="leader"]');
  await expect(lab.getByRole('heading', { name: 'A lost entry' })).toBeVisible();
  await leaders.click();
  await press(lab, 'Isolate');
  await press(lab, 'Write');
  await expect(leaders).toHaveCount(2);
  await leaders.last().click();
  await press(lab, 'Write');
  await expect(lab.getByText('Another entry is committed at its index')).toBeVisible();
  await leaders.first().click();
  await press(lab, 'Reconnect');
  await expect(lab.getByText(/^Done\. An entry is safe/)).toBeVisible();
}
