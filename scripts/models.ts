/** `npm run models`: checks the Promela models in `test/models` with Spin. See docs/internals/model-checking.md. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { command, nonEmpty, usageError } from './shared/command-line.ts';

/** The parameters of a run, in the order in which the model reads them. */
type Bounds = Readonly<Record<string, number>>;

/** The bounds of each model, with the cheapest first. `voters` is a bit mask. */
const models: Readonly<Record<string, readonly Bounds[]>> = {
  'two-voters': [
    { members: 2, voters: 0b1, entries: 3, terms: 3 },
    { members: 3, voters: 0b111, entries: 2, terms: 2 },
    { members: 3, voters: 0b11, entries: 2, terms: 2 },
    { members: 2, voters: 0b11, entries: 3, terms: 3 },
    { members: 3, voters: 0b1, entries: 3, terms: 2 },
    { members: 3, voters: 0b11, entries: 2, terms: 3 },
    { members: 3, voters: 0b11, entries: 3, terms: 2 },
  ],
  'commit-offers': [
    { entries: 2, terms: 2, read: 1 },
    { entries: 2, terms: 4, read: 0 },
    { entries: 2, terms: 3, read: 1 },
    { entries: 3, terms: 3, read: 0 },
  ],
  recovery: [{ entries: 3 }],
};

function compile(file: string, cwd: string): void {
  execFileSync('spin', ['-a', file], { cwd, stdio: 'inherit' });
  execFileSync('cc', ['-O2', '-w', '-DSAFETY', '-DNOREDUCE', '-o', 'pan', 'pan.c'], { cwd, stdio: 'inherit' });
}

/**
 * Runs the compiled verifier, and returns the assertion that fails, if any.
 * @throws Error if the search ends for another reason before it is complete
 */
function search(cwd: string, disabled: number, bounds: Bounds): { violation: string | undefined; states: number } {
  const env = { PARAMETERS: [disabled, ...Object.values(bounds)].join(' ') };
  const output = execFileSync('./pan', ['-E', '-n', '-m1000000', '-w24'], { cwd, env, encoding: 'utf8' });
  const violation = /^pan:1: assertion violated +([^- ].*)/m.exec(output)?.[1];
  const isComplete = output.includes('errors: 0') && !/too small|not completed|out of memory/.test(output);
  if (violation === undefined && !isComplete) throw new Error(`the search is incomplete:\n${output}`);
  return { violation, states: Number(/(\S+) states, stored/.exec(output)?.[1]) };
}

function report(isOk: boolean, text: string): void {
  console.log(`${isOk ? 'ok    ' : 'FAILED'}  ${text}`);
  if (!isOk) process.exitCode = 1;
}

function check(name: string, allBounds: readonly Bounds[], folder: string): void {
  const file = resolve(`test/models/${name}.pml`);
  compile(file, folder);
  for (const bounds of allBounds) {
    const { violation, states } = search(folder, 0, bounds);
    report(violation === undefined, `${name} ${JSON.stringify(bounds)}: ${violation ?? `${states} states`}`);
  }
  for (const [, rule = '', number] of readFileSync(file, 'utf8').matchAll(/^#define ([A-Z]\d+_\w+) (\d+)$/gm)) {
    let violation: string | undefined;
    for (const bounds of allBounds) violation ??= search(folder, Number(number), bounds).violation;
    report(
      violation !== undefined,
      `${name} without ${rule}: ${violation ? `violates ${violation}` : 'no counterexample'}`,
    );
  }
}

const description = `Checks each model exhaustively within its bounds. Then disables one rule at a time, and expects a counterexample.
Needs Spin and a C compiler: the Debian packages spin and gcc.`;

const { only = '' } = command('npm run models --', description)
  .option('--only <text>', 'only the models whose name contains this text', nonEmpty)
  .parse()
  .opts();
const chosen = Object.entries(models).filter(([name]) => name.includes(only));
if (chosen.length === 0) usageError(`no model has "${only}" in its name`);

const folder = mkdtempSync(join(tmpdir(), 'flotilla-models-'));
try {
  for (const [name, allBounds] of chosen) check(name, allBounds, folder);
} finally {
  rmSync(folder, { recursive: true });
}
