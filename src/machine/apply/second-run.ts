/**
 * Runs a previewed command a second time, with the sorting algorithm of another engine, and compares the two runs.
 * `OptimisticPreview.applyTwice` calls it. It compares only what correct rules always repeat.
 */
import { differenceOf } from '../data/plain-difference.ts';
import { isEqual } from '../data/plain-equality.ts';
import { isPinFailure } from '../environment/local-failures.ts';
import { foreignStyle, withOtherSort } from '../environment/other-sort.ts';
import type { MachineInstance } from '../machine.ts';
import { type GuessedCommand, type GuessedRun, runGuessed } from './guessed-run.ts';

interface FirstRun {
  readonly outcome: GuessedRun['outcome'];
  /** See `MachineInstance.plainState`. */
  readonly state: unknown;
}

/**
 * Returns what differs between the runs. Returns null if nothing does, or if this member cannot complete one of them.
 * @param twin a fork from before the first run
 */
export function differenceOfSecondRun(
  first: FirstRun,
  twin: MachineInstance<unknown, unknown>,
  command: GuessedCommand,
): string | null {
  const one = first.outcome;
  const other = one && runWithOtherSort(twin, command);
  if (one === null || other === null) return null;
  // A rejection has no effect, whatever its message.
  if (one.kind === 'rejected' || other.kind === 'rejected')
    return one.kind === other.kind ? null : 'whether it is rejected';
  return differenceIn('state', first.state, twin.plainState?.()) ?? differenceIn('result', one.result, other.result);
}

function runWithOtherSort(twin: MachineInstance<unknown, unknown>, command: GuessedCommand): GuessedRun['outcome'] {
  const style = foreignStyle();
  try {
    return withOtherSort(
      () => style,
      () => runGuessed(twin, command).outcome,
    );
  } catch (cause) {
    // A page may freeze `Array.prototype`, which the rules themselves never replace.
    if (isPinFailure(cause)) return runGuessed(twin, command).outcome;
    throw cause;
  }
}

function differenceIn(name: string, one: unknown, other: unknown): string | null {
  if (isEqual(one, other)) return null;
  return differenceOf(one, other, name) ?? `the order of the keys of an object in the ${name}`;
}
