/**
 * The topics that a signaling client has joined. They outlive its connections, and are joined again on each new one.
 */
import type { ClientMessage, Founding, PeerName, ServerMessage } from '../../../signaling-server/protocol.ts';
import type { Clock } from '../../clock.ts';
import type { ConnectionProblem, SignalingState } from '../transport.ts';
import type { SharedSocket, SignalingChannelListener } from './signaling-channel.ts';

/** What the topics need of `SignalingClient`. */
export interface TopicConnection {
  readonly isConnected: boolean;
  /** The name that the server assigned to the connection in its `welcome`; null before the first one. */
  readonly name: PeerName | null;
  /** Whether one greeting to all peers of a topic suffices. */
  readonly relaysToAll: boolean;
  readonly shared: SharedSocket | undefined;
  readonly timings: { readonly rejoinMs: number };
  /** Sends a message, or drops it while disconnected. */
  send(message: ClientMessage): void;
}

/** The maximum number of peers accepted from a `joined` message. The rest are ignored. */
const maxPeers = 512;

/** @param text an error code of the server, optionally followed by a colon and details, as in a close reason */
export const problemOf = (text: string): ConnectionProblem => (text ? `refused:${text}` : 'server-unreachable');

interface Topic {
  readonly listener: SignalingChannelListener;
  hasToken: boolean;
  isHosted: boolean;
  /** Whether we have joined the topic. `asking` means that the join request is awaiting a response. */
  joinState: 'out' | 'asking' | 'in';
}

export class SignalingTopics {
  readonly #connection: TopicConnection;
  readonly #clock: Clock;
  readonly #topics = new Map<string, Topic>();

  constructor(connection: TopicConnection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** Whether the server has accepted all joins, and no topic is waiting for its group to be found or created. */
  get isSettled(): boolean {
    return [...this.#topics.values()].every(
      ({ joinState, listener }) =>
        joinState === 'in' && (listener.founding === undefined || listener.founding() === 'done'),
    );
  }

  /** Any topic whose join the server has accepted. */
  get accepted(): string | undefined {
    return [...this.#topics].find(([, { joinState }]) => joinState === 'in')?.[0];
  }

  /** Whether any topic is joined, or awaits the response to its join. */
  get isAnyActive(): boolean {
    return [...this.#topics.values()].some(({ joinState }) => joinState !== 'out');
  }

  has(topic: string): boolean {
    return this.#topics.has(topic);
  }

  /** @param problem why the last connection failed */
  join(topic: string, listener: SignalingChannelListener, problem: ConnectionProblem | undefined): void {
    this.#topics.set(topic, { listener, hasToken: false, isHosted: false, joinState: 'out' });
    listener.stateChanged('connecting', problem);
    this.#sendJoin(topic);
  }

  rejoinAll(): void {
    for (const topic of this.#topics.keys()) this.#sendJoin(topic);
  }

  #sendJoin(topic: string): void {
    const known = this.#topics.get(topic);
    if (!this.#connection.isConnected || known === undefined) return;
    known.joinState = 'asking';
    const founding = known.listener.founding?.();
    this.#connection.send({ type: 'join', topic, ...(founding && { founding }) });
    known.listener.joining?.(this.#connection.shared?.member, this.#connection.relaysToAll);
  }

  leave(topic: string): void {
    if (this.#topics.delete(topic)) this.#connection.send({ type: 'leave', topic });
  }

  clear(): void {
    this.#topics.clear();
  }

  forgetPeers(): void {
    for (const { listener } of this.#topics.values()) listener.peerLeft(null);
  }

  /** Reports that the connection has ended or failed. A founding token ends with its connection. */
  disconnected(state: SignalingState, problem: ConnectionProblem | undefined): void {
    for (const [topic, { listener }] of this.#topics) {
      this.#updateToken(topic, undefined);
      listener.stateChanged(state, problem);
    }
  }

  receive(message: Exclude<ServerMessage, { type: 'welcome' | 'queued' }>): void {
    switch (message.type) {
      case 'joined': {
        const topic = this.#topics.get(message.topic);
        if (topic?.joinState !== 'asking') break;
        topic.joinState = 'in';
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
        this.#topics.get(message.topic)?.listener.relayed(message.from, message.data);
        break;
      case 'error':
        if (message.topic !== null) this.#refused(message.topic, message.code);
        break;
      case 'founding':
        this.#updateToken(message.topic, message.founding);
        break;
    }
  }

  #updateToken(topic: string, founding: Founding | undefined): void {
    const known = this.#topics.get(topic);
    if (known === undefined) return;
    const hasToken = founding?.state === 'held' && founding.by === this.#connection.name;
    const isHosted = founding?.state === 'founded' && founding.isHosted === true;
    if (hasToken === known.hasToken && isHosted === known.isHosted) return;
    Object.assign(known, { hasToken, isHosted });
    if (isHosted) known.listener.tokenChanged?.(false, true);
    else known.listener.tokenChanged?.(hasToken);
  }

  /** Handles a refused join or an eviction from a topic: reports the problem and schedules a rejoin. */
  #refused(topic: string, code: string): void {
    const known = this.#topics.get(topic);
    if (known === undefined || known.joinState === 'out') return;
    known.joinState = 'out';
    if (this.#connection.shared !== undefined) known.listener.peerLeft(this.#connection.shared.member.peer);
    this.#updateToken(topic, undefined);
    known.listener.stateChanged('connecting', problemOf(code));
    this.#clock.after(this.#connection.timings.rejoinMs * (0.5 + this.#clock.random()), () => this.#sendJoin(topic));
  }
}
