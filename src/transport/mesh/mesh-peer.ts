/**
 * The mesh's state for one remote host: the signaling paths to it, the current connection attempt, and the link. The
 * host with the smaller id sends the offer, so offers never collide. Failed attempts are retried with exponential
 * backoff.
 *
 * The offering side also chooses the transport: a BroadcastChannel to a tab of the same browser (which replaces an
 * existing network link), a WebSocket to a server (always opened by the client), and WebRTC otherwise. Two hosts
 * therefore never end up with two links, and hosts without a common transport make no attempt.
 *
 * A host's identity is certain only after the handshake. An existing link is therefore retained until a newer link to
 * the same host has authenticated: merely claiming to be a new instance of that host does not close it.
 */
import type { HostId } from '../../ids.ts';
import type { Link, LinkEnd, LinkLayer, LinkListener } from '../link.ts';
import {
  type AttemptFailure,
  type AttemptListener,
  defaultStageTimeouts,
  type LinkAttempt,
  type StageTimeouts,
} from '../signaling/link-attempt.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import { type ConnectionSignal, type LinkWay, type SignalingMessage, type TabOffer } from '../signaling/signals.ts';
import { TabAttempt } from '../tabs/tab-attempt.ts';
import { Backoff, type Timers } from '../timers.ts';
import type { PeerDiagnosis, RefusalNotice } from '../transport.ts';
import { NetworkAttempt } from '../network/network-attempt.ts';
import type { Connect, ConnectionConfiguration } from '../network/connection.ts';
import { SecureLink, type SecureLinkInit, type SecureLinkListener } from './secure-link.ts';

const firstRetryMs = 250;
const longestRetryMs = 15_000;
/** The retry delay after a refusal, in milliseconds. It is long because the cause is unlikely to change soon. */
const refusedRetryMs = 30_000;

const noPath = 'no signaling server or other peer can relay signaling messages to this peer';

type Failure = AttemptFailure['reason'] | 'handshake-refused' | 'version-mismatch';

/** Wraps a newly opened link to `peer` in a `LinkLayer`. */
export type AddLayer = (link: Link, peer: HostId, timers: Timers) => LinkLayer;

/** The dependencies and settings for connecting to other hosts. */
export interface ConnectionParts {
  /** The random id of this instance of the host. */
  readonly run: string;
  readonly timers: Timers;
  /**
   * The Web Locks through which the tabs of this browser discover each other. If absent, tabs connect like remote
   * hosts.
   * @internal
   */
  readonly tabLocks?: LockManager;
  readonly connect: Connect;
  readonly configuration: ConnectionConfiguration;
  readonly timeouts?: StageTimeouts;
  /** Returns whether the browser prompts the user for local network access. See `AttemptInit.isAsking`. */
  readonly isAsking?: () => boolean;
  /** Wraps every new link, so that tests can inject faults. */
  readonly addLayer?: AddLayer;
}

export interface MeshPeerParts extends ConnectionParts {
  readonly link: Omit<SecureLinkInit, 'role' | 'expected'>;
  readonly linkListener: SecureLinkListener;
  /** Returns the next attempt number. The counter is shared by all peers of this host instance. */
  readonly nextAttempt: () => number;
  readonly isUsable: (path: SignalPath) => boolean;
  /** Looks for a signaling path to `host` through other peers. Called when no usable path exists. */
  readonly seek: (host: HostId) => void;
  /** Called after an attempt fails or a link closes, so that the mesh can discard this peer if it is unreachable. */
  readonly changed: () => void;
}

/** A link, its transport, and the id of the remote host instance that it was opened with. */
interface ProvenLink {
  readonly link: SecureLink;
  readonly kind: LinkAttempt['kind'];
  readonly run: string | null;
}

/** The transport that can connect two hosts, and whether the local host sends the offer (`isOurs`). */
interface PossibleLink {
  readonly kind: LinkAttempt['kind'];
  readonly isOurs: boolean;
}

const offered = { offer: 'webrtc', 'tab-offer': 'tab', 'socket-offer': 'socket' } as const;

