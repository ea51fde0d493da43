/** Tests the warning of `flotilla/playwright` about members that share a sign-in at another host. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright/test';
import { expect, test } from '../toolkit/playwright/index.ts';

const provider = createServer(({ url }, response) => {
  if (url === '/cookie') response.setHeader('set-cookie', 'user=ann; HttpOnly');
  response.setHeader('content-type', 'text/html').end('<script>localStorage.user ??= "ann"</script>');
});
const at = (path: string): string => `http://127.0.0.1:${(provider.address() as AddressInfo).port}${path}`;
const warnings = (): readonly string[] => test.info().annotations.map(({ description = '' }) => description);

test.beforeAll(() => once(provider.listen(0, '127.0.0.1'), 'listening'));
test.afterAll(() => provider.close().closeAllConnections());

async function byPopup(page: Page): Promise<void> {
  const [popup] = await Promise.all([page.waitForEvent('popup'), page.evaluate((url) => void open(url), at('/'))]);
  await popup.waitForURL(at('/'));
  await popup.close();
}

async function byRequest(page: Page): Promise<void> {
  await page.request.post(at('/cookie'));
}

for (const [session, enter] of Object.entries({ 'the storage of a popup': byPopup, 'a cookie': byRequest })) {
  test(`warns once a second member shares ${session} @long`, async ({ cluster }) => {
    const group = await cluster({ members: 1, enter });
    await group.members[0].reload();
    expect(warnings()).toEqual([]);
    await group.join();
    expect(warnings()).toEqual([expect.stringMatching(/127\.0\.0\.1.*isolation: 'browser'/)]);
  });
}

test("does not warn of a member's own cookies, or if the members are meant to be one user @long", async ({
  cluster,
}) => {
  await cluster({ members: 2, enter: (page) => page.evaluate(() => void (document.cookie = 'user=ann')) });
  await cluster({ members: 2, enter: byRequest, storageState: true });
  expect(warnings()).toEqual([]);
});
