/**
 * One direction of a connection with limited bandwidth, in virtual time. Like a real link, it transmits payloads in
 * fragments, in order within each lane, and lets the control lane overtake the bulk lane between two fragments. The
 * network that owns it adds latency and faults.
 */
import { Queue } from '../../src/queue.ts';
import type { Lane, LinkProgress } from '../../src/transport/transport.ts';
import type { EventQueue } from './event-queue.ts';

export interface BandwidthInit {
  readonly queue: Pick<EventQueue, 'after'>;
  /** Returns the current rate. Infinity removes the limit. */
  readonly bytesPerSecond: () => number;
  /** Returns the time from the transmission of a fragment until its acknowledgement arrives, in milliseconds. */
  readonly roundTripMs: () => number;
  /** Returns whether the receiver notices the bytes that are transmitted now. Default: it does. */
  readonly isReceived?: () => boolean;
  /** The bulk bytes that a control payload may have to wait for. Default: 4 KiB. */
  readonly fragmentBytes?: number | undefined;
}

/** The receiver notices arriving bytes in steps of this size. */
const packetBytes = 1024;

interface QueuedPayload {
  readonly bytes: number;
  remainingBytes: number;
  readonly transmitted: () => void;
  readonly fragmentTransmitted: ((bytes: number) => void) | undefined;
}

export class Bandwidth {
  readonly #init: BandwidthInit;
  readonly #queues: Readonly<Record<Lane, Queue<QueuedPayload>>> = { control: new Queue(), bulk: new Queue() };
  #isBusy = false;
  #acceptedBulkBytes = 0;
  #confirmedBulkBytes = 0;
  #acknowledgements = 0;
  /** The bytes on each lane that are not transmitted yet. */
  readonly queuedBytes: Record<Lane, number> = { control: 0, bulk: 0 };
  /** The bytes on each lane that the receiver has noticed. */
  readonly receivedBytes: Record<Lane, number> = { control: 0, bulk: 0 };

  constructor(init: BandwidthInit) {
    this.#init = init;
  }

  /**
   * Queues a payload of `bytes` bytes, and calls `transmitted` after its last byte has been transmitted.
   * @param fragmentTransmitted called with the size of each fragment except the last
   */
  send(bytes: number, lane: Lane, transmitted: () => void, fragmentTransmitted?: (bytes: number) => void): void {
    this.#queues[lane].push({ bytes, remainingBytes: bytes, transmitted, fragmentTransmitted });
    this.queuedBytes[lane] += bytes;
    if (lane === 'bulk') this.#acceptedBulkBytes += bytes;
    if (!this.#isBusy) this.#transmitFragment();
  }

  #transmitFragment(): void {
    const { fragmentBytes = 4096 } = this.#init;
    const lane = this.#queues.control.length > 0 ? 'control' : 'bulk';
    const payload = this.#queues[lane].at(0);
    this.#isBusy = payload !== undefined;
    if (payload !== undefined) this.#transmitPackets(payload, lane, Math.min(payload.remainingBytes, fragmentBytes));
  }

  #transmitPackets(payload: QueuedPayload, lane: Lane, fragmentBytes: number): void {
    const rate = this.#init.bytesPerSecond();
    // Packets that take less than 10 ms are combined, to save events.
    const bytes = Math.min(fragmentBytes, Math.max(packetBytes, Math.floor(rate / 100)));
    this.#init.queue.after((1000 * bytes) / rate, () => {
      payload.remainingBytes -= bytes;
      this.#count(bytes, lane);
      if (payload.remainingBytes === 0) this.#queues[lane].shift()?.transmitted();
      else payload.fragmentTransmitted?.(bytes);
      if (bytes < fragmentBytes) this.#transmitPackets(payload, lane, fragmentBytes - bytes);
      else this.#transmitFragment();
    });
  }

  #count(bytes: number, lane: Lane): void {
    const { queue, roundTripMs, isReceived = () => true } = this.#init;
    const isNoticed = isReceived();
    this.queuedBytes[lane] -= bytes;
    if (isNoticed) this.receivedBytes[lane] += bytes;
    if (lane === 'control') return;
    queue.after(roundTripMs(), () => {
      this.#confirmedBulkBytes += bytes;
      if (isNoticed) this.#acknowledgements++;
    });
  }

  /**
   * Returns what the sender knows about the connection, for `Transport.progress`.
   * @param back the other direction of the connection
   */
  progress(back: Bandwidth): LinkProgress {
    const incoming = back.#queues.bulk.at(0);
    return {
      sentBytes: this.#acceptedBulkBytes,
      pendingBytes: this.#acceptedBulkBytes - this.#confirmedBulkBytes,
      receivedBytes: back.receivedBytes.control + back.receivedBytes.bulk + this.#acknowledgements,
      receivedBulkBytes: back.receivedBytes.bulk,
      isReceiving: incoming !== undefined && incoming.remainingBytes < incoming.bytes,
    };
  }
}