export class MeshPeer {
  readonly id: HostId;
  /** The peer through which we first learned of this host; null if we discovered it on a signaling channel. */
  readonly introducedBy: HostId | null;
  readonly #parts: MeshPeerParts;
  readonly #backoff: Backoff;
  /** The most recently seen instance id of the remote host; null before its first message. */
  #run: string | null = null;
  #way: LinkWay = 'webrtc';
  /** The known signaling paths to this host, most recently seen first. */
  paths: readonly SignalPath[] = [];
  /** The current authenticated link; null if there is none. */
  #linked: ProvenLink | null = null;
  #attempt: LinkAttempt | null = null;
  /** The path on which our last offer was sent. */
  #offeredOn: SignalPath | null = null;
  /** A newly opened link whose handshake is still in progress; null if there is none. */
  #proving: ProvenLink | null = null;
  /** The highest attempt number in an offer from the remote instance; 0 if it has sent none. */
  #lastOffered = 0;
  #failure: { readonly reason: Failure; readonly detail: string } | null = null;
  #failures = 0;
  #wasRefused = false;
  #stopRetry: () => void = () => undefined;
  #isOver = false;

  constructor(id: HostId, introducedBy: HostId | null, parts: MeshPeerParts) {
    this.id = id;
    this.introducedBy = introducedBy;
    this.#parts = parts;
    this.#backoff = new Backoff(firstRetryMs, longestRetryMs, () => parts.timers.random());
  }

