/** Runs the steps of `npm run check`, `quick` and `soak`, and prints a one-line result for each. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';

/** Where steps write their output. */
const results = 'test-results';

export interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** One line about the finished step. */
  readonly summary: () => string;
}

function summarize(step: Step): string {
  try {
    return step.summary();
  } catch {
    return 'ended without a report';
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
  const [code] = (await once(child, 'close')) as [number | null];
  closeSync(file);
  const seconds = ((performance.now() - start) / 1000).toFixed(0);
  console.log(`\n── ${step.name}\n\n${readFileSync(output, 'utf8')}`);
  if (code !== 0) process.exitCode = 1;
  return `${code === 0 ? 'ok    ' : 'FAILED'}  ${step.name}: ${summarize(step)} (${seconds} s)`;
}
