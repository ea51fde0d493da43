/** The scheduled commands of the simulated application: most writes start a timer, which a due command ends. */
import type { ApplyContext } from '../../src/machine/machine.ts';
import type { Report } from './report.ts';

export interface Timer {
  /** Of the write that has started it. */
  readonly id: number;
  readonly delayMs: number;
  /** In group time. */
  readonly at: number;
  /** On the leader's wall clock. */
  readonly startedAt: number;
  /** The wall-clock time of its due command, and the number of writes before that; null while it runs. */
  readonly fired: { readonly at: number; readonly writes: number } | null;
}

/** Long enough for a namespace to close in between. */
export const longestDelayMs = 25_000;
const delaysMs = [longestDelayMs, 2000, null, 15_000, 0, 7000, 300];

export function startTimer(timers: readonly Timer[], id: number, { time, wallTime }: ApplyContext): readonly Timer[] {
  const delayMs = delaysMs[id % delaysMs.length] ?? null;
  if (delayMs === null) return timers;
  const timer = { id, delayMs, at: time + delayMs, startedAt: wallTime, fired: null };
  return [...timers, timer].sort((one, other) => one.at - other.at);
}

export const nextTimer = (timers: readonly Timer[] = []): Timer | undefined =>
  timers.find(({ fired }) => fired === null);

/** Checks in every replica that a timer fires only once in its history, and not before its group time (C10). */
export function fireTimer(
  timers: readonly Timer[],
  { id, writes }: { readonly id: number; readonly writes: number },
  { time, wallTime }: ApplyContext,
  report: Report,
): readonly Timer[] {
  const timer = timers.find((each) => each.id === id);
  if (timer?.fired !== null) report.fail('durability', `timer ${id} fires although it does not run`);
  else if (time < timer.at) report.fail('durability', `timer ${id} fires ${timer.at - time} ms before its group time`);
  return timers.map((each) => (each === timer ? { ...each, fired: { at: wallTime, writes } } : each));
}
