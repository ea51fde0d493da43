/**
 * The client of the signaling server. It uses one WebSocket for all topics, and reconnects with exponential backoff.
 * Messages sent while disconnected are dropped, and their senders retry. A malicious server can prevent hosts from
 * connecting, but cannot cause unlimited work: peers are greeted once per join, and rejoining is delayed.
 *
 * A connection can die silently, for example when a router restarts, and browsers cannot send WebSocket pings. An idle
 * client therefore probes the server by relaying an empty message to itself, which every server version supports.
 * After a network change or a suspension, or if the link that it carries stalls, it also dials a spare connection, and
 * keeps whichever of the two responds first.
 */
import { type AnnouncedIceServer, iceServersProblem } from '../../../signaling-server/ice-servers.ts';
import {
  type ClientMessage,
  type PeerName,
  protocolVersion,
  reauthorization,
  retryAfterIn,
  type ServerMessage,
} from '../../../signaling-server/protocol.ts';
import type { Clock } from '../../clock.ts';
import { serverKeyOf } from '../../identity/invite.ts';
import { bufferBytes } from '../../realms.ts';
import { Backoff } from '../../retry.ts';
import type { NetworkEvent } from '../network-events.ts';
import type {
  ConnectionProblem,
  LowShareNotice,
  SignalingControl,
  SignalingExtension,
  SignalingState,
} from '../transport.ts';
import { LatestLowShare } from './low-share.ts';
import { parseServerMessage } from './parse-server-message.ts';
import type { SharedSocket, SignalingChannel, SignalingChannelListener } from './signaling-channel.ts';
import { problemOf, SignalingTopics, type TopicConnection } from './signaling-topics.ts';

/**
 * The retry delays and timeouts of the signaling client, in milliseconds. Retry delays are jittered; timeouts are not.
 */
export interface SignalingTimings {
  /** The first reconnect delay. It doubles after each failure, up to `longestMs`. */
  readonly firstMs: number;
  readonly longestMs: number;
  /** The average delay before rejoining a topic that the server has refused. */
  readonly rejoinMs: number;
  /**
   * The timeout for the server's `welcome` message. It detects endpoints that accept the WebSocket but are not
   * signaling servers. It grows each time it expires, because the network may only be slow.
   */
  readonly welcomeMs: number;
  /** How long the server may be silent before it is probed, and also the timeout for the response to that probe. */
  readonly silentMs: number;
  /** The shorter probe timeout that applies after a call to `probeNow`. */
  readonly earlyProbeMs: number;
}

const defaultTimings: SignalingTimings = {
  firstMs: 250,
  longestMs: 10_000,
  rejoinMs: 5000,
  welcomeMs: 10_000,
  silentMs: 10_000,
  earlyProbeMs: 3000,
};

export type WebSocketFactory = (url: string, protocols?: string[]) => WebSocket;

/** The longest head start that a slow dial gives a probe over the spare connection, in milliseconds. */
const maxHeadStartMs = 1000;
/** The shortest interval between two spare connections for stalled or suspended links, in milliseconds. */
const spareIntervalMs = 1500;
/** If a server goes away after a connection has lasted this many milliseconds, that counts as a new failure. */
const newFailureMs = 1000;
/** The limit on the delay that a server can request, in milliseconds. */
const maxRetryAfterMs = 60_000;
/** The limit of `SignalingClient.#slowness`. */
const maxSlowness = 4;

export class SignalingClient implements SignalingChannel, SignalingControl, TopicConnection {
  extension?: SignalingExtension;
  readonly #url: string;
  readonly #open: WebSocketFactory;
  readonly #clock: Clock;
  readonly #topics: SignalingTopics;
  readonly #lowShare: LatestLowShare;
  name: PeerName | null = null;
  #socket: WebSocket | null = null;
  shared: SharedSocket | undefined;
  /** Cancels the spare connection, or the delay before it is dialed; null if there is neither. */
  #cancelSpare: (() => void) | null = null;
  /** The earliest time at which `linkStalled` or `wokeUp` dials another spare connection. */
  #spareDueAt = 0;
  #state: SignalingState = 'connecting';
  /** Why the last connection failed; undefined while connected, and during the first attempt. */
  #problem: ConnectionProblem | undefined;
  #isIncompatible = false;
  #dialedAt = 0;
  /** The factor by which a dial may exceed `welcomeMs`. */
  #slowness = 1;
  relaysToAll = false;
  /** Outlives the connection, because peers relay signals while the server is down. */
  iceServers: readonly AnnouncedIceServer[] = [];
  #welcomedAt = 0;
  /** Whether any message has arrived since the last liveness check. */
  #hasReceived = false;
  #isProbingEarly = false;
  timings: SignalingTimings;
  readonly #backoff: Backoff;
  /** Cancels the one active timer: the reconnect delay, the `welcome` timeout or the next liveness check. */
  #stopTimer: () => void = () => undefined;

