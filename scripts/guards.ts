/** `npm run guards`: mutation testing for the guards of one area. See docs/internals/maintaining.md. */
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { Argument } from '@commander-js/extra-typings';
import type { Plugin } from 'vite';
import { startVitest } from 'vitest/node';
import config from '../vite.config.ts';
import { areas } from './guards/areas.ts';
import { conditionsOf, instrument } from './guards/conditions.ts';
import { clearKills, readKills } from './guards/kill-log.ts';
import { command, nonEmpty, usageError } from './shared/command-line.ts';

const names = Object.keys(areas);
const program = command(
  'npm run guards --',
  'Disables each condition of an area in turn, and lists those for which no test fails.',
)
  .addArgument(new Argument('<area>', 'the code to mutate').choices(names))
  .option('--tests <text>', "run the test files whose path contains this text, instead of the area's", nonEmpty)
  .option('--resume', 'skip the mutants that earlier runs have killed')
  .parse();
const [area] = program.processedArgs;
const options = program.opts();
const { sources, tests } = areas[area] ?? usageError(`name an area: ${names.join(', ')}`);
const mutants = sources.flatMap((path) => conditionsOf(path, readFileSync(path, 'utf8')));

const mutation: Plugin = {
  name: 'guards',
  enforce: 'pre',
  transform(text, id) {
    const path = relative('.', id);
    return sources.includes(path) ? instrument(path, text) : null;
  },
};

if (!options.resume) clearKills();
const { projects: _projects, ...testConfig } = config.test ?? {};
await startVitest(
  options.tests === undefined ? [...tests] : [options.tests],
  {
    ...testConfig,
    config: false,
    watch: false,
    include: ['test/**/*.test.ts'],
    runner: 'scripts/guards/guard-runner.ts',
    maxWorkers: 1,
    isolate: false,
    // The cache would return the sources as an earlier run has instrumented them, for another area.
    fsModuleCache: false,
    silent: true,
    reporters: ['dot'],
    // A test that a mutant has failed can leave rejected promises behind.
    onUnhandledError: () => false,
  },
  { plugins: [mutation], resolve: config.resolve ?? {} },
);

const killed = readKills();
const survivors = mutants.filter(({ id }) => !killed.has(id));
for (const { id } of survivors) console.log(id);
console.log(`${area}: ${mutants.length - survivors.length} of ${mutants.length} mutants killed`);
