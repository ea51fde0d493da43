/** The public types of `flotilla/edge`. They refer neither to Node's types nor to Cloudflare's. */
import type { Group } from '../../group/group.ts';
import type { MachineDefinition } from '../../machine/machine.ts';
import type { GroupId } from '../../ids.ts';
import type { Account, DisconnectOptions } from '../namespaces/account.ts';
import type { notNow } from '../namespaces/not-now.ts';
import type { BackendOpenOptions } from '../backend/open-options.ts';
import type { FeedChange, ChangesOptions, FeedOptions } from '../backend/feed/feed-options.ts';
import type { Logger } from '../../host/logger.ts';
import type { ServerLog } from '../namespaces/problem-log.ts';

/** The limits on the connections of one namespace. They have the defaults of `flotilla serve`, except for `pingMs`. */
export interface EdgeLimits {
  readonly maxConnections?: number;
  readonly maxConnectionsPerAddress?: number;
  readonly maxTopicsPerPeer?: number;
  readonly maxPeersPerTopic?: number;
  readonly maxMessageBytes?: number;
  readonly maxMessagesPerSecond?: number;
  readonly maxFaults?: number;
  readonly handshakeMs?: number;
  /** A connection is closed after it has been silent for two to three of these intervals. Default: 60 seconds. */
  readonly pingMs?: number;
}

/** Options of `edgeServer`. All are optional. `Env` is the type of the Worker's bindings. */
export interface EdgeOptions<Env> {
  /**
   * The public URL that pages connect to, such as `wss://example.org/sync`. The server handles the requests below
   * `/g/` in its path. Given only a path, it uses the origin of each request. Default: `/`.
   */
  readonly url?: string;
  /** The path at which requests arrive, if a proxy strips or adds a prefix. Default: the path of `url`. */
  readonly mountPath?: string;
  /** The name of the Durable Object binding for `GroupObject`. Default: `GROUPS`. */
  readonly binding?: string;
  /**
   * Decides whether a page may connect to a namespace. Return the user's account, or `true` to accept the page
   * anonymously. Return `notNow` if you cannot decide at the moment; taking longer than 8 s means the same. The page is
   * refused if this returns anything else, or throws an error. It runs in the Worker, before any object is addressed.
   * By default every page may connect, anonymously.
   * @param request the page's request, without its body. The page's token is in the `Authorization: Bearer` header. It
   *   has cookies only if the page's origin is the Worker's own, or is listed in `allowedOrigins`.
   */
  readonly authorize?: (
    request: Request,
    name: string,
    env: Env,
  ) =>
    | Account
    | boolean
    | null
    | undefined
    | typeof notNow
    | Promise<Account | boolean | null | undefined | typeof notNow>;
  /**
   * Runs in the object of a namespace, while the namespace has a group and is in use, and after a crash if it was in
   * use before. `signal` is aborted when that ends. The groups that it opens close with `signal`, and do not keep the
   * namespace in use. If it throws, the error is logged, and it is called again with backoff, which reaches 6 hours in
   * an idle namespace.
   */
  readonly onOpen?: (name: string, signal: AbortSignal, env: Env) => unknown;
  /**
   * Returns the machine of a namespace. If it has `due`, the server applies its scheduled commands without any visitor.
   * By default they wait for the next writer.
   */
  readonly machines?: (
    name: string,
  ) => Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'> | null | undefined;
  /**
   * The origins whose pages may connect, and whose cookies `authorize` gets: a list such as
   * `['https://example.org', 'https://*.example.org']`, or a synchronous function. By default all may connect, and
   * `authorize` gets only the cookies of the Worker's own origin.
   */
  readonly allowedOrigins?: readonly string[] | ((origin: string) => boolean);
  /** Returns a client's IP address, for the limits per address. Default: the header `CF-Connecting-IP`. */
  readonly addressOf?: (request: Request) => string;
  readonly limits?: EdgeLimits;
  /**
   * How many groups pages may register in one namespace: per user or token with `authorize`, else in total. Default:
   * 16.
   */
  readonly maxGroups?: number;
  /** The maximum size of all groups of one namespace together, in bytes. Default: 32 MB. */
  readonly maxGroupBytes?: number;
  /**
   * How far a change feed may lag, in bytes of log entries, before the server stops retaining the log for it. At most a
   * third of `maxGroupBytes`. Default: a quarter of `maxGroupBytes`, and at most 64 MB.
   */
  readonly maxFeedBytes?: number;
  /**
   * Whether `time` follows the server's clock in all groups that the backend has created, as it does for machines with
   * `due`. Otherwise a pause counts as at most one day. Default: false.
   */
  readonly serverTime?: boolean;
  /** How long an object stays active without clients, in milliseconds. Default: 10 seconds. */
  readonly closeAfterMs?: number;
  /**
   * How long a namespace must be without commands, reads and relayed presence before its object hibernates although
   * pages are connected, in milliseconds. At least 100; `Infinity` keeps it awake. Default: 10 seconds.
   */
  readonly hibernateAfterMs?: number;
  /** Receives the problems that need an operator's attention. By default they go to `console.warn`. */
  readonly log?: ServerLog;
  /** Receives the server's problems and the events of its groups, such as `console`. It replaces the default `log`. */
  readonly logger?: Logger | undefined;
}

