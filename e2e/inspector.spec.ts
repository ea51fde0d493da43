/** Tests the `<raft-inspector>` element in a standalone application. */
import { AxeBuilder } from '@axe-core/playwright';
import { version } from '../signaling-server/version.ts';
import { expect, test } from './fixtures.ts';

declare const propose: (text: string) => Promise<unknown>;

test('the inspector shows the role, the log entries and the reason for a commit, and survives being reattached', async ({
  browserContext,
  harness,
}) => {
  const page = await browserContext.newPage();
  await page.goto(`${harness}inspector.html`);
  const inspector = page.locator('raft-inspector');
  await expect(inspector).toContainText(/leader, term \d/);
  await expect(inspector).toContainText(version);
  await page.getByRole('button', { name: '+1' }).click();
  await expect(inspector).toContainText(/5 · \d+ "\+1"/);
  await expect(inspector).toContainText('A majority stores the entry, and it is from my current term');
  await inspector.evaluate((element) => {
    element.remove();
    document.body.append(element);
  });
  await expect(inspector).toContainText(/leader, term \d/);
});

test('the inspector shows the state and each command as text, and keeps the keyboard focus while they change @long', async ({
  openTab,
  harness,
}) => {
  const page = await openTab(`${harness}inspector.html`);
  const inspector = page.locator('raft-inspector');
  const state = page.getByLabel('State');
  const commands = page.getByLabel('Commands').getByRole('listitem');
  await expect(state).toContainText('Table(20000)');
  await page.evaluate(() => Promise.all([propose('<img src=x>'), propose('')]));
  await expect(commands).toHaveText([
    '#6 <i>Ann</i> (you) ""Rejected: Error: A note needs <b>text</b>.',
    '#5 <i>Ann</i> (you) "<img src=x>"Result: 1~ state.count: 0 → 1~ state.notes.get(0).text: "Note 0" → "<img src=x>"',
  ]);
  await expect(inspector.locator('img, i')).toHaveCount(0);

  await page.getByLabel('Pause').focus();
  for (const key of ['Tab', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
  await expect(state).toContainText('1 to 50 of 20000');
  await page.evaluate(() => propose('second'));
  await expect(state).toContainText('1: {text: "second"}');
  for (const key of ['Tab', 'Tab', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
  await expect(state).toContainText('19999: {text: "Note 19999"}');
  const { violations } = await new AxeBuilder({ page }).include('raft-inspector').setLegacyMode().analyze();
  expect(violations).toEqual([]);

  await page.getByLabel('Pause').check();
  await page.evaluate(() => Promise.all(Array.from({ length: 200 }, (_, i) => propose(`Edit ${i}`))));
  await expect(inspector).toContainText('applied207');
  await expect(commands).toHaveCount(3);
  await page.getByLabel('Pause').uncheck();
  await expect(commands).toHaveCount(50);
  await expect(commands.first()).toContainText('"Note 201" → "Edit 199"');
});
