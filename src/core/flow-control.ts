/**
 * Flow control for one receiver: limits on the data in flight (`Inflights`) and on data sent without progress
 * (`SendBudget`).
 */
import type { Index } from './types.ts';

/**
 * The bytes of budget that each newly acknowledged byte earns. A factor of 2 sustains replication even if half of the
 * data is lost.
 */
const creditPerAcknowledgedByte = 2;

/** The number of ticks in which an exhausted budget refills completely. */
const refillTicks = 2000;

/**
 * Limits the bytes of entries and snapshots sent to one replica without its log advancing, however it responds (R23).
 * The windows (R14, K7) only limit data in flight, so a replica whose acknowledgements go back and forth could
 * otherwise cause unlimited retransmission. The budget covers lost messages, and refills with progress and with time.
 */
export class SendBudget {
  readonly #reserve: number;
  /** The used part of the budget: bytes sent and not yet offset by progress or time. */
  #usedBytes = 0;

  /**
   * Creates a full budget.
   * @param reserve the number of bytes that may be sent without progress
   */
  constructor(reserve: number) {
    this.#reserve = reserve;
  }

  /**
   * Returns whether the budget is exhausted, in which case no entries or snapshot chunks may be sent until it refills.
   * The last message before that may exceed the limit.
   * @param more extra bytes to allow: the size of the snapshot being sent, which may have to be sent twice
   */
  isSpent(more = 0): boolean {
    return this.#usedBytes >= this.#reserve + more;
  }

  /** Whether the budget is completely refilled. */
  get isRefilled(): boolean {
    return this.#usedBytes === 0;
  }

  sent(bytes: number): void {
    this.#usedBytes += bytes;
  }

  /** Refunds bytes that the transport refused to send. */
  unsent(bytes: number): void {
    this.#usedBytes = Math.max(0, this.#usedBytes - bytes);
  }

  /** Refills the budget after the receiver has acknowledged `bytes` bytes that it did not have before. */
  advanced(bytes: number): void {
    this.#usedBytes = Math.max(0, this.#usedBytes - creditPerAcknowledgedByte * bytes);
  }

  tick(): void {
    this.#usedBytes = Math.max(0, this.#usedBytes - this.#reserve / refillTicks);
  }
}

/**
 * The sliding window of unacknowledged appends to one follower, limited by message count and by bytes. An
 * acknowledgement frees all messages up to its index (R14). Modelled on `tracker/inflights.go` in etcd-io/raft.
 */
export class Inflights {
  readonly #maxMessages: number;
  readonly #maxBytes: number;
  readonly #window: { readonly lastIndex: Index; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(maxMessages: number, maxBytes: number) {
    this.#maxMessages = maxMessages;
    this.#maxBytes = maxBytes;
  }

  get count(): number {
    return this.#window.length;
  }

  /** Bytes of the entries in all messages in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the window has reached either limit. An empty window accepts one message of any size (R17). */
  get full(): boolean {
    return this.#window.length >= this.#maxMessages || this.#bytes >= this.#maxBytes;
  }

  add(lastIndex: Index, bytes: number): void {
    this.#window.push({ lastIndex, bytes });
    this.#bytes += bytes;
  }

  /** Removes the messages whose entries are all at or below the acknowledged `index`. */
  freeTo(index: Index): void {
    while ((this.#window[0]?.lastIndex ?? Infinity) <= index) {
      this.#bytes -= this.#window.shift()?.bytes ?? 0;
    }
  }

  /**
   * Removes the messages with entries beyond `index`, which the transport did not send. Returns their total size in
   * bytes.
   */
  dropAfter(index: Index): number {
    const before = this.#bytes;
    while ((this.#window.at(-1)?.lastIndex ?? 0) > index) this.#bytes -= this.#window.pop()?.bytes ?? 0;
    return before - this.#bytes;
  }

  clear(): void {
    this.#window.length = 0;
    this.#bytes = 0;
  }
}
