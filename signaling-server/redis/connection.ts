/** The connection to Redis, and the naming of its keys and channels. Used by `redis-topics.ts`. */
import { createHash } from 'node:crypto';
import { createClient } from '@redis/client';
import { scripts } from './scripts.ts';

const connectMs = 5000;
const firstPauseMs = 50;
const longestPauseMs = 2000;
/** The maximum number of queued Redis commands. Further commands fail, and the clients that caused them are refused. */
const maxWaitingCommands = 20_000;
/** The time to live of a topic's key, as a multiple of `ttlMs`. The topic expires unless a server renews it. */
const topicTtlFactor = 20;

/** The Redis connection options of `openRedisTopics`. */
export interface RedisOptions {
  /** `redis://[[user][:password]@]host[:port][/database]`, or `rediss://` for TLS. */
  readonly url: string;
  /**
   * The prefix of every Redis key and channel. Servers with the same prefix share their topics. Default: `flotilla:`.
   */
  readonly prefix: string;
  /**
   * Milliseconds without a heartbeat after which a server is considered dead and its peers are removed. Default:
   * 15,000.
   */
  readonly ttlMs: number;
}

export interface RedisListener {
  /** Called when the connection to Redis is ready, including after a reconnect. */
  connected(): void;
  lost(why: string): void;
}

/**
 * A server's connection to Redis. Commands reject rather than wait while disconnected. They take effect in call order,
 * except that a script that Redis has not cached yet is resent, and may then run after later commands.
 */
export class RedisConnection {
  readonly #options: RedisOptions;
  readonly #self: string;
  readonly #listener: RedisListener;
  #client: ReturnType<typeof clientOf>;
  #onMessage: (text: string) => void = () => undefined;
  #isOpen = false;

  /** @param self the unique id of this server */
  constructor(options: RedisOptions, self: string, listener: RedisListener) {
    this.#options = options;
    this.#self = self;
    this.#listener = listener;
    this.#client = this.#newClient();
  }

