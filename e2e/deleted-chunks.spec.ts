/** Tests that an open group never downloads code, so that it keeps working offline and after a deployment. */
import type { Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import type { DeployedPage } from './pages/deployed.ts';

declare const deployed: DeployedPage;

const healthy = {
  recover: 'NOT_RECOVERABLE',
  yieldSide: 'NOT_RECOVERABLE',
  cancelYield: 'NOT_RECOVERABLE',
  yieldToSurvivor: 'NOT_RECOVERABLE',
  acceptReplay: 'NOT_RECOVERABLE',
};
/** The calls that are refused by design: a group with a quorum needs no recovery, and access control needs `may`. */
const cases = [
  {
    kind: 'a group',
    query: '',
    refusals: { ...healthy, users: 'NOT_SUPPORTED', invites: 'NOT_SUPPORTED' },
    tier: '',
  },
  { kind: 'a group with access control', query: '?access-control', refusals: healthy, tier: ' @long' },
];

const propose = (page: Page): Promise<number> => page.evaluate(() => deployed.group().propose('+1'));

for (const { kind, query, refusals, tier } of cases) {
  test(`every member of ${kind} works after its chunks are deleted${tier}`, async ({ harness, openTab, signaling }) => {
    const address = `${harness}deployed.html${query}`;
    // Another origin has its own storage, and so acts as another browser.
    const elsewhere = address.replace('://', '://other.');
    const [creator, secondary, joiner] = await Promise.all([openTab(address), openTab(address), openTab(elsewhere)]);
    const invite = await creator.evaluate((url) => deployed.create(url), signaling.url);
    await joiner.evaluate((link) => deployed.join(link), invite);
    await secondary.evaluate(() => deployed.open());
    // Network code may load after the opening call. A commit shows that it has.
    await propose(secondary);

    const pages = [creator, secondary, joiner];
    const requested: string[] = [];
    for (const page of pages) {
      await page.route('**/*.js', (route) => {
        requested.push(route.request().url());
        return route.fulfill({ status: 404 });
      });
    }

    for (const page of pages) expect(await page.evaluate(() => deployed.useAll())).toEqual(refusals);
    await expect.poll(() => joiner.evaluate(() => deployed.group().presence.others.length)).toBe(2);

    const before = await propose(creator);
    await creator.close();
    expect(await propose(secondary)).toBe(before + 1);
    expect(await propose(joiner)).toBe(before + 2);
    expect(requested).toEqual([]);
  });
}
