/** Tests the files that a failed test of `flotilla/playwright` leaves, by running such tests in a second Playwright. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { JSONReport, JSONReportTestResult } from 'playwright/types/testReporter';
import { readTrace } from '../toolkit/trace/formats/read-trace.ts';
import { expect, test } from './fixtures.ts';

const cli = join(dirname(createRequire(import.meta.url).resolve('playwright/package.json')), 'cli.js');
const kit = new URL('../toolkit/playwright/index.ts', import.meta.url).href;
const testing = new URL('../toolkit/testing/index.ts', import.meta.url).href;
const markup = '</td><script>document.title = 1</script><img src=x>';

/** Runs one test that must fail, and returns the result of each attempt. */
async function runFailing(body: string, launchOptions: object, retries = 0): Promise<readonly JSONReportTestResult[]> {
  const cwd = test.info().outputPath('project');
  mkdirSync(cwd, { recursive: true });
  const reporter = [['json', { outputFile: 'report.json' }]];
  const config = { timeout: 120_000, retries, reporter, outputDir: 'results', use: { launchOptions } };
  writeFileSync(join(cwd, 'playwright.config.mjs'), `export default ${JSON.stringify(config)};`);
  const source = `import { expect, test } from '${kit}';
    import { registers, runChaos } from '${testing}';
    test('<b>fails', async ({ cluster }) => {${body}});`;
  writeFileSync(join(cwd, 'failing.spec.mjs'), source);
  await expect(promisify(execFile)(process.execPath, [cli, 'test'], { cwd })).rejects.toThrow();
  const { suites, errors } = JSON.parse(readFileSync(join(cwd, 'report.json'), 'utf8')) as JSONReport;
  expect(errors).toEqual([]);
  return suites[0]?.specs[0]?.tests[0]?.results ?? [];
}

function reportsIn({ stderr }: JSONReportTestResult): readonly string[] {
  const printed = stderr.map((chunk) => ('text' in chunk ? chunk.text : '')).join('');
  return printed.match(/(?<=the report of this failure is ).*/g) ?? [];
}

test('a failed test reports killed, reloaded and frozen members, with commands, faults and leaders @long', async ({
  launchOptions,
  page,
}) => {
  const [result] = await runFailing(
    `const group = await cluster({ members: 3, isolation: 'browser' });
    const [a, b, c] = group.members;
    await b.propose({ key: 'note', input: { operation: 'put', value: ${JSON.stringify(markup)} } });
    await b.reload();
    await group.until('all vote', ({ member }) => member.members.filter(({ kind }) => kind === 'voter').length === 3);
    await group.untilConverged();
    await group.kill(a);
    await group.untilLeader(undefined, { timeoutMs: 30_000 });
    await c.evaluate((own) => own.propose({ key: 'own', input: { operation: 'put', value: 1 } }));
    await b.crash();
    await c.propose({ key: 'late', input: { operation: 'put', value: 1 } }, { timeoutMs: 100 }).catch(() => {});
    await c.freeze();
    expect([{ client: 1, key: 'x', input: { operation: 'get', value: null }, output: 7, invoked: 1, returned: 2 }])
      .toBeLinearizable();`,
    launchOptions,
  );
  if (result === undefined) throw new Error('the test did not run');
  expect(result.error?.message).toContain('not linearizable');
  const [report = ''] = reportsIn(result);
  const read = (name: string): string => readFileSync(join(dirname(report), name), 'utf8');
  const attached = result.attachments.find(({ name }) => name === 'trace.jsonl')?.body ?? '';
  expect(Buffer.from(attached, 'base64').toString()).toBe(read('trace.jsonl'));
  expect(read('history.txt')).toContain('output: 7');

  const { records } = readTrace(read('trace.jsonl'));
  const starts = records.flatMap((record) => (record.name === 'InitState' ? [record.node] : []));
  expect(new Set(starts).size).toBe(3);
  expect(starts.length).toBeGreaterThan(3);
  const notes = records.flatMap((record) => (record.name === 'Note' ? [record.text] : [])).join('\n');
  expect(notes).toMatch(/page of a was killed.*"note".*reload b.*kill the browser of a.*"own".*crash b.*freeze c/s);
  expect(notes).toMatch(/proposal c1: .*"late".*proposal c1 \S+ \([A-Z_]+\)/s);
  expect(notes).not.toMatch(/did not respond|not recorded/);

  await page.goto(pathToFileURL(report).href);
  await expect(page).toHaveTitle('Failed: <b>fails');
  await expect(page.locator('script, img, b')).toHaveCount(0);
  await expect(page.locator('.command', { hasText: markup }).last()).toContainText('entry');
  await expect(page.locator('.leader').last()).toContainText(/[bc] leads term/);
  await expect(page.locator('.fault')).toContainText(['reload b', 'kill the browser of a', 'crash b', 'freeze c']);
});

