/**
 * Applies the scheduled commands of an open namespace, and stores when the namespace must be opened again (H15, H16).
 * The server's member has no machine, so a backend's replica runs beside it while the namespace is in use.
 */
import { RaftError } from '../../../errors.ts';
import type { AnyGroup, AnyMachine } from '../../../host/feature.ts';
import { isIncomplete } from '../../hosting/catalog/group-index.ts';
import type { ServerDeps } from '../../hosting/groups/server-deps.ts';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import { DueReplica } from './due-replica.ts';
import { latestWakeAt, type WakeRecord, type WakeTime } from './wake-time.ts';

/** The application's machines, and the backend that runs them. */
export interface DueMachines {
  /** See `ServerOptions.machines`. */
  readonly machineOf: (name: string) => AnyMachine | null | undefined;
  /** Opens the namespace's group until `signal` is aborted, without keeping the namespace in use. */
  open(name: string, machine: AnyMachine, signal: AbortSignal): Promise<AnyGroup>;
}

export interface DueWatchInit {
  readonly name: string;
  readonly deps: ServerDeps;
  readonly machines: DueMachines;
  readonly record: WakeRecord;
  readonly stored: WakeTime | null;
  /** Called when the wake time has come. It must call `watch`. */
  readonly woken: () => void;
}

type WatchState =
  | /** The record has the wake time. */ { readonly kind: 'resting' }
  | /** A restore or deletion has locked the group, or has just stopped the replica. */ { readonly kind: 'waiting' }
  | { readonly kind: 'opening'; readonly run: AbortController; readonly done: Promise<void> }
  | { readonly kind: 'watching'; readonly run: AbortController; readonly replica: DueReplica }
  /** The replica is closed. The time is stored only when the group is unloaded, and nothing else has committed. */
  | { readonly kind: 'unloading'; readonly at: number | null; readonly isCurrent: () => boolean }
  | { readonly kind: 'closed' };

/** A namespace is opened this long before its command is due. */
const leadMs = 3000;
/** A namespace stays open for a command that is due within this time. */
const imminentMs = 2 * leadMs;
const firstRetryMs = 1000;
const longestRetryMs = 3_600_000;

const backlogAdvice =
  'the group is catching up on a backlog. If that does not end, `due` keeps returning times in the past';

/**
 * The usual cycle of `WatchState` is `resting`, `opening`, `watching`, `unloading` and `resting` again. A restore or
 * deletion leads to `waiting`, from which each tick tries to open the replica. A failure leads to `resting`, with the
 * time of the retry as the wake time. `closed` is final.
 *
 * Invariants:
 *
 * - There is at most one replica, and only in `opening` and `watching`. Leaving those states closes it.
 * - Before the replica opens, the wake time is set to `unknown`, so the namespace is woken at once after a crash.
 * - The time that the replica has read is stored only after the server's member has stopped, and only if nothing has
 *   committed since.
 * - A write of the wake time that fails is repeated at the next tick.
 */
export class DueWatch {
  readonly #init: DueWatchInit;
  #state: WatchState = { kind: 'resting' };
  #time: WakeTime | null;
  /** Whether `#time` must be written again: its write has failed, or a previous owner has left it unknown. */
  #isUnsaved: boolean;
  #saved: Promise<void> = Promise.resolve();

  constructor(init: DueWatchInit) {
    this.#init = init;
    this.#time = init.stored;
    this.#isUnsaved = init.stored?.at === 'unknown';
    init.deps.groups.beforeChange = () => this.watch();
  }

  /** Resolves when no replica is being opened. */
  get opened(): Promise<void> {
    return this.#state.kind === 'opening' ? this.#state.done : Promise.resolve();
  }

  /** Whether the namespace must stay open, because a command is due soon or its time is not known yet. */
  get isBusy(): boolean {
    const state = this.#state;
    if (state.kind !== 'watching') return state.kind === 'waiting' || state.kind === 'opening';
    const reading = state.replica.read();
    return reading.kind === 'settled' ? (reading.waitMs ?? Infinity) < imminentMs : reading.kind === 'working';
  }

