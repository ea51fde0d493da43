/** The public interface of a server in Node. `NodeServer` implements it. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';

/** A server that connects pages and hosts their groups, inside your own HTTP server. Returned by `createServer`. */
export interface FlotillaServer extends AsyncDisposable {
  /**
   * Returns the address for the `server` option of pages, including the server's public key. It is not secret.
   * @param name the name of a document or tenant: up to 128 letters, digits, `-` and `_`. Default: the empty name.
   * @throws RaftError INVALID_ARGUMENT for an invalid name, or if `url` is a path and no attached server listens yet
   */
  address(name?: string): string;
  /**
   * Handles the requests and WebSockets below `url` on an HTTP server, ahead of its other listeners.
   * @param http a `node:http` or `node:https` server, such as the result of Express's `listen` or Hono's `serve`
   */
  attach(http: Server): void;
  /** Handles an HTTP request if it is for this server, and returns whether it was. An alternative to `attach`. */
  handleRequest(request: IncomingMessage, response: ServerResponse): boolean;
  /** Handles a WebSocket upgrade if it is for this server, and returns whether it was. An alternative to `attach`. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean;
  /** Unloads all groups, closes the pages' connections and the store. An attached HTTP server keeps listening. */
  close(): Promise<void>;
}
