/**
 * The signaling protocol: JSON text messages over a WebSocket. signaling-protocol.md
 * describes the same messages in tables. The client in `src/transport/signaling` imports these types.
 */
import type { AnnouncedIceServer } from './ice-servers.ts';

/** The protocol version, incremented for changes that are incompatible with older clients. */
export const protocolVersion = 1;

/** The id of one connection. The server assigns it, so a peer cannot impersonate another. */
export type PeerName = string;

/**
 * The recipient of a `relay` that greets all peers of the sender's last `joined`, except the server's own `member`. It
 * can follow a `join` at once, and works once for each `join`.
 */
export const allPeers: PeerName = '*';

/**
 * The bootstrap option of a `join`. `ask` requests the bootstrap token; `done` reports that the group already exists.
 */
export type FoundingWish = 'ask' | 'done';

/** A JSON message from a client to the signaling server. */
export type ClientMessage =
  /** Joins a topic, making this peer and the topic's peers visible to each other. Can be repeated to set `founding`. */
  | { readonly type: 'join'; readonly topic: string; readonly founding?: FoundingWish }
  | { readonly type: 'leave'; readonly topic: string }
  /** Reports that the topic's group has been created. No bootstrap token is issued until the topic has been empty. */
  | { readonly type: 'founded'; readonly topic: string }
  /** Relays `data` to another peer in a topic that the sender has joined. */
  | { readonly type: 'relay'; readonly topic: string; readonly to: PeerName; readonly data: string };

/**
 * The state of a topic's bootstrap token, which decides who may create the topic's group. The connected peer that asked
 * first holds it. If that peer leaves before sending `founded`, the token passes to the next one. The state is reset
 * when the topic becomes empty, as it does when a standalone server restarts.
 */
export type Founding =
  /** No connected peer has requested the token. */
  | { readonly state: 'open' }
  | { readonly state: 'held'; readonly by: PeerName }
  /** With `isHosted`, the server itself stores the group: a client must not create one, however long it waits. */
  | { readonly state: 'founded'; readonly isHosted?: true };

/**
 * The host that `flotilla serve` runs for its groups. A client can address it without discovering it first, and can
 * link to it with binary messages on the signaling connection. Clients verify the ids in the link's handshake.
 */
export interface ServerMember {
  /** The host's name in every topic. */
  readonly peer: PeerName;
  /** The id of the key with which the host signs its signals. */
  readonly host: string;
  /** The id of the host's running instance, to which signals are addressed. */
  readonly run: string;
  /** Whether the host checks this connection's links against the account that `authorize` has returned. */
  readonly bindsLinks?: boolean;
  /** The size up to which the host stores a group, in bytes. Absent before release 0.8. */
  readonly maxGroupBytes?: number;
}

/** The receiver of the binary messages of one client connection. */
export interface LinkReceiver {
  /** Handles a binary message. Returns true if a link has taken it, which then enforces its own limits. */
  receive(message: Uint8Array): boolean;
  /** Called when the connection has closed. */
  ended(): void;
}

/** A JSON message from the signaling server to a client. */
export type ServerMessage =
  /** Precedes `welcome` every few seconds while a busy server lets the client wait. */
  | { readonly type: 'queued' }
  /** Accepts a connection. Tells the client its peer id and the protocol version. */
  | {
      readonly type: 'welcome';
      readonly protocol: number;
      readonly peer: PeerName;
      readonly member?: ServerMember;
      /** Whether the server accepts a `relay` to `*`, which greets the peers of a topic. */
      readonly relaysToAll?: boolean;
      /** The STUN and TURN servers for a client whose application has named none. */
      readonly iceServers?: readonly AnnouncedIceServer[];
    }
  /** The response to `join`. Lists the peers already in the topic, in the order in which they joined. */
  | {
      readonly type: 'joined';
      readonly topic: string;
      readonly peers: readonly PeerName[];
      readonly founding: Founding;
    }
  | { readonly type: 'peer-joined'; readonly topic: string; readonly peer: PeerName }
  | { readonly type: 'peer-left'; readonly topic: string; readonly peer: PeerName }
  /** The state of the topic's bootstrap token has changed. */
  | { readonly type: 'founding'; readonly topic: string; readonly founding: Founding }
  | { readonly type: 'relay'; readonly topic: string; readonly from: PeerName; readonly data: string }
  /**
   * A request or the connection was rejected. `topic` is set if a `join` was rejected or the peer was evicted from that
   * topic. If the connection closes, its reason starts with `code`.
   */
  | { readonly type: 'error'; readonly code: ErrorCode; readonly message: string; readonly topic: string | null };

