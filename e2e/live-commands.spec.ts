/** Tests what the live view says of each command, from its proposal to its answer. */
import { accessibilityViolations } from './accessibility.ts';
import { expect, test } from './fixtures.ts';

test('the outcome of a command is still true after the next election @long', async ({ openTab }) => {
  const page = await openTab();
  const leader = page.locator('[data-role="leader"]');
  const input = page.getByLabel('Command');
  const outcome = page.locator('.outcome').first();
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

test('each command is shown until its answer, and a failure until it is dismissed @long', async ({ openTab }) => {
  const page = await openTab();
  const input = page.getByLabel('Command');
  const rows = page.getByRole('list', { name: 'Your proposals' }).getByRole('listitem');
  const propose = async (line: string): Promise<void> => {
    await input.fill(line);
    await page.getByRole('button', { name: 'Propose', exact: true }).dblclick();
  };
  await expect(page.getByRole('region', { name: 'Events' })).toContainText(/Voters: [ABC] [ABC] [ABC]/);
  await propose('delete nothing');
  await expect(rows).toHaveText([/The command failed/]);
  await propose('set x 1');
  await expect(rows).toHaveText([/^set x 1 Committed/, /^delete nothing The command failed/]);

  const leader = await page.locator('[data-role="leader"]').getAttribute('data-member');
  const other = leader === 'A' ? 'B' : 'A';
  await page.getByLabel('Member that proposes').selectOption(leader);
  await input.fill('set x 2');
  await page.getByRole('button', { name: `Isolate ${leader}` }).click();
  await input.press('Enter');
  const stranded = rows.filter({ hasText: 'set x 2' });
  await expect(stranded).toContainText(`${leader} now knows no leader`);
  await page.getByLabel('Member that proposes').selectOption(other);
  await propose('set x 3');
  await expect(rows.first()).toContainText('x is 3');
  await expect(stranded).toContainText(`${leader} now knows no leader`);
  await page.getByRole('button', { name: `Reconnect ${leader}` }).click();
  await expect(stranded).toContainText(
    /Committed .* x is 2.*taken as leader .* no leader → retried at [ABC] .* entry \d+/,
  );
  expect(await accessibilityViolations(page)).toEqual([]);
  await page.getByRole('button', { name: 'Dismiss delete nothing' }).click();
  await expect(rows.filter({ hasText: 'failed' })).toHaveCount(0);

  await page.getByRole('button', { name: `Isolate ${other}` }).click();
  await propose('set x 4');
  await page.getByRole('button', { name: `Close ${other}` }).click();
  await expect(rows.first()).toContainText('The outcome is unknown');
});
