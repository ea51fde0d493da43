/**
 * Shares topics between several signaling servers through one Redis. Each server subscribes to its own channel. The Lua
 * scripts in scripts.ts update a topic and notify every server that has peers in it; the order of those notifications
 * is authoritative. Redis sees only hashes of topic names, expires topics automatically, and stores no relayed data.
 *
 * A server that loses its Redis connection (heartbeat.ts) rejects joins until it has resynchronized. Relaying between
 * its own peers continues.
 */
import { randomUUID } from 'node:crypto';
import { checkVersion } from '../optional-peers.ts';
import { defaultSignalingServerOptions, type SignalingServerOptions } from '../options.ts';
import { type FoundingWish, type PeerName, ProtocolError } from '../protocol.ts';
import {
  announce,
  answerJoin,
  noSuchPeer,
  type Peer,
  findPeerToEvict,
  evictedError,
  topicFull,
  type Topics,
} from '../topics.ts';
import { RedisConnection, type RedisOptions } from './connection.ts';
import { RedisHeartbeat } from './heartbeat.ts';
import { type ChannelMessage, listOf, type NoticedMember, type TopicNotice } from './scripts.ts';
import { SharedTopic } from './shared-topic.ts';

/** The number of heartbeats between renewals of the time to live of this server's topics. */
const beatsPerRenewal = 10;

/** Options of `openRedisTopics`. Only `url` is required. */
export type RedisTopicsOptions = Partial<RedisOptions & Pick<SignalingServerOptions, 'clock' | 'report'>> & {
  readonly url: string;
};

/**
 * Connects to Redis and returns a shared topic registry for `createSignalingServer({ topics })`.
 * @throws Error if Redis is unreachable or its version or that of `@redis/client` is too old
 */
export async function openRedisTopics(given: RedisTopicsOptions): Promise<Topics> {
  checkVersion('@redis/client');
  const { clock, report } = defaultSignalingServerOptions;
  const topics = new RedisTopics({ prefix: 'flotilla:', ttlMs: 15_000, clock, report, ...given });
  await topics.open();
  return topics;
}

class RedisTopics implements Topics {
  /** The unique id of this server. */
  readonly #self = randomUUID();
  readonly #redis: RedisConnection;
  readonly #heartbeat: RedisHeartbeat;
  readonly #report: (text: string) => void;
  /** The topics that this server tracks, keyed by the hash of their name. */
  readonly #topics = new Map<string, SharedTopic>();
  #joins = 0;