  constructor(url: string, open: WebSocketFactory, clock: Clock, pauses: SignalingTimings = defaultTimings) {
    this.timings = pauses;
    // Jitter prevents all clients of a failed server from reconnecting at the same time.
    this.#backoff = new Backoff(pauses.firstMs, pauses.longestMs, () => clock.random());
    this.#url = url;
    this.#open = open;
    this.#clock = clock;
    this.#lowShare = new LatestLowShare(clock);
    this.#topics = new SignalingTopics(this, clock);
    this.#connect();
  }

  get isConnected(): boolean {
    return this.#state === 'connected';
  }

  get isSettled(): boolean {
    return this.#topics.isSettled;
  }

  /** The server's request to send less of what can be dropped; null if there is none. */
  get lowShare(): LowShareNotice | null {
    return this.#lowShare.current;
  }

  /** Forgets the peers of all topics, and ends the link that the connection carries. The next `welcome` rejoins. */
  forgetPeers(): void {
    this.#topics.forgetPeers();
    this.#endShared();
  }

  join(topic: string, listener: SignalingChannelListener): void {
    this.#topics.join(topic, listener, this.#problem);
  }

  leave(topic: string): void {
    this.#topics.leave(topic);
  }

  relay(topic: string, to: PeerName, data: string): void {
    this.send({ type: 'relay', topic, to, data });
  }

  /**
   * Reports that the topic's group has been bootstrapped. Nothing is queued while disconnected, because rejoining sends
   * the current result of the listener's `founding`.
   */
  founded(topic: string): void {
    if (this.#topics.has(topic)) this.send({ type: 'founded', topic });
  }

  close(): void {
    this.#topics.clear();
    this.#setState('closed');
    this.#stopTimer();
    this.#dropSpare();
    this.#socket?.close();
    this.#endShared();
  }

  /** Ends the link that the connection carries. Its close event may come much later, if at all. */
  #endShared(): void {
    const { shared } = this;
    this.shared = undefined;
    if (shared === undefined) return;
    shared.isOpen = false;
    shared.channel?.ended();
  }

