/**
 * Accepts a server's incoming WebSocket links. A client opens a channel on its signaling WebSocket if it can. Otherwise
 * the server sends it a single-use ticket in an encrypted signal (`encrypted-connection.ts`), and the client opens
 * another WebSocket with that ticket. Created by `flotilla serve`.
 */
import type { LinkReceiver } from '../../../signaling-server/protocol.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import { randomBytes } from '../../identity/crypto.ts';
import type { LinkCipher } from './message-cipher.ts';
import { SocketChannel } from './socket-channel.ts';

/** The subset of the WebSocket API that browsers, the `ws` package and edge runtimes have in common. */
export interface WebSocketLike {
  binaryType: string;
  /** The standard WebSocket state; 1 means open. */
  readonly readyState: number;
  send(message: Uint8Array<ArrayBuffer>): void;
  close(code?: number, reason?: string): void;
  addEventListener(type: 'open' | 'close' | 'error', listener: () => void): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
}

export type OpenSocket = (url: string) => WebSocketLike;

/** A pending WebSocket: the URL that the client must open, including its ticket. */
export interface ExpectedSocket {
  readonly url: string;
  /** Revokes the ticket. */
  readonly revoke: () => void;
}

const ticketBytes = 16;
/** The WebSocket close code for an unknown ticket, from the private-use range (RFC 6455, section 7.4.2). */
const unknownTicket = 4404;

export class SocketAcceptor {
  /** A faster implementation of the link cipher, if the server's runtime has one. */
  readonly cipher: LinkCipher | undefined;
  /** The end of every new ticket, by which a router can reject forged tickets without asking this server. */
  ticketSuffix = '';
  readonly #address: () => string;
  readonly #expected = new Map<string, (socket: WebSocketLike) => void>();
  /** The channels that wait for their offer, by the client's public key. Each signaling connection has at most one. */
  readonly #channels = new Map<string, SocketChannel>();

  /**
   * @param address returns the base URL for links, such as `wss://sync.example.org/link`; a slash and the ticket are
   *   appended
   */
  constructor(address: () => string, cipher?: LinkCipher) {
    this.cipher = cipher;
    this.#address = address;
  }

  /**
   * Issues a ticket for one WebSocket. The ticket is valid until it is used or `revoke` is called.
   * @param take called with the open WebSocket when the client connects
   */
  expect(take: (socket: WebSocketLike) => void): ExpectedSocket {
    const ticket = toBase64Url(randomBytes(ticketBytes)) + this.ticketSuffix;
    this.#expected.set(ticket, take);
    return { url: `${this.#address()}/${ticket}`, revoke: () => void this.#expected.delete(ticket) };
  }

  /**
   * Creates the receiver for the binary messages of one signaling connection.
   * @param send sends a binary message on that connection
   */
  share(send: (message: Uint8Array) => void): LinkReceiver {
    let current: SocketChannel | null = null;
    return {
      receive: (message) => {
        const opened = SocketChannel.accept(send, message);
        if (opened === null) return current?.receive(message) ?? false;
        const { name, channel } = opened;
        current?.ended();
        current = channel;
        if (this.#channels.has(name)) channel.close();
        else this.#channels.set(name, channel);
        channel.addEventListener('close', () => {
          if (this.#channels.get(name) === channel) this.#channels.delete(name);
        });
        return false;
      },
      ended: () => current?.ended(),
    };
  }

  /** Removes and returns the channel that the client with this public key has opened; null if there is none. */
  takeChannel(key: string): WebSocketLike | null {
    const channel = this.#channels.get(key) ?? null;
    this.#channels.delete(key);
    return channel;
  }

  /** Returns whether `ticket` is valid, so that the server can reject other requests before the WebSocket upgrade. */
  isExpected(ticket: string): boolean {
    return this.#expected.has(ticket);
  }

  /**
   * Redeems `ticket` and passes the socket to the connection that issued it. Closes the socket if the ticket is
   * unknown.
   */
  accept(ticket: string, socket: WebSocketLike): void {
    const take = this.#expected.get(ticket);
    this.#expected.delete(ticket);
    if (take === undefined) socket.close(unknownTicket, 'unknown ticket');
    else take(socket);
  }
}
