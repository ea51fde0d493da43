/**
 * The one alarm of an object, and the notes that record what it is for (Z7). While `onOpen` runs, the alarm repeats, so
 * that the work resumes after a crash. For work that has stalled, it backs off to hours.
 * It also fires at the wake time of a scheduled command (H15), whichever comes first.
 */
import type { Clock } from '../../clock.ts';
import { noteKey } from '../../storage/key-value/leveldb-records.ts';
import type { WakeRecord, WakeTime } from '../namespaces/due/wake-time.ts';
import type { WorkAlarm } from '../namespaces/namespace-store.ts';
import type { ObjectStorage } from './workers-runtime.ts';

/**
 * The note of a namespace whose `onOpen` may have unfinished work. An alarm has no request that could provide the
 * namespace.
 */
export interface ActiveNamespace {
  readonly name: string;
  /** The server's URL without a namespace, if a request has provided it. */
  readonly url: string | null;
  /** When the work was first postponed, in Unix milliseconds. */
  readonly stalledAt?: number;
  /** How many attempts in a row the alarm has started that have not ended, for example because the object crashed. */
  readonly attempts?: number;
  /** When the next attempt is due, in Unix milliseconds. */
  readonly alarmAt?: number;
}

/** The note of a namespace that has a wake time. */
export interface ScheduledNamespace extends Required<Omit<ActiveNamespace, 'stalledAt'>> {
  readonly time: WakeTime;
}

export interface AlarmStorage extends Pick<ObjectStorage, 'setAlarm' | 'deleteAlarm' | 'sync'> {
  readonly kv: Omit<ObjectStorage['kv'], 'list'>;
}

export interface ObjectAlarmInit {
  readonly storage: AlarmStorage;
  readonly clock: Pick<Clock, 'wallTime' | 'random'>;
  readonly name: string;
  readonly url: () => string | null;
  /** The interval of the alarm while `onOpen` runs. The first pause is twice as long. */
  readonly alarmMs: number;
}

const activeKey = noteKey('active');
const scheduledKey = noteKey('scheduled');
const longestPauseMs = 6 * 3_600_000;
/** A pause is shortened by up to this share, so that objects that have failed together do not retry together. */
const jitter = 1 / 4;
const maxAttempts = 3;

function readNote(storage: AlarmStorage, key: string): unknown {
  const note = storage.kv.get(key);
  return note === undefined ? null : JSON.parse(new TextDecoder().decode(note));
}

/** Returns the namespace if its `onOpen` may have unfinished work. Opens no database. */
export const activeNamespaceIn = (storage: AlarmStorage): ActiveNamespace | null =>
  readNote(storage, activeKey) as ActiveNamespace | null;

export const scheduledNamespaceIn = (storage: AlarmStorage): ScheduledNamespace | null =>
  readNote(storage, scheduledKey) as ScheduledNamespace | null;

/**
 * The two notes outlive the instance, and its fields do not. The work of `onOpen` is in one of these states:
 *
 * - `stopped` without the `active` note: there is no work.
 * - `stopped` with the note: the work was postponed or interrupted, and the alarm resumes it.
 * - `starting`: the alarm has counted an attempt, and opens the namespace. After `maxAttempts`, it postpones the work
 *   instead.
 * - `running`: the alarm only sets itself again.
 *
 * Invariants:
 *
 * - Each write of a note sets the alarm to the earlier of the notes' times, or deletes it if there is no note.
 * - An attempt is counted durably before it starts, so one that crashes the object counts too.
 */
