/**
 * One channel of the application, as `Router` uses it. It splits packets into messages that fit the channel's limit,
 * reassembles those of each sender, and contains the channel's faults: exceptions, foreign data and damaged messages.
 *
 *     message   0xf1, flags (16 = this format, 1 = first of a packet, 2 = last), sender (8 bytes), data, CRC-32C
 */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { concatenate } from '../../encoding/concatenate.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { bufferBytes, isArrayBuffer, isBlob, isError } from '../../realms.ts';

/** The sending side of a channel, which the application supplies. */
export interface ChannelOptions {
  /**
   * Sends one message to the other end, or to all other ends of a broadcast channel. Messages must arrive in order. If
   * this returns a promise, the next message waits for it. If it throws or rejects, the channel counts as disconnected
   * and is retried every second. `message` has a buffer of its own, which may be transferred.
   */
  readonly send: (message: Uint8Array<ArrayBuffer>) => unknown;
  /** The size limit of a message in bytes, at least 64. Larger data is split. Default: 32,768. */
  readonly maxMessageBytes?: number;
}

/** The receiving side of a channel, which the application calls. */
export interface Channel {
  /**
   * Passes on a message that has arrived: an `ArrayBuffer`, a view of one, or a `Blob`. Never throws. Anything that
   * Flotilla has not sent is ignored, so the channel can also carry the application's own messages.
   */
  readonly receive: (message: unknown) => void;
  /** Removes the channel from its transport. Call it when the underlying connection closes, which it does not close. */
  readonly close: () => void;
}

export interface ChannelListener {
  /** Called for each valid message, with the packet that it completes, if any. May throw for an invalid packet. */
  received(sender: string, packet: Uint8Array | null): void;
  /** Called when `failure` or `isClosed` has changed. It may be called during `send`. */
  changed(): void;
  /** Called for each ignored message. */
  dropped(isBinary: boolean): void;
}

export const routerIdBytes = 8;

const magic = 0xf1;
const format = 16;
const first = 1;
const last = 2;
const headerBytes = 2 + routerIdBytes;
const checksumBytes = 4;
const defaultMessageBytes = 32 * 1024;
/** The limit of all incomplete packets of a channel, in bytes. */
const maxPartialBytes = 4 * 1024 * 1024;
/** The limit of the messages that wait for a promise of `send`, in bytes. Links stay far below it. */
const maxQueuedBytes = 32 * 1024 * 1024;

const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';

/** Copies a binary message, because the application may reuse its buffer. Returns null for any other value. */
function copyOf(message: unknown): Uint8Array | Promise<Uint8Array> | null {
  if (ArrayBuffer.isView(message)) {
    return new Uint8Array(new Uint8Array(message.buffer, message.byteOffset, message.byteLength));
  }
  if (isArrayBuffer(message)) return bufferBytes(message).slice();
  if (!isBlob(message)) return null;
  return message.arrayBuffer().then(bufferBytes, () => new Uint8Array());
}

export class PacketChannel {
  /** Why the last call of `send` has failed; null once a call has succeeded. */
  failure: string | null = null;
  isClosed = false;
  readonly #options: ChannelOptions;
  readonly #listener: ChannelListener;
  readonly #self: string;
  readonly #selfBytes: Uint8Array;
  /** The messages that wait for a promise of `send`; null while there is no such promise. */
  #waiting: { readonly messages: Uint8Array<ArrayBuffer>[]; bytes: number } | null = null;
  /** The received messages that are not processed yet. Null marks the end of the channel. */
  #inbox: (Uint8Array | Promise<Uint8Array> | null)[] = [];
  #isReading = false;
  #isEnding = false;
  readonly #partial = new Map<string, Uint8Array[]>();
  #partialBytes = 0;

  /** @param self the id of the local router */
  constructor(self: string, options: ChannelOptions, listener: ChannelListener) {
    this.#self = self;
    this.#selfBytes = fromBase64Url(self);
    this.#options = options;
    this.#listener = listener;
  }

