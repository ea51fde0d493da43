/** The connection to Redis, and the names of keys and channels there. redis-topics.ts calls it. */
import { createHash } from 'node:crypto';
import { createClient } from '@redis/client';
import { scripts } from './scripts.ts';

const connectMs = 5000;
const firstPauseMs = 50;
const longestPauseMs = 2000;
/** Commands that may wait for Redis. Beyond that, they fail, and clients are refused. */
const maxWaitingCommands = 20_000;
/** Redis forgets a topic that no server has renewed for so many times `ttlMs`. */
const topicLives = 20;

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
  /** Connected again, and subscribed to the channel. */
  connected(): void;
  lost(why: string): void;
}

/** Every method but `close` rejects while there is no connection. Commands take effect in the order of the calls. */
export class RedisConnection {
  readonly #options: RedisOptions;
  readonly #self: string;
  readonly #listener: RedisListener;
  #client: ReturnType<typeof clientOf>;
  #hear: (text: string) => void = () => undefined;
  #isOpen = false;

  /** @param self names this server */
  constructor(options: RedisOptions, self: string, listener: RedisListener) {
    this.#options = options;
    this.#self = self;
    this.#listener = listener;
    this.#client = this.#newClient();
  }

  #newClient(): ReturnType<typeof clientOf> {
    // At the start the operator is told at once; later, the server waits for Redis as long as it takes.
    const client = clientOf(this.#options.url, (retries, cause) =>
      this.#isOpen ? Math.min(firstPauseMs * 2 ** Math.min(retries, 10), longestPauseMs) : cause,
    );
    client.on('error', (error: unknown) => this.#listener.lost(String(error)));
    client.on('reconnecting', () => this.#listener.lost('the connection was lost'));
    client.on('ready', () => this.#listener.connected());
    return client;
  }

  /**
   * Connects, and subscribes to the channel of this server.
   * @throws Error when Redis cannot be reached, or is too old
   */
  async open(hear: (text: string) => void): Promise<void> {
    this.#hear = hear;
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
    await client.subscribe(this.#channel(this.#self), this.#hear);
  }

  /** Connects anew, since Redis does not answer: a connection can die without a word. Fails the commands that wait. */
  renew(): void {
    if (!this.#isOpen) return;
    this.#client.destroy();
    this.#client = this.#newClient();
    this.#connect().then(
      () => this.#listener.connected(),
      (error: unknown) => this.#listener.lost(String(error)),
    );
  }

  /** Tells Redis that this server is gone, after all other commands. */
  async close(): Promise<void> {
    this.#isOpen = false;
    if (!this.#client.isReady) {
      this.#client.destroy();
      return;
    }
    await this.#client.del(this.#lifeKey(this.#self)).catch(() => undefined);
    await this.#client.close();
  }

  /** Redis knows topics only by their hashes. */
  hashOf(topic: string): string {
    return createHash('sha256').update(topic).digest('base64url');
  }

  /**
   * Lets a peer join a topic, unless it is full. The answer comes over the channel, with the number of the join.
   * @param topic the hash
   */
  async enter(topic: string, most: number, join: string, peer: string, wish: string): Promise<boolean> {
    return (
      (await this.#client.enter(
        ...this.#about(topic),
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
   * Tells Redis which peers of this server are in a topic, and, in case that Redis has lost its data, all members that
   * this server knows. What is true comes over the channel.
   */
  async sync(
    topic: string,
    ours: readonly (readonly [peer: string, wish: string])[],
    believed: readonly (readonly [peer: string, server: string, asked: number])[],
  ): Promise<void> {
    const all = [...ours, ...believed].flat().map(String);
    await this.#client.enter(
      ...this.#about(topic),
      '0',
      'sync',
      String(this.#options.ttlMs),
      String(ours.length),
      ...all,
    );
  }

  async exit(topic: string, peer: string): Promise<void> {
    await this.#client.exit(...this.#about(topic), peer);
  }

  async found(topic: string): Promise<void> {
    await this.#client.found(...this.#about(topic));
  }

  /** Removes the members of a server, if it is dead. */
  async reap(topic: string, server: string): Promise<void> {
    await this.#client.reap(...this.#about(topic), server);
  }

  /** Keeps Redis from forgetting a topic. */
  async keep(topic: string): Promise<void> {
    await this.#client.pExpire(this.#topicKey(topic), this.#topicMs);
  }

  /** Tells the others that this server is alive. Resolves with whether they took it for alive until now. */
  async stayAlive(): Promise<boolean> {
    const expiration = { type: 'PX', value: this.#options.ttlMs } as const;
    return (await this.#client.set(this.#lifeKey(this.#self), '1', { expiration, GET: true })) !== null;
  }

  async isAlive(server: string): Promise<boolean> {
    return (await this.#client.exists(this.#lifeKey(server))) > 0;
  }

  /** Sends a message to another server. Resolves with whether it is there. */
  async say(server: string, message: object): Promise<boolean> {
    return (await this.#client.publish(this.#channel(server), JSON.stringify(message))) > 0;
  }

  /** The first arguments of every script. */
  #about(topic: string): [string, string, string, string, string] {
    return [this.#topicKey(topic), this.#options.prefix, topic, String(this.#topicMs), this.#self];
  }

  get #topicMs(): number {
    return topicLives * this.#options.ttlMs;
  }

  #topicKey(topic: string): string {
    return `${this.#options.prefix}topic:${topic}`;
  }

  #lifeKey(server: string): string {
    return `${this.#options.prefix}alive:${server}`;
  }

  #channel(server: string): string {
    return `${this.#options.prefix}to:${server}`;
  }
}

/** Its type has the scripts. */
function clientOf(url: string, reconnectStrategy: (retries: number, cause: Error) => number | Error) {
  return createClient({
    url,
    scripts,
    // Redis 6 and newer push what is published over the connection that carries the commands: one order for both.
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
