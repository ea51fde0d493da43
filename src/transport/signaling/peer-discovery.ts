/**
 * Finds the other hosts of one group and exchanges signals with them: through the signaling server, between the tabs of
 * this browser, or through a third host that both are linked to. All messages are sealed with the secrets of the group;
 * one that cannot be unsealed is dropped. Unsealing costs time, so each sender has a rate limit.
 */
import type { FoundingWish, PeerName } from '../../../signaling-server/protocol.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { type HostRun, type SealFault, SignalingSeal } from '../../identity/signaling-seal.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { RateLimit } from '../rate-limit.ts';
import type { MeetingPlace, SignalingState } from '../transport.ts';
import type { SignalingChannel } from './signaling-channel.ts';
import { decodeSignalingMessage, encodeSignalingMessage, maxSealedLength, type SignalingMessage } from './signals.ts';

/** `server`: through a signaling server. `tab`: from tab to tab of one browser. */
export type SignalingChannelKind = 'server' | 'tab';

/** How our signals reach another host. */
export type SignalPath =
  | { readonly kind: SignalingChannelKind; readonly discovery: PeerDiscovery; readonly name: PeerName }
  | { readonly kind: 'mesh'; readonly discovery: PeerDiscovery; readonly via: HostId; readonly host: HostId };

export interface PeerDiscoveryListener {
  /**
   * A host that holds an invite sent a message.
   * @param isForUs false for a hello to any host, which may be an old recording
   */
  messageReceived(path: SignalPath, from: HostRun, message: SignalingMessage, isForUs: boolean): void;
  /** The connection of this name has left a signaling channel; null when all have. */
  lost(discovery: PeerDiscovery, place: SignalingChannelKind, name: PeerName | null): void;
  /** Asks for a signal to be sent through a host that is linked to both ends. */
  relay(path: Extract<SignalPath, { kind: 'mesh' }>, data: string): void;
  /** The state of the signaling server, or what keeps us out there, has changed. */
  signalingChanged(discovery: PeerDiscovery): void;
  /**
   * Whether this host holds the founder's token of the topic.
   * @param isHosted the server stores the topic's group, so no host may create one
   */
  tokenChanged(isOurs: boolean, isHosted?: boolean): void;
}

export interface PeerDiscoveryInit {
  readonly place: MeetingPlace;
  /** Our own host. */
  readonly signer: HostSigner;
  /** Milliseconds from an arbitrary start. */
  readonly now: () => number;
  /** The signaling channels to use; a group without a signaling server has no `server`. */
  readonly channels: Readonly<Partial<Record<SignalingChannelKind, SignalingChannel>>>;
  /** The address of the signaling server; null for none. */
  readonly signalingUrl?: string | null;
  /** The state to report where there is no `server`. */
  readonly withoutServer: SignalingState;
  /** Names this run of the host. */
  readonly run: string;
  /** The `messageCounter` of this run. */
  readonly nextMessage: () => number;
  /** Whether we want the founder's token; null where there is no group to found. */
  readonly founding: (() => FoundingWish) | null;
}

/** Messages that wait to be sealed, and to be unsealed. More are dropped, as a signaling server might do as well. */
const maxWaiting = 512;

/**
 * For one connection to a signaling channel: an attempt to connect takes some thirty messages, and is repeated after
 * growing pauses.
 */
const senderLimit = { burst: 128, perSecond: 16 };
/** For all connections of a channel together, and for all messages that one host relays. */
const channelLimit = { burst: 1024, perSecond: 512 };
/** Senders whose limits are remembered. */
const maxSenders = 256;

export class PeerDiscovery {
  readonly group: GroupId;
  readonly signalingUrl: string | null;
  readonly dropped: Record<SealFault, number> = { 'not-sealed': 0, replayed: 0, 'for-another': 0 };
  readonly #init: PeerDiscoveryInit;
  readonly topic: string;
  readonly #seal: SignalingSeal;
  readonly #listener: PeerDiscoveryListener;
  /**
   * WebCrypto may finish out of order. These chains keep messages in the order in which they were sent and received.
   */
  #outgoing: Promise<void> = Promise.resolve();
  #incoming: Promise<void> = Promise.resolve();
  #waiting = 0;
  #unsealed = 0;
  /**
   * The rate limits of senders, and of channels and relaying hosts as a whole. The one unused longest is forgotten
   * first.
   */
  readonly #rateLimits = new Map<string, RateLimit>();
  #state: SignalingState;
  /** See `SignalingStatus`. */
  problem: string | undefined;
  #isOver = false;

  constructor(init: PeerDiscoveryInit, listener: PeerDiscoveryListener) {
    const { place, channels, run, signer, nextMessage, withoutServer, signalingUrl = null } = init;
    this.group = place.group;
    this.signalingUrl = signalingUrl;
    this.#init = init;
    this.topic = place.topic;
    this.#seal = new SignalingSeal(place, signer, run, nextMessage);
    this.#listener = listener;
    this.#state = channels.server === undefined ? withoutServer : 'connecting';
  }

