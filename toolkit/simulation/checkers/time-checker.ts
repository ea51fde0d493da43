/**
 * Checks S20: the time that machines see is the same on every member, never decreases, and advances between two
 * commands by no more than the real elapsed time, regardless of wall clocks (C6). Monotonic clocks are trusted within
 * the bounds of their simulated faults.
 */
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Entry, Index, NodeId } from '../../../src/core/types.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import type { Fail } from './violation.ts';

/** The maximum rate of a monotonic clock relative to real time (fault `clock-skew`). */
const maxRate = 1.1;
/** The coarsest clock resolution, in milliseconds (fault `clock-coarse`). Each command may gain one such step. */
const maxStepMs = 50;

/** A point in virtual time, in milliseconds. */
interface Moment {
  readonly at: number;
  /** The total time, in milliseconds, that individual processes had skipped by then without virtual time advancing. */
  readonly skipped: number;
}

type Times = Pick<ApplyContext, 'index' | 'time' | 'wallTime'>;

export class TimeChecker {
  readonly #fail: Fail;
  readonly #now: () => number;
  #skipped = 0;
  /** When a leader accepted each command, keyed by `index term`. */
  readonly #taken: Map<string, Moment> = new Map();
  /** For each log index, the times seen by the first member that applied the command. */
  readonly #times: Times[] = [];
  #last: (Times & Moment) | null = null;

  constructor(fail: Fail, now: () => number) {
    this.#fail = fail;
    this.#now = now;
  }

  /** Records that one process has skipped ahead by `milliseconds`, which is not simulated for the other processes. */
  skips(milliseconds: number): void {
    this.#skipped += milliseconds;
  }

  traced(event: TraceEvent): void {
    if (event.name === 'Replicate' && event.entry.kind === 'command') this.accepted(event.entry);
  }

  accepted({ index, term }: Pick<Entry, 'index' | 'term'>): void {
    this.#taken.set(`${index} ${term}`, { at: this.#now(), skipped: this.#skipped });
  }

  /** Checks the times that a member's machine sees when it applies a command. */
  applied(id: NodeId, { index, term, time, wallTime }: Omit<ApplyContext, 'random'>): void {
    const known = this.#times[index];
    if (known !== undefined) {
      if (known.time === time && known.wallTime === wallTime) return;
      this.#fail('S20', `${id} gets another time for ${index} than the first member that applied it`);
    }
    const times = { index, time, wallTime };
    this.#times[index] = times;
    const taken = this.#taken.get(`${index} ${term}`);
    if (taken === undefined) {
      this.#fail('S20', `${id} applies ${index}, which no leader of term ${term} has accepted`);
      return;
    }
    if (this.#last !== null) this.#checkProgress(this.#last, { ...times, ...taken });
    this.#last = { ...times, ...taken };
    this.#forgetTo(index);
  }

  #checkProgress(before: Times & Moment, after: Times & Moment): void {
    const shown = after.time - before.time;
    if (shown < 0) this.#fail('S20', `time goes back by ${-shown} ms at ${after.index}`);
    const passed = maxRate * (after.at - before.at) + after.skipped - before.skipped;
    const allowed = passed + maxStepMs * (after.index - before.index);
    if (shown > allowed) {
      const since = `between the commands ${before.index} and ${after.index}`;
      this.#fail('S20', `time advances by ${shown} ms ${since}, but ${Math.round(passed)} ms have passed`);
    }
  }

  /** Deletes acceptance records up to `index`. Keys are in index order, except where a later leader reused an index. */
  #forgetTo(index: Index): void {
    for (const key of this.#taken.keys()) {
      if (Number.parseInt(key, 10) > index) return;
      this.#taken.delete(key);
    }
  }
}
