/**
 * Places the recorded calls in the replayed log: each command at an entry with its content, user and outcome, and each
 * read at a position with its state. A call that ended before another began must not be placed after it.
 *
 * The log fixes the order of the commands, so one pass decides this without backtracking. Placing a call as early as
 * possible only makes more calls eligible. Calls that fit the same entry are interchangeable, so the one that ended
 * first takes it, and one with an unknown outcome, which holds back no other call, comes last.
 */
import { differenceOf } from '../../../src/machine/data/plain-difference.ts';
import type { CallOutcome, LoggedCommand, MachineCall } from './machine-history.ts';
import type { Expected, Step } from './replay.ts';

export type AnyCall = MachineCall<unknown, unknown, unknown>;

export interface Placement {
  /** The position in `steps` of each call that was placed. */
  readonly places: ReadonlyMap<AnyCall, number>;
  /** The call that ended first among those that have an answer but no place. */
  readonly misfit: AnyCall | undefined;
  /** The commands that no call accounts for, apart from scheduled ones. */
  readonly unclaimed: readonly LoggedCommand<unknown, unknown>[];
}

export function hasAnswer({ kind, outcome }: AnyCall): boolean {
  return outcome.kind === 'done' || (outcome.kind === 'rejected' && kind === 'propose');
}

/** Returns whether `call` proposed this command, as this user. */
export function isProposalOf(call: AnyCall, { command, author }: LoggedCommand<unknown, unknown>): boolean {
  return call.kind === 'propose' && call.user === (author?.id ?? null) && differenceOf(call.command, command) === null;
}

export function isExpected(outcome: CallOutcome<unknown>, expected: Expected): boolean {
  if (expected.kind === 'done') return outcome.kind === 'done' && differenceOf(outcome.value, expected.value) === null;
  return outcome.kind === 'rejected' && outcome.code === expected.code && outcome.message.includes(expected.text);
}

export function hasRead({ kind, outcome }: AnyCall, { state }: Step): boolean {
  return kind === 'read' && outcome.kind === 'done' && differenceOf(outcome.value, state) === null;
}

export function placeCalls(calls: readonly AnyCall[], steps: readonly Step[]): Placement {
  /** The calls with an answer that have no place yet, in the order in which they ended. */
  const waiting = calls.filter(hasAnswer).sort((one, other) => one.returned - other.returned);
  const unknown = calls.filter(({ outcome }) => outcome.kind === 'unknown');
  const places = new Map<AnyCall, number>();
  const unclaimed: LoggedCommand<unknown, unknown>[] = [];

  /** Places the first eligible call of `among` that fits, and returns whether there was one. */
  const place = (among: AnyCall[], position: number, fits: (call: AnyCall) => boolean): boolean => {
    const deadline = waiting[0]?.returned ?? Infinity;
    const call = among.find((one) => one.invoked <= deadline && fits(one));
    if (call === undefined) return false;
    among.splice(among.indexOf(call), 1);
    places.set(call, position);
    return true;
  };

  for (const [position, step] of steps.entries()) {
    if (step.applied !== null && step.applied.logged.isDue !== true) {
      const { logged, expected } = step.applied;
      const isClaimed =
        place(waiting, position, (call) => isProposalOf(call, logged) && isExpected(call.outcome, expected)) ||
        place(unknown, position, (call) => isProposalOf(call, logged));
      if (!isClaimed) unclaimed.push(logged);
    }
    while (place(waiting, position, (call) => hasRead(call, step)));
  }
  return { places, misfit: waiting[0], unclaimed };
}