  /** Whether the signaling server can be reached. */
  get state(): SignalingState {
    return this.#state;
  }

  /** @param greet says hello to a connection that was there before us */
  start(greet: (path: SignalPath) => void): void {
    const { founding, channels } = this.#init;
    const { server, tab } = channels;
    // Tabs first, so that the nearest hosts are found first.
    if (tab !== undefined) this.#join(tab, 'tab', greet);
    if (server !== undefined) this.#join(server, 'server', greet);
    this.#listener.signalingChanged(this);
    // Without a channel there is no other host that could found the group.
    if (founding !== null && server === undefined && tab === undefined) {
      queueMicrotask(() => {
        if (!this.#isOver) this.#listener.tokenChanged(true);
      });
    }
  }

  #join(channel: SignalingChannel, kind: SignalingChannelKind, greet: (path: SignalPath) => void): void {
    const { founding, channels } = this.#init;
    // There is one token: that of the signaling server, which reaches further, or else that of the tabs.
    const isForFounding = founding !== null && (kind === 'server' || channels.server === undefined);
    channel.join(this.topic, {
      joined: (peers) => {
        this.#listener.lost(this, kind, null);
        for (const name of peers) greet({ kind, discovery: this, name });
      },
      // The newcomer says hello first.
      peerJoined: () => undefined,
      peerLeft: (name) => this.#listener.lost(this, kind, name),
      relayed: (name, data) => this.receive({ kind, discovery: this, name }, data),
      stateChanged: (state, problem) => {
        if (kind === 'tab') return;
        this.#state = state;
        this.problem = problem;
        this.#listener.signalingChanged(this);
      },
      ...(isForFounding && {
        founding,
        tokenChanged: (...token: [boolean, boolean?]) => this.#listener.tokenChanged(...token),
      }),
    });
  }

  /** The group is founded: the token is not given out any more. */
  founded(): void {
    for (const channel of Object.values(this.#init.channels)) channel.founded(this.topic);
  }

  /** Leaves the place. Signals still pass through hosts that we are linked to. */
  leave(): void {
    const { channels, withoutServer } = this.#init;
    for (const channel of Object.values(channels)) channel.leave(this.topic);
    this.#state = channels.server === undefined ? withoutServer : 'connecting';
  }

  stop(): void {
    this.#isOver = true;
    this.leave();
  }

  /** Whether messages that still arrive come too late. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** @param to the run that it is for; null for a hello to any host */
  send(path: SignalPath, to: string | null, message: SignalingMessage | Promise<SignalingMessage>): void {
    // The holder of an invite can make us greet any number of hosts that do not exist.
    if (this.#unsealed >= maxWaiting || this.#isOver) return;
    this.#unsealed++;
    this.#outgoing = this.#outgoing
      .then(async () => this.#seal.seal(to, encodeSignalingMessage(await message)))
      .then((sealed) => {
        this.#unsealed--;
        if (this.#isOver) return;
        if (path.kind === 'mesh') this.#listener.relay(path, sealed);
        else this.#init.channels[path.kind]?.relay(this.topic, path.name, sealed);
      });
  }

  /** Whether the sender is within its limits. A message beyond them is dropped, as if lost on the way. */
  #isWithinLimits(path: SignalPath): boolean {
    const channel = path.kind === 'mesh' ? `through ${path.via}` : `in ${path.kind}`;
    const isAllowed = path.kind === 'mesh' || this.#allows(`${path.kind} ${path.name}`, senderLimit);
    return isAllowed && this.#allows(channel, channelLimit);
  }

  #allows(sender: string, { burst, perSecond }: { readonly burst: number; readonly perSecond: number }): boolean {
    const now = this.#init.now();
    const rateLimit = this.#rateLimits.get(sender) ?? new RateLimit(burst, perSecond, now);
    this.#rateLimits.delete(sender);
    this.#rateLimits.set(sender, rateLimit);
    const [oldest] = this.#rateLimits.keys();
    if (this.#rateLimits.size > maxSenders && oldest !== undefined) this.#rateLimits.delete(oldest);
    return rateLimit.take(now);
  }

  /** Takes a sealed message. */
  receive(path: SignalPath, sealed: string): void {
    if (this.#isOver || sealed.length > maxSealedLength || !this.#isWithinLimits(path)) return;
    if (this.#waiting >= maxWaiting) return;
    this.#waiting++;
    this.#incoming = this.#incoming
      .then(() => this.#seal.unseal(sealed))
      .then((unsealed) => {
        this.#waiting--;
        if (this.#isOver) return;
        if (typeof unsealed === 'string') {
          this.dropped[unsealed]++;
          return;
        }
        const message = decodeSignalingMessage(unsealed.text);
        const isForUs = unsealed.to !== null;
        // Only a hello may be addressed to any host.
        if (message === null || (!isForUs && message.kind !== 'hello')) this.dropped['not-sealed']++;
        else this.#listener.messageReceived(path, unsealed.from, message, isForUs);
      });
  }
}
