/** Runs commands as the steps of `npm test` and `npm run soak`, and prints a one-line result for each. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { stripVTControlCharacters } from 'node:util';

/** Where steps write their output and their reports. */
export const results = 'test-results';

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether the step runs at low CPU priority. */
  readonly isPatient?: boolean;
  /** One line about the finished step. */
  readonly summary: () => string;
  /** The names of the tests that failed, with the reasons, from the report of the finished step. */
  readonly failures?: () => readonly string[];
}

export const readReport = (file: string): unknown => JSON.parse(readFileSync(`${results}/${file}`, 'utf8'));

function summarize(step: Step): string {
  try {
    return step.summary();
  } catch {
    return 'ended without a report';
  }
}

/** One line for each test that failed, since the output of a long run is rarely kept whole. */
function listFailures({ failures }: Step): string {
  try {
    return (failures?.() ?? [])
      .map((failure) => `\n          ${stripVTControlCharacters(failure).slice(0, 400)}`)
      .join('');
  } catch {
    return ''; // The summary says that there is no report.
  }
}

/** Runs a step, and then prints what it has written. If it fails, so does this process. */
export async function runStep(step: Step): Promise<string> {
  mkdirSync(results, { recursive: true });
  const output = `${results}/${step.name.replaceAll(' ', '-')}.log`;
  const [command = '', ...args] = step.command;
  const start = performance.now();
  const file = openSync(output, 'w');
  const child = spawn(command, args, { stdio: ['ignore', file, file], env: { ...process.env, ...step.environment } });
  if (step.isPatient === true && child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  const [code] = (await once(child, 'close')) as [number | null];
  closeSync(file);
  const seconds = ((performance.now() - start) / 1000).toFixed(0);
  console.log(`\n── ${step.name}\n\n${readFileSync(output, 'utf8')}`);
  if (code !== 0) process.exitCode = 1;
  return `${code === 0 ? 'ok    ' : 'FAILED'}  ${step.name}: ${summarize(step)} (${seconds} s)${listFailures(step)}`;
}
