/**
 * Pauses the heartbeat while the whole server is idle, so that its database can scale to zero (H10). Part of
 * `LeasedStore`.
 *
 * An unused process adds itself to the idle list, and then pauses if all processes with a lease are listed. Before it
 * claims again, it leaves the list and renews its lease, and then wakes those that are listed. Each side writes before
 * it reads, so at least one sees the other, and no process stays paused beside an owner.
 */
import type { Clock } from '../../../clock.ts';
import type { ClusterMember } from '../../namespaces/namespace-store.ts';
import { type FencedTables, leaseMs } from './fenced-tables.ts';
import type { LeaseHeartbeat } from './heartbeat.ts';
import { PeerWaker } from './peer-waker.ts';

export interface IdlePauseInit extends ClusterMember {
  readonly tables: FencedTables;
  readonly clock: Clock;
  readonly process: string;
  readonly heartbeat: LeaseHeartbeat;
  readonly randomId: () => string;
  readonly hasClaims: () => boolean;
}

type PauseState =
  | /** In use, but other processes may be paused. */ { readonly kind: 'unannounced' }
  | { readonly kind: 'announcing'; readonly done: Promise<void> }
  | { readonly kind: 'active' }
  | { readonly kind: 'idle'; readonly entry: string }
  | { readonly kind: 'paused'; readonly groups: number }
  | { readonly kind: 'stopped' };

const checkMs = 1000;
/** A process is idle after it has had no claim and no request for this long. */
const idleAfterMs = 5000;
/** How long a claim waits for the processes that are being woken. Any of them may have ended. */
const wakeMs = 500;

const ignore = (): void => undefined;

/**
 * The states of the process are:
 *
 * - `unannounced`: it is in use, but other processes may be paused.
 * - `announcing`: it is leaving the idle list and waking the others. A failure returns it to `unannounced`.
 * - `active`: it may claim. It becomes `idle` after `idleAfterMs` without a claim or a use.
 * - `idle`: it adds itself to the idle list, and its heartbeat continues.
 * - `paused`: all processes with a lease were listed, and no work was outstanding, so its heartbeat is paused.
 * - `stopped`: this is final.
 *
 * Any use returns an `idle` or `paused` process to `unannounced`, so it always announces itself before it claims again.
 */
export class IdlePause {
  readonly #init: IdlePauseInit;
  readonly #waker: PeerWaker;
  readonly #stopTimer: () => void;
  /** The ids of the entries that this process may have in the idle list. */
  readonly #entries = new Set<string>();
  #adding: Promise<void> = Promise.resolve();
  #state: PauseState = { kind: 'unannounced' };
  #usedAt: number;
  #isChecking = false;

  constructor(init: IdlePauseInit) {
    const { clock, tables, peers } = init;
    this.#init = init;
    this.#waker = new PeerWaker(tables, clock, peers, init.process);
    this.#usedAt = clock.now();
    this.#stopTimer = clock.every(checkMs, () => this.#tick());
  }

  /** The number of groups when the heartbeat was paused; null unless it is paused. */
  get groups(): number | null {
    return this.#state.kind === 'paused' ? this.#state.groups : null;
  }

  /** Records a use of this process, and resumes its heartbeat. */
  use(): void {
    const { kind } = this.#state;
    this.#usedAt = this.#init.clock.now();
    if (kind === 'idle' || kind === 'paused') this.#state = { kind: 'unannounced' };
    if (kind === 'paused') this.#init.heartbeat.resume();
  }

  /**
   * Records a use, and resolves when this process may claim.
   * @throws Unanswered
   */
  async wake(): Promise<void> {
    this.use();
    await this.#announceOnce();
  }

  async #announceOnce(): Promise<void> {
    if (this.#state.kind === 'unannounced') this.#state = { kind: 'announcing', done: this.#announce() };
    const state = this.#state;
    if (state.kind !== 'announcing') return;
    try {
      await state.done;
      if (this.#state === state) this.#state = { kind: 'active' };
    } finally {
      if (this.#state === state) this.#state = { kind: 'unannounced' };
    }
  }

  async #announce(): Promise<void> {
    const { tables, heartbeat, process } = this.#init;
    await Promise.all([this.#leaveList(), heartbeat.renew()]);
    const listed = await tables.idleList();
    const others = listed.filter((entry) => entry.process !== process);
    if (others.length === 0) return;
    // A process without an address needs the others as its delegates (H7).
    await this.#waker.wake(others, heartbeat.address === null ? leaseMs : wakeMs);
    await heartbeat.renew();
  }

  async #leaveList(): Promise<void> {
    await this.#adding;
    if (this.#entries.size > 0) await this.#init.tables.removeIdle([...this.#entries]);
    this.#entries.clear();
  }

  #tick(): void {
    if (this.#init.hasClaims()) this.use();
    if (this.#isChecking || this.#init.heartbeat.problem !== null) return;
    this.#isChecking = true;
    // The next tick repeats a check that has failed.
    void this.#check()
      .catch(ignore)
      .finally(() => (this.#isChecking = false));
  }

  async #check(): Promise<void> {
    const state = this.#state;
    const isUnused = this.#init.clock.now() - this.#usedAt >= idleAfterMs;
    if (state.kind === 'unannounced') await this.#announceOnce();
    else if (state.kind === 'idle') await this.#pauseIfAllIdle(state);
    else if (state.kind === 'active') await (isUnused ? this.#enterList() : this.#keepOthersAwake(state));
  }

  /** Wakes the processes that could not be reached, or that have paused while this one had no lease. */
  async #keepOthersAwake(state: PauseState): Promise<void> {
    const { tables, heartbeat, process } = this.#init;
    const listed = await tables.idleList();
    if (this.#state !== state) return;
    // A delayed statement or a restore of the database can bring an entry back.
    for (const entry of listed) if (entry.process === process) this.#entries.add(entry.id);
    if (this.#entries.size > 0) this.#state = { kind: 'unannounced' };
    this.#waker.retry(listed.filter((entry) => !heartbeat.isAlive(entry.process)));
  }

  #enterList(): Promise<void> {
    const { tables, heartbeat, process, randomId } = this.#init;
    const id = randomId();
    this.#entries.add(id);
    this.#state = { kind: 'idle', entry: id };
    this.#adding = tables.addIdle({ id, process, address: heartbeat.address }).catch(ignore);
    return this.#adding;
  }

  async #pauseIfAllIdle(state: Extract<PauseState, { kind: 'idle' }>): Promise<void> {
    const { tables, heartbeat, work } = this.#init;
    await heartbeat.renew();
    const { peers } = heartbeat;
    const listed = await tables.idleList();
    if (this.#state !== state) return;
    if (!listed.some(({ id }) => id === state.entry)) {
      await this.#enterList();
      return;
    }
    // A released process wakes nobody, and is never listed.
    if (!peers.every((peer) => listed.some(({ process }) => process === peer.process))) return;
    for (const source of work) if (await source.hasWork()) return;
    const groups = await tables.countGroups();
    if (this.#state === state && heartbeat.pause()) this.#state = { kind: 'paused', groups };
  }

  /** Stops, and makes one attempt to leave the idle list. */
  stop(): Promise<void> {
    this.#state = { kind: 'stopped' };
    this.#stopTimer();
    return this.#leaveList().catch(ignore);
  }
}
