/**
 * The bandwidth limit of `Cluster.throttle` in one direction of a link, for `FaultyLink` and `MemoryLink`. Without a
 * limit, frames pass synchronously, so that the timing of an unlimited link does not change.
 */
import type { Clock } from '../../src/clock.ts';
import type { Lane } from '../../src/transport/link.ts';
import { Bandwidth } from '../world/bandwidth.ts';

/** Fragments are this short at any rate, so a control frame or a new limit never waits longer. */
const fragmentMs = 50;

export class Throttle {
  readonly #bytesPerSecond: () => number;
  readonly #bandwidth: Bandwidth;
  #queuedFrames = 0;

  /** @param bytesPerSecond returns the current limit, or Infinity */
  constructor(clock: Pick<Clock, 'after'>, bytesPerSecond: () => number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#bandwidth = new Bandwidth({
      queue: clock,
      bytesPerSecond,
      roundTripMs: () => 0,
      get fragmentBytes() {
        return Math.ceil((bytesPerSecond() * fragmentMs) / 1000);
      },
    });
  }

  queuedBytes(lane: Lane): number {
    return this.#bandwidth.queuedBytes[lane];
  }

  /**
   * Queues a frame. Frames keep their order within a lane, and the control lane has priority.
   * @param passed called when the whole frame has passed
   * @param fragmentPassed called with the size of each fragment except the last
   */
  send(bytes: number, lane: Lane, passed: () => void, fragmentPassed?: (bytes: number) => void): void {
    if (this.#queuedFrames === 0 && this.#bytesPerSecond() === Infinity) {
      passed();
      return;
    }
    this.#queuedFrames++;
    const transmitted = (): void => {
      this.#queuedFrames--;
      passed();
    };
    this.#bandwidth.send(bytes, lane, transmitted, fragmentPassed);
  }

  /** Calls `run` when all queued frames have passed. */
  afterQueued(run: () => void): void {
    if (this.#queuedFrames === 0) run();
    else this.send(0, 'bulk', run);
  }
}
