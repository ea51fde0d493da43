/**
 * Decides how many bytes of a lane may be in flight. Everything in flight delays the control frames that follow, so the
 * window holds what the network delivers in a little more than one round trip. Each acknowledgement measures that: the
 * bytes that were in flight when the acknowledged message was sent have been delivered since.
 */
import { maxMessageBytes } from '../wire/fragments.ts';

/**
 * The maximum send window, in bytes: half the SCTP buffer of Node's WebRTC implementation, which may crash when full.
 */
export const maxWindowBytes: number = 512 * 1024;

/** How far the window exceeds its minimum while the bandwidth is unknown, in bytes. TCP starts with about as much. */
const initialBytes = 14 * 1024;
/** The target delay is this multiple of the base round trip plus `queueMs`. The surplus bridges retransmissions. */
const roundTrips = 1.5;
const queueMs = 300;
/** The maximum factor by which the window grows per round trip. */
const maxGrowth = 4;
/** How far other traffic may raise the base round trip, in milliseconds. Links would otherwise outbid each other. */
const maxForeignQueueMs = 1000;
/** How long a measurement of the delay from other traffic is used, in milliseconds. */
const foreignQueueLastsMs = 30_000;
/** The window is reset if fewer than `busyBytes` were in flight for `idleMs`, as the bandwidth may have changed. */
const busyBytes = 8 * 1024;
const idleMs = 1000;
const minMessageBytes = 1024;

/** A message that has not been acknowledged yet. */
interface Flight {
  /** The total of sent bytes, including this message. */
  readonly end: number;
  readonly sentAt: number;
  /** The bytes in flight, including this message. */
  readonly bytes: number;
  /** How long it took to send those bytes. */
  readonly sendingMs: number;
  /** Whether the window was at its minimum. */
  readonly isMinimal: boolean;
}

export class SendWindow {
  /** The current window: the number of bytes that may be in flight. */
  bytes: number;
  readonly #now: () => number;
  readonly #minBytes: number;
  readonly #flights: Flight[] = [];
  #sentBytes = 0;
  #confirmedBytes = 0;
  /** The total of sent bytes at the last reset. Earlier bytes have arrived, even if they are unacknowledged. */
  #resetBytes = 0;
  /** When the last acknowledged message was sent, or else the first message after the lane had drained. */
  #confirmedSentAt = 0;
  #busyAt = -Infinity;
  /** The delay that other traffic adds to the round trip, and when it was measured. */
  #foreign = { ms: 0, at: 0 };
  #shortestMs = Infinity;

  /**
   * @param now returns monotonic time in milliseconds
   * @param minBytes the minimum window; at least as many bytes as the remote end receives before it acknowledges
   */
  constructor(now: () => number, minBytes: number) {
    this.#now = now;
    this.#minBytes = minBytes;
    this.bytes = minBytes + initialBytes;
  }

  get unconfirmedBytes(): number {
    return this.#sentBytes - this.#confirmedBytes;
  }

  /** Whether so few bytes are unacknowledged that no acknowledgement can be expected. */
  get isDrained(): boolean {
    return this.unconfirmedBytes < this.#minBytes;
  }

  /** The size for the next message: small on a slow network, where it proves liveness only once it is complete. */
  get messageBytes(): number {
    return Math.min(maxMessageBytes, Math.max(minMessageBytes, Math.floor(this.bytes / 8)));
  }

  /** Forgets the measurements if the lane has been idle. Called before a frame is added to an empty queue. */
  resume(): void {
    if (!this.isDrained || this.#now() - this.#busyAt < idleMs) return;
    this.bytes = Math.min(this.bytes, this.#minBytes + initialBytes);
    this.#resetBytes = this.#sentBytes;
    this.#shortestMs = Infinity;
  }

  sent(bytes: number): void {
    const sentAt = this.#now();
    if (this.isDrained) this.#confirmedSentAt = sentAt;
    const sendingMs = sentAt - this.#confirmedSentAt;
    const isMinimal = this.bytes === this.#minBytes;
    const end = (this.#sentBytes += bytes);
    const inFlight = end - Math.max(this.#confirmedBytes, this.#resetBytes);
    this.#flights.push({ end, sentAt, bytes: inFlight, sendingMs, isMinimal });
  }

  /** Records an acknowledgement of `bytes` more bytes, capped at what was sent as the remote end is not trusted. */
  confirmed(bytes: number): void {
    this.#confirmedBytes = Math.min(this.#sentBytes, this.#confirmedBytes + bytes);
    let flight: Flight | undefined;
    while ((this.#flights[0]?.end ?? Infinity) <= this.#confirmedBytes) flight = this.#flights.shift();
    if (flight !== undefined) this.#adapt(flight);
  }

  #adapt({ sentAt, bytes, sendingMs, isMinimal }: Flight): void {
    this.#confirmedSentAt = sentAt;
    const now = this.#now();
    const tripMs = Math.max(1, now - sentAt);
    if (bytes >= busyBytes) this.#busyAt = now;
    this.#shortestMs = Math.min(this.#shortestMs, tripMs);
    // If other traffic lengthens the round trip, the window shrinks to its minimum, where no queue is our own.
    if (isMinimal) this.#foreign = { ms: Math.min(maxForeignQueueMs, tripMs - this.#shortestMs), at: now };
    const baseMs = this.#shortestMs + (now - this.#foreign.at < foreignQueueLastsMs ? this.#foreign.ms : 0);
    const targetMs = roundTrips * baseMs + queueMs;
    if (tripMs > targetMs) {
      this.bytes = Math.max(this.#minBytes, Math.min(this.bytes, (bytes * targetMs) / tripMs));
      return;
    }
    // Acknowledgements arrive in a burst after a retransmission, but no bytes travel faster than they were sent.
    const deliveryMs = Math.max(tripMs, sendingMs);
    // If many bytes caused no queueing, the bandwidth is far from exhausted.
    const isUnqueued = bytes >= maxGrowth * this.#minBytes && deliveryMs < 1.25 * this.#shortestMs;
    const growth = isUnqueued ? maxGrowth : Math.min(maxGrowth, targetMs / deliveryMs);
    // A timely acknowledgement never shrinks the window: the lane may just have had little to send.
    this.bytes = Math.min(maxWindowBytes, Math.max(this.bytes, growth * bytes));
  }
}
