/** Today's code opens two browsers of each release candidate in another time zone. See `test/released/README.md`. */
import type { Page } from 'playwright/test';
import { type Release, releasesSince } from '../test/released/archives.ts';
import { browserOf, type Club, madeClub, openClub } from '../test/released/court-club.ts';
import { restoreDatabases } from '../test/released/recorded-databases.ts';
import { test as base, expect } from './fixtures.ts';

declare const club: Club;

/** Opens a new browser with the recorded storage of a user, or an empty one that follows Ann's personal link. */
type Visit = (release: Release, who: 'ann' | 'ben' | 'link') => Promise<Page>;

const test = base.extend<{ visit: Visit }>({
  visit: async ({ browser, harness, signaling }, use) => {
    const pages: Page[] = [];
    await use(async (release, who) => {
      const page = await browser.newPage({ timezoneId: 'Asia/Tokyo', locale: 'de-DE' });
      pages.push(page);
      await page.goto(`${harness}library.html?{}`);
      if (who !== 'link') {
        const stored = browserOf(release, who);
        await page.evaluate(restoreDatabases, JSON.stringify(stored.databases));
        await page.evaluate((items) => void Object.assign(localStorage, items), stored.localStorage);
      }
      const made = madeClub(release);
      const given = JSON.stringify([signaling.url, who === 'link' ? made.personalLink : made.id]);
      await page.evaluate(`(${openClub.toString()})(flotilla, ...${given}).then((club) => { self.club = club; })`);
      return page;
    });
    for (const page of pages) await page.close();
  },
});

const stateOf = (page: Page) => page.evaluate(() => club.group.state);
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

for (const release of releasesSince('03f91977')) {
  const made = madeClub(release);
  const [annsId] = made.users.map(({ id }) => id);
  const queued = { note: 'Queued', when: 'Tue Jun 11 2030 23h', by: annsId };

  test(`a club of ${release} keeps its results in UTC, its outbox and its half-corrected form`, async ({ visit }) => {
    const ann = await visit(release, 'ann');
    const status = ann.locator('#status');
    expect(await ann.evaluate(() => ({ users: club.group.users.list, pending: club.group.pending }))).toMatchObject({
      users: made.users,
      pending: [{ command: { note: 'Queued' } }],
    });
    expect(await stateOf(ann)).toEqual(made.state);
    await expect(ann.locator('[name=note]')).toHaveValue('Doubles with Ben');
    await expect(ann.locator('[name=at]')).toHaveValue('2030-06-1');
    await expect(status).toContainText(/Doubles\s*Back in the form.*closed on Saturdays/);
    await expect(status).toContainText(/Refused\s*Not saved.*closed on Saturdays/);

    const ben = await visit(release, 'ben');
    await expect.poll(() => stateOf(ben)).toEqual([...made.state, queued]);
    await ann.locator('[name=at]').fill('2030-06-14T20:00Z');
    await button(ann, 'Book').click();
    const corrected = { note: 'Doubles with Ben', when: 'Fri Jun 14 2030 20h', by: annsId };
    for (const page of [ann, ben]) await expect.poll(() => stateOf(page)).toEqual([...made.state, queued, corrected]);
    await expect(status).not.toContainText('Doubles');
    await button(ann, 'Discard').click();
    await expect(status).toHaveText('All changes are saved');
    await expect(ben.locator('#status')).toHaveText('All changes are saved');
  });

  test(`a personal link of ${release} is still known as saved, and admits its user`, async ({ visit }) => {
    const ann = await visit(release, 'ann');
    const ben = await visit(release, 'ben');
    await expect.poll(() => stateOf(ben)).toEqual([...made.state, queued]);
    await expect(ann.locator('#link')).toContainText('Your personal link is ready');

    expect(made.personalLink).toMatch(/^#flotilla=4\./);
    const phone = await visit(release, 'link');
    expect(await phone.evaluate(() => club.group.me)).toMatchObject({ id: annsId, role: 'owner' });
    await phone.evaluate(() => club.group.propose({ note: 'Returned', at: '2030-06-12T18:00Z' }));
    const returned = { note: 'Returned', when: 'Wed Jun 12 2030 18h', by: annsId };
    for (const page of [phone, ann]) await expect.poll(() => stateOf(page)).toEqual([...made.state, queued, returned]);
  });
}
