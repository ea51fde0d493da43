/**
 * Batches the short frames that are sent on a link in one turn of the event loop into a single frame. All groups of a
 * host send heartbeats on the same tick, so their heartbeats to one peer share a batch, as do the responses.
 * `SecureLink` sends all group frames of the `control` lane through this class.
 *
 * Repeated heartbeats are compressed. In an idle group, each heartbeat equals the previous one except for the round
 * number in its last byte, so only its index in a cache is sent. Both ends of the link maintain that cache, and the two
 * stay identical because a lane is reliable and ordered. The heartbeats of 100 idle groups take 64 bytes instead of 11
 * kB, and the heartbeat of one group takes 10 bytes instead of 107.
 */
import { highWaterBytes, type Link } from '../link.ts';
import { encodeLinkFrame, heartbeatKey } from '../wire/frame-codec.ts';
import { maxMessageBytes } from '../wire/fragments.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import type { Clock } from '../../clock.ts';

/** The maximum overhead in bytes of a batch, and (`headerBytesOfEach`) of each frame in it. */
const headerBytes = 16;
const headerBytesOfEach = 3;

/** The maximum size in bytes of one encoded `[first, count]` range of repeated heartbeats. */
const maxRangeBytes = 10;

/**
 * The maximum payload of a batch, in bytes. A batch fits in one data channel message, so it does not delay other frames
 * for long.
 */
const maxBytes = maxMessageBytes - headerBytes;

export interface FrameBatcherInit {
  readonly link: Link;
  readonly clock: Pick<Clock, 'defer'>;
  /** Sends a frame on the control lane. The lane's capacity has already been checked. */
  readonly send: (frame: Uint8Array) => void;
}

export class FrameBatcher {
  readonly #init: FrameBatcherInit;
  readonly #heartbeats = new HeartbeatCache();
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** The cache indexes of this batch's repeated heartbeats, which the receiver reconstructs from its own cache. */
  #repeated = new Set<number>();
  /** The cache indexes of all heartbeats in this batch, whether repeated or sent in full. */
  readonly #batchedHeartbeats = new Set<number>();

  constructor(init: FrameBatcherInit) {
    this.#init = init;
  }

