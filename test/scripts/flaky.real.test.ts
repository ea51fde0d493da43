/** Runs Vitest and Playwright with the repository's configurations, on a test that fails only at its first attempt. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';
import { at } from '../../scripts/shared/pages.ts';
import { scriptDirectory } from '../compiled-command.ts';

const vitestTest = `import { test } from 'vitest';
let attempts = 0;
test('steady', () => {});
test('racy', () => { if (attempts++ === 0) throw new Error('the first\\nerror'); });`;

const files = {
  'test/one.test.ts': vitestTest,
  'test/one.long.test.ts': vitestTest,
  'test/one.real.test.ts': vitestTest,
  'vite.config.ts': `const { default: config } = await import(${JSON.stringify(at('vite.config.ts'))});
export default { test: { ...config.test, root: process.cwd(), setupFiles: [], globalSetup: [] } };`,
  'one.spec.ts': `import { test } from 'playwright/test';
test('steady', () => {});
test('racy', () => { if (test.info().retry === 0) throw new Error('the first\\nerror'); });`,
  'playwright.config.ts': `import config from ${JSON.stringify(at('e2e/playwright.config.ts'))};
const reporter = config.reporter.map(([name]) => [name.replace(/^\\.\\./, ${JSON.stringify(at('.'))})]);
export default { retries: config.retries, reporter, testMatch: '*.spec.ts', outputDir: 'output' };`,
};

const vitest = (project: string): string[] => [at('node_modules/vitest/vitest.mjs'), 'run', '--project', project];
const playwright = [at('node_modules/playwright/cli.js'), 'test'];

function run(tier: string, args: readonly string[]): { readonly status: number | null; readonly output: string } {
  const cwd = scriptDirectory('flaky');
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const env = { ...process.env, TEST_TIER: tier };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' });
  return { status, output: stripVTControlCharacters(stdout + stderr) };
}

test.each([
  ['real-time', vitest('real')],
  ['browser', playwright],
])('the gate retries a %s test, and prints its first error on one line', (_, args) => {
  const { status, output } = run('gate', args);
  expect(output.match(/^FLAKY .*/gm), output).toEqual([expect.stringContaining('racy: Error: the first error')]);
  expect(status).toBe(0);
});

test.each([
  ['gate', 'short', vitest('unit')],
  ['gate', 'virtual-time', vitest('long')],
  ['full', 'real-time', vitest('real')],
  ['full', 'browser', playwright],
])('the %s tier does not retry a %s test', (tier, _, args) => {
  const { status, output } = run(tier, args);
  expect(output).toContain('Error: the first');
  expect(status).toBe(1);
});
