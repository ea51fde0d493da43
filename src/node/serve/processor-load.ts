/**
 * How busy the process is, for the figures of `flotilla serve`, and what its log says when the groups need more than
 * one core: Node runs them all on one.
 */
import { performance } from 'node:perf_hooks';

/** Of the time. */
const busyFrom = 0.95;
/** After a restart all visitors come at once, and that ends by itself. */
const overloadMs = 60_000;

const advice =
  'the CPU is saturated, so groups load late and commands wait: use a faster processor, or spread the groups over ' +
  'several servers';

export class ProcessorLoad {
  /** For which part of the time between the last two looks the process was busy: from 0 to 1. */
  share = 0;
  readonly #measure: () => number;
  #calmAt: number | null = null;

  /** @param measure returns the share since the last call */
  constructor(measure: () => number = measureLoop()) {
    this.#measure = measure;
  }

  /**
   * To be called once a second.
   * @param now in milliseconds
   * @returns what a person must do, in words; null when all is well
   */
  look(now: number): string | null {
    this.share = this.#measure();
    if (this.share < busyFrom || this.#calmAt === null) this.#calmAt = now;
    return now - this.#calmAt >= overloadMs ? advice : null;
  }
}

/** Counts the time that the event loop does not wait: also when other processes have the processor. */
function measureLoop(): () => number {
  let before = performance.eventLoopUtilization();
  return () => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    return utilization;
  };
}
