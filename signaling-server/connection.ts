/** One client's connection: handles its messages, enforces its limits, pings it, and closes it. */
import { randomUUID } from 'node:crypto';
import type { WebSocket } from 'ws';
import type { SignalingServerOptions } from './options.ts';
import {
  allPeers,
  type ClientMessage,
  closeStatus,
  type ConnectionErrorCode,
  type ErrorCode,
  type LinkReceiver,
  parseClientMessage,
  ProtocolError,
  protocolVersion,
  type ServerMember,
  type ServerMessage,
} from './protocol.ts';
import type { ConnectionExtension, Peer, SuspendableConnection, Topics } from './topics.ts';

const burstSeconds = 4;
const faultWindowMs = 60_000;
/** When a client that waits for its `welcome` first receives `queued`, and the interval after that. */
const queuedMs = { first: 250, repeated: 3000 };
/** The maximum length of a WebSocket close reason, in bytes. */
const maxReasonLength = 123;
/** The maximum length of a greeting to `allPeers`, which the server may have to hold. */
const maxGreetingLength = 8192;
/** The least `maxMessageBytes` at which a connection can carry a link, whose messages have a little over 16 KiB. */
const minBytesForLinks = 17 * 1024;
/** The size of the WebSocket header that the server adds to a message of a link. */
const maxFrameHeaderBytes = 4;
/**
 * The limit on a link's bytes in a socket's send buffer. The link's send windows are far smaller, but they rely on the
 * client's acknowledgements.
 */
export const maxLinkBufferBytes: number = 4 * 1024 * 1024;

/**
 * The errors that do not count toward `maxFaults`, because a correct client can cause them. A host with many groups
 * must not lose the one connection that they all share.
 */
const faultless: ReadonlySet<ErrorCode> = new Set([
  'no-such-peer',
  'topic-full',
  'too-many-topics',
  'unavailable',
  'invite-required',
]);

/** A connection's activity in one topic, used to determine whether it is idle. */
interface TopicActivity {
  readonly since: number;
  /** The peers that this connection has sent messages to; null once one of them has replied. */
  wroteTo: Set<string> | null;
  /** The number of messages relayed to this connection since it last sent one. */
  unanswered: number;
  /** The peers that a greeting to `allPeers` reaches; null until the join is answered. */
  ungreeted: readonly string[] | null;
  /** A greeting that waits for the answer to the join. */
  greeting?: string | undefined;
}

/** A connection's use of one registry. */
interface Session {
  readonly topics: Topics;
  /** Receives the client's link to the server's own host; null if this server accepts no binary messages. */
  readonly link: LinkReceiver | null;
  /** The result of `Topics.connected`. */
  closed?: (() => void) | undefined;
}

/** What a connection retains while its server hibernates. Its rate limiter refills sooner, and is not saved. */
export interface SavedConnection {
  readonly name: string;
  readonly faults: number;
  readonly lastFault: number;
  readonly topics: readonly {
    readonly topic: string;
    readonly since: number;
    readonly unanswered: number;
    readonly hasReply: boolean;
  }[];
}

export class Connection implements Peer, SuspendableConnection {
  name: string = randomUUID();
  readonly address: string;
  readonly #socket: WebSocket;
  readonly #options: SignalingServerOptions;
  /** Null while the connection is suspended. */
  #session: Session | null = null;
  /** The `idleness` before the suspension, which must not protect a connection from eviction. */
  #suspendedIdleness = 0;
  #extension: ConnectionExtension | undefined;
  readonly #topics = new Map<string, TopicActivity>();
  /** The time since which the connection has not been in any topic; null while it is in one. */
  #topiclessSince: number | null;
  /** When the next `queued` is due; null once the client has been welcomed. */
  #nextQueued: number | null;
  #nextPing: number;
  #unansweredPings = 0;
  /** The tokens left in the rate limiter's bucket. Each message or ping costs one. */
  #allowance: number;
  #allowanceAt: number;
  #faults = 0;
  #lastFault = 0;
  /** The reason for which the server closed the connection; null if it has not. */
  #closeReason: string | null = null;
  /** The link's bytes in the socket's send buffer. `maxLinkBufferBytes` limits them. */
  #linkBytes = 0;

