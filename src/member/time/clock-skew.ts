/** Compares this member's wall clock with the clocks in its peers' reports, for `MemberStatus.clockOffsetMs`. */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';

/** Clock skew up to this many milliseconds is not reported. */
const maxClockOffsetMs = 60_000;

/**
 * A shift of the wall clock against the monotonic clock by this many milliseconds means a clock change or system sleep.
 */
const clockStepMs = 1000;

/** A comparison of this member's wall clock with another's. */
interface ClockComparison {
  /** Milliseconds by which this member's clock is ahead. */
  readonly offsetMs: number;
  /**
   * Our wall clock minus our monotonic clock when the comparison was made. If that changes, the comparison is stale.
   */
  readonly ownBase: number;
}

export class ClockSkew {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly #comparisons: Map<NodeId, ClockComparison> = new Map();
  /** The value of `#base` at the last update; null before the first. */
  #lastBase: number | null = null;
  /** How far our wall clock is ahead of the peers' median, in milliseconds; null unless the skew exceeds one minute. */
  offsetMs: number | null = null;

  constructor(clock: Pick<Clock, 'now' | 'wallTime'>) {
    this.#clock = clock;
  }

  get #base(): number {
    return this.#clock.wallTime() - this.#clock.now();
  }

  /** Records the wall-clock time in a report that has just arrived. */
  compare(peer: NodeId, wallTime: number): void {
    this.#comparisons.set(peer, { offsetMs: this.#clock.wallTime() - wallTime, ownBase: this.#base });
  }

  /** Updates `offsetMs` from the connected peers. Returns whether our wall clock has jumped since the last update. */
  update(connected: ReadonlyMap<NodeId, unknown>): boolean {
    const base = this.#base;
    const hasJumped = Math.abs(base - (this.#lastBase ?? base)) >= clockStepMs;
    this.#lastBase = base;
    const offsets = [...this.#comparisons]
      .filter(([id, { ownBase }]) => connected.has(id) && Math.abs(ownBase - base) < clockStepMs)
      .map(([, { offsetMs }]) => offsetMs);
    const offset = Math.round(medianNearZero(offsets));
    this.offsetMs = Math.abs(offset) > maxClockOffsetMs ? offset : null;
    return hasJumped;
  }
}

/**
 * Returns the median. Of two middle values it picks the one nearer to 0, so that one peer's wrong clock does not make a
 * correct clock appear skewed.
 */
function medianNearZero(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const low = sorted[Math.ceil(sorted.length / 2) - 1] ?? 0;
  const high = sorted[Math.floor(sorted.length / 2)] ?? 0;
  return Math.abs(low) < Math.abs(high) ? low : high;
}
