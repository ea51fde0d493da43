/**
 * A link between two hosts in one process, for `MemoryMesh` and tests. A frame arrives after the current event has been
 * handled.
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
  noBinding,
} from '../../../src/transport/link.ts';

/** Runs callbacks later, in the order in which they were given. */
export type Defer = (run: () => void) => void;

export class MemoryLink extends LinkEndpoint {
  override readonly binding: ChannelBinding = noBinding;
  readonly #defer: Defer;
  /** Schedules delivery of this end's frames to the other end. */
  readonly #carry: Defer;
  readonly #waiting: Record<Lane, number> = { control: 0, bulk: 0 };
  #far: MemoryLink | null = null;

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
    this.#carry(() => {
      this.#waiting[lane] -= copy.byteLength;
      this.#far?.receive(copy, lane);
    });
  }

  /** Schedules `run` at the other end, after the frames already sent. */
  follow(run: () => void): void {
    this.#carry(run);
  }

  override close(end: LinkEnd = closedLocally): void {
    const wasOpen = this.state === 'open';
    super.close(end);
    if (!wasOpen) return;
    // Carried like a frame, so that frames already sent arrive before the end of the link.
    this.#carry(() => this.#far?.close({ reason: 'closed-by-peer', detail: 'the other end closed the link' }));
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
