/** Runs the connection attempts to one remote host, one at a time. `MeshPeer` decides when to start one. */
import type { Clock } from '../../clock.ts';
import type { HostId } from '../../ids.ts';
import type { Link, LinkLayer, LinkListener } from '../link.ts';
import {
  type AttemptFailure,
  type AttemptListener,
  defaultStageTimeouts,
  type DirectLinks,
  type LinkAttempt,
  type LinkKind,
  type StageTimeouts,
} from '../signaling/link-attempt.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import type { ConnectionSignal, SignalingMessage, TabOffer } from '../signaling/signals.ts';
import { TabAttempt } from '../tabs/tab-attempt.ts';
import { NetworkAttempt } from '../network/network-attempt.ts';
import type { Connect, ConnectionConfiguration } from '../network/connection.ts';
import type { SharedSocket } from '../signaling/signaling-channel.ts';

/** Wraps a newly opened link to `peer` in a `LinkLayer`. */
export type AddLayer = (link: Link, peer: HostId, clock: Clock) => LinkLayer;

/** The dependencies and settings for connecting to other hosts. */
export interface ConnectionDeps {
  /** The random id of this instance of the host. */
  readonly run: string;
  readonly clock: Clock;
  /**
   * The Web Locks through which the tabs of this browser discover each other. If absent, tabs connect like remote
   * hosts.
   * @internal
   */
  readonly tabLocks?: LockManager;
  /** The host's custom transport, which also handles `tabLocks`. @internal */
  readonly direct?: DirectLinks;
  readonly connect: Connect;
  /** Without `iceServers`, each connection gets those that the server of its signaling path has announced. */
  readonly configuration: ConnectionConfiguration;
  readonly timeouts?: StageTimeouts;
  /** Returns whether the browser prompts the user for local network access. See `AttemptInit.isAsking`. */
  readonly isAsking?: () => boolean;
  /** Wraps every new link, so that tests can inject faults. */
  readonly addLayer?: AddLayer;
}

/** The remote host, as its dialer sees it. */
export interface DialedPeer {
  readonly id: HostId;
  /** The recipient of signals: the best path, and the host's latest instance. */
  readonly path: SignalPath | undefined;
  readonly run: string | null;
  readonly isVoter: boolean;
  attemptOpened(attempt: LinkAttempt, link: Link): LinkListener;
  attemptFailed(attempt: LinkAttempt, failure: AttemptFailure): void;
}

type Purpose =
  | { readonly kind: 'offering'; readonly path: SignalPath }
  /** No hello has confirmed the recipient yet. See `MeshPeer.offerEarly` and `EarlyOffers`. */
  | { readonly kind: 'offering-early'; readonly path: SignalPath; readonly run: string }
  | { readonly kind: 'answering'; readonly path: SignalPath };

type DialState = { readonly kind: 'idle'; readonly attempt: null } | (Purpose & { readonly attempt: LinkAttempt });

const idle: DialState = { kind: 'idle', attempt: null };

/** The limit of `Dialer.#slowness`. */
const maxSlowness = 8;

export class Dialer {
  readonly #peer: DialedPeer;
  readonly #deps: ConnectionDeps;
  #state: DialState = idle;
  /** The signaling connection that our last offer has asked to carry its link. */
  #shared: SharedSocket | undefined;
  /**
   * The factor by which the stages of an attempt may exceed their timeouts. It grows if signals arrive too late,
   * because retrying on a congested network only adds to the congestion.
   */
  #slowness = 1;
  /** The number of our last attempt that failed; 0 once a late answer has been counted. */
  #failedOffer = 0;

  constructor(peer: DialedPeer, deps: ConnectionDeps) {
    this.#peer = peer;
    this.#deps = deps;
  }

  get state(): DialState {
    return this.#state;
  }

  /** Whether our last offer was for a link on a signaling connection that is still open. */
  get sharesSignaling(): boolean {
    return this.#shared?.isOpen === true;
  }

