/**
 * Runs the tests of `docs/guides/testing.md` as a new user would: in a project like that of `npm init playwright`, with
 * the packed package, against the planning poker example.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JSONReport, JSONReportSuite, JSONReportTest } from 'playwright/types/testReporter';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

let project = '';

async function run(command: string, ...args: readonly string[]): Promise<string> {
  // The project's runner must not mistake itself for a worker of this one.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(PW_|PLAYWRIGHT_|TEST_|FORCE_COLOR)/.test(name));
  const env = { ...Object.fromEntries(inherited), NODE_ENV: 'development', CHROMIUM_PATH: ensureChromium('full') };
  return (await promisify(execFile)(command, args, { cwd: project, env })).stdout;
}

/** The starter's configuration, with its `baseURL` and `webServer` filled in, and artifacts for the first failure. */
const configuration = (port: number): string => `
  import { defineConfig, devices } from '@playwright/test';

  export default defineConfig({
    testDir: './tests',
    fullyParallel: true,
    reporter: [['html', { open: 'never' }], ['json', { outputFile: 'report.json' }]],
    use: { baseURL: 'http://localhost:${port}', trace: 'retain-on-failure', screenshot: 'only-on-failure' },
    projects: [
      { name: 'chromium', use: { ...devices['Desktop Chrome'] } },
      { name: 'firefox', use: { ...devices['Desktop Firefox'] } },
      { name: 'webkit', use: { ...devices['Desktop Safari'] } },
    ],
    webServer: { command: 'npx vite app --port ${port} --strictPort', url: 'http://localhost:${port}' },
  });`;

const pokerBlocks = [...readFileSync(at('docs/guides/testing.md'), 'utf8').matchAll(/```ts\n(.*?)```/gs)]
  .map(([, code = '']) => code)
  .filter((code) => code.includes("'./poker.js'"));

/** The guide's in-memory chaos test, with the changes that the guide describes for Playwright. */
const chaosTest = `
  import { expect, test } from 'flotilla/playwright';
  import { runChaos } from 'flotilla/testing';
  import { cards, type Command, poker } from './poker.js';

  test('planning poker survives faults', async ({ cluster }) => {
    test.setTimeout(180_000);
    const seed = Date.now() % 1_000_000;
    const group = await cluster({ machine: poker, url: '/' });
    ${/const \{ history \} = await runChaos\(.*?\n {2}\}\);/s.exec(pokerBlocks.join(''))?.[0] ?? ''}
    expect(history).toBeLinearizable();
  });`;

const guideTests = [...pokerBlocks.filter((code) => code.includes("'flotilla/playwright'")), chaosTest];

const existingTest = `
  import { expect, test } from '@playwright/test';
  test('an existing test', () => expect(1).toBe(1));`;

const failingTest = `
  import { expect, test } from 'flotilla/playwright';
  import { poker } from './poker.js';

  test.use({ javaScriptEnabled: false });

  test('a reducer that counts its runs', async ({ cluster }) => {
    const group = await cluster({ machine: poker, url: '/' });
    const [a, b] = group.members;
    await group.kill(a);
    await Promise.all(group.members.map((member) => member.reopen()));
    await a.propose({ op: 'take-over', from: null });
    await b.page.evaluate(() => console.log('a message from b'));
    await a.propose({ op: 'start', story: 'Search', seconds: 600 });
  });`;

test.describe.configure({ timeout: 900_000 });

test.beforeAll(async () => {
  test.setTimeout(600_000);
  project = mkdtempSync(join(tmpdir(), 'flotilla-playwright-'));
  const { devDependencies: versions } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as {
    readonly devDependencies: { readonly playwright: string; readonly vite: string };
  };
  await run('npm', 'init', '--yes');
  const packed = (await run('npm', 'pack', '--silent', at(''))).trim();
  const packages = [`@playwright/test@${versions.playwright.slice(1)}`, `vite@${versions.vite}`, `./${packed}`];
  await run('npm', 'install', '-D', '--prefer-offline', '--no-audit', '--no-fund', ...packages);
});

test.afterAll(() => {
  rmSync(project, { recursive: true, force: true });
});

