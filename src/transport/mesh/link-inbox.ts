/**
 * A bounded queue of the frames that a `SecureLink` receives. It processes them strictly in order, even if handling a
 * frame is asynchronous, as when a signature is verified.
 */
import type { Lane } from '../link.ts';

const maxWaitingBytes = 8 * 1024 * 1024;

export class LinkInbox {
  readonly #handle: (frame: Uint8Array, lane: Lane) => Promise<void> | null;
  readonly #failed: (error: unknown) => void;
  readonly #waiting: { readonly frame: Uint8Array; readonly lane: Lane }[] = [];
  #waitingBytes = 0;
  #isBusy = false;
  #isClosed = false;

  /**
   * @param handle processes one frame; returns a promise if it is asynchronous, otherwise null
   * @param failed called with the error if `handle` throws or rejects
   */
  constructor(handle: (frame: Uint8Array, lane: Lane) => Promise<void> | null, failed: (error: unknown) => void) {
    this.#handle = handle;
    this.#failed = failed;
  }

  /**
   * Enqueues a frame, and processes it immediately if no earlier frame is pending. Returns false if the queue is full.
   */
  push(frame: Uint8Array, lane: Lane, maxWaitingFrames: number): boolean {
    if (this.#isClosed) return true;
    if (this.#waiting.length >= maxWaitingFrames || this.#waitingBytes + frame.byteLength > maxWaitingBytes)
      return false;
    this.#waiting.push({ frame, lane });
    this.#waitingBytes += frame.byteLength;
    this.#drain();
    return true;
  }

  /** Stops processing, and returns the frames that are still queued. */
  close(): readonly Uint8Array[] {
    this.#isClosed = true;
    this.#waitingBytes = 0;
    return this.#waiting.splice(0).map(({ frame }) => frame);
  }

  #drain(): void {
    while (!this.#isBusy) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      this.#waitingBytes -= next.frame.byteLength;
      let pending: Promise<void> | null = null;
      try {
        pending = this.#handle(next.frame, next.lane);
      } catch (error) {
        this.#failed(error);
      }
      if (pending === null) continue;
      this.#isBusy = true;
      void pending.catch(this.#failed).then(() => {
        this.#isBusy = false;
        this.#drain();
      });
    }
  }
}
