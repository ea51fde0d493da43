/** `<raft-inspector>` in an application of its own. */
import { version } from '../signaling-server/version.ts';
import { expect, test } from './fixtures.ts';

test('an application shows what its group does, and why', async ({ browserContext, harness }) => {
  const page = await browserContext.newPage();
  await page.goto(`${harness}inspector.html`);
  const inspector = page.locator('raft-inspector');
  await expect(inspector).toContainText(/leader, term \d/);
  await expect(inspector).toContainText(version);
  await page.getByRole('button', { name: '+1' }).click();
  await expect(inspector).toContainText(/2 · \d+ "\+1"/);
  await expect(inspector).toContainText('A majority stores the entry, and it is from my current term');
  await inspector.evaluate((element) => {
    element.remove();
    document.body.append(element);
  });
  await expect(inspector).toContainText(/leader, term \d/);
});
