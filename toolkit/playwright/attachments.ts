/** Adds the final state of a cluster to the test's report and its output folder. Used by `fixtures.ts`. */
import { writeFile } from 'node:fs/promises';
import type { PlaywrightWorkerOptions, TestInfo } from 'playwright/test';
import type { EvidenceFile } from '../testing/evidence.ts';
import type { TabCluster } from './cluster.ts';
import { formatAnnotatedTrace } from './cluster-record.ts';
import { beforeDeadline, pageTimeoutMs } from './deadline.ts';
import { playwright } from './installed-playwright.ts';
import { formatReportPage } from './report-page.ts';
import { reportedAs } from './reporting.ts';
import { printWarning } from './warnings.ts';

type AnyCluster = TabCluster<never, never, never>;

/** Reports the page errors that `runChaos` has not. With `failOnPageErrors`, they fail the test. */
export async function reportPageErrors({ members, pageErrors }: AnyCluster, testInfo: TestInfo): Promise<void> {
  const failsTest = pageErrors.failsTest && testInfo.status !== 'skipped';
  if (failsTest) {
    // A page reports an error of the test's last step in a later task.
    const tasks = members
      .filter(({ isAwake }) => isAwake)
      .map(({ page }) => reportedAs(page, null, () => page.evaluate('new Promise((done) => setTimeout(done))')));
    await beforeDeadline(Promise.allSettled(tasks), pageTimeoutMs, () => undefined);
  }
  const summary = pageErrors.takeSummary();
  if (summary === null) return;
  if (failsTest) {
    // Unlike a throw, a soft assertion marks the test as failed at once, so it gets its report and screenshots.
    playwright.expect.soft('uncaught errors', summary).toBe('no errors');
  } else {
    testInfo.annotations.push({ type: 'warning', description: summary });
    printWarning(summary);
  }
}

/** Writes the evidence of the kit's errors, and returns the files' names. The last of a kind keeps its plain name. */
export async function writeEvidence(evidence: readonly EvidenceFile[], testInfo: TestInfo): Promise<readonly string[]> {
  const names: string[] = [];
  for (const [i, { name, text }] of evidence.entries()) {
    const isLast = evidence.findLastIndex((file) => file.name === name) === i;
    const unique = isLast ? name : `earlier-${i + 1}-${name}`;
    await writeFile(testInfo.outputPath(unique), text());
    names.push(unique);
  }
  return names;
}

/**
 * Saves and attaches the members' statuses, their trace, the server's output and the report page, and prints where.
 * @param prefix tells the files of one test's clusters apart
 * @param evidence the names of further files in the output folder
 */
export async function attachDiagnostics(
  cluster: AnyCluster,
  testInfo: TestInfo,
  prefix: string,
  evidence: readonly string[],
): Promise<void> {
  const [members, record] = await Promise.all([cluster.describe(), cluster.record()]);
  const files: string[] = [];
  const save = async (name: string, body: string, contentType: string): Promise<void> => {
    // Terminal reporters discard a `body`, but tests and other reporters read it.
    await writeFile(testInfo.outputPath(prefix + name), body);
    await testInfo.attach(name, { body, contentType });
    files.push(prefix + name);
  };
  await save('members.txt', members, 'text/plain');
  await save('trace.jsonl', formatAnnotatedTrace(record), 'application/jsonl');
  if (cluster.serverLog !== undefined) await save('server.log', cluster.serverLog, 'text/plain');
  files.push(...evidence);
  const title = testInfo.titlePath.slice(1).join(' › ');
  const errors = testInfo.errors.map(({ message, value }) => message ?? value ?? '');
  const name = `${prefix}report.html`;
  const path = testInfo.outputPath(name);
  await writeFile(path, formatReportPage({ title, errors, members, record, files }));
  testInfo.attachments.push({ name, path, contentType: 'text/html' });
  // oxlint-disable-next-line no-console -- every reporter keeps a test's output, but not all list its attachments
  console.warn(`flotilla/playwright: the report of this failure is ${path}
  Beside it: ${files.join(', ')}`);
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
