/**
 * Carries a link in the binary messages of a signaling WebSocket, which saves the three round trips of opening a second
 * one. A socket carries one channel at a time. The client opens it and names it by its ephemeral public key, so that
 * the server can match it with the offer that follows. Used by `EncryptedConnection`, which encrypts the payloads, and
 * by `SocketAcceptor`.
 */
import type { SharedSocket } from '../signaling/signaling-channel.ts';

/** The first byte of a message is one of these kinds, and the second is the channel's number. */
const opening = 0;
const carrying = 1;
const closing = 2;
const headerBytes = 2;
const maxNameBytes = 128;
/**
 * The limit on messages that arrive before the link has its keys. A correct server sends a hello and a refusal. A
 * client has no keys before the server has, and is not authenticated, so the server buffers nothing.
 */
const maxEarlyMessages = { client: 4, server: 0 };

const open = 1;
const closed = 3;

type Send = SharedSocket['send'];
type Listener = (event: { readonly data: unknown }) => void;

/** One end of a channel, with the interface of a WebSocket (`WebSocketLike`). */
export class SocketChannel {
  binaryType = 'arraybuffer';
  readyState: number = open;
  readonly #send: Send;
  /** Distinguishes this channel's messages from those of its predecessor that are still in flight. */
  readonly #number: number;
  readonly #closeListeners: Listener[] = [];
  #messageListener: Listener | null = null;
  readonly #early: Uint8Array[] = [];
  readonly #maxEarly: number;

  private constructor(end: 'client' | 'server', send: Send, number: number) {
    this.#maxEarly = maxEarlyMessages[end];
    this.#send = send;
    this.#number = number;
  }

  /** Opens a channel on the client's socket, and ends the previous one. */
  static open(socket: SharedSocket, name: string): SocketChannel {
    const previous = socket.channel;
    const channel = new SocketChannel(
      'client',
      socket.send,
      previous instanceof SocketChannel ? (previous.#number + 1) % 256 : 0,
    );
    socket.channel = channel;
    previous?.ended();
    channel.#write(opening, new TextEncoder().encode(name));
    return channel;
  }

  /** Returns the server's end of the channel that `message` opens, with its name; null for any other message. */
  static accept(send: Send, message: Uint8Array): { readonly name: string; readonly channel: SocketChannel } | null {
    const [kind, number] = message;
    if (kind !== opening || number === undefined || message.byteLength > headerBytes + maxNameBytes) return null;
    return {
      name: new TextDecoder().decode(message.subarray(headerBytes)),
      channel: new SocketChannel('server', send, number),
    };
  }

  #write(kind: number, payload: Uint8Array): void {
    if (this.readyState !== open) return;
    const message = new Uint8Array(headerBytes + payload.byteLength);
    message[0] = kind;
    message[1] = this.#number;
    message.set(payload, headerBytes);
    this.#send(message);
  }

  send(message: Uint8Array): void {
    this.#write(carrying, message);
  }

  close(): void {
    this.#write(closing, new Uint8Array());
    this.ended();
  }

  /** Adds a listener. A `message` listener first receives the messages that have already arrived. */
  addEventListener(type: 'open' | 'close' | 'error' | 'message', listener: Listener): void {
    if (type === 'close') this.#closeListeners.push(listener);
    if (type !== 'message') return;
    this.#messageListener = listener;
    for (const data of this.#early.splice(0)) listener({ data });
  }

  /** Handles a binary message of the socket. Returns whether it was passed to a link. */
  receive(message: Uint8Array): boolean {
    if (this.readyState !== open || message[1] !== this.#number) return false;
    const data = message.subarray(headerBytes);
    if (message[0] !== carrying) this.ended();
    else if (this.#messageListener !== null) {
      this.#messageListener({ data });
      return true;
    } else if (this.#early.push(data) > this.#maxEarly) this.close();
    return false;
  }

  /** Closes the channel without notifying the peer. Called when the peer has closed it, or the socket is lost. */
  ended(): void {
    this.readyState = closed;
    for (const listener of this.#closeListeners.splice(0)) listener({ data: null });
  }
}
