/** Which user the real tabs of one browser are after `signOut`, some of which run 1.0.0-rc.2. */
import { openBrowser } from '../scripts/shared/chromium.ts';
import { Firefox } from './firefox.ts';
import { test as base, expect } from './fixtures.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;
declare const group: Awaited<ReturnType<Flotilla['createGroup']>>;

interface Tab {
  evaluate<Value>(run: (given?: string) => Value | Promise<Value>, given?: string): Promise<Value>;
  close(): Promise<void>;
}

type Visit = (page: 'library') => Promise<Tab>;

/** Creates a group, and returns the browser's host id. */
const create = (tab: Tab, more: object = {}): Promise<string> =>
  tab.evaluate(async (json = '') => {
    Object.assign(globalThis, { group: await flotilla.createGroup({ ...options, ...(JSON.parse(json) as object) }) });
    await group.propose('entry');
    return group.status().member.id.split('.')[0] ?? '';
  }, JSON.stringify(more));

const forget = (tab: Tab): Promise<string> =>
  tab.evaluate(() => flotilla.signOut({ forgetUser: true, discard: true }).then(() => 'done', refusal));
const stopped = (tab: Tab) => tab.evaluate(() => group.status().stopped?.code ?? 'running');
const databases = (tab: Tab) => tab.evaluate(async () => (await indexedDB.databases()).length);

for (const engine of ['Chromium', 'Firefox'] as const) {
  const test = base.extend<{ visit: Visit }>({
    async visit({ harness, profile }, use) {
      const address = (page: string): string => `${harness}${page}.html?{}`;
      if (engine === 'Firefox') {
        const firefox = await Firefox.launch(profile);
        base.skip(firefox === null, 'Firefox is not installed');
        if (firefox !== null) await use((page) => firefox.open(address(page)));
        return firefox?.close();
      }
      const context = await openBrowser(profile);
      await use(async (name) => {
        const page = await context.newPage();
        await page.goto(address(name));
        return { evaluate: (run, given) => page.evaluate(run, given), close: () => page.close() };
      });
      return context.close();
    },
  });
  const tier = engine === 'Firefox' ? ' @long' : '';

  test(`every tab is a new user after forgetUser, however it stores its groups, in ${engine}${tier}`, async ({
    visit,
  }) => {
    const kinds = [{}, {}, { member: 'tab' }, { storage: 'memory' }];
    const tabs = [];
    for (const kind of kinds) {
      const tab = await visit('library');
      tabs.push({ tab, kind, host: await create(tab, kind) });
    }
    const closed = await visit('library');
    const hosts = [await create(closed, { member: 'tab' }), ...tabs.map(({ host }) => host)];
    await closed.close();
    const caller = await visit('library');
    expect(await forget(caller)).toBe('done');
    expect(await databases(caller)).toBe(0);
    for (const { tab, kind } of tabs) {
      expect(await stopped(tab)).toBe('SIGNED_OUT');
      expect(hosts).not.toContain(await create(tab, kind));
    }
  });

  test(`all tabs have one new key in a signed-out group, and the old one in others, in ${engine}${tier}`, async ({
    visit,
  }) => {
    const [first, second] = [await visit('library'), await visit('library')];
    // This group keeps the host of the second tab open, with the key that it has read at its start.
    const host = await create(second);
    await create(first);
    const invite = await first.evaluate(() => group.invite);
    const join = (tab: Tab): Promise<string> =>
      tab.evaluate(async (given = '') => {
        const joined = await flotilla.joinGroup({ ...options, invite: given, immediate: true });
        return joined.status().member.id.split('.')[0] ?? '';
      }, invite);
    const keys = [await join(second)];
    for (let i = 0; i < 2; i++) {
      await first.evaluate(() => flotilla.signOut({ id: group.id, discard: true }));
      keys.push(await join(second));
      expect(await join(first)).toBe(keys.at(-1));
    }
    expect([keys[0], new Set(keys).size]).toEqual([host, 3]);
    expect(await second.evaluate(() => group.propose('next'))).toBe(2);
  });
}

for (const release of ['library', 'released-fbf8df9a']) {
  base(
    `a page of ${release} that Firefox has cached is not its user after forgetUser @long`,
    async ({ harness, profile }) => {
      const firefox = await Firefox.launch(profile);
      base.skip(firefox === null, 'Firefox is not installed');
      if (firefox === null) return;
      try {
        const cached = await firefox.open(`${harness}${release}.html?{}`);
        const host = await create(cached);
        await cached.go(`${harness}library.html?{"version":1}`);
        expect(await forget(cached)).toBe('done');
        await cached.back();
        await expect(async () => {
          expect(await cached.evaluate(() => location.search)).not.toContain('version');
          expect(await create(cached)).not.toBe(host);
        }).toPass();
        expect(await cached.evaluate(async () => (await flotilla.listGroups()).length)).toBe(1);
      } finally {
        await firefox.close();
      }
    },
  );
}
