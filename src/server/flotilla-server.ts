/** The public interface of a server in Node. `NodeServer` implements it. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Group } from '../group/group.ts';
import type { BackendOpenOptions } from './backend/open-options.ts';
import type { RestoreResult } from './hosting/procedures/restore.ts';
import type { DisconnectOptions } from './namespaces/account.ts';
import type { DeleteResult } from './namespaces/delete-call.ts';
import type { DeleteOptions, ServerGroupInfo, ServerRecoverOptions, RestoreOptions } from './namespaces/operations.ts';
import type { FeedChange, ChangesOptions, FeedOptions } from './backend/feed/feed-options.ts';
import type { ServerReadiness } from './hosting/groups/readiness.ts';

/** A server that connects pages and hosts their groups, inside your own HTTP server. Returned by `createServer`. */
export interface FlotillaServer extends AsyncDisposable {
  /**
   * Returns the address for the `server` option of pages, including the server's public key. It is not secret.
   * @param name the namespace of a document or tenant: up to 128 letters, digits, `-` and `_`. Default: the empty
   *   namespace.
   * @throws RaftError INVALID_ARGUMENT for an invalid name, or if `url` is a path and no attached server listens yet
   */
  address(name?: string): string;
  /**
   * Handles the requests and WebSockets below `url` on an HTTP server, ahead of its other listeners. On PostgreSQL,
   * the other processes forward to the port of the first server that is attached. Closing the HTTP server ends these
   * WebSockets after a handover, but does not replace `close`.
   * @param http a `node:http` or `node:https` server, such as the result of Express's `listen` or Hono's `serve`
   */
  attach(http: Server): void;
  /**
   * Opens the group of a namespace, and creates it if the namespace has none. Its state includes every command that was
   * acknowledged before the call. Calls share one replica, so open the group for each request and close it afterwards.
   * @throws RaftError NO_SUCH_GROUP, WRONG_MACHINE, UPGRADE_REQUIRED, TIMEOUT, ABORTED, CLOSED; INVALID_ARGUMENT, also
   *   if the namespace has several groups and `id` is missing; STORAGE_LOST if the group awaits a restore
   */
  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
  ): Promise<Group<State, Command, Result>>;
  /** Handles an HTTP request if it is for this server, and returns whether it was. An alternative to `attach`. */
  handleRequest(request: IncomingMessage, response: ServerResponse): boolean;
  /** Handles a WebSocket upgrade if it is for this server, and returns whether it was. An alternative to `attach`. */
  handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer): boolean;
  /**
   * Ends a user's connections to a namespace. The pages reconnect, so `authorize` runs again. The user is not removed.
   * @throws RaftError INVALID_ARGUMENT; TIMEOUT, CLOSED or a storage error, after which the call can be repeated
   */
  disconnect(options: DisconnectOptions): Promise<void>;
  /** Lists the groups of all namespaces, sorted by namespace and id. Opens none of them. */
  groups(): Promise<readonly ServerGroupInfo[]>;
  /** Returns the status of `/readyz`, with the number of groups and of each problem. Serve it only to operators. */
  readiness(): Promise<ServerReadiness>;
  /** Returns the figures of this process in the text format of Prometheus. Serve them only to operators. */
  metrics(): Promise<string>;
  /**
   * Deletes a group, or all groups of a namespace. Pages cannot register it again; only `restore` with a file undoes
   * this.
   * @throws RaftError INVALID_ARGUMENT, NO_SUCH_GROUP; CLOSED or a storage error, after which the call can be repeated
   */
  delete(options: DeleteOptions): Promise<DeleteResult>;
  /**
   * Force-recovers a group that has lost its quorum, with the server as its only voter. Resolves to a report.
   * @throws RaftError INVALID_ARGUMENT, NO_SUCH_GROUP, NOT_RECOVERABLE, NOT_ALLOWED, CLOSED
   */
  recover(options: ServerRecoverOptions): Promise<string>;
  /**
   * Given a backup file, rolls its group back, or undoes its deletion. Given a backup folder, imports the groups that
   * the server lacks.
   * @throws RaftError INVALID_ARGUMENT if the path is not a backup of this server; NOT_ALLOWED, STORAGE_CORRUPT, CLOSED
   */
  restore(options: RestoreOptions): Promise<RestoreResult>;
  /**
   * Iterates over a durable change feed: every command that a group has applied after the cursor `after`, once and in
   * order. The first call registers the feed, and the server then retains the log for it, up to `maxFeedBytes`. Asking
   * for the next item acknowledges the previous one. The iteration ends when the server closes.
   * @throws RaftError COMPACTED or RECOVERED, unless `resync` is given; INVALID_ARGUMENT, NO_SUCH_GROUP, WRONG_MACHINE,
   *   UPGRADE_REQUIRED, QUOTA_EXCEEDED, ABORTED, CLOSED; STORAGE_LOST if the group awaits a restore
   */
  changes<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<FeedChange<Command, Result>>;
  /** Unregisters a change feed whose consumer has stopped, and returns whether it was registered. */
  removeFeed(options: FeedOptions): Promise<boolean>;
  /** Closes all groups, the pages' connections and the store. An attached HTTP server keeps listening. */
  close(): Promise<void>;
}
