/** Opens groups in real tabs for scripts, using `flotilla/playwright`. */
import { mkdirSync, writeFileSync } from 'node:fs';
import type { KeyValueOutput } from '../../toolkit/linearizability/key-value-model.ts';
import { BrowserPool } from '../../toolkit/playwright/browser.ts';
import { TabCluster } from '../../toolkit/playwright/cluster.ts';
import type { ClusterOptions } from '../../toolkit/playwright/options.ts';
import type { RegisterCommand, Registers } from '../../toolkit/simulation/clients/register-machine.ts';
import { ensureChromium } from './chromium.ts';
import { bundleKitPages } from './pages.ts';

/** The timeout of each wait in milliseconds, generous enough for a busy machine. */
const timeoutMs = 120_000;

let bundling: Promise<void> | null = null;

/**
 * Opens a group of registers and lists, and closes it after `use`. If that fails, the state and the last steps of all
 * members are written to `test-results`.
 */
export async function withTabs<Value>(
  options: ClusterOptions<Registers, RegisterCommand, KeyValueOutput>,
  use: (cluster: TabCluster<Registers, RegisterCommand, KeyValueOutput>) => Promise<Value>,
): Promise<Value> {
  await (bundling ??= bundleKitPages());
  const browsers = new BrowserPool({ executablePath: ensureChromium('full') });
  const cluster = await TabCluster.prepare(options, { browsers, timeoutMs, step: (_, act) => act() });
  try {
    await cluster.begin();
    return await use(cluster);
  } catch (error) {
    mkdirSync('test-results', { recursive: true });
    writeFileSync('test-results/members.txt', await cluster.describe());
    writeFileSync('test-results/trace.jsonl', await cluster.trace());
    throw error;
  } finally {
    await cluster.end();
    await browsers.close();
  }
}