  get #isFirst(): boolean {
    return this.#parts.link.identity.id < this.id;
  }

  /**
   * Selects the transport and the offering side. Returns null if the hosts cannot connect: one lacks WebRTC, and
   * neither is a server.
   */
  #possible(path: SignalPath | undefined): PossibleLink | null {
    const isOurs = this.#isFirst;
    if (path?.kind === 'tab') return { kind: 'tab', isOurs };
    const ways = [this.#ourWay, this.#way];
    if (ways.includes('door')) return { kind: 'socket', isOurs: ways[0] !== 'door' || (ways[1] === 'door' && isOurs) };
    return ways.includes('dial') ? null : { kind: 'webrtc', isOurs };
  }

  get #ourWay(): LinkWay {
    return this.#parts.connect.way ?? 'webrtc';
  }

  get run(): string | null {
    return this.#run;
  }

  get link(): SecureLink | null {
    return this.#linked?.link ?? null;
  }

  /** The number of failed connection attempts since this host was last connected. */
  get failures(): number {
    return this.#failures;
  }

  /** Whether the current attempt appears to be waiting for the user to grant local network access. */
  get awaitsUser(): boolean {
    return this.#attempt?.awaitsUser === true;
  }

  get isGone(): boolean {
    return this.paths.length === 0 && this.#linked === null && this.#attempt === null && this.#proving === null;
  }

  get links(): readonly SecureLink[] {
    return [this.#linked, this.#proving].flatMap((made) => made?.link ?? []);
  }

  /**
   * Records that instance `run` of the host is reachable on `path`, and starts a connection attempt if one is needed.
   * @param way the transport capability that the host announced in its hello
   */
  seen(path: SignalPath, run: string, way: LinkWay = this.#way): void {
    this.#way = way;
    if (this.#run !== run) {
      this.#run = run;
      this.#lastOffered = 0;
      this.#abandon();
    }
    if (this.#isOfferLost(path)) this.#abandon();
    this.paths = [path, ...this.paths.filter((known) => !isSameWay(known, path))];
    if (this.#isLinked) this.link?.enter(path.discovery.group);
    this.offer();
  }

  /**
   * Returns whether our unanswered offer must have been lost, given a new hello on `path`. A host sends one hello on a
   * path each time that either side joins the topic. An earlier offer on the same path, or on a path that no longer
   * exists, was therefore sent while one side was absent.
   */
  #isOfferLost(path: SignalPath): boolean {
    const on = this.#offeredOn;
    if (on === null || this.#attempt?.initiator !== true || this.#attempt.stage !== 'signaling') return false;
    return !this.paths.includes(on) || isSameWay(on, path);
  }

  forget(isLost: (path: SignalPath) => boolean): void {
    this.paths = this.paths.filter((path) => !isLost(path));
  }

  /** The best usable signaling path, if any. A tab-to-tab path is preferred because it needs no third party. */
  get path(): SignalPath | undefined {
    const usable = this.paths.filter((path) => this.#parts.isUsable(path));
    return usable.find(({ kind }) => kind === 'tab') ?? usable[0];
  }

  get #isLinked(): boolean {
    return this.link?.isOpen === true && this.#linked?.run === this.#run;
  }

  /** Starts a connection attempt if this host is the offering side and has no suitable link or attempt yet. */
  offer(): void {
    if (this.#isOver || this.#run === null || this.paths.length === 0) return;
    const { path } = this;
    const possible = this.#possible(path);
    if (possible?.isOurs !== true) return;
    const { kind } = possible;
    const isGoodEnough = (made: Pick<ProvenLink, 'kind'> | null): boolean =>
      made?.kind === 'tab' || made?.kind === kind;
    if ((this.#isLinked && isGoodEnough(this.#linked)) || isGoodEnough(this.#attempt) || this.#proving !== null) return;
    this.#abandon();
    this.#stopRetry();
    if (path === undefined) {
      this.#parts.seek(this.id);
      this.#failed('no-signaling', noPath);
      return;
    }
    const number = this.#parts.nextAttempt();
    this.#offeredOn = path;
    this.#begin(number, kind, true, kind === 'tab' ? `${this.#parts.run}.${number}` : path.discovery.signalingUrl);
  }

  /**
   * Creates the connection attempt for the given transport.
   * @param place the channel name for a link between tabs, or the signaling URL of the server to connect to
   */
  #begin(number: number, kind: LinkAttempt['kind'], initiator: boolean, place: string | null): void {
    const { connect, configuration, timers, timeouts = defaultStageTimeouts, tabLocks: locks, isAsking } = this.#parts;
    const listener: AttemptListener = {
      signal: (signal) => this.#signal({ kind: 'signal', attempt: number, signal }),
      opened: (link) => this.#opened(made, link),
      failed: ({ reason, detail }) => {
        if (this.#attempt !== made) return;
        this.#attempt = null;
        this.#failed(reason, detail);
      },
    };
    const common = { number, initiator, timers, timeouts, isAsking };
    let made: LinkAttempt;
    if (kind !== 'tab') made = new NetworkAttempt({ ...common, kind, place, connect, configuration }, listener);
    else if (locks !== undefined && place !== null)
      made = new TabAttempt({ ...common, channel: place, locks }, listener);
    else return;
    this.#attempt = made;
  }

  #signal(message: SignalingMessage): void {
    const { path } = this;
    if (path !== undefined && this.#run !== null) path.discovery.send(path, this.#run, message);
  }

  /** Handles a signal from the remote host. An offer starts a new attempt; other signals go to the current attempt. */
  signaled(path: SignalPath, number: number, signal: ConnectionSignal | TabOffer): void {
    if (signal.type === 'offer' || signal.type === 'tab-offer' || signal.type === 'socket-offer') {
      const kind = offered[signal.type];
      // Ignore an offer if the remote host is not allowed to send it, or if it is stale.
      if (!this.#mayOffer(kind, path) || number <= this.#lastOffered || this.#isOver) return;
      this.#lastOffered = number;
      this.#abandon();
      this.#begin(number, kind, false, signal.type === 'tab-offer' ? signal.channel : null);
    }
    if (this.#attempt?.number === number) this.#attempt.signal(signal);
  }

  #mayOffer(kind: LinkAttempt['kind'], path: SignalPath): boolean {
    if (kind === 'socket') return this.#ourWay === 'door';
    if (this.#isFirst) return false;
    // Accept a tab offer only if it arrived over the tab-to-tab signaling channel.
    return kind === 'tab' ? path.kind === 'tab' && this.#parts.tabLocks !== undefined : this.#ourWay === 'webrtc';
  }

  #opened(attempt: LinkAttempt, link: Link): LinkListener {
    if (this.#attempt === attempt) this.#attempt = null;
    const { link: parts, linkListener } = this.#parts;
    const role = attempt.initiator ? 'offerer' : 'answerer';
    this.#proving?.link.close();
    const layer = this.#parts.addLayer?.(link, this.id, this.#parts.timers);
    const secure = new SecureLink(layer ?? link, { ...parts, role, expected: this.id }, linkListener);
    this.#proving = { link: secure, kind: attempt.kind, run: this.#run };
    layer?.listen(secure);
    return layer ?? secure;
  }

  /**
   * Makes a newly authenticated link the current one, closes the previous link, and requests admission to shared
   * groups.
   */
  proven(link: SecureLink): void {
    if (this.#proving?.link !== link) return;
    const older = this.link;
    this.#linked = this.#proving;
    this.#proving = null;
    older?.close({ reason: 'closed', detail: 'replaced by a newer link to the same host' });
    for (const { discovery } of this.paths) link.enter(discovery.group);
    // A better transport may have become available during the handshake.
    this.offer();
  }

  markConnected(): void {
    this.#backoff.reset();
    this.#failure = null;
    this.#failures = 0;
    this.#wasRefused = false;
  }

  refused({ by, reason, detail }: RefusalNotice): void {
    const who = by === 'us' ? 'refused by this host' : 'refused by the peer';
    const kind = reason === 'version' ? 'version-mismatch' : 'handshake-refused';
    this.#failure = { reason: kind, detail: `${who}: ${reason} (${detail})` };
    this.#wasRefused = reason !== 'handshake-timeout' && reason !== 'no-such-group' && reason !== 'read-only';
  }

  closed(link: SecureLink, end: LinkEnd): void {
    if (this.link === link) this.#linked = null;
    else if (this.#proving?.link === link) this.#proving = null;
    else return;
    if (end.reason === 'refused') this.#tryAgain();
    else this.#failed(null, end.detail);
  }

  #failed(reason: Failure | null, detail: string): void {
    if (reason !== null) this.#failure = { reason, detail };
    this.#tryAgain();
  }

  #tryAgain(): void {
    this.#failures++;
    this.#stopRetry();
    this.#parts.changed();
    if (this.#isOver) return;
    const pause = this.#wasRefused ? refusedRetryMs : this.#backoff.next();
    this.#stopRetry = this.#parts.timers.after(pause, () => this.offer());
  }

  #abandon(): void {
    this.#attempt?.abandon();
    this.#attempt = null;
  }

  close(): void {
    this.#isOver = true;
    this.#stopRetry();
    this.#abandon();
    this.#proving?.link.close();
    this.link?.close();
  }

  async diagnose(): Promise<PeerDiagnosis> {
    const { path } = this;
    const signaling = path === undefined ? null : path.kind;
    const common = { host: this.id, failures: this.#failures, signaling, link: null };
    if (this.link?.isOpen === true) {
      return { ...common, state: 'connected', detail: 'the link is open', link: await this.link.diagnose() };
    }
    if (this.#attempt !== null || this.#proving !== null) {
      const stage = this.#attempt?.stage ?? 'handshake';
      const before = this.#failure === null ? '' : `; previous failure: ${this.#failure.detail}`;
      return { ...common, state: 'connecting', detail: `connecting, at stage "${stage}"${before}` };
    }
    if (this.#failure !== null) return { ...common, state: this.#failure.reason, detail: this.#failure.detail };
    if (path === undefined) return { ...common, state: 'no-signaling', detail: noPath };
    const possible = this.#possible(path);
    if (possible === null) {
      return { ...common, state: 'no-webrtc', detail: 'one side has no WebRTC, and neither side is a server' };
    }
    if (!possible.isOurs)
      return { ...common, state: 'waiting-for-offer', detail: "waiting for the peer's connection offer" };
    return { ...common, state: 'connecting', detail: 'a connection attempt is about to start' };
  }
}

function isSameWay(one: SignalPath, other: SignalPath): boolean {
  if (one.discovery !== other.discovery || one.kind !== other.kind) return false;
  // Ignore connection names: the signaling server may still list a dead connection, so the newest replaces it.
  return one.kind !== 'mesh' || (other.kind === 'mesh' && one.via === other.via);
}
