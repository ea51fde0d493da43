/**
 * Discovers the other hosts on one topic of a group and exchanges signals with them: through the signaling server,
 * between the tabs of this browser, or through a peer that is connected to both hosts. All messages are encrypted with
 * the topic's key, and messages that fail to decrypt are dropped. Decryption is costly, so each sender is rate-limited.
 */
import { allPeers, type FoundingWish, type PeerName } from '../../../signaling-server/protocol.ts';
import { browserRequests } from '../../browser-requests.ts';
import { pause } from '../../clock.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { type HostRun, type DecryptionFault, SignalingCipher } from '../../identity/signaling-cipher.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { Backoff, retry } from '../../retry.ts';
import { systemClock } from '../../system-clock.ts';
import { RateLimit } from '../rate-limit.ts';
import type { ConnectionProblem, SignalingTopic, SignalingState } from '../transport.ts';
import type { SharedSocket, SignalingChannel } from './signaling-channel.ts';
import {
  decodeSignalingMessage,
  encodeSignalingMessage,
  maxEncryptedLength,
  type SignalingMessage,
} from './signals.ts';

/** The first and the longest delay before a message is encrypted again. Web Crypto recovers in real time. */
const firstRetryMs = 100;
const longestRetryMs = 5000;

/** The kind of a signaling channel: a signaling server (`server`), or a BroadcastChannel between tabs (`tab`). */
export type SignalingChannelKind = 'server' | 'tab';

/** A route for signaling messages to another host: a named connection on a signaling channel, or a relaying peer. */
export type SignalPath =
  | { readonly kind: SignalingChannelKind; readonly discovery: PeerDiscovery; readonly name: PeerName }
  | { readonly kind: 'mesh'; readonly discovery: PeerDiscovery; readonly via: HostId; readonly host: HostId };

export interface PeerDiscoveryListener {
  /**
   * Called with a decrypted message from a host that knows the topic's key.
   * @param isForUs true if the message is addressed to this instance; false for an unaddressed hello, which may be a
   *   replay
   */
  messageReceived(path: SignalPath, from: HostRun, message: SignalingMessage, isForUs: boolean): void;
  /** Called instead of `greet` for the server's own host, with the ids that the server has announced. */
  serverAnnounced?(path: SignalPath, server: HostRun): void;
  /**
   * Called when the connection `name` has left a signaling channel. If `name` is null, all known connections are stale.
   */
  lost(discovery: PeerDiscovery, signalingTopic: SignalingChannelKind, name: PeerName | null): void;
  /** Sends an encrypted message through the peer `path.via`, which is connected to both hosts. */
  relay(path: Extract<SignalPath, { kind: 'mesh' }>, data: string): void;
  /** Called when the discovery's `state` or `problem` may have changed. */
  signalingChanged(discovery: PeerDiscovery): void;
  /**
   * Called when this host gains or loses the topic's bootstrap token.
   * @param isHosted true if the server hosts the topic's group, so no host may create one
   */
  tokenChanged(isOurs: boolean, isHosted?: boolean): void;
}

export interface PeerDiscoveryInit {
  readonly signalingTopic: SignalingTopic;
  /** The local host's key, which signs outgoing messages. */
  readonly signer: HostSigner;
  /** Returns monotonic time in milliseconds. */
  readonly now: () => number;
  /** The signaling channels to use; a group without a signaling server has no `server`. */
  readonly channels: Readonly<Partial<Record<SignalingChannelKind, SignalingChannel>>>;
  /** The URL of the signaling server; null if there is none. */
  readonly signalingUrl?: string | null;
  /** The signaling state to report if `channels` has no `server`. */
  readonly withoutServer: SignalingState;
  /** The id of this instance of the host. */
  readonly run: string;
  /** Returns the next message sequence number of this instance. See `messageCounter`. */
  readonly nextMessage: () => number;
  /** Returns whether this host wants the bootstrap token. Null if there is no group to bootstrap. */
  readonly founding: (() => FoundingWish | undefined) | null;
}

/**
 * The maximum number of messages queued for encryption, and separately for decryption. Further messages are dropped,
 * which senders must tolerate anyway.
 */
const maxWaiting = 512;

/**
 * The rate limit for one connection on a signaling channel. A connection attempt takes about 30 messages, and retries
 * use exponential backoff.
 */
const senderLimit = { burst: 128, perSecond: 16 };
/** The combined rate limit for all connections of one signaling channel, and for all messages relayed by one peer. */
const channelLimit = { burst: 1024, perSecond: 512 };
/** The maximum number of rate limiters retained. */
const maxSenders = 256;

