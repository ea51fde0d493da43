/**
 * Tracks which change feeds of a namespace have commands left to read, by comparing their progress with the log.
 * `NamespaceServer` runs `onOpen` for them, and reports those that lag.
 */
import type { Index } from '../../../core/types.ts';
import type { GroupId } from '../../../ids.ts';
import type { HostedGroup } from '../groups/hosted-group.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import type { FeedLog } from '../groups/feed-log.ts';

/** How long a command may stay unread before its feed is reported. */
export const laggingMs = 30_000;

const advice =
  `it has been behind for ${laggingMs / 1000} s. Check its consumer and the database that it writes to, ` +
  'or call `removeFeed` if it has no consumer';

export interface BehindFeed {
  /** See `FeedProgress.isExternal`. */
  readonly isExternal: boolean;
  readonly isLagging: boolean;
}

interface Backlog {
  readonly since: number;
  /** The head of the log at that time; null if it is unknown. */
  readonly head: Index | null;
  readonly isExternal: boolean;
}

interface Watched {
  readonly hosted: HostedGroup;
  /** Stays readable after the group is unloaded, for a last comparison. */
  log: FeedLog | null;
  /** Whether the group has no quorum because voters are absent, as opposed to an election that is under way. */
  lacksVoters: boolean;
}

/**
 * A registered feed is in one of three states:
 *
 * - Not behind: no command follows its progress, it waits for a quorum whose voters are absent, or nothing is known
 *   about its group yet.
 * - Behind: it has a `Backlog`, from a comparison or from `assumeBehind`.
 * - Lagging: it has been behind for `laggingMs`. That time starts again whenever it reaches the head of its `Backlog`,
 *   so a feed that keeps up with a busy group does not lag.
 *
 * A group is compared at each `check` while it is loaded, and once more when it stops. That result outlasts the
 * unloading.
 */
export class FeedBacklog {
  readonly #deps: ServerDeps;
  readonly #watched = new Map<GroupId, Watched>();
  /**
   * The feeds that are behind. A group is absent until its feeds were compared with its log, or assumed to be behind.
   */
  readonly #groups = new Map<GroupId, Map<string, Backlog>>();
  /** The subjects that have a problem in the log. */
  #logged: ReadonlySet<string> = new Set();

  constructor(deps: ServerDeps) {
    this.#deps = deps;
  }

  /** Follows the log of a group until it is unloaded. */
  watch(hosted: HostedGroup): void {
    this.#watched.set(hosted.group.id, { hosted, log: hosted.feeds.log, lacksVoters: false });
    hosted.group.on('stopped', () => {
      const watched = this.#watched.get(hosted.group.id);
      if (watched?.hosted !== hosted) return;
      this.#watched.delete(hosted.group.id);
      this.#compare(watched);
    });
  }

  /**
   * Counts the feeds of `onOpen` as behind until their group is loaded.
   * @param which `unseen` skips the groups whose log is known; `all` is for logs that may have been replaced
   */
  assumeBehind(which: 'unseen' | 'all'): void {
    const { index, clock } = this.#deps;
    const backlog = { since: clock.now(), head: null, isExternal: false };
    for (const [group, feeds] of index.feeds) {
      if (which === 'unseen' && this.#groups.has(group)) continue;
      const own = feeds.filter(([, progress]) => progress?.isExternal !== true);
      this.#groups.set(group, new Map(own.map(([feed]) => [feed, backlog])));
    }
  }

  /** Returns whether a feed was behind at the last comparison. */
  has(group: GroupId, feed: string): boolean {
    return this.#groups.get(group)?.has(feed) === true;
  }

  /** Returns the feeds that are behind, and logs those that lag. */
  check(): readonly BehindFeed[] {
    const { index, clock, settings } = this.#deps;
    for (const watched of this.#watched.values()) {
      const { group, feeds } = watched.hosted;
      watched.log = feeds.log ?? watched.log;
      if (feeds.awaitingQuorum.size > 0) {
        const { reached, missing } = group.status().quorum;
        watched.lacksVoters = !reached && missing.length > 0;
      }
      this.#compare(watched);
    }
    const behind: BehindFeed[] = [];
    const lagging = new Set<string>();
    for (const [group, backlogs] of this.#groups) {
      const registered = index.feeds.get(group);
      if (registered === undefined) this.#groups.delete(group);
      for (const [feed] of registered ?? []) {
        const backlog = backlogs.get(feed);
        if (backlog === undefined) continue;
        const isLagging = clock.now() - backlog.since >= laggingMs;
        behind.push({ isExternal: backlog.isExternal, isLagging });
        if (isLagging) lagging.add(`backlog of feed ${feed} of group ${group}`);
      }
    }
    for (const subject of [...this.#logged, ...lagging]) {
      settings.logProblem(subject, lagging.has(subject) ? advice : null);
    }
    this.#logged = lagging;
    return behind;
  }

  #compare({ hosted, log, lacksVoters }: Watched): void {
    const { index, clock } = this.#deps;
    const { group, feeds } = hosted;
    const registered = index.feeds.get(group.id);
    if (log === null || registered === undefined) return;
    const backlogs = new Map<string, Backlog>();
    for (const [feed] of registered) {
      // Only a visitor or an operator can bring the quorum back, and either starts `onOpen`.
      if (lacksVoters && feeds.awaitingQuorum.has(feed)) continue;
      const progress = feeds.progressOf(feed);
      const read = progress !== null && log.find(progress.through) === 'present' ? progress.through.index : null;
      if (read !== null && !log.hasCommandAfter(read)) continue;
      const before = this.#groups.get(group.id)?.get(feed);
      const head = before?.head ?? log.head.index;
      const isNew = before === undefined || (read !== null && read >= head);
      const start = isNew ? { since: clock.now(), head: log.head.index } : { since: before.since, head };
      backlogs.set(feed, { isExternal: progress?.isExternal === true, ...start });
    }
    this.#groups.set(group.id, backlogs);
  }
}
