/**
 * The send queue of a data channel. It limits the bytes that the remote end has not yet acknowledged. The channel's own
 * `bufferedAmount` is not sufficient for this: in Node's WebRTC implementation it excludes the 1 MB SCTP buffer.
 * Control frames wait behind bulk frames in that buffer, and the implementation sometimes crashes if a connection
 * closes while the buffer is full.
 */

/** The subset of a data channel that a link uses. */
export interface LaneChannel {
  /**
   * Sends one message.
   * @throws Error if the channel is not open or cannot buffer the message
   */
  send(message: Uint8Array<ArrayBuffer>): void;
}

export class SendQueue {
  readonly #channel: LaneChannel;
  readonly #failed: (error: unknown) => void;
  readonly #window: SendWindow;
  readonly #messages: Uint8Array<ArrayBuffer>[] = [];
  #queuedBytes = 0;

  /**
   * @param now returns monotonic time in milliseconds
   * @param failed called if the channel throws; the caller must then close the queue
   */
  constructor(channel: LaneChannel, now: () => number, failed: (error: unknown) => void) {
    this.#channel = channel;
    this.#window = new SendWindow(now);
    this.#failed = failed;
  }

  /** The number of bytes that are queued, or sent but not yet acknowledged. */
  get bufferedBytes(): number {
    return this.#queuedBytes + this.#window.unconfirmedBytes;
  }

  push(messages: Iterable<Uint8Array<ArrayBuffer>>): void {
    for (const message of messages) {
      this.#messages.push(message);
      this.#queuedBytes += message.byteLength;
    }
    this.#drain();
  }

  /**
   * Records that the remote end has acknowledged `bytes` more bytes, and sends queued messages as the window allows.
   */
  confirm(bytes: number): void {
    this.#window.confirmed(bytes);
    this.#drain();
  }

  #drain(isLimited = true): void {
    try {
      while (!isLimited || this.#window.unconfirmedBytes < this.#window.bytes) {
        const message = this.#messages.shift();
        if (message === undefined) return;
        this.#queuedBytes -= message.byteLength;
        this.#window.sent(message.byteLength);
        this.#channel.send(message);
      }
    } catch (error) {
      this.#failed(error);
    }
  }

  /**
   * Sends all queued messages regardless of the window. Used when the link closes, as no more acknowledgements are
   * read.
   */
  flush(): void {
    this.#drain(false);
  }

  /** Discards all queued messages. */
  close(): void {
    this.#messages.length = 0;
    this.#queuedBytes = 0;
    this.#window.confirmed(Infinity);
  }
}

/**
 * The minimum send window, in bytes. It adds little queueing delay on a slow network, and saturates any network with a
 * round trip of a few milliseconds.
 */
export const minWindowBytes: number = 128 * 1024;

/**
 * The maximum send window, in bytes: half the SCTP buffer of Node's WebRTC implementation, which may crash when full.
 */
export const maxWindowBytes: number = 512 * 1024;

/**
 * A round-trip measurement starts once this many bytes are in flight, which is the amount that the remote end
 * acknowledges at a time. At the start of a transfer, the result is close to the round trip of an idle network.
 */
const measuredBytes = 32 * 1024;

/** A round-trip measurement in progress: the totals of sent and acknowledged bytes at its start, and the start time. */
interface Sample {
  readonly sentBytes: number;
  readonly confirmedBytes: number;
  readonly at: number;
}

export class SendWindow {
  readonly #now: () => number;
  /** The current window: the number of bytes that may be in flight. */
  bytes: number = minWindowBytes;
  #sentBytes = 0;
  #confirmedBytes = 0;
  #shortestMs = Infinity;
  #sample: Sample | null = null;

  /** @param now returns monotonic time in milliseconds */
  constructor(now: () => number) {
    this.#now = now;
  }

  get unconfirmedBytes(): number {
    return this.#sentBytes - this.#confirmedBytes;
  }

  sent(bytes: number): void {
    this.#sentBytes += bytes;
    if (this.#sample !== null || this.unconfirmedBytes < measuredBytes) return;
    this.#sample = { sentBytes: this.#sentBytes, confirmedBytes: this.#confirmedBytes, at: this.#now() };
  }

  /**
   * Records an acknowledgement of `bytes` more bytes, capped at what was sent because the remote end is not trusted.
   * When a measurement completes, sets the window to twice the bandwidth-delay product, within its limits.
   */
  confirmed(bytes: number): void {
    this.#confirmedBytes = Math.min(this.#sentBytes, this.#confirmedBytes + bytes);
    const sample = this.#sample;
    if (sample === null || this.#confirmedBytes < sample.sentBytes) return;
    this.#sample = null;
    const elapsedMs = Math.max(1, this.#now() - sample.at);
    this.#shortestMs = Math.min(this.#shortestMs, elapsedMs);
    const bandwidthDelayBytes = ((this.#confirmedBytes - sample.confirmedBytes) / elapsedMs) * this.#shortestMs;
    this.bytes = Math.min(maxWindowBytes, Math.max(minWindowBytes, 2 * bandwidthDelayBytes));
  }
}
