/**
 * Splits frames into messages that every WebRTC implementation can carry, and reassembles them, for `NetworkLink`. Each
 * message identifies its lane, so the fragments of both lanes may be interleaved. The header is:
 *
 * - byte 0: flags. 1 = first fragment of a frame, 2 = last fragment, 4 = bulk lane.
 * - bytes 1 to 4, only in the first of several fragments: the frame's length, big-endian.
 *
 * Two messages carry no frame data. The single byte 8 closes the link gracefully. The byte 16 (20 for the bulk lane),
 * followed by a four-byte count, acknowledges that many received bytes.
 */
import { type Lane, maxFrameBytes } from '../link.ts';

/** The largest data channel message that all browsers support, in bytes. */
export const maxMessageBytes: number = 16 * 1024;

const begins = 1;
const ends = 2;
const bulk = 4;
const closes = 8;
const confirms = 16;
const lengthBytes = 4;

/** Returns the close message, which an end sends last when it closes the link gracefully. */
export const closeMessage = (): Uint8Array<ArrayBuffer> => Uint8Array.of(closes);

export const isCloseMessage = (message: Uint8Array): boolean => message[0] === closes;

/** Builds the message that acknowledges `bytes` more bytes received on `lane`. */
export function confirmation(bytes: number, lane: Lane): Uint8Array<ArrayBuffer> {
  const message = new Uint8Array(1 + lengthBytes);
  message[0] = confirms | (lane === 'bulk' ? bulk : 0);
  new DataView(message.buffer).setUint32(1, bytes);
  return message;
}

/** Returns the number of bytes that `message` acknowledges; null if it is not an acknowledgement. */
export function confirmedBytes(message: Uint8Array): number | null {
  if (((message[0] ?? 0) & ~bulk) !== confirms || message.byteLength !== 1 + lengthBytes) return null;
  return new DataView(message.buffer, message.byteOffset).getUint32(1);
}

/**
 * Yields the messages of a frame.
 * @param messageBytes returns the maximum size of the next message
 */
export function* fragments(
  frame: Uint8Array,
  lane: Lane,
  messageBytes: () => number = () => maxMessageBytes,
): Generator<Uint8Array<ArrayBuffer>> {
  const flags = lane === 'bulk' ? bulk : 0;
  if (frame.byteLength + 1 <= messageBytes()) {
    const message = new Uint8Array(1 + frame.byteLength);
    message[0] = flags | begins | ends;
    message.set(frame, 1);
    yield message;
    return;
  }
  let offset = 0;
  while (offset < frame.byteLength) {
    const header = offset === 0 ? 1 + lengthBytes : 1;
    const part = frame.subarray(offset, offset + messageBytes() - header);
    const message = new Uint8Array(header + part.byteLength);
    const isLast = offset + part.byteLength === frame.byteLength;
    message[0] = flags | (offset === 0 ? begins : 0) | (isLast ? ends : 0);
    if (offset === 0) new DataView(message.buffer).setUint32(1, frame.byteLength);
    message.set(part, header);
    offset += part.byteLength;
    yield message;
  }
}

/** Returns how many bytes of its frame a fragment carries. */
export const payloadBytes = (message: Uint8Array): number =>
  message.byteLength - (((message[0] ?? 0) & (begins | ends)) === begins ? 1 + lengthBytes : 1);

export function laneOf(message: Uint8Array): Lane {
  return ((message[0] ?? 0) & bulk) === 0 ? 'control' : 'bulk';
}

interface PartialFrame {
  /** The frame's total length in bytes, as declared in its first fragment. */
  readonly length: number;
  /** The reassembly buffer. Its first `filled` bytes have been received. */
  bytes: Uint8Array;
  filled: number;
}

/**
 * The maximum initial size of a reassembly buffer, in bytes. The buffer then grows to at most twice the bytes received.
 */
const initialCapacity = 4 * maxMessageBytes;

/**
 * Reassembles the fragments of one link into frames. Each lane has at most one incomplete frame, which bounds memory
 * use. Memory is allocated only as bytes arrive, because any host can declare a large frame.
 */
export class Reassembler {
  readonly #partial: Record<Lane, PartialFrame | null> = { control: null, bulk: null };

  /** Returns whether part of a frame has arrived on `lane`. */
  isIncomplete(lane: Lane): boolean {
    return this.#partial[lane] !== null;
  }

  /**
   * Adds the next fragment. Returns the frame if it is now complete, otherwise null.
   * @throws RangeError if the fragment is malformed or out of sequence; the link must then be closed
   */
  take(message: Uint8Array): Uint8Array | null {
    const flags = message[0];
    if (flags === undefined || flags > (begins | ends | bulk))
      throw new RangeError(`received a fragment with invalid flags (${flags})`);
    const lane = laneOf(message);
    const isWhole = (flags & begins) !== 0 && (flags & ends) !== 0;
    if (isWhole) return message.subarray(1);
    const partial = (flags & begins) === 0 ? this.#partial[lane] : this.#begin(message, lane);
    if (partial === null) throw new RangeError('received a fragment without the start of its frame');
    const part = message.subarray((flags & begins) === 0 ? 1 : 1 + lengthBytes);
    const filled = partial.filled + part.byteLength;
    const isComplete = (flags & ends) !== 0;
    if (filled > partial.length || isComplete !== (filled === partial.length)) {
      throw new RangeError("the frame's size does not match its declared length");
    }
    if (filled > partial.bytes.byteLength) partial.bytes = grown(partial, filled);
    partial.bytes.set(part, partial.filled);
    partial.filled = filled;
    if (!isComplete) return null;
    this.#partial[lane] = null;
    return partial.bytes;
  }

  #begin(message: Uint8Array, lane: Lane): PartialFrame {
    if (this.#partial[lane] !== null) throw new RangeError('received a new frame before the previous one was complete');
    if (message.byteLength < 1 + lengthBytes)
      throw new RangeError('received a first fragment without the frame length');
    const length = new DataView(message.buffer, message.byteOffset).getUint32(1);
    if (length > maxFrameBytes)
      throw new RangeError(`a frame of ${length} bytes is larger than the limit of ${maxFrameBytes}`);
    const partial = { length, bytes: new Uint8Array(Math.min(length, initialCapacity)), filled: 0 };
    this.#partial[lane] = partial;
    return partial;
  }
}

/** Returns a copy of the reassembly buffer with twice the `needed` capacity, capped at the frame's length. */
function grown({ bytes, filled, length }: PartialFrame, needed: number): Uint8Array {
  const larger = new Uint8Array(Math.min(2 * needed, length));
  larger.set(bytes.subarray(0, filled));
  return larger;
}