export class PeerDiscovery {
  readonly group: GroupId;
  readonly signalingUrl: string | null;
  readonly dropped: Record<DecryptionFault, number> = { 'not-sealed': 0, replayed: 0, 'for-another': 0 };
  readonly #init: PeerDiscoveryInit;
  readonly topic: string;
  readonly #cipher: SignalingCipher;
  readonly #listener: PeerDiscoveryListener;
  /**
   * Promise chains that preserve the order of outgoing and incoming messages, because WebCrypto operations may complete
   * out of order.
   */
  #outgoing: Promise<void> = Promise.resolve();
  #incoming: Promise<void> = Promise.resolve();
  #awaitingDecryption = 0;
  #awaitingEncryption = 0;
  /**
   * The rate limiters of individual senders, whole channels and relaying peers. The least recently used is evicted
   * first.
   */
  readonly #rateLimits = new Map<string, RateLimit>();
  /** The connections that have left the topic most recently, and have sent nothing since. */
  readonly #departed = new Set<PeerName>();
  /** The callers of `whenGone`. */
  readonly #watchers = new Map<() => void, Exclude<SignalPath, { kind: 'mesh' }>>();
  #state: SignalingState;
  /** Why the signaling server cannot be used; undefined if no problem is known. */
  problem: ConnectionProblem | undefined;
  #isStopped = false;

  constructor(init: PeerDiscoveryInit, listener: PeerDiscoveryListener) {
    const { signalingTopic, channels, run, signer, nextMessage, withoutServer, signalingUrl = null } = init;
    this.group = signalingTopic.group;
    this.signalingUrl = signalingUrl;
    this.#init = init;
    this.topic = signalingTopic.topic;
    this.#cipher = new SignalingCipher(signalingTopic, signer, run, nextMessage);
    this.#listener = listener;
    this.#state = channels.server === undefined ? withoutServer : 'connecting';
  }

  /** The state of the connection to the signaling server for this topic. */
  get state(): SignalingState {
    return this.#state;
  }

  /** Whether the topic is that of a room, in which a host may create a group. */
  get isRoom(): boolean {
    return this.#init.founding !== null;
  }

  /** Returns the signaling connection if it can carry a link to `host`. */
  sharedWith(host: HostId): SharedSocket | undefined {
    const shared = this.#init.channels.server?.shared;
    return shared?.member.host === host ? shared : undefined;
  }

  /** The STUN and TURN servers that the group's signaling server has announced. */
  get iceServers(): NonNullable<SignalingChannel['iceServers']> {
    return this.#init.channels.server?.iceServers ?? [];
  }