  /** Opens the replica. Call it before anything can commit. */
  watch(): void {
    if ('run' in this.#state || this.#state.kind === 'closed') return;
    const { index, groups } = this.#init.deps;
    try {
      const hasGroup = index.hasBackendGroup || (index.size === 1 && !index.isBackendName);
      const machine = hasGroup ? this.#findMachine() : null;
      if (machine !== null) this.#store({ at: 'unknown', stalledAt: this.#time?.stalledAt });
      if (groups.isAnyLocked) this.#enter({ kind: 'waiting' });
      else if (machine === null) {
        this.#log(null);
        this.#restUntil(null);
      } else {
        const run = new AbortController();
        this.#enter({ kind: 'opening', run, done: this.#open(machine, run) });
      }
    } catch (error) {
      this.#enter({ kind: 'resting' });
      if (this.#time === null) this.#log(messageOf(error));
      else this.#retryLater(messageOf(error));
    }
  }

  #findMachine(): AnyMachine | null {
    const { machines, name } = this.#init;
    const machine = machines.machineOf(name);
    if (machine?.hasDue !== undefined) return machine;
    // A process with older code must not cancel the deadline.
    if (this.#time !== null) throw new Error('`machines` returns no machine with `due` for this namespace');
    return null;
  }

  async #open(machine: AnyMachine, run: AbortController): Promise<void> {
    const { machines, name, deps } = this.#init;
    const isCurrent = (): boolean => !run.signal.aborted;
    const failed = (error: unknown): void => {
      if (!isCurrent()) return;
      const isReplaced = error instanceof RaftError && ['RECOVERED', 'NO_SUCH_GROUP'].includes(error.code);
      if (isReplaced) this.#enter({ kind: 'waiting' });
      else this.#retryLater(messageOf(error));
    };
    try {
      const entries = await deps.index.all();
      // A restored group commits nothing until a visit recovers it.
      const awaitsVisit = entries.every(([id, entry]) => isIncomplete(entry) && !deps.groups.isInUse(id));
      if (awaitsVisit && isCurrent()) {
        this.#log('the restored group awaits a visitor, a write or `recover`');
        this.#restUntil(null);
      }
      if (!isCurrent()) return;
      const group = await machines.open(name, machine, run.signal);
      if (!isCurrent()) return;
      this.#state = { kind: 'watching', run, replica: new DueReplica(group, deps) };
      group.on('stopped', failed);
    } catch (error) {
      failed(error);
    }
  }

  /** Call it about once per second. */
  tick(): void {
    const { clock, groups } = this.#init.deps;
    const state = this.#state;
    const isLoaded = groups.groups.length > 0;
    if (this.#isUnsaved) this.#store(this.#time);
    if (state.kind === 'waiting') this.watch();
    else if (state.kind === 'watching') {
      state.replica.tick();
      this.#report(state.replica);
    } else if (state.kind === 'unloading') {
      if (!state.isCurrent()) this.watch();
      else if ((state.at ?? Infinity) <= clock.wallTime()) this.#init.woken();
      else if (!isLoaded) this.#restUntil(state.at);
    } else if (state.kind === 'resting') {
      const at = this.#time?.at ?? Infinity;
      if (at === 'unknown' || at <= clock.wallTime()) this.#init.woken();
      else if (this.#time === null && isLoaded) this.watch();
    }
  }

  #report(replica: DueReplica): void {
    const reading = replica.read();
    if (reading.kind !== 'working') this.#log(reading.problem);
    else if (replica.hasLongBacklog) this.#log(backlogAdvice);
    if (reading.kind === 'settled') this.#store({ at: 'unknown' });
  }

  /** Closes the replica, which would keep the group loaded. Call it when the namespace is unused and not `isBusy`. */
  rest(): void {
    if (this.#state.kind !== 'watching') return;
    const { clock, groups } = this.#init.deps;
    const reading = this.#state.replica.read();
    if (reading.kind === 'working') return;
    if (reading.kind === 'stalled') this.#retryLater(reading.problem);
    else {
      const { waitMs, isCurrent, problem } = reading;
      const at = waitMs === null ? null : Math.min(Math.floor(clock.wallTime() + waitMs - leadMs), latestWakeAt);
      this.#log(problem);
      this.#enter({ kind: 'unloading', at, isCurrent });
    }
    groups.unloadUnvisited();
  }

  /** Pauses for as long as the attempts have been failing, which doubles the pauses. */
  #retryLater(problem: string): void {
    const now = Math.floor(this.#init.deps.clock.wallTime());
    const stalledAt = this.#time?.stalledAt ?? now;
    const pauseMs = Math.max(firstRetryMs, Math.min(now - stalledAt, longestRetryMs));
    this.#log(problem);
    this.#enter({ kind: 'resting' });
    this.#store({ at: now + pauseMs, stalledAt });
  }

  #restUntil(at: number | null): void {
    this.#enter({ kind: 'resting' });
    this.#store(at === null ? null : { at });
  }

  #enter(next: WatchState): void {
    const state = this.#state;
    this.#state = next;
    if ('run' in state) state.run.abort();
  }

  #log(problem: string | null): void {
    this.#init.deps.settings.logProblem('due', problem && `scheduled commands wait: ${problem}`);
  }

  #store(time: WakeTime | null): void {
    if (!this.#isUnsaved && time?.at === this.#time?.at && time?.stalledAt === this.#time?.stalledAt) return;
    this.#time = time;
    this.#isUnsaved = false;
    this.#saved = this.#init.record.write(time).catch(() => void (this.#isUnsaved = true));
  }

  /**
   * Closes the replica at once, and stores the wake time if it is known. Otherwise the namespace is woken at once.
   * @param unloaded resolves when the server's member has stopped
   */
  async close(unloaded: Promise<unknown>): Promise<void> {
    const { clock } = this.#init.deps;
    const state = this.#state;
    this.#enter({ kind: 'closed' });
    await unloaded;
    if (state.kind === 'unloading' && state.isCurrent()) this.#store(state.at === null ? null : { at: state.at });
    else if (this.#time?.at === 'unknown') this.#store({ ...this.#time, at: Math.floor(clock.wallTime()) });
    await this.#saved;
  }
}