export class ObjectAlarm implements WorkAlarm {
  readonly #init: ObjectAlarmInit;
  /** Whether this instance of the object runs `onOpen`. `starting` while the alarm opens the namespace. */
  #state: 'stopped' | 'starting' | 'running' = 'stopped';
  /** Whether this instance applies the scheduled commands. The alarm then only guards against a crash. */
  #isWatching = false;
  waitedMs = 0;
  readonly wakeRecord: WakeRecord = {
    read: () => Promise.resolve(scheduledNamespaceIn(this.#init.storage)?.time ?? null),
    write: (time) => this.#schedule(time),
  };

  constructor(init: ObjectAlarmInit) {
    this.#init = init;
  }

  /** See `Claim.markActive`. */
  async markActive(isActive: boolean): Promise<void> {
    const { alarmMs } = this.#init;
    const before = this.#state;
    this.#state = isActive ? 'running' : 'stopped';
    if (!isActive) {
      await this.#write(activeKey, null);
    } else if (before !== 'starting') {
      this.waitedMs = 0;
      await this.#store({ attempts: 0 }, alarmMs);
    }
  }

  /** Pauses for as long as the work has been stalled. That doubles the pauses, and a visit does not lengthen them. */
  async postpone(): Promise<void> {
    const { storage, clock, alarmMs } = this.#init;
    const now = clock.wallTime();
    const stalledAt = activeNamespaceIn(storage)?.stalledAt ?? now;
    const pauseMs = Math.min(2 * alarmMs + Math.max(0, now - stalledAt), longestPauseMs);
    this.#state = 'stopped';
    await this.#store({ stalledAt, attempts: 0 }, pauseMs * (1 - jitter * clock.random()));
  }

  /**
   * Handles the alarm. The next one is durable before the attempt starts, because the runtime retries only six times.
   * @param start opens the namespace and starts `onOpen`
   */
  async fired(start: () => Promise<void>): Promise<void> {
    const { storage, clock } = this.#init;
    const active = activeNamespaceIn(storage);
    const scheduled = scheduledNamespaceIn(storage);
    const now = clock.wallTime();
    if (active !== null && (scheduled === null || (active.alarmAt ?? now) <= now)) await this.#resume(active, start);
    if (scheduled !== null) await this.#wake(start);
  }

  async #wake(start: () => Promise<void>): Promise<void> {
    const { storage, clock } = this.#init;
    const note = scheduledNamespaceIn(storage);
    if (note === null || note.alarmAt > clock.wallTime()) return this.#arm();
    const isWatching = this.#isWatching;
    const attempts = isWatching ? 0 : note.attempts + 1;
    await this.#write(scheduledKey, { ...note, attempts, alarmAt: this.#guardAt(attempts) });
    if (!isWatching) await start();
  }

  /** Returns when to check for a crash. An object that keeps crashing is checked less and less often. */
  #guardAt(attempts: number): number {
    const { clock, alarmMs } = this.#init;
    return Math.round(clock.wallTime() + Math.min(alarmMs * 2 ** Math.max(0, attempts - maxAttempts), longestPauseMs));
  }

  #schedule(time: WakeTime | null): Promise<void> {
    const { storage, name, url } = this.#init;
    this.#isWatching = time?.at === 'unknown';
    if (time === null) return this.#write(scheduledKey, null);
    const attempts = this.#isWatching ? (scheduledNamespaceIn(storage)?.attempts ?? 0) : 0;
    const alarmAt = time.at === 'unknown' ? this.#guardAt(attempts) : time.at;
    return this.#write(scheduledKey, { name, url: url(), time, attempts, alarmAt });
  }

  async #resume(note: ActiveNamespace, start: () => Promise<void>): Promise<void> {
    const { clock, alarmMs } = this.#init;
    if (this.#state === 'running') return this.#arm();
    const now = clock.wallTime();
    const { stalledAt = now, attempts = 0 } = note;
    if (attempts >= maxAttempts) return this.postpone();
    this.#state = 'starting';
    // The last pause was about half of the time since the work has stalled.
    this.waitedMs = (now - stalledAt) / 2;
    await this.#store({ attempts: attempts + 1 }, alarmMs)
      .then(start)
      .finally(() => {
        if (this.#state === 'starting') this.#state = 'stopped';
      });
  }

  #store(change: Partial<ActiveNamespace>, delayMs: number): Promise<void> {
    const { storage, clock, name, url } = this.#init;
    const alarmAt = Math.round(clock.wallTime() + delayMs);
    return this.#write(activeKey, { ...activeNamespaceIn(storage), ...change, name, url: url(), alarmAt });
  }

  async #write(key: string, note: ActiveNamespace | ScheduledNamespace | null): Promise<void> {
    const { storage } = this.#init;
    if (note === null) storage.kv.delete(key);
    else storage.kv.put(key, new TextEncoder().encode(JSON.stringify(note)));
    await Promise.all([this.#arm(), storage.sync()]);
  }

  #arm(): Promise<void> {
    const { storage } = this.#init;
    const active = activeNamespaceIn(storage);
    const storedAt = this.#state === 'running' ? undefined : active?.alarmAt;
    const activeAt = active === null ? Infinity : (storedAt ?? this.#guardAt(0));
    const at = Math.min(activeAt, scheduledNamespaceIn(storage)?.alarmAt ?? Infinity);
    return at === Infinity ? storage.deleteAlarm() : storage.setAlarm(at);
  }
}