  constructor({ clock, report, ...options }: Required<RedisTopicsOptions>) {
    this.#report = (text) => report({ type: 'notice', text });
    this.#redis = new RedisConnection(options, this.#self, {
      connected: () => this.#heartbeat.beat(),
      lost: (why) => this.#heartbeat.lose(why),
    });
    this.#heartbeat = new RedisHeartbeat({
      ttlMs: options.ttlMs,
      clock,
      report: this.#report,
      send: (beat) => this.#sendBeat(beat),
      sync: () => this.#sync(),
      reconnect: () => this.#redis.reconnect(),
      onBeat: (beat) => this.#checkOthers(beat),
    });
  }

  get size(): number {
    return [...this.#topics.values()].filter(({ locals }) => locals.size > 0).length;
  }

  get isAvailable(): boolean {
    return this.#heartbeat.isLive;
  }

  async open(): Promise<void> {
    await this.#redis.open((text) => this.#handleMessage(text));
    this.#heartbeat.start();
  }

  close(): Promise<void> {
    this.#heartbeat.end();
    return this.#redis.close();
  }

  join(peer: Peer, name: string, wish: FoundingWish | undefined, maxPeers: number): void {
    const hash = this.#redis.hashOf(name);
    const topic = this.#topics.get(hash) ?? new SharedTopic();
    const known = topic.locals.get(peer.name);
    if (!this.isAvailable) {
      if (known !== undefined) this.leave(peer, name);
      throw unavailable(name);
    }
    const idle = known === undefined ? findPeerToEvict(topic.view().members, peer, name, maxPeers) : null;
    if (idle !== null) {
      topic.locals.delete(idle.name);
      idle.refuse(evictedError(name));
    }
    this.#topics.set(hash, topic);
    topic.name = name;
    const local = known ?? { peer, wish, unanswered: new Set() };
    topic.locals.set(peer.name, local);
    local.wish = wish ?? local.wish;
    const join = String(++this.#joins);
    local.unanswered.add(join);
    const refuse = (error: ProtocolError): void => {
      // Do nothing if the peer has left in the meantime.
      if (topic.locals.get(peer.name) !== local) return;
      topic.locals.delete(peer.name);
      this.#deleteIfUnused(hash);
      peer.refuse(error);
    };
    // Wait for the eviction before joining. The Redis client resends a script that is not cached yet, which could
    // reorder the two.
    const left = idle === null ? null : this.#redis.exit(hash, idle.name);
    const enter = (): Promise<boolean> => this.#redis.enter(hash, maxPeers, join, peer.name, wish ?? '');
    (left === null ? enter() : left.then(enter)).then(
      (isIn) => {
        if (!isIn) refuse(topicFull(name, maxPeers));
      },
      (error: unknown) => {
        this.#markForResync(hash, error);
        refuse(unavailable(name));
      },
    );
  }

  leave(peer: Peer, name: string): void {
    const hash = this.#redis.hashOf(name);
    this.#topics.get(hash)?.locals.delete(peer.name);
    this.#command(hash, this.#redis.exit(hash, peer.name));
  }

  found(name: string): void {
    const hash = this.#redis.hashOf(name);
    // Record the state locally, so that a resynchronization repeats it if this command is lost.
    for (const local of this.#topics.get(hash)?.locals.values() ?? []) local.wish = 'done';
    this.#command(hash, this.#redis.found(hash));
  }

  relay(from: Peer, name: string, to: PeerName, data: string): void {
    const hash = this.#redis.hashOf(name);
    const topic = this.#topics.get(hash);
    const server = topic?.members.get(to)?.server;
    if (server === undefined) throw noSuchPeer();
    if (server === this.#self) {
      const receiver = topic?.locals.get(to)?.peer;
      if (receiver === undefined) throw noSuchPeer();
      receiver.deliver(name, { type: 'relay', topic: name, from: from.name, data });
      return;
    }
    if (!this.isAvailable) throw unavailable();
    this.#redis.publish(server, { kind: 'relay', topic: hash, from: from.name, to, data }).then(
      (isDelivered) => {
        if (!isDelivered) from.refuse(noSuchPeer());
      },
      () => from.refuse(unavailable()),
    );
  }

  #handleMessage(text: string): void {
    let message: ChannelMessage;
    try {
      message = JSON.parse(text) as ChannelMessage;
    } catch {
      this.#report('ignored a malformed Redis message: another program is using the same channel prefix');
      return;
    }
    if (message.kind === 'beat') {
      this.#heartbeat.received(message.beat);
    } else if (message.kind === 'relay') {
      const { topic: hash, from, to, data } = message;
      const { name = null, locals } = this.#topics.get(hash) ?? {};
      if (name !== null) locals?.get(to)?.peer.deliver(name, { type: 'relay', topic: name, from, data });
    } else {
      this.#accept(this.#topic(message.topic), message);
      this.#deleteIfUnused(message.topic);
    }
  }

  /** Applies a topic update from Redis, and notifies this server's peers of the changes. */
  #accept(topic: SharedTopic, notice: TopicNotice): void {
    const entered: readonly NoticedMember[] = listOf(notice.kind === 'change' ? notice.entered : notice.members);
    for (const [peer, server] of entered) {
      // Remove a peer that Redis lists on this server although it has left. Its removal may be in flight or lost, or
      // another server may have restored it from a stale view.
      if (server !== this.#self || topic.locals.has(peer)) continue;
      this.#command(notice.topic, this.#redis.exit(notice.topic, peer));
    }
    const before = topic.view();
    if (notice.kind === 'snapshot') topic.members = new Map();
    else for (const peer of listOf(notice.exited)) topic.members.delete(peer);
    for (const [peer, server, asked] of entered) topic.members.set(peer, { server, asked });
    topic.isFounded = notice.founded || (notice.kind === 'change' && topic.isFounded);
    const after = topic.view();
    if (topic.name !== null) {
      const answered = notice.kind === 'snapshot' ? topic.takeAnswered(notice.answer) : [];
      const isSync = notice.kind === 'snapshot' && notice.answer === '';
      announce(topic.name, before, after, isSync ? undefined : answered[0]?.name);
      for (const peer of answered) answerJoin(topic.name, after, peer);
    }
    // Redis sends no updates about a topic to a server without members in it, so discard the state that would go stale.
    if ([...topic.members.values()].some(({ server }) => server === this.#self)) return;
    topic.members = new Map();
    topic.isFounded = false;
  }

  async #sendBeat(beat: number): Promise<boolean> {
    const staying = this.#redis.stayAlive();
    await Promise.all([staying, this.#redis.publish(this.#self, { kind: 'beat', beat })]);
    return staying;
  }

  /** Sends this server's peers to Redis, which responds on the channel with the authoritative state of each topic. */
  async #sync(): Promise<void> {
    const topics = [...this.#topics].filter(([, { locals, needsResync: isDoubtful }]) => locals.size > 0 || isDoubtful);
    for (const [, topic] of topics) topic.needsResync = false;
    try {
      await Promise.all(topics.map(([hash, topic]) => this.#syncTopic(hash, topic)));
    } catch (error) {
      for (const [, topic] of topics) topic.needsResync = true;
      throw error;
    }
  }

  #syncTopic(hash: string, { locals, members, isFounded }: SharedTopic): Promise<void> {
    const ours = [...locals].map(([name, { wish }]) => [name, isFounded ? 'done' : (wish ?? '')] as const);
    const believed = [...members].map(([name, { server, asked }]) => [name, server, asked] as const);
    return this.#redis.sync(hash, ours, believed);
  }

  /** Removes the peers of dead servers, and periodically renews the time to live of this server's topics. */
  #checkOthers(beat: number): void {
    const topicsAt = new Map<string, Set<string>>();
    for (const [hash, { members }] of this.#topics) {
      for (const { server } of members.values()) {
        if (server !== this.#self) topicsAt.set(server, (topicsAt.get(server) ?? new Set()).add(hash));
      }
      if (beat % beatsPerRenewal === 0) this.#command(hash, this.#redis.renewTopic(hash));
    }
    for (const [server, hashes] of topicsAt) {
      this.#redis.isAlive(server).then(
        (isAlive) => {
          if (isAlive) return;
          this.#report(`signaling server ${server} stopped responding; removing its peers`);
          for (const hash of hashes) this.#command(hash, this.#redis.reap(hash, server));
        },
        (error: unknown) => this.#heartbeat.lose(String(error)),
      );
    }
  }

  #command(hash: string, command: Promise<unknown>): void {
    command.catch((error: unknown) => this.#markForResync(hash, error));
  }

  #markForResync(hash: string, error: unknown): void {
    this.#topic(hash).needsResync = true;
    this.#heartbeat.lose(String(error));
  }

  #topic(hash: string): SharedTopic {
    const topic = this.#topics.get(hash) ?? new SharedTopic();
    this.#topics.set(hash, topic);
    return topic;
  }

  #deleteIfUnused(hash: string): void {
    if (this.#topics.get(hash)?.isUnused === true) this.#topics.delete(hash);
  }
}

function unavailable(topic: string | null = null): ProtocolError {
  return new ProtocolError('unavailable', 'this server cannot reach the other signaling servers; retry later', topic);
}
