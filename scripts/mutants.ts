/** `npm run mutants`: runs the mutant tests, and replaces their stale seeds. See `test/pinned-seeds.ts`. */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { command, nonEmpty, usageError } from './shared/command-line.ts';

const description = `Runs each mutant at its pinned seed. If that seed is missing or does not detect the mutant, searches for one that does.
Writes it to the .seeds.json file beside the test. Fails when a mutant survives the search.`;

const { only = '' } = command('npm run mutants --', description)
  .option('--only <text>', 'only the test files whose path contains this text, such as simulate-server', nonEmpty)
  .parse()
  .opts();

const files = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.seeds.json'))
  .map((name) => `test/${name.replace(/\.seeds\.json$/, '.test.ts')}`)
  .filter((file) => file.includes(only));
if (files.length === 0) usageError(`no test file with pinned seeds has "${only}" in its path`);

const vitest = ['node_modules/vitest/vitest.mjs', 'run', ...files, '--tagsFilter', 'mutant'];
const env = { ...process.env, MUTANT_SEEDS: 'refresh' };
const { status } = spawnSync(process.execPath, vitest, { stdio: 'inherit', env });
process.exit(status ?? 1);
