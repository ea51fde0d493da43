/**
 * Measures the latency of a command with an outbox in a real Chromium, from the primary tab and from a secondary tab of
 * a one-browser group.
 *
 * The baseline is the minimum that any correct implementation needs on bare IndexedDB. A command must be durable before
 * it counts as done. In the primary tab one transaction with one record suffices, because the log persists the command.
 * A secondary tab cannot write the log and may outlive the primary, so it writes the command to its outbox while the
 * primary writes it to the log and responds.
 */
import type { Page } from 'playwright';
import { quantile } from '../scripts/shared/figures.ts';
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import type { OutboxBench } from './pages/outbox.ts';
import { step } from './watchdog.ts';

declare const bench: OutboxBench;

export const outbox: Measure = async (report, { rounds = 1000 }) => {
  const openTab = await benchPage('outbox');
  const browser = await launch();
  for (const durability of ['strict', 'relaxed'] as const) {
    const measure = async (name: string, page: Page): Promise<void> => {
      step(`the commands of the ${name} with ${durability} durability`);
      const { ours, floor } = await page.evaluate((count) => bench.measure(count), rounds);
      const value = quantile(ours, 0.5);
      const least = quantile(floor, 0.5);
      report({ name: `outbox.${name}.${durability}`, value, floor: least, unit: 'ms', n: rounds });
    };
    const first = await openTab(browser);
    step('the first tab to create a group');
    const invite = await first.evaluate((asked) => bench.open(asked, null), durability);
    await measure('first-tab', first);
    const other = await openTab(browser);
    step('the other tab to open the group');
    await other.evaluate((given) => bench.open(...given), [durability, invite] as const);
    await measure('other-tab', other);
    await first.close();
    await other.close();
  }
};
