/**
 * An attempt to link two tabs of one browser. The offering side listens on a new channel and names it to the other
 * side, which sends a first message as soon as it listens too. The offering side sends nothing before that: a
 * BroadcastChannel keeps no messages for later listeners.
 */
import type { Link, LinkListener } from '../link.ts';
import type { AttemptInit, AttemptListener, AttemptStage, LinkAttempt } from '../signaling/link-attempt.ts';
import { BroadcastLink } from './broadcast-link.ts';

export interface TabAttemptInit extends AttemptInit {
  /** The unique name of the link. */
  readonly channel: string;
  readonly locks: LockManager;
}

export class TabAttempt implements LinkAttempt {
  readonly kind = 'tab';
  readonly stage: AttemptStage = 'signaling';
  readonly number: number;
  readonly initiator: boolean;
  readonly #listener: AttemptListener;
  readonly #link: Link;
  #isOver = false;
  #stopTimer: () => void = () => undefined;

  constructor(init: TabAttemptInit, listener: AttemptListener) {
    const { number, initiator, channel, locks, timers, timeouts } = init;
    this.number = number;
    this.initiator = initiator;
    this.#listener = listener;
    const ends = initiator ? { here: 'offerer', there: 'answerer' } : { here: 'answerer', there: 'offerer' };
    this.#link = new BroadcastLink(
      { name: channel, ...ends, locks },
      {
        received: (frame, lane) => this.#opened()?.received(frame, lane),
        closed: (end) => this.#fail('channels-failed', end.detail),
      },
    );
    queueMicrotask(() => {
      if (this.#isOver) return;
      if (!initiator) this.#opened();
      else listener.signal({ type: 'tab-offer', channel });
    });
    if (!initiator) return;
    const limit = timeouts.signaling;
    this.#stopTimer = timers.after(limit, () =>
      this.#fail('no-signaling', `the other tab did not respond within ${limit} ms: it may be busy or frozen`),
    );
  }

  /** Not used: the only signal of this attempt is the offer that began it. */
  signal(): void {
    // The answer comes as a frame on the channel.
  }

  #opened(): LinkListener | null {
    if (this.#isOver) return null;
    this.#isOver = true;
    this.#stopTimer();
    const listener = this.#listener.opened(this.#link);
    this.#link.listen(listener);
    return listener;
  }

  #fail(reason: 'no-signaling' | 'channels-failed', detail: string): void {
    if (this.#isOver) return;
    this.abandon();
    this.#listener.failed({ reason, detail });
  }

  abandon(): void {
    this.#stopTimer();
    if (this.#isOver) return;
    this.#isOver = true;
    this.#link.close();
  }
}
