/**
 * The mesh's state for one remote host: the signaling paths to it, the current connection attempt, and the link. The
 * host with the smaller id sends the offer, so offers never collide. Failed attempts are retried with exponential
 * backoff.
 *
 * The offering side also chooses the transport (`transport-choice.ts`), and a link between tabs replaces an existing
 * network link. Two hosts therefore never end up with two links, and hosts without a common transport make no attempt.
 *
 * A host's identity is certain only after the handshake. An existing link is therefore retained until a newer link to
 * the same host has authenticated: merely claiming to be a new instance of that host does not close it. Likewise, a
 * link that stays silent after a network change is replaced by a parallel attempt, unless it responds first.
 */
import type { GroupId, HostId } from '../../ids.ts';
import { Backoff } from '../../retry.ts';
import type { Link, LinkEnd, LinkListener } from '../link.ts';
import { graceMs, type NetworkEvent } from '../network-events.ts';
import { type AttemptFailure, type LinkAttempt, type LinkKind, linkTraits } from '../signaling/link-attempt.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import type { ConnectionSignal, TabOffer, TransportCapability } from '../signaling/signals.ts';
import type { ConnectionProblem, PeerDiagnosis, RefusalNotice } from '../transport.ts';
import { diagnosePeer, noPath, type PeerFailure } from './diagnose-peer.ts';
import { type ConnectionDeps, type DialedPeer, Dialer } from './dialer.ts';
import { LinkProbe } from './link-probe.ts';
import { RedialPause } from './redial-pause.ts';
import { SecureLink, type SecureLinkInit, type SecureLinkListener } from './secure-link.ts';
import { SignalPaths } from './signal-paths.ts';
import { mayOffer, offered, selectTransport, type TransportChoice } from './transport-choice.ts';

const firstRetryMs = 250;
const longestRetryMs = 15_000;
/**
 * The retry delay after a refusal, in milliseconds. It is long because the cause is unlikely to change soon. The
 * reasons `handshake-timeout`, `no-such-group` and `read-only` use the normal backoff instead.
 */
const refusedRetryMs = 30_000;

/** Up to this many unacknowledged bytes are cheap to send again. A few small commands add up to that. */
const maxRepeatedBytes = 8192;

export interface MeshPeerDeps extends ConnectionDeps {
  readonly link: Omit<SecureLinkInit, 'role' | 'expected'>;
  readonly linkListener: SecureLinkListener;
  /** Returns the next attempt number. The counter is shared by all peers of this host instance. */
  readonly nextAttempt: () => number;
  readonly isUsable: (path: SignalPath) => boolean;
  /** See `LinkLimit.omits`. Returns undefined for a group that this host has left. */
  readonly omits: (group: GroupId, host: HostId) => boolean | undefined;
  /** Returns the `LowShare.pauseMs` of the signaling server of a path's group; 0 if it has requested none. */
  readonly pauseMs: (path: SignalPath) => number;
  /** Looks for a signaling path to `host` through other peers. Called when no usable path exists. */
  readonly seek: (host: HostId) => void;
  /** Sends instance `run` a hello that reports this host as unlinked, so that the offering side dials at once. */
  readonly requestOffer: (path: SignalPath, run: string) => void;
  /** Called after an attempt fails or a link closes, so that the mesh can discard this peer if it is unreachable. */
  readonly changed: () => void;
}

/** A link, its transport, and the id of the remote host instance that it was opened with. */
interface OpenedLink {
  readonly link: SecureLink;
  readonly kind: LinkKind;
  readonly run: string | null;
}

export class MeshPeer implements DialedPeer {
  readonly id: HostId;
  /** The peer through which we first learned of this host; null if we discovered it on a signaling channel. */
  readonly introducedBy: HostId | null;
  readonly paths: SignalPaths = new SignalPaths();
  readonly #dialer: Dialer;
  readonly #deps: MeshPeerDeps;
  readonly #backoff: Backoff;
  readonly #redialPause: RedialPause;
  readonly #votesIn = new Set<GroupId>();
  /** The most recently seen instance id of the remote host; null before its first message. */
  #run: string | null = null;
  #capability: TransportCapability = 'webrtc';
  /** The current authenticated link; null if there is none. */
  #linked: OpenedLink | null = null;
  /** The latest probe of a link; null if there was none. */
  #probe: LinkProbe | null = null;
  /** A newly opened link whose handshake is still in progress; null if there is none. */
  #authenticating: OpenedLink | null = null;
  /** The highest attempt number in an offer from the remote instance; 0 if it has sent none. */
  #lastOffered = 0;
  /** See `PeerLink.signalingName`. */
  #offeredOn: string | undefined;
  #failure: PeerFailure | null = null;
  #failures = 0;
  #wasRefused = false;
  /** Whether the link limit has prevented or closed a link, which is then dialed once it is wanted again. */
  #wasOmitted = false;
  #stopRetry: () => void = () => undefined;
  #isClosed = false;

