/**
 * The client of the signaling server: one connection for all topics, renewed with growing pauses when it is lost.
 * Messages sent meanwhile are lost; their senders try again. A hostile signaling server can keep hosts apart, but
 * cannot make us work for it: we greet peers once for each time that we join, and join again only after a pause.
 *
 * A connection can die without a word, when a router restarts for example, and pages cannot send pings. So a client
 * that hears nothing relays a text to itself, which every signaling server passes on.
 */
import {
  type ClientMessage,
  type Founding,
  type PeerName,
  protocolVersion,
  type ServerMessage,
} from '../../../signaling-server/protocol.ts';
import { Backoff, type Timers } from '../timers.ts';
import { refusedAddress, type SignalingState } from '../transport.ts';
import { problemOf, type SignalingChannel, type SignalingChannelListener } from './signaling-channel.ts';

/** Milliseconds before the next try, each varied at random, and the limit for one try. */
export interface SignalingPauses {
  /** After the connection was lost; doubled each time, up to `longestMs`. */
  readonly firstMs: number;
  readonly longestMs: number;
  /** After the server refused us a topic. */
  readonly rejoinMs: number;
  /**
   * How long a server has to welcome us; not varied. A server that accepts the connection but sends nothing is no
   * signaling server.
   */
  readonly welcomeMs: number;
  /** How long a server may be silent before it is probed, and then again before it is given up; not varied. */
  readonly silentMs: number;
  /** The same, when there is a reason for doubt; see `doubt`. */
  readonly doubtMs: number;
}

const defaultPauses: SignalingPauses = {
  firstMs: 250,
  longestMs: 10_000,
  rejoinMs: 5000,
  welcomeMs: 10_000,
  silentMs: 10_000,
  doubtMs: 3000,
};

export type WebSocketFactory = (url: string) => WebSocket;

/** Characters of a message; larger ones are ignored. */
const maxTextLength = 256 * 1024;
/** Peers of a topic; further ones are ignored. */
const maxPeers = 512;

const otherProtocol = 'this page and the server have incompatible versions';

interface Topic {
  readonly listener: SignalingChannelListener;
  hasToken: boolean;
  isHosted: boolean;
  /** `asking`: we have asked to join, and have no answer yet. */
  place: 'out' | 'asking' | 'in';
}

export class SignalingClient implements SignalingChannel {
  readonly #url: string;
  readonly #open: WebSocketFactory;
  readonly #timers: Timers;
  readonly #topics = new Map<string, Topic>();
  /** Our connection's name, which the signaling server gives with its welcome. */
  #name: PeerName | null = null;
  #socket: WebSocket | null = null;
  #state: SignalingState = 'connecting';
  /** Why the server refuses our connection. */
  #problem: string | undefined;
  #isUnknownKind = false;
  #welcomedAt = 0;
  /** Whether anything has come since the last look. */
  #hasHeard = false;
  #isInDoubt = false;
  readonly #pauses: SignalingPauses;
  readonly #backoff: Backoff;
  /** For the next try, the current one, or the next look whether the server is there. */
  #stopTimer: () => void = () => undefined;

  constructor(url: string, open: WebSocketFactory, timers: Timers, pauses: SignalingPauses = defaultPauses) {
    this.#pauses = pauses;
    // Random pauses, so that hosts which lost the same server do not all return at once.
    this.#backoff = new Backoff(pauses.firstMs, pauses.longestMs, () => timers.random());
    this.#url = url;
    this.#open = open;
    this.#timers = timers;
    this.#connect();
  }

  get isConnected(): boolean {
    return this.#state === 'connected';
  }

  get isIdle(): boolean {
    return this.#topics.size === 0;
  }