/**
 * The application's access to its groups, in a Worker or in `onOpen`. It bypasses `authorize`. The methods are those of
 * `FlotillaServer`, and also throw INVALID_ARGUMENT for the empty namespace, or if the binding or the secret is
 * missing.
 */
export interface EdgeBackend {
  /**
   * Returns the address for the `server` option of pages, including the server's public key. It is not secret.
   * @throws RaftError INVALID_ARGUMENT for an invalid name, or if `url` is a path and `backend` has got no request
   */
  address(name: string): string;
  /**
   * Opens the group of a namespace, and creates it if the namespace has none. Its state includes every command that was
   * acknowledged before the call. Each call starts its own replica. Close the group before the request ends.
   * @throws RaftError NO_SUCH_GROUP, WRONG_MACHINE, UPGRADE_REQUIRED, TIMEOUT, ABORTED, INVALID_ARGUMENT
   */
  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
  ): Promise<Group<State, Command, Result>>;
  /**
   * Ends a user's connections to a namespace. The pages reconnect, so `authorize` runs again. The user is not removed.
   * @throws RaftError INVALID_ARGUMENT; TIMEOUT, CLOSED or a storage error, after which the call can be repeated
   */
  disconnect(options: DisconnectOptions): Promise<void>;
  /**
   * Iterates over a durable change feed: every command that a group has applied after the cursor `after`, once and in
   * order. Asking for the next item acknowledges the previous one.
   * @throws RaftError COMPACTED or RECOVERED, unless `resync` is given; the errors of `open`
   */
  changes<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<FeedChange<Command, Result>>;
  /** Unregisters a change feed whose consumer has stopped, and returns whether it was registered. */
  removeFeed(options: FeedOptions): Promise<boolean>;
  /**
   * Deletes a group, or without `id` all groups of a namespace. Pages cannot register it again.
   * @throws RaftError INVALID_ARGUMENT, NO_SUCH_GROUP; CLOSED or a storage error, after which the call can be repeated
   */
  delete(options: {
    readonly name: string;
    readonly id?: string;
  }): Promise<{ readonly deleted: readonly GroupId[]; readonly report: string }>;
  /**
   * Force-recovers a group that has lost its quorum, with the server as its only voter. Resolves to a report.
   * @throws RaftError INVALID_ARGUMENT, NO_SUCH_GROUP, NOT_RECOVERABLE, NOT_ALLOWED, CLOSED
   */
  recover(options: { readonly name: string; readonly id: string }): Promise<string>;
}

/** The Durable Object of one namespace. Only the runtime calls its methods. */
export interface EdgeObject {
  fetch(request: Request): Promise<Response>;
  alarm(): Promise<void>;
  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): Promise<void> | void;
  webSocketClose(socket: WebSocket, status: number): void;
  webSocketError(socket: WebSocket): void;
}

/** A server in a Worker. Returned by `edgeServer`. */
export interface EdgeServer<Env> {
  /** The Durable Object class. Export it from the Worker's main module, and bind it with SQLite storage. */
  readonly GroupObject: new (context: object, env: Env) => EdgeObject;
  /** Handles the requests and WebSockets below `/g/`. Any other path gets the status 404. */
  readonly fetch: (request: Request, env: Env) => Promise<Response>;
  /**
   * Returns the application's access to its groups. It costs nothing, so call it wherever it is needed.
   * @param request provides the origin for `address` and for invites. Not needed with a full `url`, or in `onOpen`.
   */
  readonly backend: (env: Env, request?: Request) => EdgeBackend;
}
