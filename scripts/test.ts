/**
 * `npm test`: runs all tests except the long ones, and prints a summary. The browser tests and the unit tests each need
 * every core, so they run one after the other. The simulation uses the CPU time that they leave.
 */
import { rmSync } from 'node:fs';
import { commandLine } from './shared/command-line.ts';
import { hasPostgres } from './shared/postgres.ts';
import { readReport, results, runStep, type Step } from './steps.ts';

const help = `Usage: npm test

Runs these tests:

  browser tests   npm run e2e       the library and the demo in real tabs
  unit tests      npm run unit
  simulation      npm run simulate  10 groups in virtual time, with faults

The last lines say how each step went, and how long it took. The whole output of each is in ${results}.
Before a change is merged, .ci/run also runs npm run check, more groups, all cases of the random unit tests (CASES=all),
and the long tests: npm run unit -- --project long, npm run e2e -- --project long bare, and npm run e2e -- --project alone.
Longer runs with new random numbers: npm run soak.`;

commandLine(help, {});

interface VitestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly testResults: readonly {
    readonly name: string;
    /** Says why the file could not be loaded. */
    readonly message: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

interface PlaywrightSuite {
  readonly suites?: readonly PlaywrightSuite[];
  readonly specs: readonly {
    readonly ok: boolean;
    readonly file: string;
    readonly line: number;
    readonly title: string;
    readonly tests: readonly { readonly results: readonly { readonly error?: { readonly message?: string } }[] }[];
  }[];
}

interface PlaywrightReport {
  readonly suites: readonly PlaywrightSuite[];
  readonly stats: {
    readonly expected: number;
    readonly unexpected: number;
    readonly flaky: number;
    readonly skipped: number;
  };
}

interface SimulationReport {
  readonly seeds: number;
  readonly steps: number;
  readonly operationsChecked: number;
  readonly violations: readonly unknown[];
  readonly vacuous: readonly unknown[];
}

const onOneLine = (text = ''): string => text.replaceAll(/\s+/g, ' ');

function failedBrowserTests({ specs, suites = [] }: PlaywrightSuite): string[] {
  const failed = specs.filter(({ ok }) => !ok);
  const own = failed.map(({ file, line, title, tests }) => {
    const results = tests.flatMap((test) => test.results);
    const error = results.find((result) => result.error !== undefined)?.error;
    return `${file}:${line} ${title}: ${onOneLine(error?.message)}`;
  });
  return [...own, ...suites.flatMap(failedBrowserTests)];
}

function failedUnitTests({ testResults }: VitestReport): string[] {
  return testResults.flatMap(({ name, message, assertionResults }) => {
    const failed = assertionResults.filter(({ status }) => status === 'failed');
    const ofTests = failed.map((test) => `${test.fullName}: ${onOneLine(test.failureMessages[0])}`);
    return message === '' ? ofTests : [`${name}: ${onOneLine(message)}`, ...ofTests];
  });
}

const browserTests: Step = {
  name: 'browser tests',
  command: ['npm', 'run', '--silent', 'e2e', '--', '--project', 'usual'],
  summary: () => {
    const { expected, unexpected, flaky, skipped } = (readReport('e2e.json') as PlaywrightReport).stats;
    return `${expected} passed, ${unexpected} failed, ${flaky} flaky, ${skipped} skipped`;
  },
  failures: () => (readReport('e2e.json') as PlaywrightReport).suites.flatMap(failedBrowserTests),
};

const unitTests: Step = {
  name: 'unit tests',
  command: [
    'npx',
    'vitest',
    'run',
    '--project',
    'unit',
    '--project',
    'page',
    '--reporter=dot',
    '--reporter=json',
    `--outputFile.json=${results}/unit.json`,
  ],
  summary: () => {
    const { numPassedTests, numFailedTests, numPendingTests } = readReport('unit.json') as VitestReport;
    return `${numPassedTests} passed, ${numFailedTests} failed, ${numPendingTests} skipped`;
  },
  failures: () => failedUnitTests(readReport('unit.json') as VitestReport),
};

const simulation: Step = {
  name: 'simulation',
  isPatient: true,
  command: 'npm run --silent simulate -- --seeds 10 --from 1 --workers 1 --out'
    .split(' ')
    .concat(`${results}/simulation.json`),
  summary: () => {
    const report = readReport('simulation.json') as SimulationReport;
    const wrong = `${report.violations.length} violations, ${report.vacuous.length} vacuous`;
    return `${report.seeds} seeds, ${report.steps} events, ${report.operationsChecked} operations checked, ${wrong}`;
  },
};

rmSync(results, { recursive: true, force: true });
const simulating = runStep(simulation);
const lines = [await runStep(browserTests), await runStep(unitTests), await simulating];
if (!hasPostgres) lines.push('skipped: the tests on PostgreSQL, which is not installed (apt-get install postgresql)');
console.log(`\n${lines.join('\n')}`);