  #newClient(): ReturnType<typeof clientOf> {
    // At startup, fail immediately so that the operator sees the error. Later, retry forever with backoff.
    const client = clientOf(this.#options.url, (retries, cause) =>
      this.#isOpen ? Math.min(firstPauseMs * 2 ** Math.min(retries, 10), longestPauseMs) : cause,
    );
    client.on('error', (error: unknown) => this.#listener.lost(String(error)));
    client.on('reconnecting', () => this.#listener.lost('the connection was lost'));
    client.on('ready', () => this.#listener.connected());
    return client;
  }

  /**
   * Connects, and subscribes to this server's channel.
   * @throws Error if Redis is unreachable or its version is too old
   */
  async open(onMessage: (text: string) => void): Promise<void> {
    this.#onMessage = onMessage;
    try {
      await this.#connect();
      await this.stayAlive();
    } catch (cause) {
      if (this.#client.isOpen) this.#client.destroy();
      throw new Error(`cannot use Redis at ${withoutSecrets(this.#options.url)}: ${String(cause)}`, { cause });
    }
    this.#isOpen = true;
  }

  async #connect(): Promise<void> {
    const client = this.#client;
    await client.connect();
    await client.subscribe(this.#channel(this.#self), this.#onMessage);
  }

  /**
   * Replaces the connection with a new one, failing all pending commands. Called when Redis stops responding, because a
   * connection can die silently.
   */
  reconnect(): void {
    if (!this.#isOpen) return;
    this.#client.destroy();
    this.#client = this.#newClient();
    this.#connect().then(
      () => this.#listener.connected(),
      (error: unknown) => this.#listener.lost(String(error)),
    );
  }

  /**
   * Closes the connection. If Redis is connected, first lets pending commands finish and deletes this server's liveness
   * key; otherwise the key is left to expire.
   */
  async close(): Promise<void> {
    this.#isOpen = false;
    if (!this.#client.isReady) {
      this.#client.destroy();
      return;
    }
    await this.#client.del(this.#livenessKey(this.#self)).catch(() => undefined);
    await this.#client.close();
  }

  /** Returns the hash of a topic name. Only hashes are sent to Redis. */
  hashOf(topic: string): string {
    return createHash('sha256').update(topic).digest('base64url');
  }

  /**
   * Adds a peer to a topic. Resolves to false if the topic is full. On success, the topic's members are published on
   * this server's channel, tagged with the `join` id.
   * @param topic the hash of the topic name
   */
  async enter(topic: string, most: number, join: string, peer: string, wish: string): Promise<boolean> {
    return (
      (await this.#client.enter(
        ...this.#scriptArguments(topic),
        String(most),
        join,
        String(this.#options.ttlMs),
        '1',
        peer,
        wish,
      )) === 1
    );
  }

  /**
   * Resynchronizes a topic: sends this server's peers (`ours`), and all members that it knows of (`believed`) in case
   * Redis has lost its data. The authoritative state is then published on this server's channel.
   */
  async sync(
    topic: string,
    ours: readonly (readonly [peer: string, wish: string])[],
    believed: readonly (readonly [peer: string, server: string, asked: number])[],
  ): Promise<void> {
    const all = [...ours, ...believed].flat().map(String);
    await this.#client.enter(
      ...this.#scriptArguments(topic),
      '0',
      'sync',
      String(this.#options.ttlMs),
      String(ours.length),
      ...all,
    );
  }

  async exit(topic: string, peer: string): Promise<void> {
    await this.#client.exit(...this.#scriptArguments(topic), peer);
  }

  async found(topic: string): Promise<void> {
    await this.#client.found(...this.#scriptArguments(topic));
  }

  /** Removes another server's peers from a topic, if that server's liveness key has expired. */
  async reap(topic: string, server: string): Promise<void> {
    await this.#client.reap(...this.#scriptArguments(topic), server);
  }

  /** Renews the time to live of a topic's key. */
  async renewTopic(topic: string): Promise<void> {
    await this.#client.pExpire(this.#topicKey(topic), this.#topicMs);
  }

  /**
   * Renews this server's liveness key. Resolves to false if the key had expired, so other servers may consider it dead.
   */
  async stayAlive(): Promise<boolean> {
    const expiration = { type: 'PX', value: this.#options.ttlMs } as const;
    return (await this.#client.set(this.#livenessKey(this.#self), '1', { expiration, GET: true })) !== null;
  }

  async isAlive(server: string): Promise<boolean> {
    return (await this.#client.exists(this.#livenessKey(server))) > 0;
  }

  /** Publishes a message on a server's channel. Resolves to whether that server is subscribed. */
  async publish(server: string, message: object): Promise<boolean> {
    return (await this.#client.publish(this.#channel(server), JSON.stringify(message))) > 0;
  }

  /** Returns the key and the leading arguments that every Lua script takes. */
  #scriptArguments(topic: string): [string, string, string, string, string] {
    return [this.#topicKey(topic), this.#options.prefix, topic, String(this.#topicMs), this.#self];
  }

  get #topicMs(): number {
    return topicTtlFactor * this.#options.ttlMs;
  }

  #topicKey(topic: string): string {
    return `${this.#options.prefix}topic:${topic}`;
  }

  #livenessKey(server: string): string {
    return `${this.#options.prefix}alive:${server}`;
  }

  #channel(server: string): string {
    return `${this.#options.prefix}to:${server}`;
  }
}

/** Creates the Redis client. The return type is inferred so that it includes the Lua scripts as methods. */
function clientOf(url: string, reconnectStrategy: (retries: number, cause: Error) => number | Error) {
  return createClient({
    url,
    scripts,
    // With RESP3 (Redis 6 or later), published messages and command replies share one connection and one order.
    RESP: 3,
    disableOfflineQueue: true,
    commandsQueueMaxLength: maxWaitingCommands,
    maintNotifications: 'disabled',
    socket: { connectTimeout: connectMs, reconnectStrategy },
  });
}

function withoutSecrets(address: string): string {
  return URL.canParse(address) ? new URL(address).host : '(invalid URL)';
}
