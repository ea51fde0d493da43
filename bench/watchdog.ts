/**
 * Ends a benchmark that cannot proceed, with the cause and status 1, and cleans up after one that can. A benchmark
 * names each of its waits with `step`, `wait` or `until`. It fails if one lasts too long, if it throws, if a child
 * process crashes, if nothing is left that could end its wait, or if it has no valid figure.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { type Figure, progress } from '../scripts/shared/figures.ts';
import { ChildProcesses } from './child-processes.ts';
import type { Report } from './measure.ts';

/** The time for a part to describe itself, or to close after a failure. A frozen page never responds. */
const lastWordsMs = 10_000;
/** The time in which the code that has started a crashed process can throw a more specific error. */
const crashGraceMs = 1000;

interface Run {
  readonly name: string;
  /** How much longer than planned a step may take. */
  readonly timeoutMs: number;
  readonly children: ChildProcesses;
  phase: 'measuring' | 'closing' | 'failing';
  awaited: string;
  stallTimer?: NodeJS.Timeout;
  crash?: string;
}

let run: Run | null = null;
const closers: (() => unknown)[] = [];
const describers = new Set<() => Promise<string> | string>();

/**
 * Names what the benchmark waits for from now on, and restarts the timeout.
 * @param awaited completes "waiting for"
 * @param extraMs is added to the timeout, for a step that is known to be long
 */
export function step(awaited: string, extraMs = 0): void {
  if (run === null || run.phase === 'failing') return;
  progress(`${run.name}: waiting for ${awaited}`);
  const limitMs = run.timeoutMs + extraMs;
  run.awaited = awaited;
  clearTimeout(run.stallTimer);
  run.stallTimer = setTimeout(() => void fail(`No progress in ${Math.round(limitMs / 1000)} s.`), limitMs).unref();
}

/** A step that only lets time pass. */
export function wait(awaited: string, ms: number): Promise<void> {
  step(awaited, ms);
  return sleep(ms);
}

/** A step that polls a condition. */
export async function until(awaited: string, holds: () => Promise<boolean> | boolean, everyMs = 50): Promise<void> {
  step(awaited);
  while (!(await holds())) await sleep(everyMs);
}

/** Calls `close` when the benchmark ends or fails, in reverse order of registration. */
export function atEnd(close: () => unknown): void {
  closers.push(close);
}

/** Creates a folder that is deleted when the benchmark ends or fails. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-bench-'));
  atEnd(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  return folder;
}

/**
 * Adds the state of a part, such as a page, to the message of a failure.
 * @returns a function that removes it again
 */
export function describeOnFailure(describe: () => Promise<string> | string): () => void {
  describers.add(describe);
  return () => void describers.delete(describe);
}

/** Resolves with the result of `act`, or with the reason why there is none. */
function attempt(act: () => unknown): Promise<unknown> {
  const result = Promise.resolve().then(act).catch(String);
  return Promise.race([result, sleep(lastWordsMs, 'A part of the benchmark does not respond.')]);
}

/** Prints the cause and the state of all parts, ends all child processes, and exits. Only the first call counts. */
export async function fail(cause: unknown): Promise<void> {
  if (run === null || run.phase === 'failing') return;
  run.phase = 'failing';
  const { name, awaited, children, crash } = run;
  progress('');
  console.error(`${name} failed while waiting for ${awaited}.`);
  console.error(typeof cause === 'string' ? cause : inspect(cause));
  if (crash !== undefined && crash !== cause) console.error(crash);
  for (const description of await Promise.all([...describers].map(attempt))) console.error(description);
  await attempt(() => children.end());
  for (let close = closers.pop(); close; close = closers.pop()) await attempt(close);
  // The benchmark's code has kept running, and may have started more.
  await attempt(() => children.end());
  process.exit(1);
}

/** Cleans up what needs no waiting. Some libraries call `process.exit` on a signal, before `fail` has finished. */
function exiting(): void {
  if (run?.phase !== 'failing') console.error(`${run?.name} has exited while waiting for ${run?.awaited}.`);
  process.exitCode = 1;
  void run?.children.end();
  for (const close of closers.toReversed()) void close();
}

const processFailures = {
  exit: exiting,
  uncaughtException: (error: unknown) => void fail(error),
  beforeExit: () => void fail('Nothing is left that could end this wait: the event loop is empty.'),
  SIGINT: () => void fail('It received SIGINT.'),
  SIGTERM: () => void fail('It received SIGTERM.'),
  SIGHUP: () => void fail('It received SIGHUP.'),
};

function childCrashed(description: string): void {
  if (run?.phase !== 'measuring') return;
  run.crash ??= description;
  setTimeout(() => void fail(description), crashGraceMs);
}

export interface WatchOptions extends Pick<Run, 'name' | 'timeoutMs'> {
  readonly print: Report;
}

/** Runs a benchmark, and resolves when it has cleaned up. If it fails, the process exits instead. */
export async function watch(
  { name, timeoutMs, print }: WatchOptions,
  measure: (report: Report) => Promise<void> | void,
): Promise<void> {
  const current: Run = { name, timeoutMs, children: new ChildProcesses(childCrashed), phase: 'measuring', awaited: '' };
  run = current;
  for (const [event, listener] of Object.entries(processFailures)) process.on(event, listener);
  let figures = 0;
  const report = (figure: Figure): void => {
    // A figure from after a failure would describe the failure.
    if (current.phase === 'failing' || current.crash !== undefined) throw new Error(`${figure.name} is not valid`);
    const { value, floor = 0 } = figure;
    if (!Number.isFinite(value) || !Number.isFinite(floor)) throw new Error(`Not a number: ${inspect(figure)}`);
    figures++;
    progress('');
    print(figure);
    step(`the figure after ${figure.name}`);
  };
  try {
    step('its setup');
    await measure(report);
    if (figures === 0) throw new Error('It has ended without a figure.');
    await cleanUp(current);
  } catch (error) {
    await fail(error);
  }
  // `fail` exits when it has cleaned up.
  if (current.phase === 'failing') await new Promise(() => undefined);
  clearTimeout(current.stallTimer);
  current.children.stopWatching();
  for (const [event, listener] of Object.entries(processFailures)) process.off(event, listener);
  progress('');
  run = null;
}

async function cleanUp(current: Run): Promise<void> {
  if (current.crash !== undefined) await fail(current.crash);
  if (current.phase === 'failing') return;
  current.phase = 'closing';
  step('its browsers and servers to close');
  describers.clear();
  for (let close = closers.pop(); close; close = closers.pop()) await close();
  await current.children.end();
}
