/**
 * Another host, as the mesh knows it: the signal paths to it, the attempts to connect, and the link. Of two hosts the
 * one with the smaller id offers, so offers never cross; a failed attempt is repeated after growing pauses. The
 * offering side also chooses the kind of link: a BroadcastChannel to a tab of the same browser, which then replaces an
 * older link, a WebSocket to a server, which is always dialled by the other end, and WebRTC to all others. So two hosts
 * never end up with two links, and two that cannot reach each other make no attempt.
 *
 * A host's identity is certain only once its key is proven. So a link is kept until a newer link to the same host has
 * proven itself: merely claiming to be that host, in a new run, does not close it.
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
/** Pause after a refusal: the reason for it hardly changes soon. */
const refusedRetryMs = 30_000;

const noPath = 'no signaling server or other peer can relay signaling messages to this peer';

type Failure = AttemptFailure['reason'] | 'handshake-refused' | 'version-mismatch';

/** Puts a layer on a new link to a host. */
export type AddLayer = (link: Link, peer: HostId, timers: Timers) => LinkLayer;

/** What connections to other hosts are made with. */
export interface ConnectionParts {
  /** Names this run of the host; drawn at random. */
  readonly run: string;
  readonly timers: Timers;
  /**
   * The Web Locks by which the tabs of this browser find each other; without them, tabs connect like other hosts.
   * @internal
   */
  readonly tabLocks?: LockManager;
  readonly connect: Connect;
  readonly configuration: ConnectionConfiguration;
  readonly timeouts?: StageTimeouts;
  /** See `AttemptInit`. */
  readonly isAsking?: () => boolean;
  /** For tests. */
  readonly addLayer?: AddLayer;
}

export interface MeshPeerParts extends ConnectionParts {
  readonly link: Omit<SecureLinkInit, 'role' | 'expected'>;
  readonly linkListener: SecureLinkListener;
  /** Numbers the attempts of this run, to all hosts. */
  readonly nextAttempt: () => number;
  readonly isUsable: (path: SignalPath) => boolean;
  /** Called when there is no signal path to a host: looks for one through other hosts. */
  readonly seek: (host: HostId) => void;
  /** Called when the mesh may forget this host. */
  readonly changed: () => void;
}

/** A link, its kind, and the run of the other host that it was made with. */
interface ProvenLink {
  readonly link: SecureLink;
  readonly kind: LinkAttempt['kind'];
  readonly run: string | null;
}

/** The kind of link that two hosts can have, and whether this one offers it. */
interface PossibleLink {
  readonly kind: LinkAttempt['kind'];
  readonly isOurs: boolean;
}

const offered = { offer: 'webrtc', 'tab-offer': 'tab', 'socket-offer': 'socket' } as const;

export class MeshPeer {
  readonly id: HostId;
  /** The host that first announced this one to us; null when we met on a signaling channel. */
  readonly introducedBy: HostId | null;
  readonly #parts: MeshPeerParts;
  readonly #backoff: Backoff;
  /** The run of the host that we last heard of. */
  #run: string | null = null;
  #way: LinkWay = 'webrtc';
  /** Of each kind, the newest comes first. */
  paths: readonly SignalPath[] = [];
  /** The link whose other end has proven to be this host. */
  #linked: ProvenLink | null = null;
  #attempt: LinkAttempt | null = null;
  /** The path on which our last offer was sent. */
  #offeredOn: SignalPath | null = null;
  /** An open link whose other end has not proven its key yet. */
  #proving: ProvenLink | null = null;
  /** Number of the newest attempt by the other side, if the other side offers. */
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

  /** Null when nothing can link us: one of us has no WebRTC, and neither is a server. */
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

  /** Failed attempts since we were last linked. */
  get failures(): number {
    return this.#failures;
  }

  /** Whether a link to this host seems to wait until our user lets the page reach the local network. */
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
   * The host has said hello, and can be reached on this path.
   * @param way as its hello says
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
   * A host says hello on a path once for each time that one of us joins there. So an unanswered offer that was sent
   * there before came while one of us was gone.
   */
  #isOfferLost(path: SignalPath): boolean {
    const on = this.#offeredOn;
    if (on === null || this.#attempt?.initiator !== true || this.#attempt.stage !== 'signaling') return false;
    return !this.paths.includes(on) || isSameWay(on, path);
  }

  forget(isLost: (path: SignalPath) => boolean): void {
    this.paths = this.paths.filter((path) => !isLost(path));
  }

  /** The best signal path. Between tabs comes first, since it needs no third party. */
  get path(): SignalPath | undefined {
    const usable = this.paths.filter((path) => this.#parts.isUsable(path));
    return usable.find(({ kind }) => kind === 'tab') ?? usable[0];
  }

  get #isLinked(): boolean {
    return this.link?.isOpen === true && this.#linked?.run === this.#run;
  }

  /** Begins an attempt, if this side offers and needs one. */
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

  /** @param place the name of a link between two tabs, or the signaling address of a server that we dial */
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

  /** Takes a signal of an attempt; an offer begins one. */
  signaled(path: SignalPath, number: number, signal: ConnectionSignal | TabOffer): void {
    if (signal.type === 'offer' || signal.type === 'tab-offer' || signal.type === 'socket-offer') {
      const kind = offered[signal.type];
      // An offer counts only at the side that does not offer, and only if it is not an old one.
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
    // Only a tab of this browser can name a channel to a tab.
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

  /** The other end of a new link has proven its key. */
  proven(link: SecureLink): void {
    if (this.#proving?.link !== link) return;
    const older = this.link;
    this.#linked = this.#proving;
    this.#proving = null;
    older?.close({ reason: 'closed', detail: 'replaced by a newer link to the same host' });
    for (const { discovery } of this.paths) link.enter(discovery.group);
    // A better path may have been found meanwhile.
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
  // The signaling server may keep the name of a dead connection for a while: the newest counts.
  return one.kind !== 'mesh' || (other.kind === 'mesh' && one.via === other.via);
}
