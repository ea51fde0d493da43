/**
 * The send queue of a data channel. It limits the bytes that the remote end has not yet acknowledged. The channel's own
 * `bufferedAmount` is not sufficient for this: it excludes the operating system's socket buffer, and in Node's WebRTC
 * implementation the 1 MB SCTP buffer. Control frames wait behind bulk frames in those buffers, and that implementation
 * sometimes crashes if a connection closes while its buffer is full.
 */
import { payloadBytes } from '../wire/fragments.ts';
import type { SendWindow } from './send-window.ts';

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
  /** The remaining messages of each frame. A message is created when it is sent, so that its size can adapt. */
  readonly #frames: Iterator<Uint8Array<ArrayBuffer>>[] = [];
  #queuedBytes = 0;

  /** @param failed called if the channel throws; the caller must then close the queue */
  constructor(channel: LaneChannel, window: SendWindow, failed: (error: unknown) => void) {
    this.#channel = channel;
    this.#window = window;
    this.#failed = failed;
  }

  /** The number of bytes that are queued, or sent but not yet acknowledged. */
  get bufferedBytes(): number {
    return this.#queuedBytes + this.#window.unconfirmedBytes;
  }

  /** Like `bufferedBytes`, but 0 once only a remainder is left that is too small to be acknowledged. */
  get pendingBytes(): number {
    return this.#queuedBytes === 0 && this.#window.isDrained ? 0 : this.bufferedBytes;
  }

  /** Queues the messages of a frame of `frameBytes` bytes. */
  push(messages: Iterator<Uint8Array<ArrayBuffer>>, frameBytes: number): void {
    if (this.#queuedBytes === 0) this.#window.resume();
    this.#frames.push(messages);
    this.#queuedBytes += frameBytes;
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
        const next = this.#frames[0]?.next();
        if (next === undefined) return;
        if (next.done === true) {
          this.#frames.shift();
          continue;
        }
        this.#queuedBytes -= payloadBytes(next.value);
        this.#window.sent(next.value.byteLength);
        this.#channel.send(next.value);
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
    this.#frames.length = 0;
    this.#queuedBytes = 0;
    this.#window.confirmed(Infinity);
  }
}