  offer(number: number, kind: LinkKind, purpose: Exclude<Purpose, { kind: 'answering' }>): void {
    const { discovery } = purpose.path;
    this.#shared = discovery.sharedWith(this.#peer.id);
    this.#start(number, kind, purpose, kind === 'direct' ? `${this.#deps.run}.${number}` : discovery.signalingUrl);
  }

  /** Makes an early WebRTC offer an ordinary one, whose signals follow the host to its latest path. */
  confirmRecipient(path: SignalPath): void {
    const { kind, attempt } = this.#state;
    if (kind === 'offering-early' && attempt.kind === 'webrtc') this.#state = { kind: 'offering', attempt, path };
  }

  /**
   * @param path the path of the offer
   * @param channel the channel that the offer of a direct link names
   */
  answer(number: number, kind: LinkKind, path: SignalPath, channel: string | null): void {
    this.#start(number, kind, { kind: 'answering', path }, channel);
  }

  /** @param target the channel name for a direct link, or the signaling URL of the server to connect to */
  #start(number: number, kind: LinkKind, purpose: Purpose, target: string | null): void {
    const { connect, clock, direct, isAsking, tabLocks: locks } = this.#deps;
    const { run } = this.#peer;
    const listener: AttemptListener = {
      signal: (signal) => this.#send({ kind: 'signal', attempt: number, signal }),
      opened: (link) => {
        if (this.#state.attempt === attempt) this.#state = idle;
        return this.#peer.attemptOpened(attempt, link);
      },
      failed: (failure) => this.#failed(attempt, failure),
    };
    const common = { number, initiator: purpose.kind !== 'answering', clock, timeouts: this.#timeouts, isAsking };
    let attempt: LinkAttempt;
    if (kind !== 'direct') {
      const configuration = { iceServers: [...purpose.path.discovery.iceServers], ...this.#deps.configuration };
      const init = { ...common, kind, signalingUrl: target, shared: this.#shared, connect, configuration };
      const isUnconfirmed = (): boolean => this.#peer.run === null;
      attempt = new NetworkAttempt({ ...init, isToVoter: () => this.#peer.isVoter, isUnconfirmed }, listener);
    } else if (direct && target && run) attempt = direct.attempt(common, target, run, listener);
    else if (locks && target) attempt = new TabAttempt({ ...common, channel: target, locks }, listener);
    else return;
    this.#state = { attempt, ...purpose };
  }

  get #timeouts(): StageTimeouts {
    const { signaling, ice, channels } = this.#deps.timeouts ?? defaultStageTimeouts;
    const factor = this.#slowness;
    return { signaling: factor * signaling, ice: factor * ice, channels: factor * channels };
  }

  #send(message: SignalingMessage): void {
    const { path, run } = this.#state.kind === 'offering-early' ? this.#state : this.#peer;
    if (path !== undefined && run !== null) path.discovery.send(path, run, message);
  }

  #failed(attempt: LinkAttempt, failure: AttemptFailure): void {
    if (this.#state.attempt !== attempt) return;
    this.#state = idle;
    // The answering side cannot tell that its answer was late, but can wait: a new offer ends its attempt.
    if (attempt.initiator) this.#failedOffer = attempt.number;
    else this.slowDown();
    this.#peer.attemptFailed(attempt, failure);
  }

  /** Passes a signal of the remote host to its attempt. An answer that is too late extends the next timeouts. */
  receive(number: number, signal: ConnectionSignal | TabOffer): void {
    const { attempt } = this.#state;
    if (attempt?.number === number) attempt.signal(signal);
    else if (number <= this.#failedOffer && signal.type.endsWith('answer')) this.slowDown();
  }

  get slowness(): number {
    return this.#slowness;
  }

  slowDown(): void {
    this.#slowness = Math.min(maxSlowness, 2 * this.#slowness);
    this.#failedOffer = 0;
  }

  resetTimeouts(): void {
    this.#slowness = 1;
  }

  abandon(): void {
    this.#state.attempt?.abandon();
    this.#state = idle;
  }
}
