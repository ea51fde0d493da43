/**
 * Carries the time since a group's last command from one replica to the next, if no server keeps the time (C18).
 *
 * Each value is a lower bound of the real time since that command, measured on monotonic clocks while a page had the
 * group open. A replica continues the largest value that it is given. It never adds two, because tabs run side by side.
 */
import type { RaftError } from '../errors.ts';
import type { CarriedTime } from '../member/time/leader-time.ts';
import type { GroupRecord, IdleTime } from '../storage/database.ts';
import { relaxedWrite } from '../storage/storage.ts';
import type { GroupFeature, OpeningGroup } from './feature.ts';

/** The most that a crash can postpone a scheduled command. */
const scheduledMs = 3000;
/** The same for a deadline that only the reducer knows, which any command may have started. */
const unscheduledMs = 5000;
/** After this long without a command, the writes become rarer: a crash loses `idleShare` of the further pause. */
const longPauseMs = 3_600_000;
const idleShare = 1 / 8;
const maxIntervalMs = 3_600_000;

interface TimedReplica {
  readonly isSecondary: boolean;
  readonly member: {
    readonly components: { readonly timeEstimate: { readonly idleTime: IdleTime | null } };
    readonly lastCommandAt: number | null;
    readonly due: { readonly at: number | null };
  };
}

export class OpenTime implements GroupFeature {
  readonly #group: Pick<OpeningGroup, 'record' | 'platform'>;
  readonly #visible: () => TimedReplica;
  /** The next write, with the time of the last command when it was planned. Null unless the group has started. */
  #timer: { readonly lastTime: number | null; readonly delayMs: number; readonly cancel: () => void } | null = null;
  #isClosed = false;

  constructor(group: Pick<OpeningGroup, 'record' | 'platform'>, visible: () => TimedReplica) {
    this.#group = group;
    this.#visible = visible;
  }

  get #measured(): IdleTime | null {
    return this.#visible().member.components.timeEstimate.idleTime;
  }

  /** Returns what a new replica continues: from its store, from a page that has unloaded, and from its predecessor. */
  carriedTo(record: GroupRecord): readonly CarriedTime[] {
    const { clock, unloadTimes } = this.#group.platform;
    const known = [record.idleTime, unloadTimes?.get(record.group), this.#timer && this.#measured];
    return known.flatMap((time) => (time ? { ...time, at: clock.now() } : []));
  }

  start(): void {
    if (!this.#isClosed) this.#planWrite();
  }

  /** Ends a long interval after a command. A busy group resets no timer. */
  onGroupChanged(): void {
    const timer = this.#timer;
    if (timer === null || timer.delayMs <= scheduledMs) return;
    const { lastCommandAt, due } = this.#visible().member;
    if (due.at !== null || (timer.delayMs > unscheduledMs && lastCommandAt !== timer.lastTime)) this.#planWrite();
  }

  #planWrite(): void {
    const { lastCommandAt: lastTime, due } = this.#visible().member;
    const furtherMs = (this.#measured?.elapsedMs ?? 0) - longPauseMs;
    const shareMs = lastTime === null ? Infinity : Math.ceil(idleShare * furtherMs);
    const delayMs = due.at === null ? Math.min(Math.max(unscheduledMs, shareMs), maxIntervalMs) : scheduledMs;
    this.#timer?.cancel();
    const cancel = this.#group.platform.clock.after(delayMs, () => {
      const time = this.#measured;
      // After a recent command, the log has the time.
      if (time !== null && time.elapsedMs > scheduledMs / 2) this.#store(time);
      this.#planWrite();
    });
    this.#timer = { lastTime, delayMs, cancel };
  }

  #store(idleTime: IdleTime): void {
    const { record, platform } = this.#group;
    // A failed or lost write only postpones deadlines.
    if (!this.#visible().isSecondary)
      platform.database.updateGroup(record.group, { idleTime }, relaxedWrite).catch(() => undefined);
  }

  onSuspended(): void {
    this.#saveAtOnce();
  }

  close({ code }: RaftError): void {
    if (code === 'CLOSED') this.#saveAtOnce();
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #saveAtOnce(): void {
    const { record, platform } = this.#group;
    const time = this.#timer && this.#measured;
    if (time !== null && platform.unloadTimes?.set(record.group, time) !== true) this.#store(time);
  }
}
