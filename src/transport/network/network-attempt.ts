/**
 * One attempt to connect to another host over the network, from the first signal to an open link. Each stage has its
 * own timeout, so that a failure shows how far the attempt got.
 */
import type {
  AttemptFailure,
  AttemptInit,
  AttemptListener,
  AttemptStage,
  LinkAttempt,
} from '../signaling/link-attempt.ts';
import type { ConnectionSignal, TabOffer } from '../signaling/signals.ts';
import type { Connect, ConnectionConfiguration, ConnectionEnd, ConnectionListener, Connection } from './connection.ts';
import type { SharedSocket } from '../signaling/signaling-channel.ts';
import { NetworkLink, type NetworkLinkInit } from './network-link.ts';

/** The failure detail when ICE gathers no candidates, as in Chromium on a machine with only a loopback interface. */
export const noCandidatesDetail: string =
  'the browser gathered no ICE candidates (Chromium gathers none if only the loopback interface exists): ' +
  'connect the machine to any network';

/** The failure detail when `iceTransportPolicy` is `'relay'` and no TURN server provides a candidate. */
export const noRelayDetail: string =
  "iceTransportPolicy is 'relay', but no TURN server in iceServers provided a candidate: check the URL, " +
  'username and credential';

export interface NetworkAttemptInit extends AttemptInit {
  /** The transport to use. Defaults to `webrtc`. */
  readonly kind?: 'webrtc' | 'socket';
  /** The signaling URL of the server to connect to, if `kind` is `socket`. See `Connect`. */
  readonly signalingUrl?: string | null;
  /** The signaling WebSocket to that server, if it can carry the link. */
  readonly shared?: SharedSocket | undefined;
  /** See `ConnectionListener.isToVoter`. */
  readonly isToVoter?: () => boolean;
  /** See `ConnectionListener.isUnconfirmed`. */
  readonly isUnconfirmed?: () => boolean;
  readonly connect: Connect;
  readonly configuration: ConnectionConfiguration;
}

/** The maximum number of messages buffered from the first open channel until the second opens. */
const maxEarlyMessages = 64;

/**
 * How long to wait for candidates after gathering completes, in milliseconds. Some WebRTC implementations report
 * completion before the last candidates.
 */
const lateCandidatesMs = 500;

/**
 * The ICE timeout while the browser prompts for local network access, in milliseconds. It gives the user time to
 * respond.
 */
const permissionPromptTimeoutMs = 60_000;

/**
 * If ICE takes longer than this many milliseconds while a permission prompt is possible, assume that it is waiting for
 * the user.
 */
const usualIceMs = 3000;

/** Matches the address of a server-reflexive candidate, which is the public address that a STUN server has seen. */
const publicAddress = / (\S+) \d+ typ srflx/g;

export class NetworkAttempt implements LinkAttempt {
  readonly kind: 'webrtc' | 'socket';
  readonly number: number;
  readonly initiator: boolean;
  readonly #init: NetworkAttemptInit;
  readonly #listener: AttemptListener;
  readonly #connection: Connection;
  #stage: AttemptStage = 'signaling';
  #candidates = 0;
  readonly #publicAddresses = { local: new Set<string>(), remote: new Set<string>() };
  #early: unknown[] = [];
  /**
   * Whether the link has opened. Late candidates are still signaled, because the remote channels may not be open yet.
   */
  #isOpen = false;
  #isOver = false;
  /** Whether the connection waits in a `ConnectionPacer`. */
  #isQueued = false;
  #stopTimer: () => void = () => undefined;
  /** The time at which the current stage started, from `Clock.now`. */
  #since = 0;

  constructor(init: NetworkAttemptInit, listener: AttemptListener) {
    this.#init = init;
    this.#listener = listener;
    this.kind = init.kind ?? 'webrtc';
    this.number = init.number;
    this.initiator = init.initiator;
    const events: ConnectionListener = {
      signal: (signal) => this.#outgoing(signal),
      opened: (channels) => this.#opened(channels),
      received: (message) => this.#received(message),
      closed: (end) => this.#closed(end),
      iceChanged: () => this.#checkIce(),
      gathered: () => {
        init.clock.after(lateCandidatesMs, () => {
          if (this.#candidates === 0) this.#failWithoutCandidates();
        });
      },
      // The wait for a turn depends on neither the peer nor the network, so it counts toward no timeout.
      queued: () => {
        this.#isQueued = true;
        this.#stopTimer();
      },
      dequeued: () => {
        this.#isQueued = false;
        this.#startStage(this.#stage);
      },
      isToVoter: () => init.isToVoter?.() === true,
      isUnconfirmed: () => init.isUnconfirmed?.() === true,
    };
    this.#connection = init.connect(
      init.initiator,
      init.configuration,
      events,
      this.kind,
      init.signalingUrl,
      init.shared,
    );
    this.#startStage('signaling');
  }

  get stage(): AttemptStage {
    return this.#stage;
  }

  get isQueued(): boolean {
    return this.#isQueued;
  }

