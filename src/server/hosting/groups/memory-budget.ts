/**
 * Keeps the loaded groups within `maxMemoryBytes` (K17). A Worker cannot read its memory use, and is reset when that is
 * too high, so the budget is spent on estimates. `npm run bench -- hosting hosting-crowd` measures what they allow.
 */
import type { GroupId } from '../../../ids.ts';
import { outcomeOverhead } from '../../../machine/apply/sessions.ts';
import { SerialQueue } from '../../../queue.ts';
import type { GroupSlot } from './group-slot.ts';
import type { HostedGroup } from './hosted-group.ts';
import type { HostingContext } from './hosting-context.ts';
import { nearShare } from './limit-warnings.ts';
import { LoadLimit } from './load-limit.ts';

/** What the parts of a loaded group take, in bytes. The first two include a share of the garbage that they cause. */
const costs = { group: 350_000, link: 50_000, entry: 200, session: 300 } as const;
/** What is reserved for a load, unless the index has a larger figure: a long log within the default size limit. */
const usualBytes = 1_200_000;
/** How far growing groups may exceed the budget before one with pages is unloaded. */
const overdraftFactor = 1.2;
/** The size of a log from which compacting it is worth the copy of a snapshot. */
const longLogBytes = 150_000;
/** The share of the budget below which the log reports the shortage as resolved. */
const relievedShare = 1 / 2;

const remedy = 'Spread the groups over several Workers, or use edgeServer, which has an object for each namespace';
const warnings = {
  near: `the loaded groups take over ${100 * nearShare}% of the memory that they share. ${remedy}`,
  full: `it is full, and a group was refused. Its pages keep their commands, and continue when others close. ${remedy}`,
} as const;

/** Unloads groups for the budget. */
export interface Unloader {
  /** Returns false while a request, a recovery or a repair needs the group to stay loaded. */
  mayUnload(slot: GroupSlot, hosted: HostedGroup): boolean;
  /** Unloads a group unless a page arrives meanwhile. */
  unloadUnvisited(slot: GroupSlot, hosted: HostedGroup): Promise<void>;
}

interface Loaded {
  readonly slot: GroupSlot;
  readonly hosted: HostedGroup;
  readonly bytes: number;
  /** The part that compaction can free: the log without the tail that it retains. */
  readonly logBytes: number;
}

function estimate(slot: GroupSlot, hosted: HostedGroup): Loaded {
  const { raft, machine } = hosted.group.control.replica().member.components;
  const { size, outcomeBytes } = machine.sessionUsage;
  const logBytes = hosted.size.logBytes + costs.entry * (raft.lastIndex - raft.startIndex);
  const tailEntries = Math.min(raft.options.trailingEntries, (raft.snapshot?.index ?? 0) - raft.startIndex);
  const tailBytes = hosted.size.tailBytes + costs.entry * tailEntries;
  const linkBytes = costs.link * hosted.linkCount;
  const bytes = costs.group + linkBytes + logBytes + costs.session * size + outcomeBytes;
  return { slot, hosted, bytes, logBytes: logBytes - tailBytes };
}

/**
 * A group that does not fit is deferred: its slot counts as failed, but has no problem, and `takeRoomFor` decides when
 * it is loaded again. To its pages, that is a server that is away.
 *
 * Invariants:
 *
 * - Groups without pages are unloaded before any group is deferred.
 * - A load never displaces a group with pages. Only growth beyond the overdraft does, and then the largest.
 * - A single group is always admitted, however large it is.
 */
export class MemoryBudget {
  readonly #context: HostingContext;
  readonly #slots: ReadonlyMap<GroupId, GroupSlot>;
  readonly #unloader: Unloader;
  readonly #maxBytes: number;
  /** Without it, the reservations of many small groups that wake together would use up the budget. */
  readonly #loads = new LoadLimit();
  /** Serializes the unloading, so that two loads do not count on the same room. */
  readonly #decisions = new SerialQueue();
  /** The groups that have been admitted, and are still loading. */
  readonly #reserved = new Map<GroupSlot, number>();
  /** What the deferred groups may still take before the next `tick`. */
  #spareBytes = 0;
  #isShrinking = false;
  #warning: keyof typeof warnings | null = null;

  constructor(context: HostingContext, slots: ReadonlyMap<GroupId, GroupSlot>, unloader: Unloader, maxBytes: number) {
    this.#context = context;
    this.#slots = slots;
    this.#unloader = unloader;
    this.#maxBytes = maxBytes;
  }

