/**
 * Retains the log of one loaded group for its change feeds. A consumer computes results by replaying the log from the
 * server's snapshot, so the server's member adopts no snapshot beyond the slowest feed.
 */
import type { Index } from '../../../core/types.ts';
import type { GroupId } from '../../../ids.ts';
import type { GroupIndex } from '../catalog/group-index.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';
import type { FeedLog } from './feed-log.ts';
import { type FeedProgress, type FeedRegistrations, isSamePosition } from '../catalog/feed-position.ts';

export interface FeedRetentionInit {
  readonly group: GroupId;
  readonly index: GroupIndex;
  readonly settings: ServerSettings;
  /** Returns the group's log; null while its member is not running. */
  readonly log: () => FeedLog | null;
  /** Called after a feed was registered. */
  readonly registered: () => void;
}

/** Returns how far a feed may lag. The log can grow to twice that, so the default leaves half of a group's size. */
export const feedLimitOf = ({ maxFeedBytes, maxGroupBytes }: ServerSettings): number =>
  maxFeedBytes ?? Math.min(64e6, maxGroupBytes / 4);

/** The size of the entries after `from`, up to `last`. */
interface Lag {
  readonly from: Index;
  readonly last: Index;
  readonly bytes: number;
}

/**
 * A registered feed has a stored progress, which is null if it is unknown. It may also have a newer one that is not
 * saved yet. A feed stops retaining the log when it lags by more than the limit, or the log can no longer be replayed
 * to it.
 *
 * Invariants:
 *
 * - The log is retained for both the stored and the unsaved progress, so a crash cannot leave a feed without it.
 * - A registration or a step back is durable when `report` resolves. Only a step forward waits for `save`.
 * - `save` registers no feed, so it cannot bring back one that was removed.
 */
export class FeedRetention {
  readonly #init: FeedRetentionInit;
  /** The progress that is on disk. Only this releases the log, so that a crash cannot leave a feed without it. */
  #stored: ReadonlyMap<string, FeedProgress | null>;
  /** The progress that consumers have reported since. */
  readonly #unsaved = new Map<string, FeedProgress>();
  /** The last measurement of each feed, because a snapshot that waits is checked at every tick. */
  readonly #lags = new Map<string, Lag>();
  #isSaving = false;
  /** The feeds whose consumer has a position that the log lacks. It takes a quorum to tell whether that is lost. */
  readonly awaitingQuorum: Set<string> = new Set();

  constructor(init: FeedRetentionInit, stored: FeedRegistrations = []) {
    this.#init = init;
    this.#stored = new Map(stored);
  }

  get log(): FeedLog | null {
    return this.#init.log();
  }

  get hasFeeds(): boolean {
    return this.#stored.size + this.#unsaved.size > 0;
  }

  progressOf(feed: string): FeedProgress | null {
    return this.#unsaved.get(feed) ?? this.#stored.get(feed) ?? null;
  }

  /** Records a feed's progress. A registration or a step back is durable when this resolves; `save` stores the rest. */
  async report(feed: string, progress: FeedProgress): Promise<void> {
    const known = this.progressOf(feed);
    const stored = this.#stored.get(feed);
    this.#logProblem(feed, null);
    const isKnown = known !== null && isSamePosition(known.through, progress.through);
    if (!isKnown || known.isExternal !== progress.isExternal) this.#unsaved.set(feed, progress);
    if (stored && stored.through.index <= progress.through.index) return;
    await this.#store(feed, progress, true);
    if (stored === undefined) this.#init.registered();
  }

  /** Registers a feed whose progress is unknown. */
  async register(feed: string): Promise<void> {
    await this.#store(feed, null, true);
    this.#init.registered();
  }

  async #store(feed: string, progress: FeedProgress | null, mayRegister = false): Promise<void> {
    const { index, group } = this.#init;
    const change = (feeds: Map<string, FeedProgress | null>): void => {
      if (mayRegister || feeds.has(feed)) feeds.set(feed, progress);
    };
    this.#stored = new Map(await index.updateFeeds(group, change));
    if (this.#unsaved.get(feed) === progress) this.#unsaved.delete(feed);
  }

  /** Stores the reported progress. Call it periodically, and at shutdown. */
  async save(): Promise<void> {
    if (this.#isSaving) return;
    this.#isSaving = true;
    try {
      await Promise.all([...this.#unsaved].map((unsaved) => this.#store(...unsaved)));
    } finally {
      this.#isSaving = false;
    }
  }

  async remove(feed: string): Promise<void> {
    this.#unsaved.delete(feed);
    this.#stored = new Map(await this.#init.index.updateFeeds(this.#init.group, (feeds) => feeds.delete(feed)));
    this.#lags.delete(feed);
    this.#logProblem(feed, null);
  }

  /** Returns whether a feed still needs the log before a snapshot at `index`. */
  needsLogBefore(index: Index): boolean {
    if (!this.hasFeeds) return false;
    const { log } = this;
    if (log === null) return true;
    const limit = feedLimitOf(this.#init.settings);
    // A position that a restore has lost or invalidated could be anywhere, so all that can be replayed is retained.
    const indexOf = (progress: FeedProgress | null): Index => {
      if (progress !== null && log.find(progress.through) !== 'foreign') return progress.through.index;
      return log.canReplayTo(0) ? 0 : log.base.index;
    };
    return [...this.#stored, ...this.#unsaved].some(([feed, progress]) => {
      const needed = indexOf(progress);
      if (needed >= index || !log.canReplayTo(needed)) return false;
      if (this.#lagOf(feed, log, indexOf(this.progressOf(feed))) <= limit) return true;
      const remedy = 'Its consumer gets COMPACTED, and must resync from the state';
      this.#logProblem(feed, `it was dropped, because it lags by more than maxFeedBytes (${limit} bytes). ${remedy}`);
      return false;
    });
  }

  #lagOf(feed: string, log: FeedLog, from: Index): number {
    const known = this.#lags.get(feed);
    const counted = known?.from === from ? known : { last: from, bytes: 0 };
    const { last, bytes } = log.sizeAfter(counted.last);
    this.#lags.set(feed, { from, last, bytes: counted.bytes + bytes });
    return counted.bytes + bytes;
  }

  #logProblem(feed: string, advice: string | null): void {
    this.#init.settings.logProblem(`feed ${feed} of group ${this.#init.group}`, advice);
  }
}
