/** Renews the lease of this process, and tracks which other processes are alive. Part of `LeasedStore`. */
import type { Clock } from '../../../clock.ts';
import { type ProblemLog, messageOf } from '../../hosting/catalog/server-settings.ts';
import type { LeasePeers, RemoteOwner } from '../../namespaces/namespace-store.ts';
import { type Beat, beatMs, cutOffMs, type FencedTables, gapMs, Unanswered } from './fenced-tables.ts';

export interface HeartbeatInit {
  readonly tables: FencedTables;
  readonly clock: Clock;
  readonly process: string;
  readonly logProblem: ProblemLog;
}

export interface HeartbeatListener {
  /** Called before each heartbeat. Returns the function that receives its result. */
  beforeBeat(): (beat: Beat) => void;
  /** Called at each interval while heartbeats have been unanswered for `gapMs`, until the cut-off. */
  onLate(): void;
  onCutOff(problem: string): void;
  /** Called after each heartbeat, including a failed one. */
  afterBeat(): void;
}

/**
 * Between `start` and `stop`, the process is in one of these states:
 *
 * - Beating: the last heartbeat has succeeded.
 * - Failing (`#failure` is set) or late: heartbeats fail or go unanswered, but the process retains its namespaces.
 * - Cut off (`problem` is set): no heartbeat has succeeded for `cutOffMs`, or another process has confirmed that the
 *   lease has expired (H11). Heartbeats continue, and the first success ends this state, like the previous one.
 * - Paused: the lease is ended, and no heartbeat is sent until `resume`. The time limit of the cut-off applies again
 *   once the first heartbeat after that has ended.
 *
 * Invariants:
 *
 * - At most one heartbeat is in flight, and none starts while a pause is ending the lease.
 * - A process that is failing or cut off does not pause.
 * - A heartbeat does not declare a process dead that was seen alive after that heartbeat had started.
 */
export class LeaseHeartbeat {
  readonly #init: HeartbeatInit;
  readonly #listener: HeartbeatListener;
  /** The other processes that are alive, each with the number of heartbeats that had started when that was known. */
  readonly #alive = new Map<string, number>();
  #peers: readonly RemoteOwner[] = [];
  #started = 0;
  #address: string | null = null;
  #storedAddress: string | null = null;
  #beating: Promise<void> | null = null;
  #leaving: Promise<void> | null = null;
  #beatenAt = 0;
  /** The intervals since the last heartbeat. Unlike the time, they do not grow while this process is frozen. */
  #missed = 0;
  /** `resuming` until the first heartbeat after a pause has ended, which may wait for the database to start. */
  #pace: 'beating' | 'paused' | 'resuming' = 'beating';
  /** The first error since the last heartbeat. */
  #failure: string | null = null;
  #problem: string | null = null;
  #stopTimer: (() => void) | null = null;

  constructor(init: HeartbeatInit, listener: HeartbeatListener) {
    this.#init = init;
    this.#listener = listener;
  }

  /** Why this process is cut off from the database; null if it is not. */
  get problem(): string | null {
    return this.#problem;
  }

  /** The other processes that had a lease at the last heartbeat. */
  get peers(): readonly RemoteOwner[] {
    return this.#peers;
  }

  get address(): string | null {
    return this.#address;
  }

  get isPaused(): boolean {
    return this.#pace === 'paused';
  }

  get isAddressStored(): boolean {
    return this.#storedAddress === this.#address;
  }

  /** Resolves after the first heartbeat, or throws its error. */
  async start(): Promise<void> {
    const { tables, clock, process } = this.#init;
    this.#record(await tables.beat(process, this.#address));
    this.#stopTimer = clock.every(beatMs, () => this.#tick());
  }

  /** Resolves when no heartbeat is in flight, which could renew the lease after it has been ended. */
  async stop(): Promise<void> {
    this.#stopTimer?.();
    this.#stopTimer = null;
    await this.#beating;
  }

