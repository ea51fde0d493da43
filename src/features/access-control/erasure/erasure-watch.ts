/**
 * Notices an erasure that this host has yet to carry out, stores its cutoff, and deletes what precedes that (P45).
 * Every tab does so, because the primary tab may run an earlier release. The deletion is repeated at each opening, and
 * until it is complete, so it needs no record of its progress.
 */
import type { Index } from '../../../core/types.ts';
import { isOfLastGeneration } from '../../../host/erasures.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { AnyReplica, GroupFeature } from '../../../host/feature.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import { generationOfLog } from '../../../host/log-generation.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import type { GroupId } from '../../../ids.ts';
import { Backoff } from '../../../retry.ts';
import { type ErasureMark, isBefore, noCutoff, type SeenErasures, type Stamp } from '../../../storage/erasure-mark.ts';
import { tableOf } from '../member/access-policy.ts';
import { hasApplied } from './erased-copies.ts';
import { copiesOf, ErasedData } from './erased-data.ts';
import { type ErasureState, hasUnseenErasure, nothingSeen, withSeen } from './seen-erasures.ts';

const firstRetryMs = 500;
const longestRetryMs = 8000;

/** An erasure that this tab has noticed, and whose deletion it has yet to start. */
interface Noticed {
  readonly state: ErasureState;
  /** Whether the store already had the erasure when the replica started. Another tab or release has received it. */
  readonly wasStored: boolean;
  /** Whether the host's member has just received it, so that no tab can have made anything after it. */
  readonly isNews: boolean;
  /** Whether nothing was known before. The host is then new, or has run an earlier release until now. */
  readonly isFirst: boolean;
}

export class ErasureWatch implements GroupFeature {
  readonly #context: FeatureContext;
  /** The log with which each replica has started. */
  readonly #starts = new WeakMap<object, { readonly commit: Index; readonly lastIndex: Index }>();
  readonly #backoff = new Backoff(firstRetryMs, longestRetryMs);
  #seen: SeenErasures | undefined;
  #noticed: Noticed | null = null;
  /** `stale`: an attempt is running, but has missed a change. */
  #phase: 'idle' | 'running' | 'stale' = 'idle';
  #cancelRetry: (() => void) | undefined;

  constructor(context: FeatureContext) {
    this.#context = context;
    this.#seen = context.record.erasure?.seen;
  }

  onReplicaCreated(replica: AnyReplica): void {
    const { commit, lastIndex } = replica.member.components.raft;
    this.#starts.set(replica, { commit, lastIndex });
  }

  start(): void {
    this.onGroupChanged();
    this.onSwitch();
    // A replaced state leaves a copy too, possibly after the erasure was noticed.
    this.#context.replacements.onCopied(() => this.onSwitch());
  }

