/**
 * A link between two tabs of one browser over a dedicated BroadcastChannel, without a server or WebRTC. A
 * BroadcastChannel has no flow control and no close event. Each end therefore acknowledges frames, which bounds the
 * bytes in flight, and holds a Web Lock that the other end acquires when the tab closes or crashes. An end posts
 * nothing until it holds that lock, because the other end would never notice a crash before then.
 */
import type { Clock } from '../../clock.ts';
import { isBytes, ownBytes } from '../../realms.ts';
import { withLock } from '../../with-lock.ts';
import { LinkEndpoint } from '../link-endpoint.ts';
import {
  type ChannelBinding,
  closedLocally,
  highWaterBytes,
  type Lane,
  type LinkEnd,
  type LinkListener,
  type LinkPath,
  maxFrameBytes,
  noBinding,
} from '../link.ts';

type Content =
  | { readonly kind: 'frame'; readonly lane: Lane; readonly frame: Uint8Array }
  | { readonly kind: 'taken'; readonly lane: Lane; readonly bytes: number }
  | { readonly kind: 'bye' };

type ChannelMessage = Content & {
  readonly to: string;
  /**
   * Whether the sender has acquired its Web Lock. Only then does acquiring that lock prove that the sender has closed.
   */
  readonly isHeld: boolean;
};

export interface BroadcastLinkInit {
  /** The unique name of the link, the same at both ends. */
  readonly name: string;
  /** The name of the local end. It must differ from `remoteEnd`, the name of the remote end. */
  readonly localEnd: string;
  readonly remoteEnd: string;
  /** The Web Locks used to detect that the other tab has closed. Absent where Web Locks are unavailable. */
  readonly locks?: LockManager;
  readonly clock: Pick<Clock, 'after'>;
}

/**
 * How long a link still receives after the other end's lock was released. Browsers do not order locks and messages, so
 * the release can overtake a closing tab's final frames, such as its vote (W4). Its `bye` ends the wait, so only the
 * detection of a crash is delayed.
 */
const drainMs = 250;

const channelOf = (name: string): string => `flotilla.link.${name}`;

export class BroadcastLink extends LinkEndpoint {
  override readonly binding: ChannelBinding = noBinding;
  readonly #init: BroadcastLinkInit;
  readonly #channel: BroadcastChannel;
  readonly #unacknowledgedBytes: Record<Lane, number> = { control: 0, bulk: 0 };
  readonly #closing = new AbortController();
  #release: () => void = () => undefined;
  #stopDraining: () => void = () => undefined;
  #isHeld = false;
  /** The messages that wait for this end's lock; null if messages are posted at once. */
  #waiting: Content[] | null = null;
  #isWatching = false;

  constructor(init: BroadcastLinkInit, listener: LinkListener) {
    super(listener);
    this.#init = init;
    this.#channel = new BroadcastChannel(channelOf(init.name));
    this.#channel.onmessage = ({ data }: { readonly data: unknown }) => this.#handleMessage(data);
    if (init.locks) this.#holdLock(init.locks);
  }

  #holdLock(locks: LockManager): void {
    const { name, localEnd } = this.#init;
    this.#waiting = [];
    withLock(locks, `${channelOf(name)}.${localEnd}`, {}, () => {
      if (this.state === 'closed') return undefined;
      this.#isHeld = true;
      this.#postWaiting();
      this.#acknowledge('control', 0);
      return new Promise<void>((resolve) => (this.#release = resolve));
    }).catch(() => this.close({ reason: 'broken', detail: 'the browser refused or revoked the Web Lock of the link' }));
  }

  #postWaiting(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const content of waiting) this.#post(content);
  }

  #acknowledge(lane: Lane, bytes: number): void {
    this.#post({ kind: 'taken', lane, bytes });
  }

  /**
   * Requests the other tab's lock and closes the link after it is granted, which happens when that tab closes or
   * crashes.
   */
  #awaitEnd(): void {
    const { locks, clock, remoteEnd: there } = this.#init;
    this.#isWatching = true;
    const { signal } = this.#closing;
    locks
      ?.request(`${channelOf(this.#init.name)}.${there}`, { signal }, () => {
        if (signal.aborted) return;
        this.#stopDraining = clock.after(drainMs, () =>
          this.close({ reason: 'closed-by-peer', detail: 'the other tab was closed' }),
        );
      })
      .catch(() => undefined);
  }

  override bufferedBytes(lane: Lane): number {
    return this.#unacknowledgedBytes[lane];
  }

  protected override hasCapacity(lane: Lane): boolean {
    return this.#unacknowledgedBytes[lane] < highWaterBytes[lane];
  }

  protected override transmit(frame: Uint8Array, lane: Lane): void {
    this.#unacknowledgedBytes[lane] += frame.byteLength;
    // Posting copies a frame, but the caller may reuse the buffer of one that waits.
    this.#post({ kind: 'frame', lane, frame: this.#waiting === null ? frame : Uint8Array.from(frame) });
  }

  #post(content: Content): void {
    if (this.state !== 'open') return;
    if (this.#waiting !== null) {
      this.#waiting.push(content);
      return;
    }
    const message: ChannelMessage = { to: this.#init.remoteEnd, isHeld: this.#isHeld, ...content };
    this.#channel.postMessage(message);
  }

  #handleMessage(data: unknown): void {
    if (this.state === 'closed') return;
    const message = readMessage(data);
    if (message === null) {
      this.close({ reason: 'broken', detail: 'received an invalid message on the BroadcastChannel' });
      return;
    }
    if (message.to !== this.#init.localEnd) return;
    if (message.isHeld && !this.#isWatching) this.#awaitEnd();
    switch (message.kind) {
      case 'bye':
        this.close({ reason: 'closed-by-peer', detail: 'the peer closed the link' });
        break;
      case 'taken':
        this.#unacknowledgedBytes[message.lane] = Math.max(0, this.#unacknowledgedBytes[message.lane] - message.bytes);
        break;
      case 'frame':
        this.#acknowledge(message.lane, message.frame.byteLength);
        this.receive(message.frame, message.lane);
        break;
    }
  }

  override close(end: LinkEnd = closedLocally): void {
    // Sent before the state changes, since `#post` sends nothing on a closed link. After `bye`, no lock is needed.
    this.#postWaiting();
    this.#post({ kind: 'bye' });
    super.close(end);
  }

  protected override release(): void {
    this.#channel.close();
    this.#closing.abort();
    this.#stopDraining();
    this.#release();
  }

  override path(): Promise<LinkPath> {
    return Promise.resolve({ kind: 'broadcast-channel', local: null, remote: null, rttMs: null });
  }
}

/** Validates a message, because any script of the origin can post to the channel. Returns null if it is invalid. */
function readMessage(data: unknown): ChannelMessage | null {
  if (typeof data !== 'object' || data === null) return null;
  const { to, kind, lane, frame, bytes, isHeld: held } = data as Readonly<Record<string, unknown>>;
  const isHeld = held === true;
  if (typeof to !== 'string') return null;
  if (kind === 'bye') return { to, isHeld, kind };
  if (lane !== 'control' && lane !== 'bulk') return null;
  if (kind === 'frame' && isBytes(frame) && frame.byteLength <= maxFrameBytes) {
    return { to, isHeld, kind, lane, frame: ownBytes(frame) };
  }
  if (kind === 'taken' && typeof bytes === 'number' && Number.isSafeInteger(bytes) && bytes >= 0) {
    return { to, isHeld, kind, lane, bytes };
  }
  return null;
}