  #connect(): void {
    let socket: WebSocket;
    try {
      socket = this.#open(this.#url);
    } catch {
      this.#lost(this.timings.longestMs, 'insecure-address');
      return;
    }
    this.#adopt(socket);
  }

  #awaitWelcome(socket: WebSocket): void {
    this.#dialedAt = this.#clock.now();
    this.#stopTimer = this.#clock.after(this.#slowness * this.timings.welcomeMs, () => {
      this.#slowness = Math.min(maxSlowness, 2 * this.#slowness);
      this.#abandonSocket(socket);
    });
  }

  #adopt(socket: WebSocket): void {
    this.#socket = socket;
    this.#awaitWelcome(socket);
    socket.onmessage = ({ data }) => {
      this.#hasReceived = true;
      this.#dropSpare();
      if (typeof data !== 'string') this.shared?.channel?.receive(bufferBytes(data as ArrayBuffer));
      else if (this.#state !== 'closed') this.#receive(data);
    };
    socket.onclose = ({ reason }) => {
      if (this.#isIncompatible) this.#lost(this.timings.longestMs, 'refused:incompatible');
      else
        this.#lost(this.#requestedPause(reason), reason === `draining: ${reauthorization}` ? null : problemOf(reason));
    };
    // The error event carries no details, and a close event always follows.
    socket.onerror = () => undefined;
  }

  /** Returns the delay that a close reason requests (H13), with jitter; null if it requests none. */
  #requestedPause(reason: string): number | null {
    const ms = Math.min(maxRetryAfterMs, retryAfterIn(reason));
    return ms === 0 ? null : ms * (1 + this.#clock.random());
  }

  /** Keeps waiting for the `welcome` of a busy server (H12). A new connection would start at the end of its queue. */
  #queued(): void {
    if (this.isConnected || this.#socket === null) return;
    this.#stopTimer();
    this.#awaitWelcome(this.#socket);
    this.#postponeSpare();
    this.#setState('connecting', 'queued');
  }

  /** A busy server stalls its links without being frozen, and spare connections would add to its load. */
  #postponeSpare(): void {
    this.#spareDueAt = this.#clock.now() + this.timings.welcomeMs;
  }

  /**
   * Closes an unresponsive socket and schedules a reconnect, without waiting for the close event, which would be late.
   */
  #abandonSocket(socket: WebSocket): void {
    discard(socket);
    this.#lost(null);
  }

  /** Redials without waiting for the backoff, or probes the connection and replaces it if a new one responds first. */
  recheck(event: NetworkEvent, graceMs: number): void {
    if (this.#state === 'closed') return;
    if (event === 'online') this.#backoff.reset();
    if (event === 'offline') this.probeNow();
    else if (this.#socket === null) {
      this.#stopTimer();
      this.#connect();
    } else if (event === 'online' || this.#cancelSpare === null) {
      // Only a new network restarts a spare connection. Chromium follows `online` with a weaker event.
      if (!this.isConnected || this.#probe()) this.#dialSpareAfter(graceMs);
    }
  }

  /**
   * Dials at once, because the page was suspended for so long that the connection has probably died. A living one still
   * wins the race against the spare. Each link reports the same suspension, so only the first call counts.
   */
  wokeUp(): void {
    const now = this.#clock.now();
    if (now < this.#spareDueAt) return;
    this.#spareDueAt = now + spareIntervalMs;
    // The `resumed` event may have started a dial just now, or scheduled a spare connection for later.
    if (this.isConnected) this.#dropSpare();
    if (this.isConnected || this.#socket === null) this.recheck('resumed', 0);
  }

  /** Repeats the probe of `recheck` if a message has arrived since. */
  probeAgain(graceMs: number): void {
    if (this.isConnected && this.#cancelSpare === null && this.#probe()) this.#dialSpareAfter(graceMs);
  }

  /**
   * Dials a spare connection if this one carries the stalled link to `host`. The server's process may be frozen, and
   * another may take over. Repeated calls replace the spare, which a load balancer may have sent to the same process.
   */
  linkStalled(host: string): void {
    const now = this.#clock.now();
    if (this.shared?.member.host !== host || this.shared.channel === undefined || now < this.#spareDueAt) return;
    this.#spareDueAt = now + Math.max(spareIntervalMs, 2 * (this.#welcomedAt - this.#dialedAt));
    this.#dialSpareAfter(this.timings.firstMs * this.#clock.random());
  }

  #dropSpare(): void {
    this.#cancelSpare?.();
    this.#cancelSpare = null;
  }

  #dialSpareAfter(ms: number): void {
    this.#dropSpare();
    this.#cancelSpare = this.#clock.after(ms, () => {
      // This cannot throw, because a socket to the same address has been opened before.
      const spare = this.#open(this.#url);
      const dialedAt = this.#clock.now();
      this.#cancelSpare = () => discard(spare);
      spare.onerror = () => undefined;
      // The new network may not have been ready. Once the old connection is lost, the usual retries take over.
      spare.onclose = ({ reason }) => {
        const requestedMs = this.#requestedPause(reason);
        if (requestedMs !== null) this.#postponeSpare();
        if (this.isConnected) this.#dialSpareAfter(requestedMs ?? this.#backoff.next());
        else this.#dropSpare();
      };
      spare.onmessage = (event) => {
        const type = typeof event.data === 'string' && parseServerMessage(event.data)?.type;
        if (type === 'queued') this.#postponeSpare();
        if (type !== 'welcome') return;
        const switchOver = (): void => {
          // The spare may have been discarded or adopted in the meantime.
          if (spare.onmessage === null || this.#socket === spare) return;
          this.#cancelSpare = null;
          if (this.#socket !== null) discard(this.#socket);
          this.#lost(0, null);
          this.#stopTimer();
          this.#adopt(spare);
          spare.onmessage(event);
        };
        // On a slow network, jitter can exceed the probe's head start. Extend that to half of the time the dial took.
        const waitMs = Math.min((this.#clock.now() - dialedAt) / 2, maxHeadStartMs) - ms;
        if (waitMs > 0) this.#clock.after(waitMs, switchOver);
        else switchOver();
      };
    });
  }

  /**
   * Probes the server immediately, with a short timeout. Called when a link has timed out, since this connection may
   * have died too. Otherwise a group that depends on a server could take up to 30 s to reconnect.
   */
  probeNow(): void {
    if (!this.isConnected || this.#socket === null || this.#isProbingEarly) return;
    this.#stopTimer();
    this.#isProbingEarly = true;
    // Connecting took a few round trips, so that is a safe timeout on a slow network.
    this.#watch(this.#socket, this.#probe(), Math.max(this.timings.earlyProbeMs, this.#welcomedAt - this.#dialedAt));
  }

  /**
   * Schedules the next liveness check, which probes a silent server or reconnects if a probe went unanswered.
   * @param isProbed whether a response is expected before that check
   */
  #watch(socket: WebSocket, isProbed = false, pauseMs = this.timings.silentMs): void {
    this.#hasReceived = false;
    this.#stopTimer = this.#clock.after(pauseMs, () => {
      if (isProbed && !this.#hasReceived) {
        this.#abandonSocket(socket);
        return;
      }
      // After `probeNow`, keep probing until the probe's echo arrives: any other message may have been buffered before
      // the connection died.
      const isProbedNow = (this.#isProbingEarly || !this.#hasReceived) && this.#probe();
      this.#isProbingEarly &&= isProbedNow;
      this.#watch(socket, isProbedNow, this.#isProbingEarly ? pauseMs : undefined);
    });
  }

  /**
   * Sends a probe if a topic is joined, and returns whether a response to it or to a pending join is expected. Returns
   * false if the server has refused all topics; those are retried soon anyway.
   */
  #probe(): boolean {
    const topic = this.#topics.accepted;
    if (topic !== undefined && this.name !== null) this.relay(topic, this.name, '');
    return this.#topics.isAnyActive;
  }

  /**
   * @param pauseMs the delay before reconnecting; null for the next delay of the backoff
   * @param problem null if a spare connection takes over, or the server has asked for a new one
   */
  #lost(pauseMs: number | null, problem: ConnectionProblem | null = 'server-unreachable'): void {
    this.#stopTimer();
    this.#isProbingEarly = false;
    this.#socket = null;
    if (this.#state === 'closed') return;
    // Reset the backoff only after a lasting connection, not if the server closes right after its `welcome`. A short
    // one suffices if the server went away, because a rolling deploy ends several connections in quick succession.
    const lastingMs = /^refused:(?!draining)/.test(problem ?? '') ? this.timings.longestMs : newFailureMs;
    if (this.isConnected && this.#clock.now() - this.#welcomedAt >= lastingMs) this.#backoff.reset();
    this.#setState('connecting', problem ?? undefined);
    this.#stopTimer = this.#clock.after(pauseMs ?? this.#backoff.next(), () => this.#connect());
    this.#endShared();
  }

  #setState(state: SignalingState, problem?: ConnectionProblem): void {
    if (state === this.#state && problem === this.#problem) return;
    this.#state = state;
    this.#problem = problem;
    this.#topics.disconnected(state, problem);
  }

  send(message: ClientMessage): void {
    if (this.isConnected && !this.extension?.intercept(message)) this.sendText(JSON.stringify(message));
  }

  sendText(text: string): void {
    if (this.isConnected) this.#socket?.send(text);
  }

  #receive(text: string): void {
    this.extension?.received(text);
    this.#lowShare.received(text);
    const message = parseServerMessage(text);
    if (message === null) return;
    const isOwnProbe = message.type === 'relay' && message.data === '';
    if (message.type === 'welcome') this.#welcomed(message);
    else if (message.type === 'queued') this.#queued();
    else if (isOwnProbe) this.#isProbingEarly = false;
    else this.#topics.receive(message);
  }

  #welcomed(welcome: Extract<ServerMessage, { type: 'welcome' }>): void {
    const { protocol, peer: name, member, relaysToAll, iceServers = [] } = welcome;
    if (protocol !== protocolVersion) {
      // The server uses an incompatible protocol version, so reconnect only after the longest delay.
      this.#isIncompatible = true;
      this.#socket?.close();
      return;
    }
    this.#stopTimer();
    const socket = this.#socket;
    if (socket === null) return;
    this.#watch(socket);
    if (member !== undefined && serverKeyOf(this.#url) !== null) {
      socket.binaryType = 'arraybuffer';
      this.shared ??= { member, isOpen: true, send: (message) => socket.send(message) };
    }
    // A greeting to all peers omits the server's own host, so it suffices only if we contact that host separately.
    this.relaysToAll = relaysToAll === true && member === this.shared?.member;
    this.iceServers = iceServersProblem(iceServers) === null ? iceServers : [];
    // The page may have another address now. The server repeats a notice that still holds.
    this.#lowShare.clear();
    this.#isIncompatible = false;
    this.#slowness = 1;
    this.#welcomedAt = this.#clock.now();
    this.name = name;
    this.#state = 'connected';
    this.#problem = undefined;
    this.#topics.rejoinAll();
  }
}

function discard(socket: WebSocket): void {
  socket.onmessage = socket.onclose = null;
  socket.close();
}