  /** The estimated size of the batch that has not been flushed yet, in bytes. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /**
   * Adds a frame to the batch, which is flushed in a microtask. An oversized frame is sent directly. Returns false if
   * the frame was definitely not sent.
   */
  add(frame: Uint8Array): boolean {
    const { link } = this.#init;
    const bytes = frame.byteLength + headerBytesOfEach;
    if (this.#waitingBytes + bytes > maxBytes) this.flush();
    // A frame added to the batch cannot be refused later, so the lane must have capacity for the whole batch.
    const hasCapacity = link.bufferedBytes('control') + this.#waitingBytes < highWaterBytes.control;
    if (link.state === 'closed' || !hasCapacity || bytes > maxBytes) {
      this.flush();
      const isSent = link.send(frame, 'control');
      if (isSent) this.#heartbeats.record(frame);
      return isSent;
    }
    if (this.#waitingBytes === 0) {
      this.#init.clock.defer(() => this.flush());
    }
    const noted = this.#heartbeats.record(frame);
    // A batch holds at most one heartbeat per cache index, so that the order within the batch does not matter.
    if (noted !== null && this.#batchedHeartbeats.has(noted.number)) this.flush();
    if (noted !== null) this.#batchedHeartbeats.add(noted.number);
    if (noted?.isRepeated === true) {
      this.#repeated.add(noted.number);
      this.#waitingBytes += maxRangeBytes;
    } else {
      this.#waiting.push(frame);
      this.#waitingBytes += bytes;
    }
    return true;
  }

  /** Sends the pending batch now. Call this before sending a frame that must not overtake the batch. */
  flush(): void {
    const waiting = this.#waiting;
    const repeated = this.#repeated;
    const [first] = waiting;
    if (first === undefined && repeated.size === 0) return;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#batchedHeartbeats.clear();
    this.#repeated = new Set();
    if (first !== undefined && waiting.length === 1 && repeated.size === 0) this.#init.send(first);
    else this.#init.send(encodeLinkFrame({ kind: 'Frames', frames: [...waiting, ...rangesOf(repeated)] }));
  }
}

/** The maximum number of cached heartbeats per direction. Heartbeats beyond it are always sent in full. */
const maxCachedHeartbeats = 1024;

/**
 * The MessagePack header of a two-element array, which marks a `[first, count]` range. Real frames have more elements.
 */
const rangeHeader = 0x92;

/** An upper bound on the size of a heartbeat frame, in bytes. Larger frames are not inspected. */
const maxHeartbeatBytes = 256;

interface CachedHeartbeat {
  readonly number: number;
  /** Whether the heartbeat equals the previously cached one, except that its round is higher by one. */
  readonly isRepeated: boolean;
}

/**
 * Caches the last heartbeat and the last heartbeat response of each group, for one direction of a link. `FrameBatcher`
 * uses one instance to compress, and the receiving `SecureLink` uses another to decompress.
 */
export class HeartbeatCache {
  readonly #frames: Uint8Array[] = [];
  readonly #numbers = new Map<string, number>();

  /**
   * Caches a control-lane frame if it is a heartbeat or a response to one. Returns its cache index, and whether it
   * repeats the previous frame at that index. Returns null for any other frame, or if it needs a new index and the
   * cache is full.
   */
  record(frame: Uint8Array): CachedHeartbeat | null {
    const key = frame.byteLength > maxHeartbeatBytes ? null : heartbeatKey(frame);
    if (key === null) return null;
    const number = this.#numbers.get(key) ?? this.#frames.length;
    if (number === maxCachedHeartbeats) return null;
    const before = this.#frames[number];
    this.#numbers.set(key, number);
    this.#frames[number] = frame.slice();
    return { number, isRepeated: before !== undefined && isNextRound(before, frame) };
  }

  /**
   * Yields the frames of a received batch, expanding each range into the heartbeats that it stands for.
   * @throws RangeError if a range refers to heartbeats that were never sent, or if the ranges together exceed the
   *   number of cached heartbeats. This prevents a few bytes from causing unbounded work.
   */
  *expand(joined: readonly Uint8Array[]): Generator<Uint8Array> {
    let repeats = 0;
    for (const frame of joined) {
      if (frame[0] !== rangeHeader) {
        this.record(frame);
        yield frame;
        continue;
      }
      const fields = new FieldReader(decode(frame, 1));
      const { length } = this.#frames;
      const first = fields.integer(0, length);
      const end = first + fields.integer(0, length - Math.max(first, repeats));
      repeats += end - first;
      for (let number = first; number < end; number++) yield this.#repeat(number);
    }
  }

  #repeat(number: number): Uint8Array {
    const frame = this.#frames[number]?.slice() ?? new Uint8Array(0);
    const last = frame.byteLength - 1;
    frame[last] = (frame[last] ?? 0) + 1;
    this.#frames[number] = frame;
    // Return a copy, because the receiver may retain or modify the frame.
    return frame.slice();
  }
}

/** Encodes heartbeat cache indexes as the fewest possible `[first, count]` ranges. */
function rangesOf(numbers: Iterable<number>): Uint8Array[] {
  const runs: [first: number, count: number][] = [];
  for (const number of [...numbers].sort((one, other) => one - other)) {
    const last = runs.at(-1);
    if (last !== undefined && last[0] + last[1] === number) last[1]++;
    else runs.push([number, 1]);
  }
  return runs.map((run) => encode(run));
}

/**
 * Returns whether `frame` equals `before` except that its last byte, the low byte of the round, is higher by one.
 * Returns false if that byte overflows. The lengths need no comparison: the round is the last field, and its first byte
 * determines its length.
 */
function isNextRound(before: Uint8Array, frame: Uint8Array): boolean {
  const last = frame.byteLength - 1;
  if (frame[last] !== (before[last] ?? 0) + 1) return false;
  for (let i = 0; i < last; i++) if (frame[i] !== before[i]) return false;
  return true;
}
