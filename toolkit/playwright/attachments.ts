/** Adds the final state of a cluster to the test's report. Used by `fixtures.ts`. */
import type { PlaywrightWorkerOptions, TestInfo } from 'playwright/test';
import type { TabCluster } from './cluster.ts';
import { beforeDeadline, pageTimeoutMs } from './deadline.ts';
import { reportedAs } from './reporting.ts';

type AnyCluster = TabCluster<never, never, never>;

/** Attaches the members' statuses, their Raft trace and the server's output. */
export async function attachDiagnostics(cluster: AnyCluster, testInfo: TestInfo): Promise<void> {
  await testInfo.attach('members.txt', { body: await cluster.describe(), contentType: 'text/plain' });
  await testInfo.attach('trace.jsonl', { body: await cluster.trace(), contentType: 'application/jsonl' });
  const log = cluster.serverLog;
  if (log !== undefined) await testInfo.attach('server.log', { body: log, contentType: 'text/plain' });
}

/** Adds one action per open member to Playwright's trace, which records the DOM only at actions. */
export async function snapshotPages({ members }: AnyCluster): Promise<void> {
  const snapshots = members
    .filter(({ isOpen }) => isOpen)
    .map(({ name, page }) => reportedAs(page, `final page of ${name}`, () => page.evaluate(() => undefined)));
  await beforeDeadline(Promise.allSettled(snapshots), pageTimeoutMs, () => undefined);
}

/**
 * Attaches a screenshot of each open member, if the project's `screenshot` option asks for one.
 * @param prefix tells the clusters of one test apart
 */
export async function attachScreenshots(
  { members }: AnyCluster,
  testInfo: TestInfo,
  option: PlaywrightWorkerOptions['screenshot'],
  prefix: string,
): Promise<void> {
  const { mode, ...options } = typeof option === 'string' ? { mode: option } : option;
  const hasFailed = testInfo.status !== 'skipped' && testInfo.status !== testInfo.expectedStatus;
  const isWanted = mode === 'only-on-failure' || (mode === 'on-first-failure' && testInfo.retry === 0);
  if (mode !== 'on' && !(hasFailed && isWanted)) return;
  const screenshots = members
    .filter(({ isOpen }) => isOpen)
    .map(async ({ name, page }) => {
      const path = testInfo.outputPath(`${prefix}member-${name}.png`);
      await reportedAs(page, null, () =>
        page.screenshot({ ...options, path, timeout: pageTimeoutMs, caret: 'initial' }),
      );
      return { name: `${prefix}member-${name}`, path, contentType: 'image/png' };
    });
  // A page that is frozen or hung may not render.
  for (const result of await Promise.allSettled(screenshots)) {
    if (result.status === 'fulfilled') testInfo.attachments.push(result.value);
  }
}
