/**
 * Shrinks the commands that break an invariant, by delta debugging. It replays only the reducer, and each command keeps
 * the context that it had in the log.
 */
import { realNow } from '../real-timers.ts';
import type { LoggedCommand } from './machine-history.ts';
import { applyLogged, isScheduled, type Reducer } from './replay.ts';

export type AnyLogged = LoggedCommand<unknown, unknown>;

/** Commands that the reducer accepts in turn. Only the state after the last one breaks the invariant. */
export interface Counterexample {
  readonly start: unknown;
  readonly commands: readonly AnyLogged[];
}

export interface Shrunk extends Counterexample {
  /** False if the time ran out while further commands might have been removed. */
  readonly isComplete: boolean;
}

/** How long shrinking may take, in milliseconds. It blocks the test's process. */
export const shrinkingMs = 3000;

/** Returns the fewest commands found that still break the invariant, or null if a replay of all of them does not. */
export function shrink(reducer: Reducer, found: Counterexample, holds: (state: unknown) => boolean): Shrunk | null {
  const deadline = realNow() + shrinkingMs;
  const isLate = (): boolean => realNow() > deadline;
  let best = found;

  /** Replays a candidate, and makes it the best one if it breaks the invariant. */
  const adopt = ({ start, commands }: Counterexample): boolean => {
    // This also stops at an invariant that remembers earlier states, and so fails whenever a replay starts again.
    if (isLate() || !holds(start)) return false;
    const accepted: AnyLogged[] = [];
    let state = start;
    for (const logged of commands) {
      if (isLate()) return false;
      // Without the commands before it, a scheduled command may not be due, and any command may be rejected.
      if (logged.isDue === true && !isScheduled(reducer, state, logged)) continue;
      const applied = applyLogged(reducer, state, logged, new Set());
      if (applied.expected.kind === 'rejected') continue;
      ({ state } = applied);
      accepted.push(logged);
      if (holds(state)) continue;
      best = { start, commands: accepted };
      return true;
    }
    return false;
  };
  const adoptWithout = (isRemoved: (position: number) => boolean): boolean =>
    adopt({ start: best.start, commands: best.commands.filter((_, position) => !isRemoved(position)) });

  const removeRuns = (): void => {
    for (let length = best.commands.length >> 1; length >= 1; length >>= 1) {
      let from = 0;
      while (from < best.commands.length && !isLate()) {
        const first = from;
        if (!adoptWithout((position) => position >= first && position < first + length)) from += length;
      }
    }
  };
  /** Two commands that cancel each other, such as a deposit and its withdrawal, can only be removed together. */
  const removePair = (): boolean => {
    for (let one = 0; one < best.commands.length && !isLate(); one++) {
      for (let other = one + 1; other < best.commands.length && !isLate(); other++) {
        if (adoptWithout((position) => position === one || position === other)) return true;
      }
    }
    return false;
  };
  /** A test that starts from the initial state is shorter, and stays valid when the state gains a field. */
  const startFromInitial = (): boolean =>
    best.start !== reducer.initial && adopt({ start: reducer.initial, commands: best.commands });

  if (!adopt(found) && !isLate()) return null;
  let before: Counterexample;
  do {
    before = best;
    removeRuns();
  } while (best !== before || removePair() || startFromInitial());
  return { ...best, isComplete: !isLate() };
}
