/** Compiles the packed declarations with the oldest TypeScript that the documentation names, from the registry. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { installPackedPackage } from '../../scripts/shared/packed-package.ts';
import { at } from '../../scripts/shared/pages.ts';

const timeout = 300_000;
const project = mkdtempSync(join(tmpdir(), 'flotilla-typescript-'));
const [, oldest] =
  /TypeScript (\d+\.\d+) or newer/.exec(readFileSync(at('docs/guides/browser-support.md'), 'utf8')) ?? [];
const { exports } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as { readonly exports: object };

beforeAll(() => installPackedPackage(project, ['@types/node', '@types/react', 'playwright', 'svelte', 'vue']), timeout);
afterAll(() => rmSync(project, { recursive: true, force: true }));

test.each([
  ["a page's entries without Node's types", ['.', 'machines'], { module: 'preserve', types: [] }],
  ['every entry', Object.keys(exports), { module: 'nodenext', types: ['node'] }],
])('the oldest supported TypeScript compiles %s', { timeout }, (_, entries, options) => {
  const lines = entries.map((entry, i) => `export * as entry${i} from '${posix.join('flotilla', entry)}';`);
  const compilerOptions = { ...options, target: 'es2022', strict: true, noEmit: true, skipLibCheck: false };
  writeFileSync(join(project, 'entries.ts'), lines.join('\n'));
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['entries.ts'] }));
  const args = ['--yes', '--package', `typescript@${oldest}`, 'tsc'];
  const { status, stdout, stderr } = spawnSync('npx', args, { cwd: project, encoding: 'utf8', timeout });
  expect(status, stdout + stderr).toBe(0);
});
