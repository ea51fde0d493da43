/**
 * Serves the committed log to the consumers of change feeds (`server/backend/feed/`). Each request carries the
 * consumer's whole progress, so any request can be repeated, also at the next owner of the namespace.
 */
import type { Entry, Snapshot } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import type { GroupId } from '../../../ids.ts';
import type { Proof } from '../../../machine/apply/command-policy.ts';
import type { HostedGroup } from '../groups/hosted-group.ts';
import type { ServerDeps } from '../groups/server-deps.ts';
import { proofsOf } from '../recovery/store-replay.ts';
import { FeedBacklog } from './feed-backlog.ts';
import type { FeedLog } from '../groups/feed-log.ts';
import { type FeedPosition, type FeedProgress, isSamePosition, origin } from '../catalog/feed-position.ts';
import { feedLimitOf } from '../groups/feed-retention.ts';

interface FeedName {
  readonly group: GroupId;
  readonly feed: string;
}

export interface FeedRequest extends FeedName, FeedProgress {
  /** The last entry that the consumer's machine has applied; null if it has no machine yet. */
  readonly applied: FeedPosition | null;
}

export type FeedResponse =
  /** The entries after `applied`, with the result of verifying each one's signature. */
  | {
      readonly kind: 'entries';
      readonly entries: readonly Entry[];
      readonly proofs: readonly Proof[];
      readonly generation: Generation;
    }
  /** The consumer must start a new machine from `snapshot`, which is at `applied`, and yield what follows `through`. */
  | {
      readonly kind: 'start';
      readonly snapshot: Snapshot | null;
      readonly applied: FeedPosition;
      readonly through: FeedPosition;
      /** The group's machine version if the group has access control, else null. */
      readonly controlledVersion: number | null;
    }
  /** The feed cannot continue from its cursor. It can resync at `head`. */
  | { readonly kind: 'lost'; readonly code: 'COMPACTED' | 'RECOVERED'; readonly head: FeedPosition }
  /** There is nothing to read at the moment. */
  | { readonly kind: 'none' };

export interface FeedWait {
  readonly group: GroupId;
  readonly applied: FeedPosition | null;
}

export interface FeedChunkRequest {
  readonly group: GroupId;
  readonly snapshot: Snapshot;
  readonly offset: number;
}

/** The maximum number of entries in a response. */
const batchEntries = 256;
/** The approximate maximum size of a response. */
const batchBytes = 1024 * 1024;
/** Progress is reported once per batch, so a batch is at most this fraction of the lag that a feed may have. */
const batchesPerLimit = 16;
const waitMs = 20_000;
/** The delay before a group that cannot be read, such as one that awaits a restore, is tried again. */
const retryMs = 1000;

const none: FeedResponse = { kind: 'none' };

/**
 * No consumer has a session here. Its progress is stored by the group's `FeedRetention`.
 *
 * Invariants:
 *
 * - `#unloadedAt` has a group only until its next use, so a head in it is still the head of the log.
 * - A log is read only from the member that is loaded now, and never from a clone.
 * - A position that the log lacks is reported as RECOVERED only after a linearizable read.
 * - `close` ends the pending waits. Later calls that would wait or load a group to read it fail with CLOSED.
 */
export class FeedReads {
  readonly backlog: FeedBacklog;
  readonly #deps: ServerDeps;
  /** The callbacks of the pending `wait` calls. */
  readonly #waits = new Set<{ readonly group: GroupId; readonly end: () => void }>();
  /** The heads of groups that were unloaded while a consumer waited. A consumer at the head does not load them. */
  readonly #unloadedAt = new Map<GroupId, FeedPosition>();
  #isClosed = false;

