/** The public types of `flotilla/signaling-worker`. */

/** The limits of a signaling Worker. Unless stated, they have the defaults of `flotilla-signaling`. */
export interface SignalingWorkerLimits {
  /**
   * The requests that one IP address (IPv6: one /64 network) may cause per day, in UTC. A connection counts as two
   * requests, and 20 messages as one. The address is then refused until 00:00 UTC. Default: 10,000, a tenth of the free
   * plan.
   */
  readonly maxDailyRequestsPerAddress?: number;
  readonly maxConnections?: number;
  /** For a school or an office behind one address, raise this and the daily share. Default: 256. */
  readonly maxConnectionsPerAddress?: number;
  /** Default and maximum: 32, because Cloudflare keeps only 16 KiB for each socket during hibernation. */
  readonly maxTopicsPerPeer?: number;
  readonly maxPeersPerTopic?: number;
  readonly maxMessageBytes?: number;
  readonly maxMessagesPerSecond?: number;
  readonly maxFaults?: number;
  readonly handshakeMs?: number;
  /**
   * How long a connection may be silent before it is closed. A Worker cannot send pings, so it checks only when another
   * client is active. Default: 3 minutes, as hidden tabs probe rarely.
   */
  readonly silentMs?: number;
}

/** Options of `signalingWorker`. All are optional. `Env` is the type of the Worker's bindings. */
export interface SignalingWorkerOptions<Env> {
  /**
   * The origins whose pages may connect, besides the Worker's own: a list such as `['https://*.example.org']`, or a
   * synchronous function. `null` allows all. It restricts only browsers. Default: `localhost`, `*.localhost`,
   * `127.0.0.1` and `[::1]`, on any port.
   */
  readonly allowedOrigins?: readonly string[] | ((origin: string) => boolean) | null;
  /**
   * Authorizes each connection, and each request for ICE servers. The client is refused if this returns false, throws,
   * or takes longer than 8 s. By default every client is accepted.
   * @param request has the page's `token` in the `Authorization: Bearer` header. It has cookies only if the page's
   *   origin is the Worker's own, or is listed in `allowedOrigins`.
   */
  readonly authorize?: (request: Request, env: Env) => boolean | Promise<boolean>;
  /** The limits on connections and messages. */
  readonly limits?: SignalingWorkerLimits;
}

/** The Durable Object that holds the connections. Only the runtime calls its methods. */
export interface SignalingObject {
  fetch(request: Request): Promise<Response>;
  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer): void;
  webSocketClose(socket: WebSocket): void;
  webSocketError(socket: WebSocket): void;
}

/** A signaling server in a Worker. Returned by `signalingWorker`. */
export interface SignalingWorker<Env> {
  /** The Durable Object class. Export it from the Worker's main module, and bind it with SQLite storage. */
  readonly SignalingObject: new (context: object, env: Env) => SignalingObject;
  /**
   * Handles `/signaling` and `/ice-servers`. Any other path gets the status 404, except that a request for HTML goes to
   * the site's static files if those are bound as `FLOTILLA_ASSETS`.
   */
  readonly fetch: (request: Request, env: Env) => Promise<Response>;
}
