/**
 * Loads and unloads the groups of a server. A group is loaded while a page is in one of its topics or connected to it,
 * and for `closeAfterMs` longer. Unloaded groups take only disk space, so one process can host thousands.
 */
import { RaftError } from '../../../errors.ts';
import type { Generation } from '../../../identity/group-generation.ts';
import type { GroupId } from '../../../ids.ts';
import type { LogOnlyGroup } from './leadership.ts';
import { type GroupInvite, GroupLoader } from './group-loader.ts';
import { GroupSlot, noEntry, retryMs } from './group-slot.ts';
import { GroupUpkeep, type Pin } from './group-upkeep.ts';
import type { GroupProblem, HostedGroup } from './hosted-group.ts';
import { HostingContext, type HostingDeps } from './hosting-context.ts';
import { MemoryBudget, type Unloader } from './memory-budget.ts';
import type { ProblemCause } from './readiness.ts';

const tickMs = 1000;

/**
 * A group that is in use has one `GroupSlot`, and any other has none. The states of a slot are:
 *
 * - `loading`: callers of `load` share the one attempt, which ends as `loaded` or `failed`.
 * - `loaded`: the server's member runs. If it is closed or recovered, the slot is dropped. Any other stop is a failure.
 * - `failed`: `load` returns null until the slot is dropped, normally by the first tick after `retryAt`. A
 *   group that `MemoryBudget` has deferred stays in this state until there is room, or its pages have left.
 * - `locked`: `whileUnloaded` is changing the store. Loads and other changes wait, and the slot is dropped afterwards.
 *
 * Invariants:
 *
 * - The changes that `whileUnloaded` makes to one group run one at a time, and never while it is loading or loaded.
 * - If a slot is dropped while the group has a visitor, a new load starts at once.
 * - Once `close` has been called, no load or change starts.
 */
export class HostedGroups {
  readonly #context: HostingContext;
  readonly #loader: GroupLoader;
  readonly #upkeep: GroupUpkeep;
  /** Null if the server has no `maxMemoryBytes`. */
  readonly memory: MemoryBudget | null;
  readonly #slots = new Map<GroupId, GroupSlot>();
  readonly #stopTicking: () => void;
  /** The groups that must stay loaded without pages, once for each active `whileLoaded` call. */
  readonly #pins = new Set<{ readonly id: GroupId; readonly pin: Pin }>();
  /** The groups whose index entry could not be refreshed. The next tick tries again. */
  readonly #unrefreshed = new Set<GroupId>();
  /** Why the database currently cannot store data, or null if it can. */
  storageProblem: string | null = null;
  /** Called when a group starts to load, or its store is about to be changed. */
  onUse: (id: GroupId) => void = () => undefined;
  /** Called at the same moments as `onUse`, for the scheduled commands. */
  beforeChange: () => void = () => undefined;
  onLoaded: (hosted: HostedGroup) => void = () => undefined;