  /** Sends a packet. Never throws: a packet that cannot be sent is lost, and `failure` is set. */
  send(packet: Uint8Array): void {
    if (this.#isEnding) return;
    const room = (this.#options.maxMessageBytes ?? defaultMessageBytes) - headerBytes - checksumBytes;
    for (let offset = 0; offset < packet.byteLength; offset += room) {
      const data = packet.subarray(offset, offset + room);
      const end = headerBytes + data.byteLength;
      const message = new Uint8Array(end + checksumBytes);
      message[0] = magic;
      message[1] = format | (offset === 0 ? first : 0) | (offset + room >= packet.byteLength ? last : 0);
      message.set(this.#selfBytes, 2);
      message.set(data, headerBytes);
      new DataView(message.buffer).setUint32(end, crc32c(message.subarray(0, end)));
      if (!this.#post(message)) return;
    }
  }

  /** Passes a message to the application, or queues it. Returns false if that has failed. */
  #post(message: Uint8Array<ArrayBuffer>): boolean {
    try {
      if (this.#waiting !== null) {
        this.#waiting.messages.push(message);
        this.#waiting.bytes += message.byteLength;
        if (this.#waiting.bytes > maxQueuedBytes) throw new Error('the promise of `send` does not settle');
        return true;
      }
      const result = this.#options.send(message);
      if (isThenable(result)) void this.#sendAfter(result);
      else this.#setFailure(null);
      return true;
    } catch (error) {
      this.#fail(error);
      return false;
    }
  }

  /** Sends the queued messages one at a time, once `sending` has resolved. */
  async #sendAfter(sending: PromiseLike<unknown>): Promise<void> {
    const waiting = { messages: [] as Uint8Array<ArrayBuffer>[], bytes: 0 };
    this.#waiting = waiting;
    try {
      await sending;
      while (this.#waiting === waiting) {
        this.#setFailure(null);
        const message = waiting.messages.shift();
        if (message === undefined) this.#waiting = null;
        else {
          waiting.bytes -= message.byteLength;
          await this.#options.send(message);
        }
      }
    } catch (error) {
      if (this.#waiting === waiting) this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#waiting = null;
    const text = isError(error) ? error.message : typeof error === 'string' ? error : 'unknown error';
    this.#setFailure(`sending failed: ${text}`);
  }

  #setFailure(failure: string | null): void {
    const hasChanged = (failure === null) !== (this.failure === null);
    this.failure = failure;
    if (hasChanged) this.#listener.changed();
  }

  /** Queues a message. It is processed later, so that a channel that delivers during `send` cannot reenter a link. */
  receive(message: unknown): void {
    if (this.#isEnding) return;
    let copy: ReturnType<typeof copyOf> = null;
    try {
      copy = copyOf(message);
    } catch {
      // The buffer is detached, or the value only claims to be binary.
    }
    if (copy === null) this.#listener.dropped(false);
    else this.#enqueue(copy);
  }

  /** Stops sending at once, and reports the end after the messages that have already arrived. */
  close(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#enqueue(null);
  }

  #enqueue(item: Uint8Array | Promise<Uint8Array> | null): void {
    this.#inbox.push(item);
    if (!this.#isReading) void this.#readAll();
  }

  async #readAll(): Promise<void> {
    this.#isReading = true;
    await Promise.resolve();
    while (this.#inbox.length > 0) {
      const items = this.#inbox;
      this.#inbox = [];
      for (const item of items) {
        if (item !== null) this.#read(item instanceof Uint8Array ? item : await item);
        else {
          this.isClosed = true;
          this.#listener.changed();
        }
      }
    }
    this.#isReading = false;
  }

  #read(message: Uint8Array): void {
    try {
      const end = message.byteLength - checksumBytes;
      const flags = message[1] ?? 0;
      const isOurs = end > headerBytes && message[0] === magic && (flags & ~(first | last)) === format;
      if (!isOurs || new DataView(message.buffer).getUint32(end) !== crc32c(message.subarray(0, end))) {
        throw new RangeError('not a message of Flotilla');
      }
      const sender = toBase64Url(message.subarray(2, headerBytes));
      // A broadcast channel may echo our own messages.
      if (sender === this.#self) return;
      this.#listener.received(sender, this.#reassemble(sender, flags, message.subarray(headerBytes, end)));
    } catch {
      this.#listener.dropped(true);
    }
  }

  #reassemble(sender: string, flags: number, data: Uint8Array): Uint8Array | null {
    if ((flags & first) !== 0) {
      this.forget(sender);
      if ((flags & last) !== 0) return data;
      this.#partial.set(sender, []);
    }
    // A receiver that has just joined a broadcast channel misses the start of a packet.
    const parts = this.#partial.get(sender);
    if (parts === undefined) return null;
    parts.push(data);
    this.#partialBytes += data.buffer.byteLength;
    if (this.#partialBytes > maxPartialBytes) {
      this.#partial.clear();
      this.#partialBytes = 0;
      return null;
    }
    if ((flags & last) === 0) return null;
    this.forget(sender);
    return concatenate(parts);
  }

  /** Discards the incomplete packet of a sender. */
  forget(sender: string): void {
    for (const { buffer } of this.#partial.get(sender) ?? []) this.#partialBytes -= buffer.byteLength;
    this.#partial.delete(sender);
  }
}
