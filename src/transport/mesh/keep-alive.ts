/**
 * Closes a link when the other end is dead, or when this page was frozen and the waiting frames are stale. `SecureLink`
 * calls it for each frame and on each tick.
 *
 * WebRTC takes 15 s to notice that the other end is gone, and never notices one that is frozen: a frozen page looks
 * connected, and our frames wait until it wakes.
 */
import type { LinkEnd } from '../link.ts';
import type { Timers } from '../timers.ts';

/** A link is dead after this long without a frame, though we sent some. */
const silentMs = 5000;
/** After this long without a frame we send a ping. */
const pingAfterMs = 1500;
/**
 * After being frozen for this long, this end closes the link: the other hosts have given us up, and all waiting frames
 * are stale.
 */
const asleepMs = 5000;

export interface KeepAliveInit {
  readonly timers: Pick<Timers, 'now'>;
  /** Sends a ping; returns false when the link cannot send one yet. */
  readonly ping: (number: number) => boolean;
  readonly close: (end: LinkEnd) => void;
}

const asleep: LinkEnd = { reason: 'asleep', detail: 'this page was suspended, so its queued frames are stale' };
const silent: LinkEnd = { reason: 'silent', detail: 'the peer timed out and did not reply to pings' };

export class KeepAlive {
  readonly #init: KeepAliveInit;
  #lastTick: number;
  #lastReceived: number;
  /** When we sent the first frame since the last one that we received. */
  #unansweredSince: number | null = null;
  #pings = 0;
  /** When the first ping was sent that has no answer. */
  #pingedAt: number | null = null;
  #roundTripMs: number | null = null;

  constructor(init: KeepAliveInit) {
    this.#init = init;
    this.#lastTick = init.timers.now();
    this.#lastReceived = this.#lastTick;
  }

  /** Milliseconds from the last ping to its answer; null before the first. */
  get roundTripMs(): number | null {
    return this.#roundTripMs;
  }

  sent(): void {
    this.#unansweredSince ??= this.#init.timers.now();
  }

  /** A frame has arrived. False when it must be dropped, because it waited while this page was frozen. */
  received(): boolean {
    const now = this.#init.timers.now();
    if (now - this.#lastTick > asleepMs) {
      this.#init.close(asleep);
      return false;
    }
    this.#lastReceived = now;
    this.#unansweredSince = null;
    return true;
  }

  /** The answer to a ping has arrived. */
  answered(): void {
    if (this.#pingedAt !== null) this.#roundTripMs = this.#init.timers.now() - this.#pingedAt;
    this.#pingedAt = null;
  }

  /** To be called often. */
  tick(): void {
    const now = this.#init.timers.now();
    const sleptMs = now - this.#lastTick;
    this.#lastTick = now;
    if (sleptMs > asleepMs) this.#init.close(asleep);
    else if (this.#unansweredSince !== null && now - this.#unansweredSince > silentMs) this.#init.close(silent);
    else if (now - this.#lastReceived > pingAfterMs && this.#init.ping(this.#pings + 1)) {
      this.#pings++;
      this.#pingedAt ??= now;
    }
  }
}
