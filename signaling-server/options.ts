/**
 * The options of the signaling server: its limits, and the hooks for TLS, authorization, proxies, logging and Redis.
 */
import type { IncomingMessage, Server } from 'node:http';
import { type AnnouncedIceServer, iceServersProblem } from './ice-servers.ts';
import type { ClientMessage, ErrorCode, PeerName } from './protocol.ts';
import type { Topics } from './topics.ts';

/** The server's limits, with their defaults and `--help` texts. Names ending in `Ms` are in milliseconds. */
export const limits = {
  maxConnections: { default: 10_000, text: 'maximum number of connections' },
  maxConnectionsPerAddress: { default: 4096, text: 'maximum connections per IP address (IPv6: per /64 network)' },
  maxPending: {
    default: 2048,
    text: 'maximum sockets that are still connecting or were refused; the oldest is dropped',
  },
  maxTopicsPerPeer: { default: 256, text: 'maximum topics per connection' },
  maxPeersPerTopic: { default: 512, text: 'maximum peers per topic; one IP address may use about 75%' },
  maxMessageBytes: { default: 65_536, text: 'maximum message size; twice this size closes the connection' },
  maxMessagesPerSecond: { default: 500, text: 'rate limit per connection, including pings; allows 4x bursts' },
  maxBufferedBytes: { default: 2_097_152, text: 'maximum send buffer per connection, in bytes' },
  maxBufferedTotalBytes: {
    default: 268_435_456,
    text: 'maximum bytes in all send buffers; the slowest clients are dropped',
  },
  maxFaults: { default: 5, text: 'rejected messages (under a minute apart) that close a connection' },
  handshakeMs: {
    default: 10_000,
    text: 'time allowed to complete the handshake, to join a topic, and to get a reply before counting as idle',
  },
  pingMs: { default: 15_000, text: 'ping interval; two missed pings close the connection' },
} as const;

/** The name of a limit. */
export type LimitName = keyof typeof limits;
/** The numeric limits of a signaling server. `flotilla-signaling --help` describes each one and gives its default. */
export type Limits = Readonly<Record<LimitName, number>>;

/** An event passed to the `report` option, for logs and metrics. */
export type ServerEvent =
  | { readonly type: 'opened'; readonly peer: PeerName; readonly address: string; readonly origin: string | null }
  /** A connection closed. `reason` is an error code, `no-answer` (missed pings) or `client` (closed by the client). */
  | { readonly type: 'closed'; readonly peer: PeerName; readonly reason: string }
  /** A message was accepted. */
  | { readonly type: 'message'; readonly peer: PeerName; readonly message: ClientMessage; readonly bytes: number }
  /** A message or a connection was rejected. `peer` is null for a connection. */
  | { readonly type: 'refused'; readonly code: ErrorCode; readonly peer: PeerName | null; readonly address: string }
  /** A warning for operators, for example that sockets cannot be accepted or that Redis is unreachable. */
  | { readonly type: 'notice'; readonly text: string };

/** The clock used for timeouts and rate limits. Replace it in tests. */
export interface ServerClock {
  /** Returns a monotonic time in milliseconds. */
  now(): number;
  /** Calls `act` every `ms` milliseconds. Returns a function that cancels the timer. */
  every(ms: number, act: () => void): () => void;
}

/** Options of `createSignalingServer`. All are optional; see `defaultSignalingServerOptions`. */
export interface SignalingServerOptions extends Limits {
  /** The address to listen on. Default: `127.0.0.1`. */
  readonly host: string;
  /** The port to listen on; 0 picks a free port. Default: 8787. */
  readonly port: number;
  /**
   * The origins whose pages may connect: a list such as `['https://example.org', 'https://*.example.org']`, or a
   * synchronous function. Default: null, which allows all. This does not restrict non-browser clients, which can send
   * any `Origin` header or none.
   */
  readonly allowedOrigins: readonly string[] | ((origin: string) => boolean) | null;
  /**
   * The STUN and TURN servers to announce to every accepted client. A page's own `iceServers` overrides them. Default:
   * null, which announces none.
   */
  readonly iceServers: readonly AnnouncedIceServer[] | null;
  /**
   * The HTTP server to listen with; pass a `node:https` server for TLS. Default: null, which creates a plain HTTP
   * server.
   */
  readonly http: Server | null;
  /**
   * A topic registry shared with other servers (see `openRedisTopics`). It is closed with the server. Default: null,
   * for a standalone server.
   */
  readonly topics: Topics | null;
  /**
   * Returns a client's IP address, for per-address limits. The default is the socket's remote address; behind a reverse
   * proxy, use `behindProxies`.
   */
  readonly addressOf: (request: IncomingMessage) => string;
  /**
   * Authorizes a connection (see `acceptTokens`). The client is rejected if this returns false, throws, or takes longer
   * than `handshakeMs`. By default every client is accepted.
   */
  readonly authorize: (request: IncomingMessage) => boolean | Promise<boolean>;
  /** Receives every `ServerEvent`, for logs and metrics. */
  readonly report: (event: ServerEvent) => void;
  /** The clock used for timeouts and rate limits. Default: the system's monotonic clock. */
  readonly clock: ServerClock;
}

/** The default value of every option of `createSignalingServer`. */
export const defaultSignalingServerOptions: SignalingServerOptions = {
  ...(Object.fromEntries(Object.entries(limits).map(([name, limit]) => [name, limit.default])) as Limits),
  host: '127.0.0.1',
  port: 8787,
  allowedOrigins: null,
  iceServers: null,
  http: null,
  topics: null,
  addressOf: ({ socket }) => socket.remoteAddress ?? '',
  authorize: () => true,
  report: () => undefined,
  clock: {
    now: () => performance.now(),
    every(ms, act) {
      const timer = setInterval(act, ms);
      return () => {
        clearInterval(timer);
      };
    },
  },
};

/**
 * Validates the options, and fills in defaults for those that are missing or undefined.
 * @throws TypeError naming the option whose value is invalid
 */
export function completeOptions(given: Partial<SignalingServerOptions>): SignalingServerOptions {
  const options = { ...defaultSignalingServerOptions, ...given } as Record<string, unknown>;
  for (const [name, byDefault] of Object.entries({ ...defaultSignalingServerOptions } as Record<string, unknown>)) {
    const value = (options[name] ??= byDefault);
    if (name === 'allowedOrigins' && typeof value === 'function') continue;
    const problem = name === 'iceServers' && value !== null ? iceServersProblem(value) : null;
    if (problem !== null) throw new TypeError(`${name} ${problem}`);
    const [least, most] = name === 'port' ? [0, 65_535] : [1, 1e9];
    if (typeof value !== typeof byDefault || value === '') {
      throw new TypeError(
        `${name} must be a ${value === '' && typeof byDefault === 'string' ? 'non-empty ' : ''}${typeof byDefault}`,
      );
    }
    if (typeof value === 'number' && !(Number.isInteger(value) && least <= value && value <= most)) {
      throw new TypeError(`${name} must be a whole number from ${least} to ${most}`);
    }
  }
  return options as unknown as SignalingServerOptions;
}
