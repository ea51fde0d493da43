/** `npm run quick`: checks types and lint, and runs the unit tests that are related to the changed files. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { relatedTests } from './quick/related-tests.ts';
import { command, nonEmpty, usageError } from './shared/command-line.ts';
import { runStep, type Step } from './steps.ts';

const description = `Checks the types and the lint rules of all code.
For each changed or new file, runs the unit tests that import it most directly, and those in its folder of test/.
Browser tests are left to npm test, and .long and .real tests to .ci/run, unless they have changed themselves.`;

const { since } = command('npm run quick --', description)
  .option('--since <commit>', 'the commit to compare the working tree with', nonEmpty, 'HEAD')
  .parse()
  .opts();

function gitPaths(action: string, ...args: readonly string[]): string[] {
  const { status, stdout, stderr, error } = spawnSync('git', [action, '-z', ...args], { encoding: 'utf8' });
  if (status !== 0) usageError(`git ${action} failed: ${error?.message ?? stderr.trim()}`);
  return stdout.split('\0').filter((path) => path !== '');
}

const added = gitPaths('ls-files', '--others', '--exclude-standard');
const changed = [...gitPaths('diff', '--name-only', '--end-of-options', since, '--'), ...added];
const paths = [...gitPaths('ls-files'), ...added].filter((path) => /\.tsx?$/.test(path) && existsSync(path));
const tests = relatedTests(changed, new Map(paths.map((path) => [path, readFileSync(path, 'utf8')])));

const lint: Step = {
  name: 'check lint',
  command: ['npm', 'run', '--silent', 'check:lint'],
  summary: () => 'types and lint',
};
const unitTests: Step = {
  name: 'related tests',
  command: ['npx', 'vitest', 'run', '--reporter=dot', ...tests],
  summary: () => `${tests.length} of the test files`,
};

const lines = await Promise.all((tests.length > 0 ? [lint, unitTests] : [lint]).map(runStep));
if (tests.length === 0) lines.push(`skipped: no unit test is related to the changes since ${since}`);
console.log(`\n${lines.join('\n')}`);