  /** @param saved continues that connection, without a new `welcome`. The caller restores its seats in `topics`. */
  constructor(
    socket: WebSocket,
    address: string,
    topics: Topics,
    options: SignalingServerOptions,
    saved?: SavedConnection,
  ) {
    this.#socket = socket;
    this.address = address;
    this.#options = options;
    const now = options.clock.now();
    this.#topiclessSince = this.#allowanceAt = now;
    this.#nextQueued = now + queuedMs.first;
    this.#allowance = burstSeconds * options.maxMessagesPerSecond;
    // Randomize the first ping, so that clients that connected together are not pinged together.
    this.#nextPing = now + options.pingMs * (0.5 + Math.random() / 2);
    socket.on('message', (data, isBinary) => {
      // On a slow network, a ping or its pong can wait behind other messages.
      this.#unansweredPings = 0;
      const link = this.#session?.link ?? null;
      if (!isBinary || link === null) this.#attempt(() => this.#receive(data as Buffer, isBinary));
      else this.#receiveForLink(link, data as Buffer);
    });
    socket.on('ping', () => this.#attempt(() => undefined));
    socket.on('pong', () => (this.#unansweredPings = 0));
    socket.on('close', (status) => {
      this.#leaveAll();
      this.#session?.link?.ended();
      const reason = this.#closeReason ?? (status === 1009 ? 'too-large' : 'client');
      options.report({ type: 'closed', peer: this.name, reason });
      this.#session?.closed?.();
      this.#extension?.closed();
    });
    if (saved === undefined) this.#start(topics);
    else this.#restore(topics, saved);
  }

  save(): SavedConnection {
    const topics = [...this.#topics].map(([topic, { since, unanswered, wroteTo }]) => ({
      topic,
      since,
      unanswered,
      hasReply: wroteTo === null,
    }));
    return { name: this.name, faults: this.#faults, lastFault: this.#lastFault, topics };
  }

  #restore(topics: Topics, saved: SavedConnection): void {
    this.name = saved.name;
    this.#session = { topics, link: null };
    this.#nextQueued = null;
    this.#faults = saved.faults;
    this.#lastFault = saved.lastFault;
    for (const { topic, since, unanswered, hasReply } of saved.topics) {
      this.#topics.set(topic, { since, unanswered, wroteTo: hasReply ? null : new Set(), ungreeted: [] });
      this.#topiclessSince = null;
    }
  }

  #start(topics: Topics): void {
    const member = this.#options.maxMessageBytes >= minBytesForLinks ? topics.member : undefined;
    const send = (message: Uint8Array): void => {
      if (this.#session === session) this.#sendForLink(message);
    };
    const session: Session = { topics, link: member?.accept(send) ?? null };
    this.#session = session;
    const welcome = (): void => this.#welcome(topics, member?.identity);
    if (topics.connected === undefined) welcome();
    else session.closed = topics.connected(this, welcome);
  }

  #welcome(topics: Topics, member: ServerMember | undefined): void {
    this.#nextQueued = null;
    if (this.#topics.size === 0) this.#topiclessSince = this.#options.clock.now();
    this.#extension ??= topics.extend?.(this);
    const { iceServers } = this.#options;
    this.send({
      type: 'welcome',
      protocol: protocolVersion,
      peer: this.name,
      relaysToAll: true,
      ...(member && { member }),
      ...(iceServers && { iceServers }),
    });
  }

  suspend(): void {
    const session = this.#session;
    const joined = [...this.#topics.keys()];
    this.#suspendedIdleness = this.idleness;
    this.#session = null;
    this.#topics.clear();
    this.#topiclessSince = null;
    // Leave in a microtask, when the other connections are suspended too and receive no `peer-left`.
    queueMicrotask(() => {
      for (const topic of joined) session?.topics.leave(this, topic);
      session?.link?.ended();
      session?.closed?.();
    });
  }

  resume(topics: Topics): void {
    this.name = randomUUID();
    this.#topiclessSince = this.#options.clock.now();
    this.#start(topics);
  }

  /** The number of bytes of signaling messages that are queued for sending to the client. */
  get bufferedBytes(): number {
    return Math.max(0, this.#socket.bufferedAmount - this.#linkBytes);
  }

  #sendForLink(message: Uint8Array): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#linkBytes > maxLinkBufferBytes) {
      // The close event follows asynchronously, so the caller is not interrupted.
      this.#closeReason = 'slow-reader';
      this.#socket.terminate();
      return;
    }
    const bytes = message.byteLength + maxFrameHeaderBytes;
    this.#linkBytes += bytes;
    this.#socket.send(message, () => (this.#linkBytes -= bytes));
  }

  #receiveForLink(link: LinkReceiver, message: Uint8Array): void {
    if (this.#closeReason !== null) return;
    // A link has its own keep-alive, so the connection needs no pings while it carries one.
    if (link.receive(message)) this.#nextPing = this.#options.clock.now() + this.#options.pingMs;
    else this.#attempt(() => undefined);
  }

  deliver(topic: string, message: ServerMessage): void {
    const activity = this.#topics.get(topic);
    if (activity === undefined) return;
    // A message to itself is the client's liveness probe, and does not count as a reply from a peer.
    if (message.type === 'relay' && message.from !== this.name) {
      activity.unanswered++;
      if (activity.wroteTo?.has(message.from) === true) activity.wroteTo = null;
    }
    this.send(message);
    if (message.type !== 'joined') return;
    const { greeting } = activity;
    Object.assign(activity, { ungreeted: message.peers, greeting: undefined });
    // Relay in a microtask, because the caller may still be updating the topic.
    if (greeting !== undefined) queueMicrotask(() => this.#attempt(() => this.#greet(topic, greeting)));
  }

  /** Relays a greeting to the peers that were in the topic when this connection joined it. */
  #greet(topic: string, data: string): void {
    const activity = this.#topics.get(topic);
    if (activity === undefined || this.#session === null) return;
    const { topics, link } = this.#session;
    if (data.length > maxGreetingLength) {
      throw new ProtocolError('too-large', `a greeting may have up to ${maxGreetingLength} characters`);
    }
    const { ungreeted } = activity;
    if (ungreeted === null) {
      activity.greeting = data;
      return;
    }
    activity.ungreeted = [];
    const member = link === null ? null : topics.member?.identity.peer;
    for (const peer of ungreeted) {
      if (peer === member) continue;
      this.#spend();
      try {
        topics.relay(this, topic, peer, data);
        this.#wrote(topic, peer);
      } catch (error) {
        if (!(error instanceof ProtocolError && error.code === 'no-such-peer')) throw error;
      }
    }
  }

  idlenessIn(topic: string): number {
    const { clock, handshakeMs } = this.#options;
    const activity = this.#topics.get(topic);
    if (!activity?.wroteTo || clock.now() - activity.since < handshakeMs) return 0;
    return 1 + activity.unanswered;
  }

  /**
   * The connection's highest `idlenessIn` score across its topics. 0, which protects it from eviction, if it scores 0
   * in any topic or is in none.
   */
  get idleness(): number {
    if (this.#session === null) return this.#suspendedIdleness;
    const each = [...this.#topics.keys()].map((topic) => this.idlenessIn(topic));
    return each.includes(0) ? 0 : Math.max(0, ...each);
  }

  send(message: ServerMessage): void {
    if (this.#session !== null) this.sendText(JSON.stringify(message));
  }

  sendText(text: string): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    const { maxBufferedBytes } = this.#options;
    // Always send if the buffer is empty, so that a limit below the message size cannot disconnect a healthy client.
    if (this.bufferedBytes > 0 && this.bufferedBytes + text.length > maxBufferedBytes) {
      // Close in a microtask, because the caller may be in the middle of notifying a topic's peers of another change.
      queueMicrotask(() =>
        this.end('slow-reader', `the client reads too slowly: more than ${maxBufferedBytes} bytes are queued`),
      );
    } else {
      this.#socket.send(text);
    }
  }

  /**
   * Sends an error to the client, and drops the error's topic, if it has one, from this connection. Closes the
   * connection after `maxFaults` errors that are each within a minute of the previous one, not counting those in
   * `faultless`.
   */
  refuse({ code, message, topic }: ProtocolError): void {
    const { clock, maxFaults, report } = this.#options;
    if (topic !== null) this.#remove(topic);
    this.send({ type: 'error', code, message, topic });
    report({ type: 'refused', code, peer: this.name, address: this.address });
    if (faultless.has(code)) return;
    const now = clock.now();
    this.#faults = now - this.#lastFault > faultWindowMs ? 1 : this.#faults + 1;
    this.#lastFault = now;
    if (this.#faults >= maxFaults) this.end('too-many-faults', `last error: ${code}, ${message}`);
  }

  /**
   * Closes the connection if it has not joined a topic or answered pings in time, and sends a ping or `queued` if
   * one is due. Called several times per second.
   */
  check(now: number): void {
    const { handshakeMs, pingMs } = this.#options;
    if (this.#closeReason !== null) return;
    if (this.#nextQueued !== null && now >= this.#nextQueued) {
      this.#nextQueued = now + queuedMs.repeated;
      this.send({ type: 'queued' });
    }
    if (this.#nextQueued === null && this.#topiclessSince !== null && now - this.#topiclessSince >= handshakeMs) {
      this.end('handshake-timeout', `the client did not join a topic within ${handshakeMs} ms`);
    } else if (now >= this.#nextPing && this.#unansweredPings >= 2) {
      this.#closeReason = 'no-answer';
      this.#socket.terminate();
    } else if (now >= this.#nextPing) {
      this.#unansweredPings++;
      this.#nextPing = now + pingMs;
      this.#socket.ping();
    }
  }

  end(code: ConnectionErrorCode, message: string): void {
    if (this.#closeReason !== null) return;
    this.#closeReason = code;
    this.#leaveAll();
    closeWith(this.#socket, code, message);
  }

  /**
   * Runs the handler of a message or ping under the rate limit, and reports a `ProtocolError` to the client. Does
   * nothing if the connection is already closing.
   */
  #attempt(handle: () => void): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return;
    try {
      this.#spend();
      handle();
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.refuse(error);
    }
  }

  #spend(): void {
    const { clock, maxMessagesPerSecond } = this.#options;
    const now = clock.now();
    const earned = ((now - this.#allowanceAt) / 1000) * maxMessagesPerSecond;
    this.#allowance = Math.min(burstSeconds * maxMessagesPerSecond, this.#allowance + earned);
    this.#allowanceAt = now;
    if (this.#allowance < 1)
      throw new ProtocolError('rate-limited', `the rate limit is ${maxMessagesPerSecond} messages per second`);
    this.#allowance--;
  }

  #receive(data: Buffer, isBinary: boolean): void {
    const { maxMessageBytes, report } = this.#options;
    const bytes = data.byteLength;
    if (bytes > maxMessageBytes) {
      throw new ProtocolError('too-large', `the message is ${bytes} bytes; the limit is ${maxMessageBytes}`);
    }
    const text = isBinary ? null : data.toString();
    if (text !== null && this.#extension?.received(text) === true) return;
    if (this.#session === null) return;
    if (text === null) throw new ProtocolError('malformed', 'messages must be text, not binary');
    const message = parseClientMessage(text);
    this.#dispatch(message, this.#session.topics);
    report({ type: 'message', peer: this.name, message, bytes });
  }

  #dispatch(message: ClientMessage, topics: Topics): void {
    const { topic } = message;
    if (message.type === 'join') {
      const { maxTopicsPerPeer, maxPeersPerTopic } = this.#options;
      if (!this.#topics.has(topic) && this.#topics.size >= maxTopicsPerPeer) {
        throw new ProtocolError(
          'too-many-topics',
          `the limit of ${maxTopicsPerPeer} topics per connection is reached`,
          topic,
        );
      }
      const before = this.#topics.get(topic) ?? { since: this.#options.clock.now(), wroteTo: new Set(), unanswered: 0 };
      this.#topics.set(topic, { ...before, ungreeted: null });
      this.#topiclessSince = null;
      topics.join(this, topic, message.founding, maxPeersPerTopic);
    } else if (message.type === 'leave') {
      if (this.#remove(topic)) topics.leave(this, topic);
    } else if (!this.#topics.has(topic)) {
      // A client sends to these recipients before it knows whether its join was refused.
      if (message.type === 'relay' && [allPeers, topics.member?.identity.peer].includes(message.to)) return;
      throw new ProtocolError('not-in-topic', 'join the topic first');
    } else if (message.type === 'founded') {
      topics.found(topic);
    } else if (message.to === allPeers) {
      this.#greet(topic, message.data);
    } else {
      topics.relay(this, topic, message.to, message.data);
      this.#wrote(topic, message.to);
    }
  }

  #wrote(topic: string, to: string): void {
    const activity = this.#topics.get(topic);
    if (activity === undefined || to === this.name) return;
    activity.unanswered = 0;
    // Cap the set, which would otherwise grow without bound as peers join and leave.
    if (activity.wroteTo !== null && activity.wroteTo.size < this.#options.maxPeersPerTopic) activity.wroteTo.add(to);
  }

  #remove(topic: string): boolean {
    const wasIn = this.#topics.delete(topic);
    if (wasIn && this.#topics.size === 0) this.#topiclessSince = this.#options.clock.now();
    return wasIn;
  }

  #leaveAll(): void {
    for (const topic of this.#topics.keys()) this.#session?.topics.leave(this, topic);
    this.#topics.clear();
  }
}

/**
 * Closes a WebSocket with the code and message as its close reason. They are also sent first in an `error` message,
 * except to a slow reader.
 */
export function closeWith(socket: WebSocket, code: ConnectionErrorCode, message: string): void {
  // Skip the message for a slow reader, whose buffer is already full.
  if (socket.readyState === socket.OPEN && code !== 'slow-reader') {
    socket.send(JSON.stringify({ type: 'error', code, message, topic: null } satisfies ServerMessage));
  }
  socket.close(closeStatus[code], `${code}: ${message}`.slice(0, maxReasonLength));
}
