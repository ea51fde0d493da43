/** Tests the `<raft-inspector>` element in a standalone application. */
import { version } from '../signaling-server/version.ts';
import { expect, test } from './fixtures.ts';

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
  await expect(inspector).toContainText(/2 · \d+ "\+1"/);
  await expect(inspector).toContainText('A majority stores the entry, and it is from my current term');
  await inspector.evaluate((element) => {
    element.remove();
    document.body.append(element);
  });
  await expect(inspector).toContainText(/leader, term \d/);
});
