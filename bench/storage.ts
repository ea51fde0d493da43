/**
 * Measures Flotilla's store in a real Chromium with strict durability, on both the LevelDB and the SQLite backend. The
 * baselines are: for a flush, a plain transaction with one record of the same size; for a load, a plain read of the
 * same records.
 */
import { quantile } from '../scripts/shared/figures.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { StorageBench } from './pages/storage.ts';
import { step } from './watchdog.ts';

declare const bench: StorageBench;

/** The entries in each flush of the log that is loaded. */
const together = 64;

export const storage: Measure = async (report, { rounds = 300, isSmallest }) => {
  const entries = isSmallest ? 100 : 100_000;
  const loads = isSmallest ? 1 : 7;
  const openTab = await benchPage('storage');
  for (const [suffix, more] of [
    ['', []],
    ['.sqlite', ['--enable-features=IdbSqliteBackingStore']],
  ] as const) {
    const browser = await launch(more);
    const page = await openTab(browser);
    for (const count of [1, 16, 256]) {
      step(`flushes of ${count} entries`);
      const { ours, floor } = await page.evaluate((given) => bench.flush(...given), [count, rounds] as const);
      for (const share of [0.5, 0.99]) {
        const name = `storage.flush.${count}.p${share * 100}${suffix}`;
        report({ name, value: quantile(ours, share), floor: quantile(floor, share), unit: 'ms', n: ours.length });
      }
    }
    step(`a log of ${entries} entries to be written and loaded`);
    const { ours, floor } = await page.evaluate((given) => bench.load(...given), [entries, together, loads] as const);
    const name = `storage.load.${entries}${suffix}`;
    report({ name, value: quantile(ours, 0.5), floor: quantile(floor, 0.5), unit: 'ms', n: loads });
    await browser.close();
  }
};
