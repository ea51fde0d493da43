/** The attachment that marks a page's socket while its object hibernates. It outlives the object's instance. */
import type { PageAuthorization } from '../hosting/connections/page-connections.ts';

/** What a new instance needs in order to connect a page again. */
export interface PageAttachment {
  readonly name: string;
  /** The server's URL without a namespace. */
  readonly url: string | null;
  /** The page's IP address or IPv6 network. */
  readonly network: string;
  readonly authorization: PageAuthorization;
}

interface HibernatableSocket extends WebSocket {
  serializeAttachment(value: PageAttachment | null): void;
  deserializeAttachment(): PageAttachment | null;
}

const open = 1;

/** Returns null unless the socket is open and marked. */
export const suspendedPage = (socket: WebSocket): PageAttachment | null =>
  socket.readyState === open ? (socket as HibernatableSocket).deserializeAttachment() : null;

/** Marks a socket, or with null removes the mark. */
export const setSuspended = (socket: WebSocket, page: PageAttachment | null): void =>
  (socket as HibernatableSocket).serializeAttachment(page);
