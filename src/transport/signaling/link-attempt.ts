/**
 * The `LinkAttempt` interface: one attempt to connect to another host, from the first signal to an open link.
 * `TabAttempt`, `RoutedAttempt` and `NetworkAttempt` implement it, and `Dialer` starts and abandons attempts.
 */
import type { Clock } from '../../clock.ts';
import type { Link, LinkListener } from '../link.ts';
import type { SignalingChannel } from './signaling-channel.ts';
import type { ConnectionSignal, TabOffer } from './signals.ts';

/** The stage that a connection attempt has reached. */
export type AttemptStage =
  /** The offer has been sent or received, but the answer has not. */
  | 'signaling'
  /** The offer and the answer have been exchanged, and ICE is testing candidate pairs. */
  | 'ice'
  /** ICE has connected, and DTLS and the data channels are being set up. */
  | 'channels';

/** The timeout of each stage of a connection attempt, in milliseconds. */
export type StageTimeouts = Readonly<Record<AttemptStage, number>>;

export const defaultStageTimeouts: StageTimeouts = { signaling: 8000, ice: 10_000, channels: 8000 };

export interface AttemptInit {
  readonly number: number;
  readonly initiator: boolean;
  readonly clock: Clock;
  readonly timeouts: StageTimeouts;
  /**
   * Returns whether the browser prompts the user before this page may access the local network. ICE is blocked until
   * the user responds.
   */
  readonly isAsking?: (() => boolean) | undefined;
}

export interface AttemptFailure {
  readonly reason: 'no-signaling' | 'no-candidates' | 'ice-failed' | 'channels-failed';
  readonly detail: string;
}

export interface AttemptListener {
  signal(signal: ConnectionSignal | TabOffer): void;
  /**
   * Called when the link has opened. Returns the link's listener, which then receives frames directly from the link.
   */
  opened(link: Link): LinkListener;
  failed(failure: AttemptFailure): void;
}

/** `direct`: a link that needs no server, between the tabs of a browser or over a custom transport. */
export type LinkKind = 'direct' | 'webrtc' | 'socket';

interface LinkTraits {
  /** Whether the mesh has opened it over the network, and therefore probes it after a network change. */
  readonly usesNetwork: boolean;
  /** A link is never replaced by one of a lower rank. */
  readonly rank: number;
}

export const linkTraits: Readonly<Record<LinkKind, LinkTraits>> = {
  direct: { usesNetwork: false, rank: 2 },
  webrtc: { usesNetwork: true, rank: 1 },
  socket: { usesNetwork: true, rank: 1 },
};

/** One attempt to connect to another host. It emits no event before its constructor has returned. */
export interface LinkAttempt {
  /** The attempt number, assigned by the offering side. */
  readonly number: number;
  readonly initiator: boolean;
  /** The transport of the link being opened. */
  readonly kind: LinkKind;
  readonly stage: AttemptStage;
  /**
   * Whether the attempt appears to be waiting for the user to grant local network access. See `AttemptInit.isAsking`.
   */
  readonly awaitsUser?: boolean;
  /** Whether the connection waits in a `ConnectionPacer`. @internal */
  readonly isQueued?: boolean;
  /** Handles a signal that the remote host sent for this attempt. */
  signal(signal: ConnectionSignal | TabOffer): void;
  /** Cancels the attempt. Has no effect once the link has opened. */
  abandon(): void;
}

/** Discovery and links that need no server. A custom transport supplies them in place of those between tabs. */
export interface DirectLinks extends SignalingChannel {
  /**
   * Starts an attempt to a host that was discovered on this channel.
   * @param channel the `channel` of the `TabOffer`, or on the offering side a unique name
   * @param run the id of the remote host's instance
   */
  attempt(init: AttemptInit, channel: string, run: string, listener: AttemptListener): LinkAttempt;
}
