/**
 * Spaces the WebRTC attempts with one host that keep failing, while this page's daily share at the signaling server is
 * low (U6). Each attempt sends an offer or an answer, and its candidates, through that server.
 */
import type { Clock } from '../../clock.ts';

/** This many attempts in a row follow the usual backoff, because a single failure may be an accident. */
const promptAttempts = 2;
/** The interval between further attempts, as a multiple of `LowShare.pauseMs`. A page has many peers. */
const pauseFactor = 60;

export class RedialPause {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #pauseMs: () => number;
  /** The attempts since the hosts were last connected, or since a reason to expect another result. */
  #attempts = 0;
  #startedAt = 0;

  /** @param pauseMs returns the current `LowShare.pauseMs`, or 0 */
  constructor(clock: Pick<Clock, 'now'>, pauseMs: () => number) {
    this.#clock = clock;
    this.#pauseMs = pauseMs;
  }

  get allowsOffer(): boolean {
    return this.#hasWaited(pauseFactor);
  }

  /**
   * Whether to answer an offer. The offering host may have another address, whose share is not low. Half the interval
   * suffices, so that a host with the same notice is always answered.
   */
  get allowsAnswer(): boolean {
    return this.#hasWaited(pauseFactor / 2);
  }

  #hasWaited(factor: number): boolean {
    return this.#attempts < promptAttempts || this.#clock.now() - this.#startedAt >= factor * this.#pauseMs();
  }

  attemptStarted(): void {
    this.#attempts++;
    this.#startedAt = this.#clock.now();
  }

  reset(): void {
    this.#attempts = 0;
  }
}
