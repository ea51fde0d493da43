/** Helpers that solve the visualizer's tasks through its user interface, as a student would. */
import type { FrameLocator, Page } from 'playwright/test';
import { expect } from './fixtures.ts';

type Lab = Page | FrameLocator;

const press = (lab: Lab, name: string): Promise<void> => lab.getByRole('button', { name, exact: true }).click();

/** Isolates the leader, and waits until the other members have elected a new one. */
export async function makeTwoLeaders(lab: Lab): Promise<void> {
  await lab.locator('[data-role="leader"]').click();
  await press(lab, 'Isolate');
  await expect(lab.getByText('2 leaders now')).toBeVisible();
  await expect(lab.getByText(/^Done\. The two leaders are in different terms/)).toBeVisible();
}

/**
 * Writes through an isolated leader and then through its successor, and reconnects the old leader, which loses its
 * entry.
 */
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
