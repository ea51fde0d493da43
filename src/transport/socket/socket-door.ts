/**
 * Where the WebSockets of a server arrive. The links of the server (`socket-connection.ts`) give each page that they
 * expect a ticket, sealed like all signals, and the page opens a WebSocket with it. Made by `flotilla serve`.
 */
import { toBase64Url } from '../../encoding/base64url.ts';
import { randomBytes } from '../../identity/crypto.ts';

/** A WebSocket of a browser, of the package ws, or of a worker at the edge. */
export interface WebSocketLike {
  binaryType: string;
  /** 1 while it is open. */
  readonly readyState: number;
  send(message: Uint8Array<ArrayBuffer>): void;
  close(code?: number, reason?: string): void;
  addEventListener(type: 'open' | 'close' | 'error', listener: () => void): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
}

export type OpenSocket = (url: string) => WebSocketLike;

/** Where a WebSocket is expected. */
export interface ExpectedSocket {
  readonly url: string;
  /** Makes the ticket invalid. */
  readonly giveUp: () => void;
}

const ticketBytes = 16;
/** The code of a close (RFC 6455, section 7.4.2) for a WebSocket that nobody waits for. */
const unknownTicket = 4404;

export class SocketDoor {
  readonly #address: () => string;
  readonly #expected = new Map<string, (socket: WebSocketLike) => void>();

  /** @param address what pages dial, such as `wss://sync.example.org/link`; they add a slash and their ticket */
  constructor(address: () => string) {
    this.#address = address;
  }

  /**
   * Expects one WebSocket. Its ticket expires when it has come, or when the caller gives up.
   * @param take gets the WebSocket, which is open
   */
  expect(take: (socket: WebSocketLike) => void): ExpectedSocket {
    const ticket = toBase64Url(randomBytes(ticketBytes));
    this.#expected.set(ticket, take);
    return { url: `${this.#address()}/${ticket}`, giveUp: () => void this.#expected.delete(ticket) };
  }

  /** Whether a WebSocket with this ticket would be taken: the server refuses others before it accepts them. */
  isExpected(ticket: string): boolean {
    return this.#expected.has(ticket);
  }

  /** A WebSocket has been opened with this ticket. */
  enter(ticket: string, socket: WebSocketLike): void {
    const take = this.#expected.get(ticket);
    this.#expected.delete(ticket);
    if (take === undefined) socket.close(unknownTicket, 'unknown ticket');
    else take(socket);
  }
}
