/** Runs the chaos test that a hosted template ships, from the packed package, with and without a planted race. */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { installPackedPackage } from '../../../scripts/shared/packed-package.ts';

const run = promisify(execFile);
const timeout = 900_000;
let root: string;

beforeAll(async () => {
  root = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-template-')));
  await installPackedPackage(root, ['@vitejs/plugin-vue', 'classic-level', 'vite', 'vitest', 'vue', 'zod']);
}, timeout);
afterAll(() => rmSync(root, { recursive: true, force: true }));

/** Creates a hosted project, which finds its packages in the folder above it. */
async function create(name: string): Promise<string> {
  const cli = 'node_modules/flotilla/dist/lib/src/node/cli.js';
  await run(process.execPath, [cli, 'create', name, '--template', 'vue', '--hosted'], { cwd: root });
  return join(root, name);
}

function replace(file: string, text: string, replacement: string): void {
  const source = readFileSync(file, 'utf8');
  expect(source).toContain(text);
  writeFileSync(file, source.replace(text, replacement));
}

/** Runs the chaos test with the seeds from 1 to `count` in one process, up to the first failure. Returns the output. */
function runSeeds(project: string, count: number): Promise<string> {
  const suites = Array.from(
    { length: count },
    (_, i) => `describe('seed ${i + 1}', async () => {
      beforeAll(() => void (process.env.SEED = '${i + 1}'));
      await import('./rules.test.ts?${i + 1}');
    });`,
  );
  writeFileSync(join(project, 'src/seeds.test.ts'), `import { beforeAll, describe } from 'vitest';${suites.join('')}`);
  const vitest = join(root, 'node_modules/vitest/vitest.mjs');
  const args = [vitest, 'run', 'seeds.test', '-t', 'random faults', '--bail=1', '--reporter=verbose'];
  const options = { cwd: project, env: { PATH: process.env.PATH, NO_COLOR: '1' } };
  return new Promise((resolve) => {
    execFile(process.execPath, args, options, (error, stdout) => resolve(`${stdout}\n${error?.message ?? 'exit 0'}`));
  });
}

test('five seeds find a limit that the caller checks instead of the reducer', { timeout }, async () => {
  const project = await create('planted');
  const check = "if (seats > freeSeats(state)) throw new Error('There are not enough free seats.');";
  replace(join(project, 'src/rules.ts'), check, '');
  // No caller asks for more seats than it sees, so only concurrent commands can exceed the limit.
  replace(
    join(project, 'src/rules.test.ts'),
    'join(String(id), 1 + random.below(3))',
    'join(String(id), Math.min(1 + random.below(3), freeSeats(state)))',
  );
  expect(await runSeeds(project, 5)).toMatch(/runChaos failed \(seed [1-5]\).*the invariant fails/s);
});

test('20 seeds raise no alarm on the unchanged template', { timeout }, async () => {
  const output = await runSeeds(await create('unchanged'), 20);
  expect(output).toMatch(/nemesis: seed 20\n.*Tests\s+20 passed.*exit 0$/s);
  expect(output).not.toContain('could not matter');
});