  join(topic: string, listener: SignalingChannelListener): void {
    this.#topics.set(topic, { listener, hasToken: false, isHosted: false, place: 'out' });
    listener.stateChanged('connecting', this.#problem);
    this.#enter(topic);
  }

  #enter(topic: string): void {
    const known = this.#topics.get(topic);
    if (this.#state !== 'connected' || known === undefined) return;
    known.place = 'asking';
    const founding = known.listener.founding?.();
    this.#send({ type: 'join', topic, ...(founding && { founding }) });
  }

  leave(topic: string): void {
    if (this.#topics.delete(topic) && this.#state === 'connected') this.#send({ type: 'leave', topic });
  }

  relay(topic: string, to: PeerName, data: string): void {
    if (this.#state === 'connected') this.#send({ type: 'relay', topic, to, data });
  }

  /** Not remembered: when we join again, the listener's `founding` says it. */
  founded(topic: string): void {
    if (this.#state === 'connected' && this.#topics.has(topic)) this.#send({ type: 'founded', topic });
  }

  close(): void {
    this.#topics.clear();
    this.#setState('closed');
    this.#stopTimer();
    this.#socket?.close();
  }

  #connect(): void {
    let socket: WebSocket;
    try {
      socket = this.#open(this.#url);
    } catch {
      this.#lost(this.#pauses.longestMs, refusedAddress);
      return;
    }
    this.#socket = socket;
    this.#stopTimer = this.#timers.after(this.#pauses.welcomeMs, () => this.#giveUp(socket));
    socket.onmessage = ({ data }) => {
      this.#hasHeard = true;
      if (this.#state !== 'closed' && typeof data === 'string') this.#receive(data);
    };
    socket.onclose = ({ reason }) => {
      if (this.#isUnknownKind) this.#lost(this.#pauses.longestMs, otherProtocol);
      else this.#lost(this.#backoff.next(), problemOf(reason));
    };
    // The event says nothing about the error, and 'close' follows.
    socket.onerror = () => undefined;
  }

  /** Without an answer from the server the close event comes late: does not wait for it. */
  #giveUp(socket: WebSocket): void {
    socket.onmessage = null;
    socket.onclose = null;
    socket.close();
    this.#lost(this.#backoff.next());
  }

  /**
   * A link has died in silence, perhaps together with this connection: asks the server at once whether it is there.
   * Without this, a group whose only way is a server waits for up to half a minute.
   */
  doubt(): void {
    if (this.#state !== 'connected' || this.#socket === null || this.#isInDoubt) return;
    this.#stopTimer();
    this.#isInDoubt = true;
    this.#watch(this.#socket, this.#probe(), this.#pauses.doubtMs);
  }

  /** @param isProbed whether an answer should come before the next look */
  #watch(socket: WebSocket, isProbed = false, pauseMs = this.#pauses.silentMs): void {
    this.#hasHeard = false;
    this.#stopTimer = this.#timers.after(pauseMs, () => {
      if (isProbed && !this.#hasHeard) return this.#giveUp(socket);
      // Any message but the probe's echo may have been buffered before the connection died, so it leaves the doubt.
      const isProbedNow = (this.#isInDoubt || !this.#hasHeard) && this.#probe();
      this.#isInDoubt &&= isProbedNow;
      this.#watch(socket, isProbedNow, this.#isInDoubt ? pauseMs : undefined);
    });
  }

  /** Returns false where the server need not answer: it has refused us all topics, and we try again soon. */
  #probe(): boolean {
    const places = [...this.#topics.values()].map(({ place }) => place);
    const [topic] = [...this.#topics.keys()].filter((_, i) => places[i] === 'in');
    if (topic !== undefined && this.#name !== null) this.relay(topic, this.#name, '');
    return topic !== undefined || places.includes('asking');
  }

  #lost(pauseMs: number, problem?: string): void {
    this.#stopTimer();
    this.#isInDoubt = false;
    this.#socket = null;
    if (this.#state === 'closed') return;
    // A server that welcomes us and closes at once counts as unreachable.
    if (this.isConnected && this.#timers.now() - this.#welcomedAt >= this.#pauses.longestMs) this.#backoff.reset();
    this.#setState('connecting', problem);
    this.#stopTimer = this.#timers.after(pauseMs, () => this.#connect());
  }

  #setState(state: SignalingState, problem?: string): void {
    if (state === this.#state && problem === this.#problem) return;
    this.#state = state;
    this.#problem = problem;
    for (const [topic, { listener }] of this.#topics) {
      this.#updateToken(topic, undefined);
      listener.stateChanged(state, problem);
    }
  }

  #updateToken(topic: string, founding: Founding | undefined): void {
    const known = this.#topics.get(topic);
    if (known === undefined) return;
    const hasToken = founding?.state === 'held' && founding.by === this.#name;
    const isHosted = founding?.state === 'founded' && founding.isHosted === true;
    if (hasToken === known.hasToken && isHosted === known.isHosted) return;
    Object.assign(known, { hasToken, isHosted });
    if (isHosted) known.listener.tokenChanged?.(false, true);
    else known.listener.tokenChanged?.(hasToken);
  }

  #send(message: ClientMessage): void {
    this.#socket?.send(JSON.stringify(message));
  }

  #receive(text: string): void {
    const message = text.length > maxTextLength ? null : parse(text);
    switch (message?.type) {
      case 'welcome':
        this.#welcomed(message.protocol, message.peer);
        break;
      case 'joined': {
        const topic = this.#topics.get(message.topic);
        if (topic?.place !== 'asking') break;
        topic.place = 'in';
        topic.listener.stateChanged('connected');
        topic.listener.joined(message.peers.slice(0, maxPeers));
        this.#updateToken(message.topic, message.founding);
        break;
      }
      case 'peer-joined':
        this.#topics.get(message.topic)?.listener.peerJoined(message.peer);
        break;
      case 'peer-left':
        this.#topics.get(message.topic)?.listener.peerLeft(message.peer);
        break;
      case 'relay':
        // Only our own probes are empty.
        if (message.data === '') this.#isInDoubt = false;
        else this.#topics.get(message.topic)?.listener.relayed(message.from, message.data);
        break;
      case 'error':
        this.#refused(message.topic, message.code);
        break;
      case 'founding':
        this.#updateToken(message.topic, message.founding);
        break;
      case undefined:
        break;
    }
  }

  /** The server refused us a topic, or gave our place to another: we try again later. */
  #refused(topic: string | null, code: string): void {
    const known = topic === null ? undefined : this.#topics.get(topic);
    if (topic === null || known === undefined || known.place === 'out') return;
    known.place = 'out';
    this.#updateToken(topic, undefined);
    known.listener.stateChanged('connecting', problemOf(code));
    this.#timers.after(this.#pauses.rejoinMs * (0.5 + this.#timers.random()), () => this.#enter(topic));
  }

  #welcomed(protocol: number, name: PeerName): void {
    if (protocol !== protocolVersion) {
      // The server speaks another protocol: trying again soon would not help.
      this.#isUnknownKind = true;
      this.#socket?.close();
      return;
    }
    this.#stopTimer();
    if (this.#socket !== null) this.#watch(this.#socket);
    this.#isUnknownKind = false;
    this.#welcomedAt = this.#timers.now();
    this.#name = name;
    this.#state = 'connected';
    this.#problem = undefined;
    for (const topic of this.#topics.keys()) this.#enter(topic);
  }
}

/** The server is not trusted: checks a message before it is used. Null for an invalid one. */
function parse(text: string): ServerMessage | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof value !== 'object' || value === null) return null;
  const message = value as Readonly<Record<string, unknown>>;
  const isText = (...names: readonly string[]): boolean => names.every((name) => typeof message[name] === 'string');
  const isValid = (): boolean => {
    switch (message.type) {
      case 'welcome':
        return typeof message.protocol === 'number' && isText('peer');
      case 'joined':
        return (
          isText('topic') &&
          Array.isArray(message.peers) &&
          message.peers.every((peer) => typeof peer === 'string') &&
          isFounding(message.founding)
        );
      case 'founding':
        return isText('topic') && isFounding(message.founding);
      case 'peer-joined':
      case 'peer-left':
        return isText('topic', 'peer');
      case 'relay':
        return isText('topic', 'from', 'data');
      case 'error':
        return isText('code', 'message') && (message.topic === null || isText('topic'));
      default:
        return false;
    }
  };
  return isValid() ? (value as ServerMessage) : null;
}

function isFounding(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { state, by } = value as Readonly<Record<string, unknown>>;
  return state === 'open' || state === 'founded' || (state === 'held' && typeof by === 'string');
}