  constructor(id: HostId, introducedBy: HostId | null, parts: MeshPeerDeps) {
    this.id = id;
    this.introducedBy = introducedBy;
    this.#deps = parts;
    this.#dialer = new Dialer(this, parts);
    this.#backoff = new Backoff(firstRetryMs, longestRetryMs, () => parts.clock.random());
    this.#redialPause = new RedialPause(parts.clock, () => (this.path === undefined ? 0 : parts.pauseMs(this.path)));
  }

  get #attempt(): LinkAttempt | null {
    return this.#dialer.state.attempt;
  }

  get #hasSmallerId(): boolean {
    return this.#deps.link.identity.id < this.id;
  }

  #selectTransport(path: SignalPath | undefined): TransportChoice | null {
    return selectTransport(path, this.#ownCapability, this.#capability, this.#hasSmallerId);
  }

  get #ownCapability(): TransportCapability {
    return this.#deps.connect.way ?? 'webrtc';
  }

  get run(): string | null {
    return this.#run;
  }

  /** Whether the host's latest hello in any group has said that it votes. Unverified, so it only orders attempts. */
  get isVoter(): boolean {
    return this.#votesIn.size > 0;
  }

  noteVote(group: GroupId, votes: boolean): void {
    if (votes) this.#votesIn.add(group);
    else this.#votesIn.delete(group);
  }

  get link(): SecureLink | null {
    return this.#linked?.link ?? null;
  }

  /** The number of failed connection attempts and closed links since the remote host last connected. */
  get failures(): number {
    return this.#failures;
  }

  /** Returns whether this host is in a signaling topic of `group`, or a peer relays its signals there. */
  isPresentIn(group: GroupId): boolean {
    const isPresent = (path: SignalPath): boolean => path.discovery.group === group && !path.discovery.hasLeft(path);
    return !this.#isClosed && this.paths.all.some(isPresent);
  }

  /**
   * Returns why this host is present on a signaling channel of `group` but is not connected. Returns undefined if it is
   * connected, was refused, or has stopped responding to signals.
   */
  problemIn(group: GroupId): ConnectionProblem | undefined {
    if (this.link?.shares(group) === true) return this.link.isStalled ? 'server-unreachable' : undefined;
    // A host that only a common peer has announced is online too, and a recovery must not replace it.
    const paths = this.paths.all.filter(({ discovery }) => discovery.group === group);
    const path = paths.find(({ kind }) => kind !== 'mesh') ?? paths[0];
    if (path === undefined || this.isOmitted) return undefined;
    // Hosts without a common transport communicate through their group's server. In a room, the peer may have a group
    // that the server does not host.
    const transport = this.#selectTransport(path);
    if (transport === null) return path.discovery.isRoom && path.kind !== 'mesh' ? 'peers-unreachable' : undefined;
    const attempt = this.#attempt;
    const failure = this.#failure?.reason;
    if (attempt?.awaitsUser === true) return 'permission-prompt';
    if (failure === undefined) {
      // After a link has closed, the signaling server may still list a host that has crashed.
      const isResponding = this.links.length > 0 || (attempt !== null && attempt.stage !== 'signaling');
      return this.#failures === 0 || isResponding ? 'peers-connecting' : undefined;
    }
    // N9: the refusal was for a group. This host may have the room's group, and offers it on the next link.
    if (failure === 'version-mismatch' && path.discovery.isRoom) return 'peers-connecting';
    if (failure === 'no-signaling' || failure === 'handshake-refused' || failure === 'version-mismatch')
      return undefined;
    if (this.#capability === 'door') return 'server-unreachable';
    const isCustom = transport.kind === 'direct' && this.#deps.direct !== undefined;
    return isCustom && path.discovery.state !== 'connected' ? 'transport-unavailable' : 'peers-unreachable';
  }

  /** Whether every topic in which this host meets the peer can do without a WebRTC link to it (N8). */
  get isOmitted(): boolean {
    const { all } = this.paths;
    const isOmittedOn = ({ kind, discovery }: SignalPath): boolean =>
      kind !== 'tab' && this.#deps.omits(discovery.group, this.id) !== false;
    if (all.length === 0 || !all.every(isOmittedOn)) return false;
    // A link outlives the paths of a group whose signaling server is down.
    return this.link?.groups.every((group) => this.#deps.omits(group, this.id) !== false) ?? true;
  }

  /** Closes an omitted link, or dials one that is wanted again. Only the offering side decides, so no link flaps. */
  applyLinkLimit(): void {
    const wasOmitted = this.#wasOmitted;
    this.#wasOmitted = this.#hasSmallerId && this.isOmitted;
    if (this.#wasOmitted) {
      this.#dialer.abandon();
      this.link?.close({ reason: 'closed', detail: 'the server relays between these two pages' });
    } else if (wasOmitted) {
      this.offer();
    }
  }

  get isUnreachable(): boolean {
    return (
      this.paths.all.length === 0 && this.#linked === null && this.#attempt === null && this.#authenticating === null
    );
  }

  get links(): readonly SecureLink[] {
    return [this.#linked?.link, this.#authenticating?.link].filter((link) => link !== undefined);
  }

  /**
   * Records that instance `run` of the host is reachable on `path`, and starts a connection attempt if one is needed.
   * @param way the transport capability that the host announced in its hello
   */
  seen(path: SignalPath, run: string, way: TransportCapability = this.#capability): void {
    this.#capability = way;
    // A host greets when it has reconnected or its network has changed.
    this.#redialPause.reset();
    if (this.#isAttemptOutdated(path, run)) this.#dialer.abandon();
    if (this.#run !== run) this.#lastOffered = 0;
    this.#run = run;
    this.paths.add(path);
    this.#dialer.confirmRecipient(path);
    if (this.#isLinked) this.link?.requestAdmission(path.discovery.group);
    this.offer();
  }

  /** Returns whether a hello shows that the current attempt is for another instance, or that its offer was lost. */
  #isAttemptOutdated(hello: SignalPath, run: string): boolean {
    const { state } = this.#dialer;
    if (state.kind === 'offering-early') return state.run !== run;
    if (this.#run !== run) return true;
    return state.kind === 'offering' && this.paths.isOfferLost(state.path, state.attempt.stage !== 'signaling', hello);
  }

  removePaths(isLost: (path: SignalPath) => boolean): void {
    this.paths.remove(isLost);
    const { state } = this.#dialer;
    if (state.kind !== 'offering-early' || !isLost(state.path)) return;
    this.#dialer.abandon();
    this.offer();
  }

  /**
   * Sends a server an offer right behind our hello, without waiting for the reply. The ids come from the signaling
   * server, which is not trusted, and are therefore not recorded. The attempt is dropped unless a hello confirms them.
   */
  offerEarly(path: SignalPath, run: string): void {
    const isServer = this.#run === null || (this.#run === run && this.#capability === 'door');
    if (!isServer || this.#attempt !== null || this.links.length > 0) return;
    this.#capability = 'door';
    this.#dialer.offer(this.#deps.nextAttempt(), 'socket', { kind: 'offering-early', path, run });
  }

  /** Sends a WebRTC offer right behind our reply to a greeting. See `EarlyOffers`. */
  offerBehindReply(path: SignalPath, run: string): void {
    this.#dialer.offer(this.#deps.nextAttempt(), 'webrtc', { kind: 'offering-early', path, run });
  }

  /**
   * Whether that offer is worth continuing. It is not while it still waits for its turn, because a new attempt would
   * not wait behind unconfirmed ones.
   */
  get hasEarlyOffer(): boolean {
    const { kind, attempt } = this.#dialer.state;
    return kind === 'offering-early' && attempt.isQueued !== true;
  }

  /** The best usable signaling path, if any. */
  get path(): SignalPath | undefined {
    return this.paths.best(this.#deps.isUsable);
  }

  /** The current link, if a change of the network can break it. */
  get #networkLink(): SecureLink | null {
    const linked = this.#linked;
    return linked !== null && linkTraits[linked.kind].usesNetwork ? linked.link : null;
  }

  get #isLinked(): boolean {
    return this.link?.isOpen === true && this.#linked?.run === this.#run;
  }

  /** Whether there is a link that has answered its latest probe. */
  get isResponsive(): boolean {
    return this.#isLinked && this.#probe?.isPending !== true;
  }

  /** Whether a new link would have to repeat a transfer that is worth waiting for. */
  get isTransferring(): boolean {
    const progress = this.#networkLink?.progress();
    return progress?.isReceiving === true || (progress?.pendingBytes ?? 0) > maxRepeatedBytes;
  }

  /** Probes the link, or redials without waiting for the backoff if there is none. */
  recheck(event: NetworkEvent, grace: number): void {
    if (event === 'online') this.#backoff.reset();
    if (event !== 'offline') this.#redialPause.reset();
    if (this.#isLinked) this.#probeLink(grace);
    else if (event !== 'offline' && !this.#wasRefused) this.#redial();
  }

  /** Handles a hello of a host that has no responsive link to us. The offering side checks its own end of the link. */
  reportedUnlinked(): void {
    if (this.#isLinked && this.#selectTransport(this.path)?.isOurs === true) this.#probeLink(graceMs.online);
  }

  #probeLink(ms: number): void {
    const link = this.#networkLink;
    if (link === null) return;
    // An overdue link is already being replaced.
    if (this.#probe?.isOverdue === true) {
      this.#redial();
      return;
    }
    const probe = new LinkProbe(link, ms, () => {
      // The first probe that expires counts, so that later events cannot postpone the replacement.
      this.#probe = probe;
      this.#redial();
    });
    this.#probe = probe;
  }

  /** Starts an attempt, or asks the remote host to start one if it is the offering side. */
  #redial(): void {
    const { path } = this;
    if (this.#attempt !== null || this.#authenticating !== null || this.#isClosed || this.isOmitted) return;
    if (path === undefined || this.#run === null) this.#deps.seek(this.id);
    else if (this.#selectTransport(path)?.isOurs === false) this.#deps.requestOffer(path, this.#run);
    else this.offer();
  }

  /** Starts a connection attempt if this host is the offering side and has no suitable link or attempt yet. */
  offer(): void {
    if (this.#isClosed || this.#run === null || this.paths.all.length === 0) return;
    const { path } = this;
    const possible = this.#selectTransport(path);
    if (possible?.isOurs !== true) return;
    if (this.isOmitted) {
      this.#wasOmitted = true;
      return;
    }
    const { kind } = possible;
    const isGoodEnough = (made: Pick<OpenedLink, 'kind'> | null): boolean =>
      made !== null && (made.kind === kind || linkTraits[made.kind].rank > linkTraits[kind].rank);
    // A link on the signaling connection is replaced together with that connection.
    const isReplacing = this.#probe?.isOverdue === true && !this.#dialer.sharesSignaling;
    if (
      (this.#isLinked && !isReplacing && isGoodEnough(this.#linked)) ||
      isGoodEnough(this.#attempt) ||
      this.#authenticating !== null
    )
      return;
    this.#dialer.abandon();
    this.#stopRetry();
    if (path === undefined) {
      this.#deps.seek(this.id);
      this.#failed('no-signaling', noPath);
      return;
    }
    if (kind === 'webrtc') {
      if (!this.#redialPause.allowsOffer) {
        // Check again soon, because the server's notice can end at any time.
        this.#stopRetry = this.#deps.clock.after(this.#backoff.next(), () => this.offer());
        return;
      }
      this.#redialPause.attemptStarted();
    }
    this.#dialer.offer(this.#deps.nextAttempt(), kind, { kind: 'offering', path });
  }

  /** Handles a signal from the remote host. An offer starts a new attempt; other signals go to the current attempt. */
  signaled(path: SignalPath, number: number, signal: ConnectionSignal | TabOffer): void {
    if (signal.type === 'offer' || signal.type === 'tab-offer' || signal.type === 'socket-offer') {
      const kind = offered[signal.type];
      const isAllowed = mayOffer(kind, path, this.#ownCapability, this.#hasSmallerId);
      // Ignore an offer if the remote host is not allowed to send it, or if it is stale.
      if (!isAllowed || number <= this.#lastOffered || this.#isClosed) return;
      if (kind === 'webrtc') {
        if (!this.#redialPause.allowsAnswer) return;
        this.#redialPause.attemptStarted();
      }
      this.#lastOffered = number;
      this.#offeredOn = this.paths.serverName(path);
      this.#dialer.abandon();
      this.#dialer.answer(number, kind, path, signal.type === 'tab-offer' ? signal.channel : null);
    }
    // Abandon a replacement if the old link has responded in the meantime.
    if (this.#attempt?.initiator === true && this.#attempt.kind === this.#linked?.kind && this.isResponsive)
      this.#dialer.abandon();
    this.#dialer.receive(number, signal);
  }

  attemptFailed({ initiator }: LinkAttempt, { reason, detail }: AttemptFailure): void {
    // The remote host abandons its offer if the old link turns out to work.
    if (initiator || !this.isResponsive) this.#failed(reason, detail);
  }

  attemptOpened(attempt: LinkAttempt, link: Link): LinkListener {
    const { link: parts, linkListener } = this.#deps;
    const role = attempt.initiator ? 'offerer' : 'answerer';
    this.#authenticating?.link.close();
    const layer = this.#deps.addLayer?.(link, this.id, this.#deps.clock);
    const signalingName = attempt.initiator ? undefined : this.#offeredOn;
    const isServerLink = attempt.kind === 'socket';
    const slowness = isServerLink ? this.#dialer.slowness : 1;
    const secure = new SecureLink(
      layer ?? link,
      { role, ...parts, expected: this.id, isServerLink, slowness, signalingName },
      linkListener,
    );
    this.#authenticating = { link: secure, kind: attempt.kind, run: this.#run };
    layer?.listen(secure);
    return layer ?? secure;
  }

  /**
   * Makes a newly authenticated link the current one, closes the previous link, and requests admission to shared
   * groups.
   */
  authenticated(link: SecureLink): void {
    if (this.#authenticating?.link !== link) return;
    const older = this.link;
    this.#linked = this.#authenticating;
    this.#authenticating = null;
    older?.close({ reason: 'closed', detail: 'replaced by a newer link to the same host' });
    for (const { discovery } of this.paths.all) link.requestAdmission(discovery.group);
    // A better transport may have become available during the handshake.
    this.offer();
  }

  markConnected(): void {
    this.#backoff.reset();
    this.#redialPause.reset();
    this.#failure = null;
    this.#failures = 0;
    this.#dialer.resetTimeouts();
    this.#wasRefused = false;
  }

  refused({ by, reason, detail }: RefusalNotice): void {
    const who = by === 'us' ? 'refused by this host' : 'refused by the peer';
    const kind = reason === 'version' ? 'version-mismatch' : 'handshake-refused';
    this.#failure = { reason: kind, detail: `${who}: ${reason} (${detail})` };
    // With the same time limit, an overloaded server would repeat the handshake for ever.
    const kindOfLink = (this.#authenticating ?? this.#linked)?.kind;
    if (reason === 'handshake-timeout' && kindOfLink === 'socket') this.#dialer.slowDown();
    this.#wasRefused = reason !== 'handshake-timeout' && reason !== 'no-such-group' && reason !== 'read-only';
  }

  closed(link: SecureLink, end: LinkEnd): void {
    if (this.link === link) this.#linked = null;
    else if (this.#authenticating?.link === link) this.#authenticating = null;
    else return;
    // A refusal for one group must not delay the reconnect of a link that carried another group until it was lost.
    if (['silent', 'asleep', 'failed'].includes(end.reason)) this.#wasRefused = false;
    if (end.reason === 'refused') this.#scheduleRetry();
    else this.#failed(null, end.detail);
  }

  #failed(reason: PeerFailure['reason'] | null, detail: string): void {
    if (reason !== null) this.#failure = { reason, detail };
    this.#scheduleRetry();
  }

  #scheduleRetry(): void {
    this.#failures++;
    this.#stopRetry();
    this.#deps.changed();
    if (this.#isClosed) return;
    const pause = this.#wasRefused ? refusedRetryMs : this.#backoff.next();
    this.#stopRetry = this.#deps.clock.after(pause, () => this.offer());
  }

  close(): void {
    this.#isClosed = true;
    this.#stopRetry();
    this.#dialer.abandon();
    this.#authenticating?.link.close();
    this.link?.close();
  }

  async diagnose(): Promise<PeerDiagnosis> {
    const { path, link } = this;
    const common = { host: this.id, failures: this.#failures, signaling: path?.kind ?? null, link: null };
    if (link?.isOpen === true) {
      return { ...common, state: 'connected', detail: 'the link is open', link: await link.diagnose() };
    }
    const stage = this.#attempt?.stage ?? (this.#authenticating === null ? null : 'handshake');
    const transport = this.#selectTransport(path);
    return {
      ...common,
      ...diagnosePeer({
        stage,
        transport,
        failure: this.#failure,
        hasPath: path !== undefined,
        isOmitted: this.isOmitted,
      }),
    };
  }
}
