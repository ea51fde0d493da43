/**
 * Tells whether a stored item precedes the group's latest erasure (P45). Kept changes, drafts and earlier states get a
 * `Stamp` when they are made, and an erasure sets a cutoff, which never goes back. Deleting the items before the cutoff
 * can therefore be repeated at any time and in any tab. `ErasureWatch` stores the cutoff, and does that deleting.
 */
import type { Index } from '../core/types.ts';
import type { Generation } from '../identity/group-generation.ts';
import { isBefore, type ItemStamp, noCutoff, type Stamp } from '../storage/erasure-mark.ts';
import type { OpeningGroup } from './feature.ts';
import type { GroupReplica } from './group-replica.ts';
import type { ReplicaSwitch } from './replica-switch.ts';

interface ErasureContext extends Pick<OpeningGroup, 'platform' | 'record'> {
  readonly replicas: ReplicaSwitch;
}

/**
 * Returns whether an erasure has happened in the last generation. A recovery moves the index of an earlier one at most
 * to the entry after its log, and that entry is never an erasure.
 */
export const isOfLastGeneration = (erasedAt: Index, generation: Generation): boolean =>
  erasedAt > (generation.at(-1)?.index ?? -1) + 1;

export class Erasures {
  /** Whether an erasure has deleted unsaved work, and the user has yet to dismiss the notice. */
  isWorkLost: boolean;
  readonly #context: ErasureContext;
  readonly #generation: () => Generation;
  readonly #listeners = new Set<() => void>();
  #cutoff: Stamp;
  #coversUnstamped = false;
  /** Counts the calls of `setWorkLost`, so that a read which one of them has overtaken is ignored. */
  #writes = 0;
  /** The last of those calls whose write has succeeded. */
  #written = 0;

  /** @param generation returns the generation of the group that this tab currently belongs to */
  constructor(context: ErasureContext, generation: () => Generation) {
    this.#context = context;
    this.#generation = generation;
    this.#cutoff = context.record.erasure?.cutoff ?? noCutoff;
    this.isWorkLost = context.record.hasErasedWork === true;
  }

  /** Returns the generation of a replica's log; null for a stale log, whose indexes mean nothing in the group. */
  generationOf({ isCopy, record }: GroupReplica): Generation | null {
    if (isCopy || record.isCopy === true) return null;
    const current = this.#generation();
    // A secondary tab can read a store that the primary tab has just moved to a later generation.
    return record.generation !== undefined && record.generation.length > current.length ? record.generation : current;
  }

  get #erasedAt(): Index {
    return this.#context.replicas.visible.member.components.machine.erasedAt;
  }

  /** The group's current generation, if this tab has applied an erasure that has happened in it; otherwise null. */
  get erasedGeneration(): Generation | null {
    const generation = this.generationOf(this.#context.replicas.visible);
    return generation !== null && isOfLastGeneration(this.#erasedAt, generation) ? generation : null;
  }

  get cutoff(): Stamp {
    const generation = this.erasedGeneration;
    if (generation !== null) this.advanceTo({ recoveries: generation.length, index: this.#erasedAt });
    return this.#cutoff;
  }

  advanceTo(cutoff: Stamp): void {
    if (isBefore(this.#cutoff, cutoff)) this.#cutoff = cutoff;
  }

  /** Returns the stamp for an item that is made now. It is never before an erasure that this tab knows. */
  stamp(): Stamp {
    const { networked } = this.#context.replicas;
    // A tab that replays or has halted has not applied all that has happened before now.
    const index = networked.isCopy ? 0 : networked.member.components.raft.commit;
    const now = { recoveries: (this.generationOf(networked) ?? this.#generation()).length, index };
    const { cutoff } = this;
    return isBefore(now, cutoff) ? cutoff : now;
  }

  /** Returns whether the latest erasure deletes an item. In doubt, an item of an earlier release stays. */
  covers({ recoveries, index }: ItemStamp): boolean {
    const current = this.#generation().length;
    const isIndexExact = current === 0 && index !== undefined;
    if (recoveries === undefined && !isIndexExact && this.#coversUnstamped) return true;
    return isBefore({ recoveries: recoveries ?? current, index: index ?? Infinity }, this.cutoff);
  }

  /**
   * Runs a deletion during which `covers` includes the items that name no generation. That is right only if this tab is
   * the first of its host to learn of the erasure, and has just done so.
   */
  async coveringUnstamped<Value>(deletion: () => Promise<Value>): Promise<Value> {
    this.#coversUnstamped = true;
    try {
      return await deletion();
    } finally {
      this.#coversUnstamped = false;
    }
  }

  /**
   * Reads what other tabs have stored.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, CLOSED
   */
  async refresh(): Promise<void> {
    const { platform, record } = this.#context;
    const written = this.#written;
    const stored = await platform.database.group(record.group);
    this.advanceTo(stored?.erasure?.cutoff ?? noCutoff);
    if (written === this.#writes) this.isWorkLost = stored?.hasErasedWork === true;
  }

  /** @throws RaftError STORAGE_FAILED, QUOTA_EXCEEDED, CLOSED; only this tab then has the new value */
  async setWorkLost(isLost: boolean): Promise<void> {
    const { platform, record } = this.#context;
    this.isWorkLost = isLost;
    const write = ++this.#writes;
    await platform.database.updateGroup(record.group, { hasErasedWork: isLost });
    this.#written = Math.max(this.#written, write);
  }

  /** Calls a listener before and after this tab deletes the items of an erasure. */
  subscribe(listener: () => void): void {
    this.#listeners.add(listener);
  }

  notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