  constructor(deps: ServerDeps) {
    this.#deps = deps;
    this.backlog = new FeedBacklog(deps);
    deps.groups.onLoaded = (hosted) => this.backlog.watch(hosted);
    deps.groups.onUse = (group) => {
      this.#unloadedAt.delete(group);
      for (const wait of [...this.#waits]) if (wait.group === group) wait.end();
    };
  }

  /**
   * Registers a feed or records its progress, and returns what its consumer needs next.
   * @throws RaftError NO_SUCH_GROUP, QUOTA_EXCEEDED if the group is too large for this server, CLOSED, STORAGE_FAILED
   */
  async read(request: FeedRequest): Promise<FeedResponse> {
    const { group, feed, cursor, through, applied, isExternal } = request;
    if (this.#isAtUnloadedHead(request) && !this.backlog.has(group, feed)) return none;
    const hosted = await this.#load(group);
    const log = hosted && (await this.#logWith(hosted, feed, [cursor, through, applied ?? origin]));
    if (hosted === null || log === null) return none;
    hosted.feeds.awaitingQuorum.delete(feed);
    if (log.find(cursor) === 'foreign') return { kind: 'lost', code: 'RECOVERED', head: log.head };
    const start = startOf(log, request, hosted.feeds.progressOf(feed));
    const isContinued = applied !== null && log.find(applied) === 'present' && log.find(through) === 'present';
    if (start === null || !(isContinued || log.canReplayTo(start.index))) {
      return { kind: 'lost', code: 'COMPACTED', head: log.head };
    }
    const maxBytes = Math.min(batchBytes, feedLimitOf(this.#deps.settings) / batchesPerLimit);
    const entries = isContinued ? log.entriesAfter(applied.index, batchEntries, maxBytes) : [];
    const response = isContinued ? none : startResponse(log, start, hosted);
    const progress = { cursor, through: start, ...(isExternal && { isExternal }) };
    // A consumer that is still reading behind the snapshot must not displace the progress of one that is ahead.
    if (log.canReplayTo(start.index)) await hosted.feeds.report(feed, progress);
    if (entries.length === 0) return response;
    const { generation } = log;
    return {
      kind: 'entries',
      entries,
      generation,
      proofs: await proofsOf(this.#deps.database, group, generation, entries),
    };
  }

  #isAtUnloadedHead({ group, applied }: FeedWait): boolean {
    const head = this.#unloadedAt.get(group);
    return head !== undefined && applied !== null && isSamePosition(head, applied);
  }

  /** Loads a group. Resolves to null if that may succeed later; the server's log has the reason. */
  async #load(group: GroupId): Promise<HostedGroup | null> {
    const { index, groups } = this.#deps;
    this.#checkOpen();
    if (groups.loaded(group) === null && (await index.entry(group)) === null) {
      throw new RaftError('NO_SUCH_GROUP', `this server has no group ${group}: it may have been deleted`);
    }
    const hosted = await groups.load(group);
    const problem = groups.problemOf(group);
    if (hosted === null && problem?.cause === 'too-large') throw new RaftError('QUOTA_EXCEEDED', problem.advice);
    return hosted;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new RaftError('CLOSED', 'this server is shutting down');
  }

  /**
   * Returns the log once it can tell whether it has the positions; null if it cannot yet. A member that has just
   * started may not know all committed entries, so a position only counts as foreign after a linearizable read.
   */
  async #logWith(hosted: HostedGroup, feed: string, positions: readonly FeedPosition[]): Promise<FeedLog | null> {
    const log = this.#logOf(hosted);
    if (log === null || positions.every((position) => log.find(position) !== 'foreign')) return log;
    hosted.feeds.awaitingQuorum.add(feed);
    return hosted.group.barrier({ timeoutMs: waitMs }).then(
      () => this.#logOf(hosted),
      () => null,
    );
  }

  #logOf(hosted: HostedGroup): FeedLog | null {
    const isCurrent = this.#deps.groups.loaded(hosted.group.id) === hosted;
    return isCurrent && !hosted.isClone ? hosted.feeds.log : null;
  }

  /** Resolves when a `read` that returned nothing is worth repeating. Does not keep the group loaded. */
  async wait(request: FeedWait): Promise<void> {
    const { group, applied } = request;
    const { clock, groups } = this.#deps;
    this.#checkOpen();
    const hosted = groups.loaded(group);
    const log = hosted && this.#logOf(hosted);
    const isFollowing = log !== null && applied !== null && log.find(applied) === 'present';
    const ended = new AbortController();
    const wait = { group, end: () => ended.abort() };
    const done = new Promise((resolve) => ended.signal.addEventListener('abort', resolve));
    const stopTimer = clock.after(isFollowing || this.#isAtUnloadedHead(request) ? waitMs : retryMs, wait.end);
    this.#waits.add(wait);
    if (isFollowing) {
      hosted?.group.waitFor(applied.index + 1, { signal: ended.signal, timeoutMs: 2 * waitMs }).then(wait.end, () => {
        if (ended.signal.aborted) return;
        if (!groups.isInUse(group)) this.#unloadedAt.set(group, log.head);
        if (!this.#isAtUnloadedHead(request)) void clock.after(retryMs, wait.end);
      });
    }
    await done;
    stopTimer();
    this.#waits.delete(wait);
  }

  /**
   * Reads a chunk of the snapshot of a `start` response. Returns null if the consumer must start again.
   * @throws RaftError STORAGE_CORRUPT
   */
  async readSnapshot({ group, snapshot, offset }: FeedChunkRequest): Promise<Uint8Array | null> {
    const hosted = await this.#load(group);
    const log = hosted && this.#logOf(hosted);
    if (hosted === null || log === null) return null;
    return log.readSnapshot(snapshot, offset, Math.min(batchBytes, snapshot.bytes - offset)).catch((error: unknown) => {
      if (this.#logOf(hosted)?.snapshot?.id === snapshot.id) throw error;
      return null;
    });
  }

  /** Registers a feed for a consumer that has not read yet, unless it is registered. The feed then counts as behind. */
  async register({ group, feed }: FeedName): Promise<void> {
    if (this.#deps.index.feeds.get(group)?.some(([name]) => name === feed) === true) return;
    const hosted = await this.#load(group);
    if (hosted?.feeds.progressOf(feed) === null) await hosted.feeds.register(feed);
    // The group is idle, so it may have been unloaded and compared before the registration was stored.
    this.backlog.assumeBehind('all');
  }

  /** Unregisters a feed, and returns whether it was registered. */
  async remove({ group, feed }: FeedName): Promise<boolean> {
    const { index, groups, backups } = this.#deps;
    if ((await index.entry(group))?.feeds?.some(([name]) => name === feed) !== true) return false;
    const hosted = await groups.load(group);
    await (hosted === null ? index.updateFeeds(group, (feeds) => feeds.delete(feed)) : hosted.feeds.remove(feed));
    backups?.groupChanged(group);
    return true;
  }

  close(): void {
    this.#isClosed = true;
    for (const { end } of [...this.#waits]) end();
  }
}

/**
 * Returns the latest position that is in the log and has no unacknowledged command before it; null if there is none.
 * @param known the progress that this or an earlier consumer has reported
 */
function startOf(log: FeedLog, { cursor, through }: FeedProgress, known: FeedProgress | null): FeedPosition | null {
  const candidates = [
    cursor,
    through,
    ...(known !== null && isSamePosition(known.cursor, cursor) ? [known.through] : []),
  ];
  return candidates.toSorted((a, b) => b.index - a.index).find((position) => log.find(position) === 'present') ?? null;
}

function startResponse(log: FeedLog, through: FeedPosition, { controlledVersion }: HostedGroup): FeedResponse {
  const snapshot = log.base.index <= through.index ? log.snapshot : null;
  return { kind: 'start', snapshot, applied: snapshot === null ? origin : log.base, through, controlledVersion };
}