/**
 * Why a single message was rejected. Only `malformed`, `too-large`, `rate-limited` and `not-in-topic` count toward
 * `maxFaults`, at which the connection closes.
 */
export type MessageErrorCode =
  | 'malformed'
  | 'too-large'
  | 'rate-limited'
  | 'topic-full'
  | 'too-many-topics'
  | 'not-in-topic'
  | 'no-such-peer'
  /** This server cannot reach the other servers that share its topics. */
  | 'unavailable'
  /** No room can be opened here, because the application's backend has created the only group. */
  | 'invite-required';

/**
 * Maps each reason for refusing or closing a connection to its WebSocket close code: 1001 (going away), 1008 (policy
 * violation) or 1013 (try again later).
 */
export const closeStatus = {
  'server-full': 1013,
  'address-full': 1013,
  unavailable: 1013,
  'origin-refused': 1008,
  unauthorized: 1008,
  'handshake-timeout': 1008,
  'slow-reader': 1008,
  'too-many-faults': 1008,
  draining: 1001,
} as const;

/** The message of a `draining` error with which a running server makes a client reconnect. */
export const reauthorization = 'the connection must be authorized again';

/** Returns the end of a close reason that asks the client to wait before it dials again. */
export const retryAfter = (ms: number): string => `retry after ${Math.ceil(ms / 1000)} s`;

/** Returns the milliseconds that a close reason asks the client to wait; 0 if it names no time. */
export const retryAfterIn = (reason: string): number => 1000 * Number(/retry after (\d+) s$/.exec(reason)?.[1] ?? 0);

/** Why a connection was refused or closed. */
export type ConnectionErrorCode = keyof typeof closeStatus;
/** Any error code of the signaling protocol. */
export type ErrorCode = MessageErrorCode | ConnectionErrorCode;

/** Thrown to reject a client's message. The client receives an `error` message with the same code. */
export class ProtocolError extends Error {
  /** The error code sent to the client. */
  readonly code: MessageErrorCode;
  /** The topic of a rejected `join`; null for other messages. */
  readonly topic: string | null;

  constructor(code: MessageErrorCode, message: string, topic: string | null = null) {
    super(message);
    this.code = code;
    this.topic = topic;
  }
}

const maxTopicLength = 128;

/**
 * Parses and validates a client's message.
 * @throws ProtocolError `malformed`
 */
export function parseClientMessage(text: string): ClientMessage {
  let message: Readonly<Record<string, unknown>> | null;
  try {
    message = JSON.parse(text) as typeof message;
  } catch {
    throw new ProtocolError('malformed', 'a message must be JSON');
  }
  const textOf = (name: string): string => {
    const value = message?.[name];
    if (typeof value !== 'string') throw new ProtocolError('malformed', `"${name}" must be a string`);
    return value;
  };
  const topic = textOf('topic');
  if (topic.length === 0 || topic.length > maxTopicLength) {
    throw new ProtocolError('malformed', `"topic" must have 1 to ${maxTopicLength} characters`);
  }
  const type = textOf('type');
  switch (type) {
    case 'join': {
      const founding = message?.founding;
      if (founding === undefined) return { type, topic };
      if (founding === 'ask' || founding === 'done') return { type, topic, founding };
      throw new ProtocolError('malformed', '"founding" must be "ask" or "done", or be left out');
    }
    case 'leave':
    case 'founded':
      return { type, topic };
    case 'relay':
      return { type, topic, to: textOf('to'), data: textOf('data') };
    default:
      throw new ProtocolError('malformed', '"type" must be "join", "leave", "founded" or "relay"');
  }
}