  get #loaded(): Loaded[] {
    return [...this.#slots.values()].flatMap((slot) => {
      const { state } = slot;
      const isRunning = state.kind === 'loaded' && state.hosted.group.status().stopped === null;
      return isRunning ? estimate(slot, state.hosted) : [];
    });
  }

  #usedBytes(loaded: readonly Loaded[] = this.#loaded): number {
    let bytes = loaded.reduce((sum, one) => sum + one.bytes, 0);
    for (const [{ state }, reserved] of this.#reserved) if (state.kind === 'loading') bytes += reserved;
    return bytes;
  }

  /** The room that there is after unloading the groups without pages. Unlimited if that leaves none. */
  get #availableBytes(): number {
    const usedBytes = this.#usedBytes(this.#loaded.filter((one) => !this.#isDispensable(one)));
    return usedBytes === 0 ? Infinity : this.#maxBytes - usedBytes;
  }

  #isDispensable({ slot, hosted }: Loaded): boolean {
    return !slot.isVisited && this.#unloader.mayUnload(slot, hosted);
  }

  /** Returns whether a new group would be deferred, and logs that as a refusal. */
  refusesNewGroup(): boolean {
    const isFull = this.#availableBytes < usualBytes;
    if (isFull) this.#warn('full');
    return isFull;
  }

  /** Runs `load` if there is room for the group. Otherwise defers the group, and resolves to null. */
  admit(slot: GroupSlot, load: () => Promise<HostedGroup | null>): Promise<HostedGroup | null> {
    return this.#loads.run(async () => {
      // After a failed read, the load or the slot's retry reads the entry again.
      slot.entry = (await this.#context.deps.index.entry(slot.id).catch(() => null)) ?? slot.entry;
      if (await this.#decisions.run(() => this.#reserve(slot)))
        return load().finally(() => this.#reserved.delete(slot));
      this.#defer(slot);
      return null;
    });
  }

  async #reserve(slot: GroupSlot): Promise<boolean> {
    const bytes = slot.entry.memoryBytes ?? usualBytes;
    const usedBytes = await this.#unloadUnvisited(this.#maxBytes - bytes);
    if (usedBytes > 0 && usedBytes + bytes > this.#maxBytes) return false;
    this.#reserved.set(slot, bytes);
    return true;
  }

  /** Unloads groups without pages, the longest unvisited first, until `targetBytes` are in use. Returns what is. */
  async #unloadUnvisited(targetBytes: number): Promise<number> {
    const loaded = this.#loaded;
    let usedBytes = this.#usedBytes(loaded);
    for (const one of loaded.sort((a, b) => a.slot.visitedAt - b.slot.visitedAt)) {
      if (usedBytes <= targetBytes || this.#context.isClosing) break;
      if (one.slot.state.kind !== 'loaded' || !this.#isDispensable(one)) continue;
      await this.#unloader.unloadUnvisited(one.slot, one.hosted);
      usedBytes = this.#usedBytes();
    }
    return usedBytes;
  }

  #defer(slot: GroupSlot): void {
    slot.state = { kind: 'failed', retryAt: this.#context.deps.clock.now(), isDeferred: true };
    this.#warn('full');
  }

  /** Returns whether a deferred group can be loaded now. Call it after `tick`, in the order in which groups wait. */
  takeRoomFor({ entry }: GroupSlot): boolean {
    const bytes = entry.memoryBytes ?? usualBytes;
    if (bytes > this.#spareBytes) return false;
    this.#spareBytes = Math.min(this.#spareBytes, this.#maxBytes) - bytes;
    return true;
  }

  /** Reacts to the growth of the loaded groups, and updates the log. Call it about once per second. */
  tick(): void {
    const loaded = this.#loaded;
    for (const one of loaded) this.#saveEstimate(one);
    const usedBytes = this.#usedBytes(loaded);
    const isAnyDeferred = [...this.#slots.values()].some(({ isDeferred }) => isDeferred);
    this.#spareBytes = isAnyDeferred ? this.#availableBytes : 0;
    if (usedBytes > nearShare * this.#maxBytes) this.#warn(this.#warning ?? 'near');
    else if (usedBytes < relievedShare * this.#maxBytes && !isAnyDeferred) this.#warn(null);
    if (usedBytes <= this.#maxBytes || this.#isShrinking) return;
    this.#isShrinking = true;
    this.#context.inBackground(this.#decisions.run(() => this.#shrink()).finally(() => (this.#isShrinking = false)));
  }

  /**
   * Saves what the next load of a large group needs, or several could be loaded at once after a restart. The figure is
   * rounded down to multiples of the usual reservation, so that it is rarely written.
   */
  #saveEstimate({ slot, hosted, bytes }: Loaded): void {
    // A load also restores the results in the sessions, which a member without the machine does not compute.
    const { outcomeBytes, size } = hosted.group.control.replica().member.components.machine.sessionUsage;
    const unloadedResults = Math.max(0, hosted.size.sessionBytes + outcomeOverhead * size - outcomeBytes);
    const multiple = Math.floor((bytes + unloadedResults) / usualBytes);
    const memoryBytes = multiple > 1 ? multiple * usualBytes : undefined;
    if (memoryBytes === slot.entry.memoryBytes) return;
    slot.entry = { ...slot.entry, memoryBytes };
    this.#context.inBackground(this.#context.deps.index.update(slot.id, { memoryBytes }));
  }

  async #shrink(): Promise<void> {
    let usedBytes = await this.#unloadUnvisited(this.#maxBytes);
    if (this.#context.isClosing) return;
    const loaded = this.#loaded.sort((a, b) => b.bytes - a.bytes);
    let expectedBytes = usedBytes;
    for (const { slot, hosted, bytes, logBytes } of loaded) {
      const isOverdrawn = usedBytes > overdraftFactor * this.#maxBytes && usedBytes > bytes;
      if (isOverdrawn && this.#unloader.mayUnload(slot, hosted)) {
        usedBytes -= bytes;
        expectedBytes -= bytes;
        this.#defer(slot);
        hosted.group.close();
        this.#context.inBackground(slot.markUnloaded());
      } else if (expectedBytes > this.#maxBytes && logBytes > longLogBytes && hosted.size.requestCompaction()) {
        expectedBytes -= logBytes;
      }
    }
  }

  #warn(warning: keyof typeof warnings | null): void {
    this.#warning = warning;
    this.#context.deps.settings.logProblem('memory', warning && warnings[warning]);
  }
}
