/**
 * A link between two hosts in one process, for `MemoryNetwork` and tests. A frame arrives after the current event has
 * been handled.
 */
import { LinkEndpoint } from '../../../src/transport/link-endpoint.ts';
import {
  type ChannelBinding,
  closedLocally,
  highWaterBytes,
  type Lane,
  type LinkEnd,
  type LinkListener,
  type LinkPath,
  type LinkProgress,
  noBinding,
} from '../../../src/transport/link.ts';
import type { Throttle } from '../throttle.ts';

/** Runs callbacks later, in the order in which they were given. */
export type Defer = (run: () => void) => void;

export class MemoryLink extends LinkEndpoint {
  override binding: ChannelBinding = noBinding;
  readonly #defer: Defer;
  /** Schedules delivery of this end's frames to the other end. */
  readonly #carry: Defer;
  readonly #waiting: Record<Lane, number> = { control: 0, bulk: 0 };
  /** The bytes received of each lane's incomplete frame. */
  readonly #partialBytes: Record<Lane, number> = { control: 0, bulk: 0 };
  #far: MemoryLink | null = null;
  /** Limits the bandwidth of this end's frames, before they are carried. */
  throttle: Throttle | undefined;

  private constructor(listener: LinkListener | undefined, defer: Defer, carry: Defer) {
    super(listener);
    this.#defer = defer;
    this.#carry = carry;
  }

  /**
   * Creates both ends of a link.
   * @param carry for each end, the function that schedules delivery of its frames
   */
  static pair(
    one?: LinkListener,
    other?: LinkListener,
    defer: Defer = queueMicrotask,
    carry: readonly [Defer, Defer] = [defer, defer],
  ): [MemoryLink, MemoryLink] {
    const ends: [MemoryLink, MemoryLink] = [
      new MemoryLink(one, defer, carry[0]),
      new MemoryLink(other, defer, carry[1]),
    ];
    ends[0].#far = ends[1];
    ends[1].#far = ends[0];
    return ends;
  }

  override bufferedBytes(lane: Lane): number {
    return this.#waiting[lane];
  }

  protected override hasCapacity(lane: Lane): boolean {
    return this.#waiting[lane] < highWaterBytes[lane];
  }

  protected override transmit(frame: Uint8Array, lane: Lane): void {
    const copy = frame.slice();
    this.#waiting[lane] += copy.byteLength;
    let remainingBytes = copy.byteLength;
    const carryFragment = (bytes: number): void =>
      this.#carry(() => {
        remainingBytes -= bytes;
        this.#waiting[lane] -= bytes;
        if (this.#far === null) return;
        this.#far.#partialBytes[lane] += bytes;
        this.#far.noteProgress();
      });
    const carryRest = (): void =>
      this.#carry(() => {
        this.#waiting[lane] -= remainingBytes;
        if (this.#far === null) return;
        this.#far.#partialBytes[lane] = 0;
        this.#far.receive(copy, lane);
      });
    if (this.throttle === undefined) carryRest();
    else this.throttle.send(copy.byteLength, lane, carryRest, carryFragment);
  }

  override progress(): LinkProgress {
    const whole = super.progress();
    const { control, bulk } = this.#partialBytes;
    return {
      ...whole,
      receivedBytes: whole.receivedBytes + control + bulk,
      receivedBulkBytes: whole.receivedBulkBytes + bulk,
      isReceiving: bulk > 0,
    };
  }

  /** Schedules `run` at the other end, after the frames already sent. */
  #follow(run: () => void): void {
    if (this.throttle === undefined) this.#carry(run);
    else this.throttle.afterQueued(() => this.#carry(run));
  }

  override close(end: LinkEnd = closedLocally): void {
    const wasOpen = this.state === 'open';
    super.close(end);
    if (!wasOpen) return;
    // Carried like a frame, so that frames already sent arrive before the end of the link.
    this.#follow(() => this.#far?.close({ reason: 'closed-by-peer', detail: 'the other end closed the link' }));
  }

  protected override release(): void {
    // There is nothing to free.
  }

  protected override notifyClosed(tell: () => void): void {
    this.#defer(tell);
  }

  override path(): Promise<LinkPath> {
    return Promise.resolve({ kind: 'memory', local: null, remote: null, rttMs: null });
  }
}
