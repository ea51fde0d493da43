/**
 * Closes a link if the remote host stops responding, or if this page was suspended for so long that the queued frames
 * are stale. `SecureLink` calls it for each frame and on each tick.
 *
 * WebRTC takes 15 s to detect a dead peer, and never detects a frozen one: a frozen page still appears connected, and
 * frames sent to it are queued until it resumes.
 */
import type { LinkEnd } from '../link.ts';
import type { Timers } from '../timers.ts';

/** A link is closed if nothing is received for this many milliseconds after we have sent a frame. */
const silenceTimeoutMs = 5000;
/** A ping is sent after this many milliseconds without an incoming frame. */
const pingAfterMs = 1500;
/**
 * A link is closed if this page was suspended for more than this many milliseconds. By then the remote host has timed
 * out, and all queued frames are stale.
 */
const maxSuspendedMs = 5000;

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
  /** The time of the first frame sent since the last frame was received; null if none has been sent since. */
  #unansweredSince: number | null = null;
  #pings = 0;
  /** The time of the oldest unanswered ping; null if no ping is outstanding. */
  #pingedAt: number | null = null;
  #roundTripMs: number | null = null;

  constructor(init: KeepAliveInit) {
    this.#init = init;
    this.#lastTick = init.timers.now();
    this.#lastReceived = this.#lastTick;
  }

  /** The most recently measured ping round-trip time, in milliseconds; null until the first pong. */
  get roundTripMs(): number | null {
    return this.#roundTripMs;
  }

  sent(): void {
    this.#unansweredSince ??= this.#init.timers.now();
  }

  /**
   * Records an incoming frame. If the frame was queued while this page was suspended, closes the link and returns
   * false: the caller must then drop the frame.
   */
  received(): boolean {
    const now = this.#init.timers.now();
    if (now - this.#lastTick > maxSuspendedMs) {
      this.#init.close(asleep);
      return false;
    }
    this.#lastReceived = now;
    this.#unansweredSince = null;
    return true;
  }

  /** Records a pong and updates the round-trip time. */
  pongReceived(): void {
    if (this.#pingedAt !== null) this.#roundTripMs = this.#init.timers.now() - this.#pingedAt;
    this.#pingedAt = null;
  }

  /** Closes the link on a timeout, or sends a ping if one is due. Must be called periodically. */
  tick(): void {
    const now = this.#init.timers.now();
    const elapsedMs = now - this.#lastTick;
    this.#lastTick = now;
    if (elapsedMs > maxSuspendedMs) this.#init.close(asleep);
    else if (this.#unansweredSince !== null && now - this.#unansweredSince > silenceTimeoutMs) this.#init.close(silent);
    else if (now - this.#lastReceived > pingAfterMs && this.#init.ping(this.#pings + 1)) {
      this.#pings++;
      this.#pingedAt ??= now;
    }
  }
}