  constructor(deps: HostingDeps) {
    this.#context = new HostingContext(deps);
    this.#loader = new GroupLoader(this.#context);
    this.#upkeep = new GroupUpkeep(this.#context, this.#slots);
    const { maxMemoryBytes } = deps.settings;
    const unloader: Unloader = {
      mayUnload: (slot, hosted) => this.#upkeep.mayUnload(slot, hosted, this.#pinOf(slot.id)),
      unloadUnvisited: (slot, hosted) => this.#upkeep.unloadUnvisited(slot, hosted, hosted.group.status()),
    };
    this.memory =
      maxMemoryBytes === undefined ? null : new MemoryBudget(this.#context, this.#slots, unloader, maxMemoryBytes);
    this.#stopTicking = deps.clock.every(tickMs, () => this.#tick());
  }

  /** The groups that are loaded. */
  get groups(): readonly LogOnlyGroup[] {
    return [...this.#slots.values()].flatMap(({ state }) => (state.kind === 'loaded' ? state.hosted.group : []));
  }

  /** Counts the groups in use that have a problem, by its cause. */
  get problems(): Partial<Record<ProblemCause, number>> {
    const counts: Partial<Record<ProblemCause, number>> = {};
    for (const { problem } of this.#slots.values()) {
      if (problem !== null) counts[problem.cause] = (counts[problem.cause] ?? 0) + 1;
    }
    return counts;
  }

  /** Returns a group if it is loaded. */
  loaded(id: GroupId): HostedGroup | null {
    const state = this.#slots.get(id)?.state;
    return state?.kind === 'loaded' ? state.hosted : null;
  }

  /** Whether a call of `whileUnloaded` is changing the store of any group. */
  get isAnyLocked(): boolean {
    return [...this.#slots.values()].some(({ state }) => state.kind === 'locked');
  }

  /** See `GroupUpkeep.expectsPages`. */
  get expectsPages(): boolean {
    return this.#upkeep.expectsPages;
  }

  isInUse(id: GroupId): boolean {
    return this.#slots.has(id);
  }

  isDeferred(id: GroupId): boolean {
    return this.#slots.get(id)?.isDeferred === true;
  }

  problemOf(id: GroupId): GroupProblem | null {
    return this.#slots.get(id)?.problem ?? null;
  }

  /** Returns whether a loaded group cannot commit until the server recovers it. */
  awaitsRecovery(id: GroupId): boolean {
    const hosted = this.loaded(id);
    return hosted?.awaitsLostMember(hosted.group.status(), this.#slots.get(id)?.entry ?? noEntry) === true;
  }

  /** Schedules the recovery of a loaded group for a backend's write. Does nothing unless the group awaits recovery. */
  requestRecovery(id: GroupId): void {
    const slot = this.#slots.get(id);
    if (slot !== undefined && this.awaitsRecovery(id)) slot.writeRequestedAt ??= this.#context.deps.clock.now();
  }

  /** Returns the number of pages in the group's own topic. */
  clientsOf(id: GroupId): number {
    return this.#slots.get(id)?.clients ?? 0;
  }

  /**
   * Loads a group if it is not loaded yet. Resolves to null during shutdown, or if loading fails or has failed
   * recently; `problemOf` returns the reason for a failure.
   * @param invite the invite with which the server joins a group that it has not stored
   */
  async load(id: GroupId, invite: GroupInvite | null = null): Promise<HostedGroup | null> {
    if (this.#context.isClosing) return null;
    const { state } = this.#slots.get(id) ?? this.#startLoading(id, invite);
    if (state.kind === 'locked') return state.done.then(() => this.load(id, invite));
    return state.kind === 'loading' ? state.done : state.kind === 'loaded' ? state.hosted : null;
  }

  #startLoading(id: GroupId, invite: GroupInvite | null, failed?: GroupSlot): GroupSlot {
    const slot = new GroupSlot(this.#context, id);
    if (failed !== undefined) slot.retryDelays = failed.retryDelays;
    this.#slots.set(id, slot);
    const load = (): Promise<HostedGroup | null> =>
      this.#loader.load(slot, invite, (reason) => this.#stopped(slot, reason));
    const done = this.memory?.admit(slot, load) ?? load();
    slot.state = { kind: 'loading', done };
    // A backend that has caused this load may be gone by the first tick.
    this.#context.inBackground(done.then((hosted) => (hosted === null ? undefined : this.#upkeep.reviewSize(hosted))));
    void done.then((hosted) => hosted && this.onLoaded(hosted));
    this.onUse(id);
    this.beforeChange();
    return slot;
  }

  #stopped(slot: GroupSlot, { code, message }: RaftError): void {
    // During shutdown, skip the index update: the next start refreshes the entries of all groups that were loaded.
    if (this.#context.isClosing || slot.state.kind !== 'loaded') return;
    if (code === 'CLOSED' || code === 'RECOVERED') {
      this.#context.inBackground(slot.markUnloaded());
      this.#release(slot);
      return;
    }
    const isExcluded = code === 'REMOVED' || code === 'BANNED' || code === 'INVITE_ENDED';
    const advice = `the server's member has stopped (${code}): ${message}`;
    if (isExcluded) slot.fail({ cause: 'no-data', advice });
    else slot.fail({ cause: 'group-failed', advice }, slot.backOff());
    this.#context.inBackground(slot.markUnloaded());
  }

  /** Drops the bookkeeping of an unloaded group, and loads it again if a page is waiting. */
  #release(slot: GroupSlot, invite: GroupInvite | null = null): void {
    this.#slots.delete(slot.id);
    if (!slot.isVisited) {
      if (slot.problem?.cause === 'needs-restore') slot.report(null);
    } else if (!this.#context.isClosing) {
      this.#startLoading(slot.id, invite, slot.state.kind === 'failed' ? slot : undefined);
    }
  }

  /**
   * Ends the retry delay after a failure, and loads the group again if a page is waiting. First rereads the index entry
   * if reading it has failed, because the entry lists the topics in which pages wait. A deferred group that was new
   * has lost its entry meanwhile.
   */
  async #retry(slot: GroupSlot): Promise<void> {
    const { id } = slot;
    const { clock, index } = this.#context.deps;
    if (slot.entry === noEntry || slot.isDeferred) {
      slot.state = { kind: 'failed', retryAt: clock.now() + retryMs };
      const entry = await index.entry(id).catch(() => undefined);
      if (entry === undefined) slot.state = { kind: 'failed', retryAt: clock.now() + slot.backOff() };
      if (entry === undefined || this.#slots.get(id) !== slot) return;
      slot.entry = entry ?? noEntry;
    }
    this.#release(slot);
  }

  /**
   * Unloads a group and keeps it unloaded while `change` runs. Afterwards it is loaded again if a page is waiting, even
   * if loading had failed before.
   * @param invite for that load; see `load`
   */
  async whileUnloaded<Result>(
    id: GroupId,
    change: () => Promise<Result>,
    invite: GroupInvite | null = null,
  ): Promise<Result> {
    let before = this.#slots.get(id);
    for (; before !== undefined && 'done' in before.state; before = this.#slots.get(id)) await before.state.done;
    if (this.#context.isClosing) throw new RaftError('CLOSED', 'this server is shutting down');
    const { promise: done, resolve: unlock } = Promise.withResolvers<void>();
    const slot = new GroupSlot(this.#context, id, before?.entry);
    slot.state = { kind: 'locked', done };
    this.#slots.set(id, slot);
    this.onUse(id);
    this.beforeChange();
    try {
      if (before?.state.kind === 'loaded') {
        const { group } = before.state.hosted;
        before.state = slot.state;
        group.close();
        await slot.markUnloaded();
      }
      return await change();
    } finally {
      slot.entry = (await this.#context.deps.index.entry(id).catch(() => slot.entry)) ?? noEntry;
      this.#release(slot, invite);
      unlock();
    }
  }

  /** Makes the next tick unload the groups that have no page, without waiting for `closeAfterMs`. */
  unloadUnvisited(): void {
    for (const slot of this.#slots.values()) slot.visitedAt = Number.NEGATIVE_INFINITY;
  }

  /** Keeps a group from being unloaded for idleness while `action` runs. */
  async whileLoaded(id: GroupId, pin: Pin, action: () => Promise<void>): Promise<void> {
    const held = { id, pin };
    this.#pins.add(held);
    await action().finally(() => this.#pins.delete(held));
  }

  /** Refreshes a group's index entry and manifest. Call it when its rooms, secrets or generation have changed. */
  recordChanged(id: GroupId, generation?: Generation): void {
    const current = this.#slots.get(id);
    if (current !== undefined && generation !== undefined) current.generation = generation;
    if (this.#context.isClosing) return;
    const refresh = async (): Promise<void> => {
      const entry = await this.#context.deps.index.update(id);
      const slot = this.#slots.get(id);
      if (slot !== undefined && entry !== null) slot.entry = entry;
      this.#context.deps.backups?.groupChanged(id);
    };
    this.#unrefreshed.delete(id);
    const refreshed = refresh();
    refreshed.catch(() => this.#unrefreshed.add(id));
    this.#context.inBackground(refreshed);
  }

  #pinOf(group: GroupId): Pin | null {
    let found: Pin | null = null;
    for (const { id, pin } of this.#pins) if (id === group && found !== 'recovery') found = pin;
    return found;
  }

  #awaitsMemory(slot: GroupSlot): boolean {
    return slot.isDeferred && slot.isVisited && this.memory?.takeRoomFor(slot) === false;
  }

  #tick(): void {
    const { clock, settings, database } = this.#context.deps;
    const now = clock.now();
    this.storageProblem = database.problem;
    for (const id of [...this.#unrefreshed]) this.recordChanged(id);
    this.memory?.tick();
    for (const [id, slot] of [...this.#slots]) {
      const { state } = slot;
      if (slot.isVisited) slot.visitedAt = now;
      if (state.kind === 'failed' && now >= state.retryAt && !this.#awaitsMemory(slot)) void this.#retry(slot);
      if (state.kind !== 'loaded') continue;
      const status = state.hosted.group.status();
      // All groups share the database.
      this.storageProblem ??= status.storageProblem ?? null;
      this.#upkeep.tick(slot, state.hosted, status, this.#pinOf(id));
    }
    settings.logProblem('data', this.storageProblem);
  }

  /**
   * Closes the host. Unless the server keeps its vote, it first transfers the leadership of each group to a page. It
   * always keeps the vote of a group with a change feed, whose pages could otherwise commit and compact without it.
   */
  async close(): Promise<void> {
    this.#context.isClosing = true;
    this.#stopTicking();
    const leave = async (slot: GroupSlot): Promise<void> => {
      const { state } = slot;
      if (state.kind === 'locked') await state.done;
      const hosted = state.kind === 'loading' ? await state.done : state.kind === 'loaded' ? state.hosted : null;
      if (hosted === null) return;
      hosted.isLeaving = true;
      hosted.appendHeldReceipt();
      await this.#upkeep.saveCheckpoint(slot, hosted).catch(() => undefined);
      await hosted.feeds.save().catch(() => undefined);
      if (this.#mayHandOver(hosted)) await hosted.handOver();
    };
    await Promise.all([...this.#slots.values()].map(leave));
    this.#context.deps.host.close();
  }

  /** Transfers leadership as `close` does, but keeps the groups loaded. */
  async handOver(): Promise<void> {
    const loaded = [...this.#slots.values()].flatMap(({ state }) => (state.kind === 'loaded' ? state.hosted : []));
    await Promise.all(loaded.filter((hosted) => this.#mayHandOver(hosted)).map((hosted) => hosted.yieldLeadership()));
  }

  #mayHandOver({ feeds }: HostedGroup): boolean {
    return !this.#context.deps.settings.keepsVote && !feeds.hasFeeds;
  }
}
