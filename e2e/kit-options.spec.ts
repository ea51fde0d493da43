/** Tests that the `use` options of a Playwright project apply to the members of a cluster, or are reported. */
import { devices, type Page } from 'playwright/test';
import { expect, test } from './fixtures.ts';
import { listsAt } from './library.ts';

const warnings = (): readonly string[] => test.info().annotations.map(({ description = '' }) => description);
const signIn = (page: Page) => page.evaluate(() => [document.cookie, localStorage.getItem('user')]);

test.describe('with a device and a locale', () => {
  const { defaultBrowserType: _, ...phone } = devices['Pixel 5'];
  test.use({
    ...phone,
    locale: 'de-DE',
    timezoneId: 'Asia/Tokyo',
    colorScheme: 'dark',
    contextOptions: { reducedMotion: 'reduce' },
    extraHTTPHeaders: { 'x-team': 'blue' },
    permissions: ['geolocation'],
    geolocation: { latitude: 12, longitude: 34 },
    baseURL: async ({ harness }, use) => use(harness),
  });

  const look = (page: Page) =>
    page.evaluate(async () => ({
      device: [navigator.userAgent, innerWidth, screen.height, devicePixelRatio, navigator.maxTouchPoints],
      locale: [navigator.language, (1.5).toLocaleString(), Intl.DateTimeFormat().resolvedOptions().timeZone],
      media: matchMedia('(prefers-color-scheme: dark) and (prefers-reduced-motion: reduce)').matches,
      latitude: await new Promise((resolve, reject) => {
        navigator.geolocation.getCurrentPosition(({ coords }) => resolve(coords.latitude), reject);
      }),
    }));

  test("a member's page equals Playwright's own, also after its browser was killed @long", async ({
    cluster,
    lists,
    page,
  }) => {
    await page.goto('library.html');
    const expected = await look(page);
    const group = await cluster({ ...lists(), members: 1, url: 'library.html?{}' });
    const [a] = group.members;
    expect(await look(a.page)).toEqual(expected);
    await group.kill(a);
    await a.reopen();
    expect(await look(a.page)).toEqual(expected);
    const response = await a.page.goto('/library.html');
    expect(response?.url()).toBe(`${a.origin}/library.html`);
    expect(await response?.request().headerValue('x-team')).toBe('blue');
    expect(warnings()).toEqual([]);
  });
});

test.describe('with options that do not apply', () => {
  const cookie = { name: 'session', value: '1', path: '/', expires: -1, httpOnly: false, secure: false };
  test.use({
    javaScriptEnabled: false,
    contextOptions: { strictSelectors: true },
    storageState: async ({ harness }, use) => {
      const { hostname, origin } = new URL(harness);
      const cookies = [{ ...cookie, domain: hostname, sameSite: 'Lax' as const }];
      await use({ cookies, origins: [{ origin, localStorage: [{ name: 'user', value: 'ann' }] }] });
    },
  });

  test('each is reported by name, and `storageState` applies on request @long', async ({ cluster, harness }) => {
    const [anonymous] = (await cluster({ ...listsAt(harness, {}), members: 1 })).members;
    expect(await signIn(anonymous.page)).toEqual(['', null]);
    const { members } = await cluster({ ...listsAt(harness, {}), members: 2, storageState: true });
    for (const { page } of members) expect(await signIn(page)).toEqual(['session=1', 'ann']);
    const names = warnings().map((warning) => /`(.*?)`/.exec(warning)?.[1]);
    expect(names).toEqual(['strictSelectors', 'javaScriptEnabled', 'storageState']);
  });
});

test('a relative `url` without a `baseURL` is rejected', async ({ cluster }) => {
  await expect(cluster({ url: '/' })).rejects.toThrow('relative to a `baseURL`');
});

test('with one voter, the creator has a quorum while both phones are frozen @long', async ({ cluster }) => {
  const group = await cluster({ voterPolicy: { voters: 1 }, phones: ['b', 'c'] });
  const [a, b, c] = group.members;
  await Promise.all([b.freeze(), c.freeze()]);
  await a.read();
  const { members } = (await a.status()).member;
  expect(members.filter(({ kind }) => kind === 'voter').map(({ id }) => id)).toEqual([a.group?.memberId]);
});

test('a reopened phone gives its vote to a computer that joins @long', async ({ cluster }) => {
  const group = await cluster({ phones: ['b'] });
  const [, b] = group.members;
  const untilPhoneIs = (wanted: string) =>
    group.until(`b is a ${wanted}`, ({ member }) =>
      member.members.some(({ id, kind }) => id === b.group?.memberId && kind === wanted),
    );
  await b.close();
  await b.reopen();
  await untilPhoneIs('voter');
  await group.join();
  await untilPhoneIs('learner');
  expect(await b.page.evaluate(() => navigator.userAgent)).toContain('Mobile');
});

test.describe('with an empty `baseURL`', () => {
  test.use({ baseURL: '' });

  test('only a relative `url` is refused', async ({ cluster }) => {
    await expect(await cluster({ members: 1 })).toHaveOneLeader();
    await expect(cluster({ members: 1, url: '/board' })).rejects.toThrow('relative to a `baseURL`');
  });
});