  /**
   * Pauses and returns true, unless heartbeats are failing: only a later one would clear that problem. Also ends the
   * lease, because the pause would otherwise count as a gap, which extends the leases of failed owners.
   */
  pause(): boolean {
    if (this.#failure !== null || this.#problem !== null) return false;
    const { tables, process } = this.#init;
    this.#pace = 'paused';
    this.#leaving = Promise.resolve(this.#beating)
      .then(() => tables.leave(process))
      .catch(() => undefined)
      .finally(() => (this.#leaving = null));
    return true;
  }

  resume(): void {
    this.#pace = 'resuming';
    this.#beatenAt = this.#init.clock.now();
  }

  /**
   * Resolves after a heartbeat that has started after this call.
   * @throws Unanswered
   */
  async renew(): Promise<void> {
    await (this.#leaving ?? this.#beating);
    this.#beat();
    if (this.#beating === null) throw new Unanswered('the heartbeat has stopped');
    await this.#beating;
    if (this.#failure !== null) throw new Unanswered(this.#failure);
  }

  /**
   * Cuts this process off as soon as another confirms that its lease has expired (H11). None does while the database is
   * away for all of them.
   */
  async confirmExpiry(peers: LeasePeers): Promise<void> {
    const beatenAt = this.#beatenAt;
    const ask = async (peer: RemoteOwner): Promise<void> => {
      const lease = await peers.askLease(peer, this.#init.process);
      if (lease !== 'expired' || this.#beatenAt !== beatenAt) return;
      this.#cutOff('no heartbeat reaches the database, and another process confirms that the lease has expired');
    };
    await Promise.all(this.#peers.map(ask));
  }

  setAddress(address: string | null): void {
    if (address === this.#address) return;
    this.#address = address;
    this.#beat();
  }

  isAlive(process: string): boolean {
    return process === this.#init.process || this.#alive.has(process);
  }

  /** Records that the database has just reported a process as alive. It may be newer than the last heartbeat. */
  sawAlive(process: string): void {
    this.#alive.set(process, this.#started);
  }

  #tick(): void {
    if (this.#pace === 'beating' && this.#problem === null) {
      const silentMs = this.#init.clock.now() - this.#beatenAt;
      if (silentMs >= cutOffMs) this.#cutOff(`no heartbeat has reached the database for ${cutOffMs / 1000} s`);
      else if (++this.#missed * beatMs >= gapMs) this.#listener.onLate();
    }
    this.#beat();
  }

  #cutOff(problem: string): void {
    if (this.#problem !== null || this.#stopTimer === null) return;
    this.#problem = problem;
    const cause = this.#failure === null ? '' : `: ${this.#failure}`;
    this.#init.logProblem('database', `${problem}, so this process has given up its namespaces${cause}`);
    this.#listener.onCutOff(problem);
  }

  #beat(): void {
    if (this.#beating !== null || this.#leaving !== null || this.#stopTimer === null || this.isPaused) return;
    const { tables, process, logProblem } = this.#init;
    const address = this.#address;
    const onResult = this.#listener.beforeBeat();
    this.#started++;
    this.#beating = tables.beat(process, address).then(
      (beat) => {
        this.#beating = null;
        if (this.#stopTimer === null) return;
        this.#record(beat);
        this.#storedAddress = address;
        logProblem('database', null);
        onResult(beat);
        if (address !== this.#address) this.#beat();
        this.#listener.afterBeat();
      },
      (error: unknown) => {
        this.#beating = null;
        if (this.isPaused) return;
        this.#pace = 'beating';
        this.#failure ??= messageOf(error);
        if (this.#stopTimer === null) return;
        if (this.#problem === null) logProblem('database', `writes wait: ${this.#failure}`);
        this.#listener.afterBeat();
      },
    );
  }

  #record({ alive }: Beat): void {
    this.#beatenAt = this.#init.clock.now();
    this.#failure = this.#problem = null;
    this.#missed = 0;
    if (!this.isPaused) this.#pace = 'beating';
    this.#peers = alive.filter(({ process }) => process !== this.#init.process);
    for (const { process } of this.#peers) this.sawAlive(process);
    for (const [process, started] of this.#alive) if (started < this.#started) this.#alive.delete(process);
  }
}
