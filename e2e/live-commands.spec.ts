/** Tests what the live view says of a command that is proposed while there is no leader. */
import { expect, test } from './fixtures.ts';

test('the outcome of a command is still true after the next election @long', async ({ openTab }) => {
  const page = await openTab();
  const leader = page.locator('[data-role="leader"]');
  const input = page.getByLabel('Command');
  const outcome = page.locator('.outcome');
  await expect(page.getByRole('region', { name: 'Events' })).toContainText(/Voters: [ABC] [ABC] [ABC]/);
  await page.getByLabel('Member that proposes').selectOption('A');
  for (const name of ['B', 'C']) await page.getByRole('button', { name: `Isolate ${name}` }).click();
  await expect(leader).toHaveCount(0);
  await input.fill('set zip 01234');
  await input.press('Enter');
  await expect(outcome).toHaveText(/No leader answered in time|No response yet/, { timeout: 30_000 });

  await page.getByRole('button', { name: 'Reconnect B' }).click();
  await expect(leader).toHaveCount(1);
  await expect(outcome).not.toContainText('No response');
  // A command that was never sent is back in the input. One that was sent is committed by the new leader.
  if ((await input.inputValue()) !== '') await input.press('Enter');
  await expect(outcome).toHaveText(/^Committed in \d+ ms: zip is 01234$/);
});
