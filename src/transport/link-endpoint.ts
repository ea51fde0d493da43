/**
 * The base class of all links. It tracks whether the link is open, notifies the listener once when it closes, and
 * counts frames and bytes. A subclass implements sending, the capacity check of each lane, and cleanup.
 */
import {
  type ChannelBinding,
  closedLocally,
  type Lane,
  type Link,
  type LinkEnd,
  type LinkListener,
  type LinkPath,
  type LinkProgress,
  type LinkStatistics,
  maxFrameBytes,
} from './link.ts';

const noopListener: LinkListener = { received: () => undefined, closed: () => undefined };

export abstract class LinkEndpoint implements Link {
  abstract readonly binding: ChannelBinding;
  #listener: LinkListener;
  readonly #counts = { framesSent: 0, framesReceived: 0, framesRefused: 0, bytesSent: 0, bytesReceived: 0 };
  readonly #bulkBytes = { sent: 0, received: 0 };
  #state: 'open' | 'closed' = 'open';

  /** @param listener receives the link's events; may be omitted if `listen` is called before any event can occur */
  constructor(listener: LinkListener = noopListener) {
    this.#listener = listener;
  }

  get state(): 'open' | 'closed' {
    return this.#state;
  }

  listen(listener: LinkListener): void {
    this.#listener = listener;
  }

  abstract bufferedBytes(lane: Lane): number;

  abstract path(): Promise<LinkPath>;

  /** Returns whether `lane` has capacity for another frame. */
  protected abstract hasCapacity(lane: Lane): boolean;

  /** Transmits a frame. Called if the lane has capacity or the frame is forced. May close the link if sending fails. */
  protected abstract transmit(frame: Uint8Array, lane: Lane): void;

  /** Frees the link's resources. Called once, when the link closes. */
  protected abstract release(end: LinkEnd): void;

  send(frame: Uint8Array, lane: Lane, isForced = false): boolean {
    const counts = this.#counts;
    if (this.#isOpen() && frame.byteLength <= maxFrameBytes && (isForced || this.hasCapacity(lane))) {
      this.transmit(frame, lane);
      if (this.#isOpen()) {
        counts.framesSent++;
        counts.bytesSent += frame.byteLength;
        if (lane === 'bulk') this.#bulkBytes.sent += frame.byteLength;
        return true;
      }
    }
    counts.framesRefused++;
    return false;
  }

  /**
   * Delivers a frame to the listener, unless the link is closed. Subclasses call this for each complete incoming frame.
   */
  protected receive(frame: Uint8Array, lane: Lane): void {
    if (!this.#isOpen()) return;
    this.#counts.framesReceived++;
    this.#counts.bytesReceived += frame.byteLength;
    if (lane === 'bulk') this.#bulkBytes.received += frame.byteLength;
    this.#listener.received(frame, lane);
  }

  /** Notifies the listener that a transfer is advancing. Subclasses that deliver frames in parts call this. */
  protected noteProgress(): void {
    if (this.#isOpen()) this.#listener.progressed?.();
  }

  /** Returns the progress in whole frames. Subclasses that deliver frames in parts refine it. */
  progress(): LinkProgress {
    return {
      sentBytes: this.#bulkBytes.sent,
      pendingBytes: this.bufferedBytes('bulk'),
      receivedBytes: this.#counts.bytesReceived,
      receivedBulkBytes: this.#bulkBytes.received,
      isReceiving: false,
    };
  }

  close(end: LinkEnd = closedLocally): void {
    if (!this.#isOpen()) return;
    this.#state = 'closed';
    this.release(end);
    this.notifyClosed(() => this.#listener.closed(end));
  }

  /**
   * Runs the callback that notifies the listener of the close. A subclass with asynchronous events overrides this to
   * defer it.
   */
  protected notifyClosed(notify: () => void): void {
    notify();
  }

  /**
   * Returns whether the link is open. This is a method so that TypeScript does not narrow `#state` across calls that
   * may close the link.
   */
  #isOpen(): boolean {
    return this.#state === 'open';
  }

  statistics(): LinkStatistics {
    return { ...this.#counts };
  }
}
