/**
 * The `NamespaceStore` of processes that share a database. A process owns a namespace until it releases it or its lease
 * expires. The clock, the tokens and the database are injected, so the same code runs on PostgreSQL and in a
 * simulation.
 */
import type { Clock } from '../../../clock.ts';
import { RaftError } from '../../../errors.ts';
import type { ServerKey } from '../../../features/server-client/server-public-key.ts';
import type { ProblemLog } from '../../hosting/catalog/server-settings.ts';
import { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import type {
  CatalogEntry,
  Claim,
  ClaimOptions,
  Cluster,
  ClusterMember,
  LeasePeers,
  NamespaceStore,
  RemoteOwner,
} from '../../namespaces/namespace-store.ts';
import { problemLog, type ServerLog } from '../../namespaces/problem-log.ts';
import { FencedLevel, type FenceListener, type Loss } from './fenced-level.ts';
import { type Beat, cutOffMs, type FencedTables, leaseMs, Unanswered, unreachableLeaseMs } from './fenced-tables.ts';
import { LeaseHeartbeat } from './heartbeat.ts';
import { IdlePause } from './idle-pause.ts';
import { Retries } from './retries.ts';

export interface LeasedStoreInit {
  /** Closed with the store, or if the store cannot be opened. */
  readonly tables: FencedTables;
  readonly clock: Clock;
  /** Returns a random UUID, for the id of the process and for each token. */
  readonly randomId: () => string;
  /** See `Cluster.configuredAddress`. */
  readonly address: string | null;
  readonly log: ServerLog;
}

/** How long `close` waits for the database. Otherwise the namespaces become free when the lease expires. */
const leaveMs = 1000;
/** How long `open` retries the first heartbeat, whose own time limit is short. */
const firstBeatMs = 5000;

/**
 * A claim has a random token, and is in one of three states:
 *
 * - Unsettled: the statement that makes or releases it is in flight, so the database may or may not have it.
 * - Held: it has a `FencedLevel` in `#held`.
 * - Ended: it was released or lost. If the database still has it, `#audit` frees it after a later heartbeat.
 *
 * Invariants:
 *
 * - Each attempt to claim has a new token, so a claim that has ended is never held again.
 * - `#audit` frees only tokens that are neither held nor unsettled.
 * - A cut-off and `close` end all held claims. No claim becomes held during a cut-off, or after `close`.
 */
export class LeasedStore implements NamespaceStore {
  readonly hasPermanentRoot = false;
  readonly cluster: Cluster;
  syncs = 0;
  readonly #init: LeasedStoreInit;
  readonly #process: string;
  readonly #logProblem: ProblemLog;
  readonly #heartbeat: LeaseHeartbeat;
  readonly #retries: Retries;
  readonly #held = new Set<FencedLevel>();
  /** The tokens of the claims that are being made or released. */
  readonly #unsettled = new Set<string>();
  /**
   * The write counts of the namespaces that were lost in a cut-off, after which the database may have been restored.
   */
  readonly #lastCounts = new Map<string, number>();
  readonly #listeners = new Set<() => void>();
  /** Both are null before `Cluster.join`. */
  #pause: IdlePause | null = null;
  #peers: LeasePeers | null = null;
  #isAuditing = false;
  #closing: Promise<void> | null = null;

  readonly #fenceListener: FenceListener = {
    onWritten: () => {
      this.syncs++;
      this.#logProblem('database writes', null);
    },
    onWriteDelayed: (problem) => this.#logProblem('database writes', `retrying: ${problem}`),
    onLost: (level, loss) => this.#onLost(level, loss),
  };

  private constructor(init: LeasedStoreInit) {
    const { tables, clock, address } = init;
    const process = init.randomId();
    const logProblem = problemLog(init.log, '');
    const heartbeat = new LeaseHeartbeat(
      { tables, clock, process, logProblem },
      {
        beforeBeat: () => this.#beforeBeat(),
        onLate: () => {
          if (this.#peers !== null && this.#held.size > 0) void this.#heartbeat.confirmExpiry(this.#peers);
        },
        onCutOff: (problem) => this.#onCutOff(problem),
        afterBeat: () => this.#notify(),
      },
    );
    this.#init = init;
    this.#process = process;
    this.#logProblem = logProblem;
    this.#heartbeat = heartbeat;
    this.#retries = new Retries(clock);
    this.cluster = {
      process,
      configuredAddress: address,
      join: (member) => this.#join(member),
      wake: () => this.#wake(),
      hasLease: async (other) => {
        this.#pause?.use();
        await heartbeat.renew();
        return heartbeat.isAlive(other);
      },
      setAddress: (given) => {
        // The idle list has the previous address.
        if (given !== heartbeat.address) this.#pause?.use();
        heartbeat.setAddress(given);
      },
      localHost: () => tables.localHost,
      ownerOf: async (name) => {
        await this.#wake();
        const owner = await this.#ask(() => tables.ownerOf(name, process));
        if (owner !== null) heartbeat.sawAlive(owner.process);
        return owner;
      },
      isAlive: (other) => heartbeat.isAlive(other),
      peers: () => heartbeat.peers,
      onHeartbeat: (listener) => {
        this.#listeners.add(listener);
        return () => void this.#listeners.delete(listener);
      },
      get isPaused() {
        return heartbeat.isPaused;
      },
      get problem() {
        return heartbeat.problem;
      },
    };
  }

  /** Opens the store, and resolves after its first heartbeat. */
  static async open(init: LeasedStoreInit): Promise<LeasedStore> {
    const store = new LeasedStore(init);
    try {
      await store.#retries.run(() => store.#heartbeat.start(), { timeoutMs: firstBeatMs });
    } catch (error) {
      await init.tables.close();
      throw error;
    }
    return store;
  }

  #join(member: ClusterMember): void {
    this.#peers = member.peers;
    this.#pause = new IdlePause({
      ...this.#init,
      ...member,
      process: this.#process,
      heartbeat: this.#heartbeat,
      hasClaims: () => this.#held.size > 0 || this.#unsettled.size > 0,
    });
  }

  async #wake(): Promise<void> {
    const pause = this.#pause;
    if (pause !== null) await this.#ask(() => pause.wake());
  }

  #checkUsable(): void {
    const { problem } = this.#heartbeat;
    if (this.#closing !== null) throw new RaftError('CLOSED', 'the store is closed');
    if (problem !== null) throw new RaftError('STORAGE_FAILED', problem);
  }

  /** Runs a step that concerns no claim, and waits through a short outage of the database. */
  async #ask<Result>(step: () => Promise<Result>): Promise<Result> {
    this.#checkUsable();
    return this.#retries.run(step, { timeoutMs: cutOffMs });
  }

  async serverKey(create: () => Promise<ServerKey>): Promise<ServerKey> {
    const { tables } = this.#init;
    const first = (await this.#ask(() => tables.serverKey(null))) ?? (await create());
    // Also write a key that is stored, because only a write waits until a synchronous standby has it.
    return (await this.#ask(() => tables.serverKey(first))) ?? first;
  }

  async claim(name: string, { isOwnerUnreachable }: ClaimOptions): Promise<Claim | RemoteOwner> {
    const { tables, clock, randomId } = this.#init;
    let token = '';
    let level: FencedLevel;
    await this.#wake();
    try {
      const claimed = await this.#ask(() => {
        this.#pause?.use();
        if (!this.#heartbeat.isAddressStored) throw new Unanswered('the address of this process is not stored yet');
        // Each attempt has its own token. A delayed attempt could otherwise revive a token that had been replaced.
        this.#unsettled.delete(token);
        this.#unsettled.add((token = randomId()));
        return tables.claim({ name, token }, this.#process, isOwnerUnreachable ? unreachableLeaseMs : leaseMs);
      });
      if ('process' in claimed) {
        this.#heartbeat.sawAlive(claimed.process);
        return claimed;
      }
      this.#checkUsable();
      level = new FencedLevel(tables, clock, { name, token }, claimed, this.#fenceListener);
      this.#held.add(level);
    } finally {
      this.#unsettled.delete(token);
    }
    const expected = this.#lastCounts.get(name) ?? 0;
    this.#lastCounts.delete(name);
    if (level.writes < expected) this.#logRollback(name, expected, level.writes);
    return this.#open(level);
  }

  async #open(level: FencedLevel): Promise<Claim> {
    try {
      await level.load();
      const database = await LevelDatabase.openWith(
        () => Promise.resolve(level),
        `of the namespace "${level.fence.name}"`,
      );
      return {
        database,
        lost: level.lost,
        markActive: (isActive) => level.markActive(isActive),
        release: (how) => database.close().finally(() => this.#release(level, how)),
      };
    } catch (error) {
      await this.#release(level, 'keep');
      throw error;
    }
  }

  /** Makes one attempt. If that fails, or if the claim is lost, `#audit` frees the namespace. */
  async #release(level: FencedLevel, how: 'keep' | 'discard'): Promise<void> {
    if (!this.#held.delete(level)) return;
    const { fence } = level;
    this.#unsettled.add(fence.token);
    await this.#init.tables.release(fence, how).catch(() => undefined);
    this.#unsettled.delete(fence.token);
  }

  #onLost(level: FencedLevel, loss: Loss): void {
    const { name } = level.fence;
    if (!this.#held.delete(level)) return;
    if (loss.kind === 'rolled-back') this.#logRollback(name, level.writes, loss.found);
    else if (loss.kind === 'failed') problemLog(this.#init.log, name)('data', `a write failed: ${loss.problem}`);
    else if (loss.kind === 'cut-off' && level.hasHadGroups) this.#lastCounts.set(name, level.writes);
  }

  #logRollback(name: string, expected: number, found: number): void {
    problemLog(this.#init.log, name)(
      'data',
      `the database has lost ${expected - Math.max(found, 0)} writes that it had acknowledged, probably by a restore ` +
        'or the promotion of an asynchronous standby. The namespace was closed. Recover each of its groups from a page ' +
        'that has the latest state',
    );
  }

  #onCutOff(problem: string): void {
    this.#retries.abort(new RaftError('STORAGE_FAILED', problem));
    for (const level of [...this.#held]) level.lose({ kind: 'cut-off' });
    this.#notify();
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /** Compares each heartbeat with the claims, so that a namespace without reads or writes also notices its loss. */
  #beforeBeat(): (beat: Beat) => void {
    const namespaces = this.#held.size;
    const writes = [...this.#held].reduce((sum, level) => sum + level.writes, 0);
    return (beat) => {
      if ((beat.namespaces !== namespaces || beat.writes < writes) && !this.#isAuditing) {
        this.#isAuditing = true;
        // The next heartbeat repeats an audit that has failed.
        void this.#audit()
          .catch(() => undefined)
          .finally(() => (this.#isAuditing = false));
      }
    };
  }

  /** Checks the claims that the database does not confirm, and frees the namespaces that this process does not hold. */
  async #audit(): Promise<void> {
    const { tables } = this.#init;
    const expected = [...this.#held].map((level) => [level, level.writes] as const);
    const stored = await tables.claimsOf(this.#process);
    const counts = new Map(stored.map(({ token, writes }) => [token, writes]));
    const doubtful = expected.filter(([level, writes]) => (counts.get(level.fence.token) ?? -1) < writes);
    const known = new Set([...this.#unsettled, ...[...this.#held].map(({ fence }) => fence.token)]);
    await Promise.allSettled([
      ...doubtful.map(([level]) => level.check()),
      ...stored.filter(({ token }) => !known.has(token)).map((fence) => tables.release(fence, 'keep')),
    ]);
  }

  activeNames(): Promise<readonly string[]> {
    return this.#ask(() => this.#init.tables.activeNames(this.#process));
  }

  namesToWake(until: number): Promise<readonly string[]> {
    return this.#ask(() => this.#init.tables.namesToWake(until, this.#process));
  }

  nextWakeAt(): Promise<number | null> {
    return this.#ask(() => this.#init.tables.nextWakeAt());
  }

  listGroups(): Promise<readonly CatalogEntry[]> {
    return this.#ask(() => this.#init.tables.listGroups());
  }

  countGroups(owner?: string | null): Promise<number> {
    const known = this.#pause?.groups ?? null;
    // Monitoring must not wake the database.
    if (owner === undefined && known !== null) return Promise.resolve(known);
    return this.#ask(() => this.#init.tables.countGroups(owner));
  }

  /** Gives up all namespaces at once. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { tables, clock } = this.#init;
    const stopped = this.#heartbeat.stop();
    const unlisted = this.#pause?.stop();
    this.#retries.abort(new RaftError('CLOSED', 'the store is closed'));
    for (const level of [...this.#held]) level.lose({ kind: 'closed' });
    await new Promise<void>((resolve) => {
      const stopTimer = clock.after(leaveMs, resolve);
      const left = stopped.then(() => tables.leave(this.#process)).catch(() => undefined);
      void Promise.all([left, unlisted]).then(stopTimer).then(resolve);
    });
    await tables.close();
  }
}
