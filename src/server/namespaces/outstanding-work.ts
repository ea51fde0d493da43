/**
 * Decides whether the work of `onOpen` needs its namespace to stay open: a run that has thrown, a feed that is behind,
 * or a consumer that is busy. If the store has an alarm, work that has stalled waits for it instead (Z6).
 */
import type { Clock } from '../../clock.ts';
import type { Index } from '../../core/types.ts';
import type { BehindFeed, FeedBacklog } from '../hosting/feeds/feed-backlog.ts';
import type { WorkAlarm } from './namespace-store.ts';
import type { OpenHook } from './open-hook.ts';

export interface OutstandingWorkInit {
  readonly clock: Pick<Clock, 'now'>;
  readonly hook: Pick<OpenHook, 'isFailing' | 'isPostponed' | 'activatedAt'> | null;
  readonly backlog: Pick<FeedBacklog, 'check'>;
  readonly alarm: Pick<WorkAlarm, 'waitedMs'> | undefined;
}

/** How long a consumer may take for one change. */
const longestChangeMs = 15 * 60_000;
/**
 * A feed without a consumer looks like one whose consumer starts slowly. An attempt therefore waits for it for this
 * share of the preceding pause, up to `longestStartMs`.
 */
const startShare = 1 / 4;
const longestStartMs = 5 * 60_000;

/**
 * `state` is computed at each call:
 *
 * - `none`: there is no `onOpen`, or it is neither failing nor postponed, no consumer is busy and no feed is behind.
 * - `stalled`: the hook is postponed, or the store has an alarm and the work does not advance. With busy consumers,
 *   that means no progress for `longestChangeMs`. Without any, it means that the hook is failing, or that all feeds
 *   that are behind lag and their consumers have had time to start.
 * - `running`: any other work.
 */
export class OutstandingWork {
  readonly #init: OutstandingWorkInit;
  readonly #busy = new Set<{ readonly since: number }>();
  /** The highest index that each feed has consumed. A run that only repeats changes makes no progress. */
  readonly #consumed = new Map<string, Index>();
  #progressAt = Number.NEGATIVE_INFINITY;

  constructor(init: OutstandingWorkInit) {
    this.#init = init;
  }

  /** Counts a consumer as busy until the returned function is called. */
  begin(): () => void {
    const consumer = { since: this.#init.clock.now() };
    this.#busy.add(consumer);
    return () => void this.#busy.delete(consumer);
  }

  get busyCount(): number {
    return this.#busy.size;
  }

  /** Records that the application has processed a change. `feed` is unique within the namespace. */
  consumed(feed: string, index: Index): void {
    if (index <= (this.#consumed.get(feed) ?? 0)) return;
    this.#consumed.set(feed, index);
    this.#progressAt = this.#init.clock.now();
  }

  /** Returns the feeds of `onOpen` that are behind. */
  behind(): readonly BehindFeed[] {
    return this.#init.backlog.check().filter(({ isExternal }) => !isExternal);
  }

  /** When the work last counted as a use of the namespace. Without an alarm, its calls count as visits instead. */
  get usedAt(): number {
    const { hook, alarm } = this.#init;
    if (hook === null || alarm === undefined) return Number.NEGATIVE_INFINITY;
    return hook.isFailing ? this.#progressAt : Math.max(this.#progressAt, hook.activatedAt);
  }

  /** Only `running` work keeps the namespace open. */
  state(): 'none' | 'running' | 'stalled' {
    const { clock, hook, alarm } = this.#init;
    if (hook === null) return 'none';
    if (hook.isPostponed) return 'stalled';
    const behind = this.behind();
    if (this.#busy.size === 0 && !hook.isFailing && behind.length === 0) return 'none';
    if (alarm === undefined) return 'running';
    const now = clock.now();
    if (this.#busy.size > 0) {
      const busySince = Math.max(this.#progressAt, ...[...this.#busy].map(({ since }) => since));
      return now - busySince < longestChangeMs ? 'running' : 'stalled';
    }
    if (hook.isFailing) return 'stalled';
    const mayStart = now - hook.activatedAt < Math.min(startShare * alarm.waitedMs, longestStartMs);
    return mayStart || behind.some(({ isLagging }) => !isLagging) ? 'running' : 'stalled';
  }
}
