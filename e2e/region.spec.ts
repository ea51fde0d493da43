/** Compares a browser that emulates a group's time zone and locale with one that really has them. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { serve } from '../scripts/shared/pages.ts';
import type { GroupRegion } from '../src/machine/environment/seal.ts';
import type * as Probes from '../test/machine/region-probes.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import type * as Page from './region/page.ts';

declare const probe: typeof Probes.probe;
declare const hostRegion: () => GroupRegion;
declare const clocksAt: typeof Page.clocksAt;

type Tab = Pick<FirefoxTab, 'evaluate'>;
type Launch = (
  profile: string,
  region: GroupRegion,
) => Promise<{ open(url: string): Promise<Tab>; close(): Promise<void> } | null>;

const engines: Record<string, Launch> = {
  async Chromium(profile, { timeZone, locale }) {
    const context = await openBrowser(profile, { region: { timezoneId: timeZone, locale } });
    const open = async (url: string): Promise<Tab> => {
      const page = await context.newPage();
      await page.goto(url);
      return { evaluate: page.evaluate.bind(page) as Tab['evaluate'] };
    };
    return { open, close: () => context.close() };
  },
  // Without a language pack, Firefox has only English.
  Firefox: (profile, { timeZone }) => Firefox.launch(profile, {}, { TZ: timeZone }),
};

const regions = [
  { timeZone: 'Europe/Berlin', locale: 'de-DE' },
  { timeZone: 'Australia/Lord_Howe', locale: 'en-AU' },
  { timeZone: 'America/St_Johns', locale: 'fr-CA' },
];

for (const [engine, launch] of Object.entries(engines)) {
  test(`${engine} in another zone computes what it does in the group's @matrix`, async ({ profile }) => {
    // Before 1970 and after 2037, Firefox names a zone in `toString` unlike Chromium, which the emulation follows.
    const comparable = (line: string): string =>
      engine === 'Firefox' && !/ 20(?:[0-2]\d|3[0-7]) \d\d:/.test(line) ? line.replace(/ \([\w ]+ Time\)/, '') : line;
    const site = await serve('e2e/region');
    const closers = [() => site.close()];
    const start = async (name: string, region: GroupRegion) => {
      mkdirSync(join(profile, name));
      const browser = await launch(join(profile, name), region);
      test.skip(browser === null, `${engine} is not installed`);
      if (browser === null) throw new Error('skipped');
      closers.push(() => browser.close());
      return browser;
    };
    try {
      const abroad = await start('abroad', { timeZone: 'America/Los_Angeles', locale: 'tr-TR' });
      for (const wanted of regions) {
        const home = await (await start(wanted.locale, wanted)).open(site.url);
        const region = await home.evaluate(() => hostRegion());
        expect(region.timeZone).toBe(wanted.timeZone);
        const expected = (await home.evaluate(() => probe())).map(comparable);
        await closers.pop()?.();
        const actual = (await (await abroad.open(site.url)).evaluate((it) => probe(it), region)).map(comparable);
        const differences = expected.flatMap((line, i) =>
          line === actual[i] ? [] : `${actual[i]}, instead of ${line}`,
        );
        expect(expected.length).toBeGreaterThan(10_000);
        expect(differences.slice(0, 20)).toEqual([]);
      }
      const tab = await abroad.open(site.url);
      const clocks = await tab.evaluate(() => clocksAt(60_000, { timeZone: 'Asia/Tokyo', locale: 'en-US' }));
      expect(clocks).toEqual([60_000, '09:01', '"1970-01-01T09:01:00+09:00[Asia/Tokyo]"']);
    } finally {
      for (const close of closers.toReversed()) await close();
    }
  });
}
