/** `flotilla/react` in a real tab, under StrictMode. */
import { expect, test } from './fixtures.ts';

declare const draw: (value: unknown) => void;
declare const counts: { opened: number; closed: number; renders: { left: number; right: number } };

test("the hooks render a group's state and presence, and close the group when the component unmounts", async ({
  browserContext,
  harness,
  signaling,
}) => {
  const page = await browserContext.newPage();
  await page.goto(`${harness}react.html?signaling=${encodeURIComponent(signaling.url)}`);

  await test.step('they show the committed state, and render only components whose part has changed', async () => {
    await expect(page.locator('#phase')).toHaveText('running');
    expect(await page.evaluate(() => counts.opened)).toBe(1);

    const before = await page.evaluate(() => counts.renders);
    await page.locator('#left').click();
    await expect(page.locator('#left')).toHaveText('1');
    await expect(page.locator('#optimistic')).toHaveText('1');
    await expect(page.locator('#pending')).toHaveText('0');
    await expect(page.locator('#right')).toHaveText('0');
    const after = await page.evaluate(() => counts.renders);
    expect(after.left).toBeGreaterThan(before.left);
    expect(after.right).toBe(before.right);

    // A function that throws, or returns no group, does not break the page.
    await expect(page.locator('#thrown')).toHaveText('Error: I give up');
    await expect(page.locator('#nothing')).toContainText('RaftError: the result of open() must be an open group');

    await page.locator('#show').click();
    await expect(page.locator('#self')).toHaveText('here');
  });

  await test.step('a group whose state has not arrived stays opening and reports why', async () => {
    await expect(page.locator('#waits')).toContainText('waiting for someone who already has access');
    await expect(page.locator('#waits')).toHaveAttribute('data-cause', 'no-members-online');
  });

  await test.step('a value of another member that fails to render is replaced by a note, until the value changes', async () => {
    const drawn = page.locator('#drawn');
    await expect(drawn).toHaveText('before fine after');
    await page.evaluate(() => draw({ name: {} }));
    await expect(drawn).toHaveText('before cannot be shown after');
    await page.evaluate(() => draw('fine again'));
    await expect(drawn).toHaveText('before fine again after');
    await expect(page.locator('#phase')).toHaveText('running');
  });

  await test.step('the group is open while its component is mounted', async () => {
    await expect(page.locator('#phase')).toHaveText('running');
    expect(await page.evaluate(() => counts.closed)).toBe(0);
    await page.locator('#toggle').click();
    await expect.poll(() => page.evaluate(() => counts.closed)).toBe(1);
    await page.locator('#toggle').click();
    await expect(page.locator('#phase')).toHaveText('running');
    expect(await page.evaluate(() => counts.opened)).toBe(2);
  });
});
