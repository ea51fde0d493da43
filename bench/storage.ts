/**
 * Measures Flotilla's store in a real Chromium with strict durability, on both the LevelDB and the SQLite backend. The
 * baselines are: for a flush, a plain transaction with one record of the same size; for a load, a plain read of the
 * same records; for saturation, back-to-back transactions of 512 entries each.
 */
import { progress, quantile } from '../scripts/shared/figures.ts';
import { withBrowsers } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { StorageBench } from './pages/storage.ts';

declare const bench: StorageBench;

const loads = 7;
const saturated = 50_000;

export const storage: Measure = async (report, rounds = 300) => {
  for (const [suffix, more] of [
    ['', []],
    ['.sqlite', ['--enable-features=IdbSqliteBackingStore']],
  ] as const) {
    await withBrowsers({ name: 'storage', more }, async (openTab, [browser]) => {
      if (browser === undefined) return;
      const page = await openTab(browser);
      for (const count of [1, 16, 256]) {
        progress(`flushes of ${count}`);
        const { ours, floor } = await page.evaluate((given) => bench.flush(...given), [count, rounds] as const);
        for (const share of [0.5, 0.99]) {
          const name = `storage.flush.${count}.p${share * 100}${suffix}`;
          report({ name, value: quantile(ours, share), floor: quantile(floor, share), unit: 'ms', n: ours.length });
        }
      }
      progress('saturation');
      const { ours, floor } = await page.evaluate((entries) => bench.saturate(entries), saturated);
      report({ name: `storage.saturation${suffix}`, value: ours, unit: 'entries/s', n: saturated, floor });
      for (const [entries, together, name] of [
        [10_000, 64, '10000'],
        [100_000, 64, '100000'],
        [10_000, 1, '10000.single'],
      ] as const) {
        progress(`loading ${name}`);
        const call = [entries, together, loads] as const;
        const times = await page.evaluate((given) => bench.load(...given), call);
        const value = quantile(times.ours, 0.5);
        const least = quantile(times.floor, 0.5);
        report({ name: `storage.load.${name}${suffix}`, value, floor: least, unit: 'ms', n: loads });
      }
    });
  }
};
