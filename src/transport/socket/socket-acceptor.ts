/**
 * Accepts a server's incoming WebSocket links. The server sends each client a single-use ticket in an encrypted signal
 * (`sealed-connection.ts`), and the client opens a WebSocket with that ticket. Created by `flotilla serve`.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { randomBytes } from '../../identity/crypto.ts';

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
  readonly #address: () => string;
  readonly #expected = new Map<string, (socket: WebSocketLike) => void>();

  /**
   * @param address returns the base URL for links, such as `wss://sync.example.org/link`; a slash and the ticket are
   *   appended
   */
  constructor(address: () => string) {
    this.#address = address;
  }

  /**
   * Issues a ticket for one WebSocket. The ticket is valid until it is used or `revoke` is called.
   * @param take called with the open WebSocket when the client connects
   */
  expect(take: (socket: WebSocketLike) => void): ExpectedSocket {
    const ticket = toBase64Url(randomBytes(ticketBytes));
    this.#expected.set(ticket, take);
    return { url: `${this.#address()}/${ticket}`, revoke: () => void this.#expected.delete(ticket) };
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
