/**
 * A layer on a link that behaves as a bad network does: it cuts one direction or both, adds delay, and loses packets.
 * Links are reliable, so no frame is ever lost from the middle of a lane. Frames wait until the network lets them
 * through, in order, or until the link closes. Each end needs a layer, which holds what its own end sends; a process
 * that has none, such as a server, can be cut off nevertheless.
 */
import type { Random } from '../../src/core/random.ts';
import { LinkEndpoint } from '../../src/transport/link-endpoint.ts';
import {
  type ChannelBinding,
  highWaterBytes,
  type Lane,
  lanes,
  type Link,
  type LinkEnd,
  type LinkLayer,
  type LinkPath,
} from '../../src/transport/link.ts';
import type { Timers } from '../../src/transport/timers.ts';

/** The network faults on a link, as seen from one end. */
export interface LinkFaults {
  /** Whether everything that this end sends is dropped. */
  readonly isSendingCut: boolean;
  /** Whether everything that the other end sends is dropped, including its notice of closing. */
  readonly isReceivingCut: boolean;
  /** Latency added to each frame, in milliseconds. */
  readonly delayMs: number;
  /** The fraction of packets that are lost and retransmitted after a delay: at least 0 and less than 1. */
  readonly loss: number;
}

export const noFaults: LinkFaults = { isSendingCut: false, isReceivingCut: false, delayMs: 0, loss: 0 };

export interface FaultyLinkInit {
  readonly timers: Timers;
  /** Decides which packets are lost. */
  readonly random: Random;
  readonly faults: LinkFaults;
}

/** Bytes of a frame that fit in one packet. */
const packetBytes = 1200;
/** The pause before a lost packet is sent again, doubled after each further loss, as in SCTP. */
const firstResendMs = 200;
const longestResendMs = 3_000;
/** Pause before a frame is offered again to a link whose lane is full. */
const fullLaneMs = 10;
/** A browser gives up a connection after this long without any packet from the other end (RFC 7675 asks for 30 s). */
const consentMs = 15_000;

/** How much later a frame is complete because some of its packets were lost, perhaps more than once. */
export function resendingMs(random: Random, loss: number, packets: number): number {
  if (loss === 0) return 0;
  let delay = 0;
  let pause = firstResendMs;
  for (let missing = packets; missing > 0;) {
    let lost = 0;
    for (let i = 0; i < missing; i++) if (random.below(1_000_000) < loss * 1_000_000) lost++;
    missing = lost;
    if (lost > 0) delay += pause;
    pause = Math.min(2 * pause, longestResendMs);
  }
  return delay;
}

interface HeldFrame {
  readonly frame: Uint8Array;
  /** When the network has carried it, on the clock of `timers`. */
  readonly due: number;
}

export class FaultyLink extends LinkEndpoint implements LinkLayer {
  readonly #link: Link;
  readonly #timers: Timers;
  readonly #random: Random;
  readonly #held: Readonly<Record<Lane, HeldFrame[]>> = { control: [], bulk: [] };
  /** Frames that have come while nothing may. */
  readonly #unheard: { readonly frame: Uint8Array; readonly lane: Lane }[] = [];
  readonly #stopTimers: Record<Lane, (() => void) | null> = { control: null, bulk: null };
  #faults: LinkFaults;
  /** How the other end closed the link, while this end cannot know it. */
  #unheardEnd: LinkEnd | null = null;
  /** How this end closed the link, while the other end cannot know it. */
  #untoldEnd: LinkEnd | null = null;

  constructor(link: Link, { timers, random, faults }: FaultyLinkInit) {
    super();
    this.#link = link;
    this.#timers = timers;
    this.#random = random;
    this.#faults = faults;
  }

  /** What was held back goes on as soon as the new faults allow it. */
  setFaults(faults: LinkFaults): void {
    this.#faults = faults;
    for (const lane of lanes) this.#passOn(lane);
    if (!faults.isReceivingCut) for (const { frame, lane } of this.#unheard.splice(0)) this.receive(frame, lane);
    if (!faults.isSendingCut && this.#untoldEnd !== null) this.#link.close(this.#untoldEnd);
    if (!faults.isReceivingCut && this.#unheardEnd !== null) this.close(this.#unheardEnd);
  }

  override get binding(): ChannelBinding {
    return this.#link.binding;
  }

  override path(): Promise<LinkPath> {
    return this.#link.path();
  }

  override bufferedBytes(lane: Lane): number {
    return this.#held[lane].reduce((sum, { frame }) => sum + frame.byteLength, this.#link.bufferedBytes(lane));
  }

  protected override hasRoom(lane: Lane): boolean {
    return this.bufferedBytes(lane) < highWaterBytes[lane];
  }

  protected override pass(frame: Uint8Array, lane: Lane): void {
    const held = this.#held[lane];
    const { delayMs, loss } = this.#faults;
    const due =
      this.#timers.now() + delayMs + resendingMs(this.#random, loss, Math.ceil((frame.byteLength + 1) / packetBytes));
    held.push({ frame: frame.slice(), due: Math.max(due, held.at(-1)?.due ?? 0) });
    this.#passOn(lane);
  }

  #passOn(lane: Lane): void {
    this.#stopTimers[lane]?.();
    this.#stopTimers[lane] = null;
    const held = this.#held[lane];
    while (this.state === 'open' && !this.#faults.isSendingCut) {
      const [first] = held;
      if (first === undefined) return;
      const early = first.due - this.#timers.now();
      if (early > 0 || !this.#link.send(first.frame, lane)) {
        this.#stopTimers[lane] = this.#timers.after(early > 0 ? early : fullLaneMs, () => this.#passOn(lane));
        return;
      }
      held.shift();
    }
  }

  received(frame: Uint8Array, lane: Lane): void {
    if (this.#faults.isReceivingCut) this.#unheard.push({ frame: frame.slice(), lane });
    else this.receive(frame, lane);
  }

  /** The link below is closed. */
  closed(end: LinkEnd): void {
    if (!this.#faults.isReceivingCut || this.state === 'closed') {
      this.close(end);
      return;
    }
    this.#unheardEnd = end;
    this.#timers.after(consentMs, () => this.close({ reason: 'failed', detail: 'the connection broke' }));
  }

  protected override release(end: LinkEnd): void {
    for (const lane of lanes) {
      this.#stopTimers[lane]?.();
      this.#held[lane].length = 0;
    }
    if (!this.#faults.isSendingCut) {
      this.#link.close(end);
      return;
    }
    this.#untoldEnd = end;
    this.#timers.after(consentMs, () => this.#link.close(end));
  }
}