  get awaitsUser(): boolean {
    return this.#mayBePrompting && this.#init.clock.now() - this.#since > usualIceMs;
  }

  /**
   * Whether a prompt for local network access may be blocking ICE. A page cannot see the prompt, but the permission
   * only helps if both hosts are in one network: they share a public address, or neither knows its own.
   */
  get #mayBePrompting(): boolean {
    const { local, remote } = this.#publicAddresses;
    const mayShareNetwork = local.size + remote.size === 0 || [...local].some((address) => remote.has(address));
    return this.kind === 'webrtc' && this.#stage === 'ice' && mayShareNetwork && this.#init.isAsking?.() === true;
  }

  #notePublicAddresses(side: 'local' | 'remote', signal: ConnectionSignal): void {
    const text = signal.type === 'candidate' ? signal.candidate.candidate : 'sdp' in signal ? signal.sdp : '';
    for (const [, address = ''] of text.matchAll(publicAddress)) this.#publicAddresses[side].add(address);
  }

  #failWithoutCandidates(): void {
    const isRelayed = this.#init.configuration.iceTransportPolicy === 'relay';
    this.#fail('no-candidates', isRelayed ? noRelayDetail : noCandidatesDetail);
  }

  /**
   * Advances to the `channels` stage if ICE has connected. Also called when a stage starts or times out, because ICE
   * may connect before our answer is sent and some WebRTC implementations emit no event.
   */
  #checkIce(): void {
    if (this.#stage === 'ice' && this.#connection.facts.isReachable) this.#startStage('channels');
  }

  #startStage(stage: AttemptStage): void {
    if (this.#isOver || this.#isOpen || this.#isQueued) return;
    this.#stage = stage;
    this.#stopTimer();
    const { timeouts, clock } = this.#init;
    this.#since = clock.now();
    const limit = timeouts[stage];
    this.#stopTimer = clock.after(limit, () => this.#timedOut(limit));
    this.#checkIce();
  }

  #timedOut(limit: number): void {
    const stage = this.#stage;
    this.#checkIce();
    if (this.#stage !== stage) return;
    if (this.#mayBePrompting && limit < permissionPromptTimeoutMs) {
      const extended = (): void => this.#timedOut(permissionPromptTimeoutMs);
      this.#stopTimer = this.#init.clock.after(permissionPromptTimeoutMs - limit, extended);
      return;
    }
    switch (stage) {
      case 'signaling':
        this.#fail('no-signaling', `no answer to the connection offer arrived within ${limit} ms`);
        break;
      case 'ice':
        if (this.#candidates === 0) this.#failWithoutCandidates();
        else
          this.#fail(
            'ice-failed',
            `ICE found no working candidate pair within ${limit} ms (${this.#candidates} local candidates tried)`,
          );
        break;
      case 'channels':
        this.#fail('channels-failed', `the data channels did not open within ${limit} ms`);
        break;
    }
  }

  #outgoing(signal: ConnectionSignal): void {
    // An empty candidate only marks the end of candidates, which the remote end does not need.
    if (this.#isOver || (signal.type === 'candidate' && signal.candidate.candidate === '')) return;
    if (signal.type === 'candidate') this.#candidates++;
    else if ('sdp' in signal) this.#candidates += countCandidates(signal.sdp);
    this.#notePublicAddresses('local', signal);
    this.#listener.signal(signal);
    this.#noteAnswer(signal);
  }

  #noteAnswer({ type }: ConnectionSignal): void {
    if ((type === 'answer' || type === 'socket-answer') && this.#stage === 'signaling') this.#startStage('ice');
  }

  signal(signal: ConnectionSignal | TabOffer): void {
    if (this.#isOver || signal.type === 'tab-offer') return;
    this.#notePublicAddresses('remote', signal);
    this.#connection.signal(signal);
    this.#noteAnswer(signal);
  }

  #opened(channels: NetworkLinkInit['channels']): NetworkLink {
    this.#stopTimer();
    this.#isOpen = true;
    const link = new NetworkLink({ connection: this.#connection, channels, clock: this.#init.clock });
    link.listen(this.#listener.opened(link));
    for (const message of this.#early.splice(0)) link.handleMessage(message);
    return link;
  }

  #received(message: unknown): void {
    if (this.#early.length < maxEarlyMessages) this.#early.push(message);
    else this.#fail('channels-failed', 'the peer sent too many messages before both channels were open');
  }

  #closed(end: ConnectionEnd): void {
    this.#checkIce();
    this.#fail(this.#stage === 'channels' ? 'channels-failed' : 'ice-failed', end.detail);
  }

  #fail(reason: AttemptFailure['reason'], detail: string): void {
    if (this.#isOver || this.#isOpen) return;
    this.abandon();
    this.#listener.failed({ reason, detail });
  }

  abandon(): void {
    this.#stopTimer();
    if (this.#isOver || this.#isOpen) return;
    this.#isOver = true;
    this.#connection.destroy();
  }
}

function countCandidates(sdp: string): number {
  return sdp.match(/^a=candidate:/gm)?.length ?? 0;
}