  /**
   * Joins the topic on all signaling channels.
   * @param greet sends a hello; called for each connection that was already in the topic
   */
  start(greet: (path: SignalPath) => void): void {
    const { founding, channels } = this.#init;
    const { server, tab } = channels;
    // Join the tab channel first, so that the nearest hosts are discovered first.
    if (tab !== undefined) this.#join(tab, 'tab', greet);
    if (server !== undefined) this.#join(server, 'server', greet);
    this.#listener.signalingChanged(this);
    // Without a signaling channel no other host can bootstrap the group, so grant the token to this host.
    if (founding !== null && server === undefined && tab === undefined) {
      queueMicrotask(() => {
        if (!this.#isStopped) this.#listener.tokenChanged(true);
      });
    }
  }

  #join(channel: SignalingChannel, kind: SignalingChannelKind, greet: (path: SignalPath) => void): void {
    const { founding, channels } = this.#init;
    // Only one channel grants the bootstrap token: the server if there is one, as it reaches more hosts, else the tabs.
    const grantsBootstrapToken = founding !== null && (kind === 'server' || channels.server === undefined);
    /** The name of the server's own host, and the recipients that were contacted together with the last join. */
    let server: PeerName | undefined;
    const contacted = new Set<PeerName | null>();
    channel.join(this.topic, {
      joining: (member, relaysToAll) => {
        server = member?.peer;
        contacted.clear();
        if (relaysToAll) {
          contacted.add(allPeers);
          greet({ kind, discovery: this, name: allPeers });
        }
        if (member === undefined) return;
        contacted.add(member.peer);
        this.#lose(kind, null);
        this.#listener.serverAnnounced?.(
          { kind, discovery: this, name: member.peer },
          { host: member.host as HostId, run: member.run },
        );
      },
      joined: (peers) => {
        if (server === undefined) this.#lose(kind, null);
        const isContacted = (name: PeerName): boolean => contacted.has(name === server ? name : allPeers);
        for (const name of peers) if (!isContacted(name)) greet({ kind, discovery: this, name });
      },
      found: (name) => greet({ kind, discovery: this, name }),
      // Nothing to do: the joining peer sends the first hello.
      peerJoined: () => undefined,
      peerLeft: (name) => {
        contacted.delete(name);
        if (name !== null) this.#recordDeparture(name);
        this.#lose(kind, name);
      },
      relayed: (name, data) => {
        this.#departed.delete(name);
        this.receive({ kind, discovery: this, name }, data);
      },
      stateChanged: (state, problem) => {
        if (kind === 'tab') return;
        this.#state = state;
        this.problem = problem;
        this.#listener.signalingChanged(this);
      },
      ...(grantsBootstrapToken && {
        founding,
        tokenChanged: (...token: [boolean, boolean?]) => this.#listener.tokenChanged(...token),
      }),
    });
  }

  #lose(kind: SignalingChannelKind, name: PeerName | null): void {
    this.#listener.lost(this, kind, name);
    this.#endWatches((path) => path.kind === kind && (name === null || path.name === name));
  }

  /**
   * Calls `onGone` once this host no longer shares the topic with a path's connection, which may be at once. Returns a
   * function that cancels the call.
   */
  whenGone(path: SignalPath, onGone: () => void): () => void {
    if (path.kind === 'mesh' || this.hasLeft(path)) onGone();
    else this.#watchers.set(onGone, path);
    return () => void this.#watchers.delete(onGone);
  }

  #endWatches(isGone: (path: Exclude<SignalPath, { kind: 'mesh' }>) => boolean): void {
    for (const [onGone, path] of this.#watchers) if (isGone(path) && this.#watchers.delete(onGone)) onGone();
  }

  #recordDeparture(name: PeerName): void {
    this.#departed.add(name);
    const [oldest] = this.#departed;
    if (this.#departed.size > maxSenders && oldest !== undefined) this.#departed.delete(oldest);
  }

  /** Returns whether a path's connection has left. Its hello may have been verified, and recorded, only afterwards. */
  hasLeft(path: SignalPath): boolean {
    return path.kind !== 'mesh' && this.#departed.has(path.name);
  }

  /** Reports to all channels that the group has been bootstrapped, so that they no longer grant the bootstrap token. */
  founded(): void {
    for (const channel of Object.values(this.#init.channels)) channel.founded(this.topic);
  }

  /** Leaves the topic on all signaling channels. Signals can still be relayed through connected peers. */
  leave(): void {
    const { channels, withoutServer } = this.#init;
    for (const channel of Object.values(channels)) channel.leave(this.topic);
    this.#state = channels.server === undefined ? withoutServer : 'connecting';
    this.#endWatches(() => true);
  }

  stop(): void {
    this.#isStopped = true;
    this.leave();
  }

  /** Whether `stop` has been called. Messages are ignored from then on. */
  get isStopped(): boolean {
    return this.#isStopped;
  }

  /**
   * Encrypts a message and sends it on `path`, preserving the order of calls. Drops it if the queue is full.
   * @param to the recipient's instance id; null for a hello to an unknown host
   */
  send(path: SignalPath, to: string | null, message: SignalingMessage | Promise<SignalingMessage>): void {
    // Bound the queue, because an invite holder can make us send hellos to any number of nonexistent hosts.
    if (this.#awaitingEncryption >= maxWaiting || this.#isStopped) return;
    this.#awaitingEncryption++;
    this.#outgoing = this.#outgoing
      .then(async () => this.#encryptWithRetries(to, encodeSignalingMessage(await message)))
      // A rejection would drop all later messages too.
      .catch(() => null)
      .then((encrypted) => {
        this.#awaitingEncryption--;
        if (this.#isStopped || encrypted === null) return;
        if (path.kind === 'mesh') this.#listener.relay(path, encrypted);
        else this.#init.channels[path.kind]?.relay(this.topic, path.name, encrypted);
      });
  }

  /** Encrypts a message, and retries for as long as Web Crypto fails, because nothing would resend a lost hello. */
  #encryptWithRetries(to: string | null, text: string): Promise<string> {
    const encrypt = (): Promise<string> => this.#cipher.encrypt(to, text);
    return encrypt().catch(() => {
      const delaysMs = new Backoff(firstRetryMs, longestRetryMs);
      const wait = (delayMs: number): Promise<void> => pause(systemClock, delayMs);
      return browserRequests.track('crypto', retry({ delaysMs, wait, isTransient: () => !this.#isStopped }, encrypt));
    });
  }

  /**
   * Charges one message to the rate limits of its sender and its channel. Returns false if the message must be dropped.
   */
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

  /** Decrypts an incoming message and delivers it to the listener. Drops it if it is invalid or exceeds a limit. */
  receive(path: SignalPath, encrypted: string): void {
    if (this.#isStopped || encrypted.length > maxEncryptedLength || !this.#isWithinLimits(path)) return;
    if (this.#awaitingDecryption >= maxWaiting) return;
    this.#awaitingDecryption++;
    this.#incoming = this.#incoming
      .then(() => this.#cipher.decrypt(encrypted))
      .then((decrypted) => {
        this.#awaitingDecryption--;
        if (this.#isStopped) return;
        if (typeof decrypted === 'string') {
          this.dropped[decrypted]++;
          return;
        }
        const message = decodeSignalingMessage(decrypted.text);
        const isForUs = decrypted.to !== null;
        // Only a hello may be sent without a recipient.
        if (message === null || (!isForUs && message.kind !== 'hello')) this.dropped['not-sealed']++;
        else this.#listener.messageReceived(path, decrypted.from, message, isForUs);
      });
  }
}