test.beforeEach(async ({ signaling }) => {
  cpSync(at('examples/planning-poker'), join(project, 'app'), { recursive: true });
  edit('app/main.ts', 'ws://127.0.0.1:8787', signaling.url);
  writeFileSync(join(project, 'playwright.config.ts'), configuration(await freePort()));
  rmSync(join(project, 'tests'), { recursive: true, force: true });
  mkdirSync(join(project, 'tests'));
  cpSync(at('examples/planning-poker/poker.ts'), join(project, 'tests/poker.ts'));
});

function edit(file: string, from: string, to: string): void {
  const text = readFileSync(join(project, file), 'utf8');
  expect(text).toContain(from);
  writeFileSync(join(project, file), text.replace(from, to));
}

function testsOf({ specs, suites = [] }: JSONReportSuite): readonly JSONReportTest[] {
  return [...specs.flatMap(({ tests }) => tests), ...suites.flatMap(testsOf)];
}

/** Runs the given test files in the project. Its HTML report is kept in this test's output directory. */
async function runTests(sources: readonly string[]): Promise<readonly JSONReportTest[]> {
  for (const [i, source] of sources.entries()) writeFileSync(join(project, `tests/${i}.spec.ts`), source);
  // The report says which tests have failed. The timeout allows for a busy machine.
  await run('npx', 'playwright', 'test', '--workers', '2', '--timeout', '240000').catch(() => undefined);
  cpSync(join(project, 'playwright-report'), test.info().outputPath('report'), { recursive: true });
  const { suites, errors } = JSON.parse(readFileSync(join(project, 'report.json'), 'utf8')) as JSONReport;
  expect(errors).toEqual([]);
  return suites.flatMap(testsOf);
}

test("the guide's tests pass in Chromium, and are skipped with the reason in other engines @alone", async () => {
  expect(guideTests.join('')).toMatch(/\.partition\([^]*\.kill\([^]*runChaos\(/);
  const [chromium, firefox, webkit, ...tests] = await runTests([existingTest, ...guideTests]);
  expect([chromium?.status, firefox?.status, webkit?.status]).toEqual(['expected', 'expected', 'expected']);
  expect(tests.flatMap(({ results }) => results.flatMap(({ errors }) => errors))).toEqual([]);
  const outcomes = tests.map(({ projectName, status, annotations }) =>
    [projectName, status, ...annotations.flatMap(({ description }) => description ?? [])].join(': '),
  );
  const skipped = (name: string): string =>
    `${name}: skipped: the \`cluster\` fixture needs Chromium, but this project uses ${name}`;
  const expected = ['chromium: expected', skipped('firefox'), skipped('webkit')];
  expect(outcomes.toSorted()).toEqual(expected.flatMap((outcome) => [outcome, outcome, outcome]));
});

test("a failed test's report has its cause, and a screenshot and a trace of each member @alone", async () => {
  edit('app/poker.ts', 'endsAt: time +', 'endsAt: (globalThis.runs = (globalThis.runs ?? 0) + 1) + time +');
  const [failed] = await runTests([failingTest]);
  const { error, stderr = [], attachments = [] } = failed?.results[0] ?? {};
  expect(error?.message).toContain('round.endsAt');
  expect(JSON.stringify(stderr).match(/javaScriptEnabled/g)).toHaveLength(1);
  const images = attachments.filter(({ contentType }) => contentType === 'image/png');
  expect(images.map(({ name }) => name)).toEqual(['member-a', 'member-b', 'member-c']);

  const archive = attachments.find(({ name }) => name === 'trace')?.path ?? '';
  await run('python3', '-m', 'zipfile', '--extract', archive, 'trace');
  const files = readdirSync(join(project, 'trace'));
  const read = (ending: string): readonly string[] =>
    files.filter((file) => file.endsWith(ending)).map((file) => readFileSync(join(project, 'trace', file), 'utf8'));
  expect(read('.trace').join('')).toMatch(/"type":"console".*"text":"a message from b"/);
  for (const name of ['a', 'b', 'c']) {
    expect(read('.trace').join('')).toMatch(new RegExp(`"frame-snapshot".*"frameUrl":"http://${name}-1.localhost`));
    // One recording from before the browser was killed, and one from after.
    expect(read('.network').filter((text) => text.includes(`//${name}-1.localhost`))).toHaveLength(2);
  }
});