  /** A switch can follow the replacement of a stale store, which leaves a copy. */
  onSwitch(): void {
    if (isBefore(noCutoff, this.#context.erasures.cutoff) && this.#seen !== undefined) this.#schedule();
  }

  onGroupChanged(): void {
    const { replicas, erasures } = this.#context;
    const { visible } = replicas;
    const table = tableOf(visible.member);
    const generation = this.#generationOf(visible);
    const start = this.#starts.get(visible);
    if (!table?.backend || generation === null || start === undefined) return;
    // Until the entry with the carried table, the table is that of an earlier generation (P18).
    const tableAt = (generation.at(-1)?.index ?? -1) + 2;
    const before = this.#seen;
    if (visible.member.appliedIndex < Math.max(tableAt, before === undefined ? start.commit : 0)) return;
    const erasedAt = table.erasedAt ?? 0;
    if (before?.recoveries === generation.length && erasedAt <= (before.indexes.at(-1) ?? 0)) return;

    const state = { generation, erasedAt, users: table.erasedUsers };
    this.#seen = withSeen(before ?? nothingSeen, state);
    if (this.#seen === before) return;
    const isRecent = isOfLastGeneration(erasedAt, generation);
    if (isRecent || hasUnseenErasure(before ?? nothingSeen, state)) {
      const wasStored = start.lastIndex >= (isRecent ? erasedAt : tableAt);
      const isFirst = before === undefined;
      this.#noticed = { state, wasStored, isNews: !wasStored && !visible.isSecondary, isFirst };
      if (isRecent || !isFirst) erasures.advanceTo(cutoffOf(state));
    }
    this.#schedule();
  }

  /** A store that was already stale at the opening still shows what an earlier release has seen. */
  #generationOf(replica: GroupReplica): Generation | null {
    const { record, erasures } = this.#context;
    const hasStaleLog = record.isCopy === true && replica.record.isCopy === true;
    const isFromStore = (this.#starts.get(replica)?.commit ?? 0) > 0;
    return hasStaleLog && isFromStore ? generationOfLog(record) : erasures.generationOf(replica);
  }

  close(): void {
    this.#cancelRetry?.();
  }

  #schedule(): void {
    this.#backoff.reset();
    if (this.#phase === 'idle') void this.#run();
    else this.#phase = 'stale';
  }

  async #run(): Promise<void> {
    const { platform, replicas } = this.#context;
    this.#cancelRetry?.();
    let isComplete = false;
    this.#phase = 'stale';
    while (this.#phase === 'stale') {
      this.#phase = 'running';
      isComplete = await this.#attempt().catch(() => false);
    }
    this.#phase = 'idle';
    if (isComplete || replicas.isStopped()) return;
    this.#cancelRetry = platform.clock.after(this.#backoff.next(), () => void this.#run());
  }

  /** Resolves with false if something is left for later. */
  async #attempt(): Promise<boolean> {
    const { platform, record, erasures } = this.#context;
    const { database } = platform;
    const noticed = this.#noticed;
    const seen = this.#seen ?? nothingSeen;
    const stored = await database.group(record.group);
    if (stored === null) return true;
    erasures.advanceTo(stored.erasure?.cutoff ?? noCutoff);
    const judged = noticed && (await this.#judge(noticed, stored.erasure));
    // This attempt has not judged the copies for that erasure, and the next one follows at once.
    if (noticed !== this.#noticed) return false;

    const { cutoff } = erasures;
    const spared = judged?.spared ?? stored.erasure?.spared ?? [];
    const mark = { seen: later(stored.erasure?.seen, seen), cutoff, spared };
    const isKnown = JSON.stringify(mark) === JSON.stringify(stored.erasure);
    // On a full disk, the deletion makes room for the mark.
    const isStored = isKnown || (await this.#store(mark));
    if (noticed !== this.#noticed) return false;
    this.#noticed = isStored || noticed === null ? null : { ...noticed, isNews: false };
    if (!isBefore(noCutoff, cutoff)) return isStored;

    const deletion = (): Promise<boolean> => {
      erasures.notify();
      return new ErasedData(this.#context, mark).delete();
    };
    const isDeleted = await (judged?.isNews === true ? erasures.coveringUnstamped(deletion) : deletion());
    await erasures.refresh();
    erasures.notify();
    return isStored && isDeleted;
  }

  #store(erasure: ErasureMark): Promise<boolean> {
    const { platform, record } = this.#context;
    return platform.database.updateGroup(record.group, { erasure }).then(
      () => true,
      () => false,
    );
  }

  /**
   * Decides which copies an erasure spares, and whether it is news to every tab and release on this host. The first
   * case that fits decides:
   *
   * 1. The stored mark already covers the erasure. Another tab or attempt has judged it, and its spared copies stay.
   * 2. The store had the erasure, and the host has no mark. An earlier release has received it, and an update of the
   *    library is no erasure, so every copy stays.
   * 3. The erasure is in the current generation. The cutoff tells which copies precede it, so none is spared.
   * 4. The erasure is in an earlier generation, where positions tell nothing. A copy is spared if it has applied the
   *    erasure, which is then no news. A tab that knew nothing before has not advanced the cutoff yet, and does so only
   *    if the mark or the copies show that this host has missed the erasure.
   */
  async #judge(
    { state, wasStored, isNews, isFirst }: Noticed,
    stored: ErasureMark | undefined,
  ): Promise<{ readonly spared: readonly GroupId[]; readonly isNews: boolean }> {
    const { platform, record, erasures } = this.#context;
    const { generation, erasedAt } = state;
    const isRecent = isOfLastGeneration(erasedAt, generation);
    const cutoff = cutoffOf(state);
    if (stored !== undefined && !isBefore(stored.cutoff, cutoff)) return { spared: stored.spared, isNews };
    const { all: copies } = await copiesOf(this.#context);
    const update = { spared: copies.map(({ group }) => group), isNews: false };
    if (isFirst && wasStored && stored === undefined) return update;
    if (isRecent) return { spared: [], isNews };

    const spared: GroupId[] = [];
    for (const copy of copies) {
      if (await hasApplied(platform.database, record.group, copy, state)) spared.push(copy.group);
    }
    if (isFirst) {
      // Without a mark, only a copy can show that this host has missed the erasure.
      const isMissed = stored ? hasUnseenErasure(stored.seen, state) : copies.length > 0 && spared.length === 0;
      if (!isMissed) return { spared: stored?.spared ?? [], isNews: false };
      erasures.advanceTo(cutoff);
    }
    return { spared, isNews: isNews && spared.length === 0 };
  }
}

/** If a host has missed an erasure in an earlier generation, all that it has from those generations precedes it. */
function cutoffOf({ generation, erasedAt }: ErasureState): Stamp {
  return { recoveries: generation.length, index: isOfLastGeneration(erasedAt, generation) ? erasedAt : 0 };
}

/** Returns what the tab that is further ahead has seen. */
function later(stored: SeenErasures | undefined, own: SeenErasures): SeenErasures {
  const stampOf = ({ recoveries, indexes }: SeenErasures) => ({ recoveries, index: indexes.at(-1) ?? 0 });
  return stored === undefined || isBefore(stampOf(stored), stampOf(own)) ? own : stored;
}
