/**
 * Whether this server is in touch with the others. At every beat it sends itself a message over its Redis channel;
 * while these arrive, so does what the others send. After a loss, messages may be missing: the server first
 * synchronizes with Redis.
 */
import type { ServerClock } from '../options.ts';

/** Beats until the other servers take this one for dead: two may be lost. */
const beatsPerTtl = 3;

export interface RedisHeartbeatOptions {
  /** Milliseconds without a beat after which a server is out of touch. */
  readonly ttlMs: number;
  readonly clock: ServerClock;
  readonly report: (text: string) => void;
  /**
   * Tells Redis that this server is alive, and sends the beat over the channel. Resolves with whether the others took
   * it for alive until then.
   */
  readonly send: (beat: number) => Promise<boolean>;
  /** Exchanges what this server and Redis know. */
  readonly sync: () => Promise<void>;
  /** Connects to Redis anew: it has answered no beat for `ttlMs`. */
  readonly renew: () => void;
  /** At every beat while in touch. */
  readonly beaten: (beat: number) => void;
}

export class RedisHeartbeat {
  readonly #options: RedisHeartbeatOptions;
  #state: 'ended' | 'lost' | 'syncing' | 'live' = 'ended';
  #beat = 0;
  /** The first beat that was sent after the loss. When it arrives, nothing more is missing. */
  #awaited = 1;
  #heardAt = 0;
  /** Beats that were sent since one came back, or since the connection was renewed. */
  #unanswered = 0;
  #stop: () => void = () => undefined;

  constructor(options: RedisHeartbeatOptions) {
    this.#options = options;
  }

  get isLive(): boolean {
    return this.#state === 'live' && this.#options.clock.now() - this.#heardAt < this.#options.ttlMs;
  }

  /** Called once this server listens to its channel, and Redis knows that it is alive. */
  start(): void {
    this.#state = 'live';
    this.#heardAt = this.#options.clock.now();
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
      this.#options.renew();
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
    if (this.isLive) this.#options.beaten(beat);
  }

  /** A beat came back. */
  heard(beat: number): void {
    this.#heardAt = this.#options.clock.now();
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
    // It may have been lost again meanwhile.
    if ((this.#state as string) !== 'syncing') return;
    this.#state = 'live';
    this.#options.report('reconnected to the other signaling servers');
  }
}
