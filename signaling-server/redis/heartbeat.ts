/**
 * Tracks whether this server is in contact with the other servers. On every heartbeat it publishes a message to its own
 * Redis channel: as long as those arrive, so do the other servers' messages. After an outage, messages may have been
 * missed, so the server resynchronizes with Redis before it is available again.
 */
import type { ServerClock } from '../options.ts';

/** The number of heartbeats sent per `ttlMs`, so that a lost heartbeat does not make the server appear dead. */
const beatsPerTtl = 3;

export interface RedisHeartbeatOptions {
  /** The time without a heartbeat after which a server is considered disconnected, in milliseconds. */
  readonly ttlMs: number;
  readonly clock: ServerClock;
  readonly report: (text: string) => void;
  /**
   * Renews this server's liveness key and publishes the heartbeat on its own channel. Resolves to false if the key had
   * already expired.
   */
  readonly send: (beat: number) => Promise<boolean>;
  /** Resynchronizes this server's topics with Redis. */
  readonly sync: () => Promise<void>;
  /** Reconnects to Redis. Called when no heartbeat has returned for `ttlMs`. */
  readonly reconnect: () => void;
  /** Called on every heartbeat while the server is in contact with Redis. */
  readonly onBeat: (beat: number) => void;
}

export class RedisHeartbeat {
  readonly #options: RedisHeartbeatOptions;
  #state: 'ended' | 'lost' | 'syncing' | 'live' = 'ended';
  #beat = 0;
  /**
   * The number of the first heartbeat sent after contact was lost. Once it returns, no later message can be missing.
   */
  #awaited = 1;
  #receivedAt = 0;
  /** The number of heartbeats sent since one last returned or the connection was replaced. */
  #unanswered = 0;
  #stop: () => void = () => undefined;

  constructor(options: RedisHeartbeatOptions) {
    this.#options = options;
  }

  get isLive(): boolean {
    return this.#state === 'live' && this.#options.clock.now() - this.#receivedAt < this.#options.ttlMs;
  }

  /** Starts sending heartbeats. Call this once the server has subscribed to its channel and set its liveness key. */
  start(): void {
    this.#state = 'live';
    this.#receivedAt = this.#options.clock.now();
    this.#stop = this.#options.clock.every(this.#options.ttlMs / beatsPerTtl, () => this.beat());
  }

  end(): void {
    this.#state = 'ended';
    this.#stop();
  }

  beat(): void {
    if (this.#state === 'ended') return;
    if (this.#unanswered >= beatsPerTtl) {
      this.#unanswered = 0;
      this.lose('Redis is not responding');
      this.#options.reconnect();
      return;
    }
    this.#unanswered++;
    const beat = ++this.#beat;
    this.#options.send(beat).then(
      (wasAlive) => {
        if (!wasAlive) this.#lose("this server's heartbeat expired", beat);
      },
      (error: unknown) => this.lose(String(error)),
    );
    if (this.isLive) this.#options.onBeat(beat);
  }

  /** Handles a heartbeat that has returned through Redis, and starts a resynchronization if contact had been lost. */
  received(beat: number): void {
    this.#receivedAt = this.#options.clock.now();
    this.#unanswered = 0;
    if (this.#state === 'lost' && beat >= this.#awaited) void this.#sync();
  }

  lose(why: string): void {
    this.#lose(why, this.#beat + 1);
  }

  #lose(why: string, awaited: number): void {
    if (this.#state === 'ended') return;
    if (this.#state === 'live') this.#options.report(`lost contact with the other signaling servers: ${why}`);
    this.#state = 'lost';
    this.#awaited = awaited;
  }

  async #sync(): Promise<void> {
    this.#state = 'syncing';
    try {
      await this.#options.sync();
    } catch (error) {
      this.lose(String(error));
      return;
    }
    // Contact may have been lost again during the resynchronization.
    if ((this.#state as string) !== 'syncing') return;
    this.#state = 'live';
    this.#options.report('reconnected to the other signaling servers');
  }
}
