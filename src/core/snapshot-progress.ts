/**
 * The sender's state for one snapshot transfer (paper, section 7): which chunks to read and send, and how much the
 * receiver has. Chunks are pipelined up to a window. They are sent in order even if they are read out of order, because
 * the receiver accepts only the next one.
 *
 * Each response gives the offset to continue from. It can jump ahead if the receiver got the beginning from another
 * sender (K7), or back if the receiver lost data. Only bytes that the receiver never had before count as progress, so
 * responses that go back and forth cannot keep a transfer alive.
 */
import type { Snapshot } from './types.ts';

/** The byte range of a snapshot chunk for the driver to read. */
export interface PartRange {
  readonly offset: number;
  readonly length: number;
}

/** A snapshot chunk that the driver has read. */
export interface SnapshotData {
  readonly offset: number;
  readonly data: Uint8Array;
}

export class SnapshotProgress {
  readonly snapshot: Snapshot;
  /** The value of `RaftLog.appendedBytes` when the transfer began, for measuring how much the log has grown since. */
  readonly appendedBytesAtStart: number;
  readonly #partBytes: number;
  readonly #windowBytes: number;
  /** The receiver has acknowledged all bytes before this offset. */
  #acknowledged = 0;
  /** The highest offset that the receiver has ever acknowledged. */
  #furthest = 0;
  /** All bytes before this offset have been requested from the driver. */
  #requested = 0;
  /** All bytes before this offset were sent. */
  #sent = 0;
  /** Chunks that were read out of order and are waiting for earlier ones, keyed by offset. Bounded by the window. */
  readonly #early: Map<number, Uint8Array> = new Map();
  /**
   * True after the transport has refused a chunk. Sending resumes on the receiver's next response (R13), or at the next
   * retry.
   */
  #isHeldBack = false;
  /**
   * Forces one more chunk, possibly empty, even if all bytes have been requested. Needed for an empty snapshot, and to
   * repeat the end of a transfer.
   */
  #isPartDue = true;
  /** True once the retry interval has passed without progress, until the chunks are resent or progress is made. */
  #isRetryDue = false;
  /** The ticks since the last progress, not counting those in which the link was still delivering chunks. */
  idleTicks = 0;
  /** Whether an append is still to follow the last chunk (K29). */
  isAppendDue = false;

  constructor(snapshot: Snapshot, begunAt: number, partBytes: number, windowBytes: number) {
    this.snapshot = snapshot;
    this.appendedBytesAtStart = begunAt;
    this.#partBytes = partBytes;
    this.#windowBytes = windowBytes;
  }

  /** The largest fraction of the snapshot that the receiver has ever acknowledged, from 0 to 1. */
  get share(): number {
    return this.#furthest / Math.max(1, this.snapshot.bytes);
  }

  /** Whether the last chunk has been sent. */
  get isSent(): boolean {
    return this.#sent === this.snapshot.bytes;
  }

  /**
   * Reserves and returns the next range to read. Returns null if nothing is left, or the window or the transport is
   * full.
   */
  nextPart(): PartRange | null {
    const offset = this.#requested;
    const length = Math.min(this.#partBytes, this.snapshot.bytes - offset);
    if (this.#isHeldBack || (length === 0 && !this.#isPartDue)) return null;
    const inFlight = offset - this.#acknowledged;
    if (inFlight > 0 && inFlight + length > this.#windowBytes) return null;
    this.#isPartDue = false;
    this.#requested += length;
    return { offset, length };
  }

  /** Accepts a chunk that the driver has read, and returns the chunks that can now be sent in order. */
  read(offset: number, data: Uint8Array): SnapshotData[] {
    if (offset >= this.#sent) this.#early.set(offset, data);
    const due: SnapshotData[] = [];
    for (let next = this.#early.get(this.#sent); next !== undefined; next = this.#early.get(this.#sent)) {
      due.push({ offset: this.#sent, data: next });
      this.#early.delete(this.#sent);
      this.#sent += next.byteLength;
    }
    return due;
  }

  /**
   * Rewinds to `offset` after the transport refused that chunk and all later ones. Returns the number of bytes to
   * refund to the send budget.
   */
  unsent(offset: number): number {
    if (offset < this.#acknowledged || offset > this.#sent) return 0;
    const bytes = this.#requested - offset;
    this.#resumeFrom(offset);
    this.#isPartDue = true;
    this.#isHeldBack = true;
    return bytes;
  }

  /** Resumes a transfer that was paused by a full transport. Called when the receiver responds to a heartbeat. */
  allowNext(): void {
    this.#isHeldBack = false;
  }

  /**
   * Records that the receiver has exactly the bytes before `offset`. Returns how many of them it has acknowledged for
   * the first time.
   */
  acknowledge(offset: number): number {
    if (offset > this.snapshot.bytes) return 0;
    const progress = Math.max(0, offset - this.#furthest);
    this.#furthest += progress;
    if (progress > 0) {
      this.idleTicks = 0;
      this.#isRetryDue = false;
    }
    const hasLostSome = offset < this.#acknowledged;
    this.#acknowledged = offset;
    this.#isHeldBack = false;
    if (hasLostSome) this.#rewind();
    else if (offset > this.#sent) this.#resumeFrom(offset);
    return progress;
  }

  /** Rewinds after the link was lost with the chunks in flight. Sending resumes on the receiver's next response. */
  interrupt(): void {
    this.#rewind();
    this.#isHeldBack = true;
  }

  #rewind(): void {
    this.#isRetryDue = false;
    this.#resumeFrom(this.#acknowledged);
    this.#isPartDue = true;
  }

  /** Continues the transfer from `offset`, discarding chunks that were read but not sent. */
  #resumeFrom(offset: number): void {
    this.#requested = offset;
    this.#sent = offset;
    this.#early.clear();
  }

  /**
   * Advances the idle timer by one tick, and periodically makes a retry due.
   * @param retryTicks the number of ticks without progress between retries
   */
  tick(retryTicks: number): void {
    this.idleTicks++;
    if (this.idleTicks % retryTicks !== 0) return;
    this.#isRetryDue = true;
  }

  /** Rewinds to resend the unacknowledged chunks, if a retry is due. */
  retryIfDue(): void {
    if (!this.#isRetryDue) return;
    this.#isHeldBack = false;
    this.#rewind();
  }
}
