/**
 * Varies when a driver calls `Raft.ready`. Ours calls it after each event, but one that uses `flotilla/core` may first
 * pass in more messages, ticks and completed writes. The core must be safe for all of them.
 */
import type { Raft } from '../../../src/core/raft.ts';
import type { Random } from '../../../src/core/random.ts';
import type { EventLoop } from '../../world/event-loop.ts';

export interface LateReadyInit {
  readonly loop: EventLoop;
  readonly random: Random;
  /** Returns the longest delay in milliseconds; 0 for none. */
  readonly maxDelayMs: () => number;
  /** Makes the driver call `ready` again. */
  readonly wake: () => void;
}

const callsPerDelay = 8;

/** Makes `raft.ready` return nothing now and then, for a while. */
export function delayReady(raft: Raft, { loop, random, maxDelayMs, wake }: LateReadyInit): void {
  const ready = raft.ready.bind(raft);
  const leave = raft.leave.bind(raft);
  let state: 'on-time' | 'late' | 'due' = 'on-time';
  const resume = (): void => {
    state = 'due';
    wake();
  };
  raft.ready = () => {
    if (state === 'on-time' && maxDelayMs() > 0 && random.below(callsPerDelay) === 0) {
      state = 'late';
      loop.queue.after(1 + random.below(maxDelayMs()), () => loop.run(resume));
    }
    if (state === 'late') return null;
    state = 'on-time';
    return ready();
  };
  // A closing page has only one more call, for its last messages.
  raft.leave = () => {
    state = 'due';
    leave();
  };
}