test('a test that times out with a hung page leaves the files of each cluster and each attempt @long', async ({
  launchOptions,
}) => {
  const results = await runFailing(
    `const groups = [await cluster({ members: 1 }), await cluster({ members: 1 })];
    test.setTimeout(1);
    await groups[0].members[0].page.evaluate(() => { for (;;); });`,
    launchOptions,
    1,
  );
  expect(results.map(({ status }) => status)).toEqual(['timedOut', 'timedOut']);
  const pages = [...new Set(results.flatMap(reportsIn))].map((path) => readFileSync(path, 'utf8'));
  expect(pages.map((text) => text.includes('The page of a did not respond'))).toEqual([true, false, true, false]);
  for (const text of pages) expect(text).toMatch(/Test timeout.*a leads term/s);
});

test('page errors are printed and on the timeline, and fail a test only with `failOnPageErrors` @long', async ({
  launchOptions,
  page,
}) => {
  const [result] = await runFailing(
    `const [a] = (await cluster({ members: 1, failOnPageErrors: true })).members;
    const [lenient] = (await cluster({ members: 1 })).members;
    await lenient.page.evaluate(() => reportError(new Error('tolerated')));
    await a.page.addScriptTag({ content: 'throw "<b>text"' });
    await a.crash();
    await a.reopen();
    await a.page.evaluate(() => void setTimeout(() => Promise.reject(new TypeError('last step'))));`,
    launchOptions,
  );
  if (result === undefined) throw new Error('the test did not run');
  expect(result.errors).toHaveLength(1);
  expect(result.error?.message).toMatch(/1 × member a: <b>text\n.*1 × member a: TypeError: last step/);
  expect(JSON.stringify(result.stderr)).toMatch(/page of member a: Error: tolerated.*failOnPageErrors/);
  await page.goto(pathToFileURL(reportsIn(result)[0] ?? '').href);
  await expect(page.locator('.error')).toContainText(['<b>text', 'TypeError: last step']);
});

test('`runChaos` fails for a page error, and its headline links to the row of a command @long', async ({
  launchOptions,
  page,
}) => {
  const [result] = await runFailing(
    `const group = await cluster({ members: 2, failOnPageErrors: true });
    const run = { machine: registers, seed: 1, durationMs: 100, faults: ['signaling gone'] };
    const put = (key) => ({ id }) => ({ key, input: { operation: 'put', value: id } });
    const act = ({ page }) => page.evaluate(() => reportError(new Error('no leader')));
    await expect(runChaos(group, { ...run, command: put('allowed'), act }))
      .rejects.toThrow(/seed 1.*member a: Error: no leader.*signaling gone/s);
    const invariant = (state) => !JSON.stringify(state).includes('forbidden');
    await runChaos(group, { ...run, command: put('forbidden'), invariant });`,
    launchOptions,
  );
  if (result === undefined) throw new Error('the test did not run');
  expect(result.errors.map(({ message }) => message)).toEqual([expect.stringContaining('the invariant fails')]);
  await page.goto(pathToFileURL(reportsIn(result)[0] ?? '').href);
  await page.getByRole('link', { name: 'at index' }).click();
  await expect(page.locator('tr:target')).toContainText('"forbidden"');
  await expect(page.locator('tr:target')).toBeInViewport();
});
