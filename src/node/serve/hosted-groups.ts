/**
 * Loads and unloads the groups of a server. A group is loaded while a page is in one of its topics or connected to it,
 * and for `closeAfterMs` longer. Unloaded groups cost nothing, so one process can host thousands.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { Host } from '../../host/host.ts';
import type { Invite } from '../../identity/invite.ts';
import type { GroupId } from '../../ids.ts';
import { statelessMachine } from '../../machine/stateless-machine.ts';
import { Queue } from '../../queue.ts';
import type { LevelDatabase } from '../../storage/leveldb.ts';
import { type AnyGroup, withoutHistory } from '../always-on.ts';
import type { Backups } from './backups.ts';
import { type GroupIndex, type IndexEntry, isIncomplete } from './group-index.ts';
import { type GroupProblem, HostedGroup, type ProblemCause } from './hosted-group.ts';
import { messageOf, type ServerSettings } from './server-settings.ts';
import type { ServerTopics } from './server-topics.ts';
import type { SizeLimit } from './size-limit.ts';

export interface HostedGroupsInit {
  readonly settings: ServerSettings;
  readonly clock: Clock;
  readonly host: Host;
  readonly database: LevelDatabase;
  readonly index: GroupIndex;
  readonly topics: ServerTopics;
  readonly sizeLimit: SizeLimit;
  readonly backups: Backups | null;
  /**
   * Returns this server's address without its key. It replaces an invite's address, so the server dials no other host.
   */
  readonly url: () => string;
  /** Recovers a group that waits for a member whose store this server has lost. */
  readonly recoverLost: (group: GroupId) => Promise<unknown>;
}

/** The secret of a group, and the key of the invite that admits the server. */
export type GroupInvite = Pick<Invite, 'access' | 'key'>;

type SlotState =
  | { readonly kind: 'loading'; readonly done: Promise<HostedGroup | null> }
  | { readonly kind: 'loaded'; readonly hosted: HostedGroup }
  /** Loading failed or the member stopped. The group is not loaded again before `retryAt`. */
  | { readonly kind: 'failed'; readonly retryAt: number }
  /** A restore, recovery or deletion is changing the group's store. */
  | { readonly kind: 'locked'; readonly done: Promise<unknown> };

/** The bookkeeping of a group that is in use. */
interface Slot {
  state: SlotState;
  entry: IndexEntry;
  problem: GroupProblem | null;
  visitedAt: number;
  /** When the group's size was last measured, and its last log index at that time. */
  measured: { readonly at: number; readonly lastIndex: number };
  /** Whether the server's member has had a quorum since the group was loaded. */
  hasJoined: boolean;
  /** No automatic recovery starts before this time. */
  recoverAt: number;
}

/**
 * The maximum number of groups that load concurrently. After a restart all clients reconnect at once, and without a
 * limit every load would exceed its page's timeout.
 */
const maxLoading = 16;
const tickMs = 1000;
const retryMs = 60_000;
/** The retry delay after a full disk, which may have free space again soon. */
const quickRetryMs = 5000;
const measureMs = 10_000;
/** How long after startup automatic recoveries wait, so that open tabs with newer data than a backup can reconnect. */
const reconnectMs = 12_000;

const noEntry: IndexEntry = { owner: null, usedAt: null, topics: [] };

export class HostedGroups {
  readonly #init: HostedGroupsInit;
  readonly #slots = new Map<GroupId, Slot>();
  readonly #startedAt: number;
  readonly #stopTicking: () => void;
  readonly #loadQueue = new Queue<() => void>();
  /** The groups that must stay loaded without visitors, with the number of active `whileLoaded` calls for each. */
  readonly #pins = new Map<GroupId, number>();
  #loading = 0;
  #isClosing = false;
  /** Why the database currently cannot store data, or null if it can. */
  storageProblem: string | null = null;

  constructor(init: HostedGroupsInit) {
    this.#init = init;
    this.#startedAt = init.clock.now();
    this.#stopTicking = init.clock.every(tickMs, () => this.#tick());
  }

  /** The groups that are loaded. */
  get groups(): readonly AnyGroup[] {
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

  isInUse(id: GroupId): boolean {
    return this.#slots.has(id);
  }

  problemOf(id: GroupId): GroupProblem | null {
    return this.#slots.get(id)?.problem ?? null;
  }

  /** Returns the number of pages in the group's own topic. */
  visitorsOf(id: GroupId): number {
    return this.#init.topics.visitors(this.#slots.get(id)?.entry.topics[0] ?? '');
  }

  #report(id: GroupId, slot: Slot, problem: GroupProblem | null, advice = problem?.advice ?? null): void {
    slot.problem = problem;
    this.#init.settings.advise(`group ${id}`, advice);
  }

  /** Logs the failure of a background step instead of rejecting. Only a database error can cause one. */
  #inBackground(step: Promise<unknown>): void {
    step.catch((error: unknown) => {
      if (!this.#isClosing) this.#init.settings.advise('data', messageOf(error));
    });
  }

  #addSlot(id: GroupId, stateOf: (slot: Slot) => SlotState, entry = noEntry): Slot {
    const now = this.#init.clock.now();
    const slot: Slot = {
      state: { kind: 'failed', retryAt: now },
      entry,
      problem: null,
      visitedAt: now,
      measured: { at: now, lastIndex: 0 },
      hasJoined: false,
      recoverAt: this.#startedAt + reconnectMs,
    };
    this.#slots.set(id, slot);
    slot.state = stateOf(slot);
    return slot;
  }

  /**
   * Loads a group if it is not loaded yet. Resolves to null if that fails; `problemOf` then returns the reason.
   * @param invite the invite with which the server joins a group that it has not stored
   */
  async load(id: GroupId, invite: GroupInvite | null = null): Promise<HostedGroup | null> {
    if (this.#isClosing) return null;
    const { state } =
      this.#slots.get(id) ?? this.#addSlot(id, (slot) => ({ kind: 'loading', done: this.#open(id, slot, invite) }));
    if (state.kind === 'locked') return state.done.then(() => this.load(id, invite));
    return state.kind === 'loading' ? state.done : state.kind === 'loaded' ? state.hosted : null;
  }

  async #open(id: GroupId, slot: Slot, invite: GroupInvite | null): Promise<HostedGroup | null> {
    const { clock, host, database, index, sizeLimit, backups } = this.#init;
    try {
      slot.entry = (await index.entry(id)) ?? noEntry;
      const { access } = invite ?? (await database.group(id)) ?? {};
      const key = invite?.key;
      if (access === undefined) return this.#failWithoutRecord(id, slot);
      const size = await sizeLimit.check(id, slot.entry);
      if (size?.mayLoad === false) return this.#fail(id, slot, size.problem);
      // A failing backup folder must not stop the group. The next backup pass reports it.
      if (slot.entry.isBackupDue) await backups?.exportGeneration(id).catch(() => undefined);
      const update = { usedAt: null, ...(size === null && { handedOverBytes: undefined }) };
      slot.entry = (await index.update(id, update)) ?? slot.entry;
      const group = await this.#join({ group: id, access, signaling: this.#init.url(), ...(key && { key }) });
      const hosted = new HostedGroup(group, () => host.replicaOf(id), clock);
      slot.state = { kind: 'loaded', hosted };
      hosted.isLeaving = size !== null;
      if (size !== null) this.#report(id, slot, size.problem);
      hosted.leadSoon();
      group.on('stopped', (reason) => this.#stopped(id, slot, reason));
      return hosted;
    } catch (error) {
      const isFull = error instanceof RaftError && error.code === 'QUOTA_EXCEEDED';
      const problem = { cause: 'group-failed', advice: `it cannot be opened: ${messageOf(error)}` } as const;
      return this.#fail(id, slot, problem, isFull ? quickRetryMs : retryMs);
    }
  }

  async #join(invite: Invite): Promise<AnyGroup> {
    if (this.#loading < maxLoading) this.#loading++;
    else await new Promise<void>((resolve) => this.#loadQueue.push(resolve));
    try {
      if (this.#isClosing) throw new RaftError('CLOSED', 'this server is shutting down');
      return await this.#init.host.join(statelessMachine, invite, withoutHistory);
    } finally {
      const next = this.#loadQueue.shift();
      if (next === undefined) this.#loading--;
      else next();
    }
  }

  #failWithoutRecord(id: GroupId, slot: Slot): null {
    const problem: GroupProblem =
      slot.entry.restore === 'awaited'
        ? { cause: 'needs-restore', advice: 'clients are waiting for it, and it has not been restored yet' }
        : { cause: 'no-data', advice: 'this server has no data for the group, and is waiting for a browser' };
    return this.#fail(id, slot, problem);
  }

  #fail(id: GroupId, slot: Slot, problem: GroupProblem, delayMs = retryMs): null {
    slot.state = { kind: 'failed', retryAt: this.#init.clock.now() + delayMs };
    if (!this.#isClosing) this.#report(id, slot, problem);
    return null;
  }

  #stopped(id: GroupId, slot: Slot, { code, message }: RaftError): void {
    // During shutdown, skip the index update: the next start refreshes the entries of all groups that were loaded.
    if (this.#isClosing || slot.state.kind !== 'loaded') return;
    if (code === 'CLOSED' || code === 'RECOVERED') {
      this.#inBackground(this.#markUnloaded(id));
      this.#release(id, slot);
      return;
    }
    const isExcluded = code === 'REMOVED' || code === 'BANNED' || code === 'INVITE_ENDED';
    const advice = `the server's member has stopped (${code}): ${message}`;
    this.#fail(id, slot, { cause: isExcluded ? 'no-data' : 'group-failed', advice });
    this.#inBackground(this.#markUnloaded(id));
  }

  #markUnloaded(id: GroupId): Promise<unknown> {
    const { index, clock } = this.#init;
    return index.update(id, { usedAt: Math.max(0, Math.floor(clock.wallTime())) });
  }

  /** Drops the bookkeeping of an unloaded group, and loads it again if a page is waiting. */
  #release(id: GroupId, slot: Slot, invite: GroupInvite | null = null): void {
    this.#slots.delete(id);
    if (this.#isVisited(slot)) void this.load(id, invite);
    else if (slot.problem?.cause === 'needs-restore') this.#report(id, slot, null);
  }

  /** Ends the pause after a failure. Only the index entry tells which pages wait, and reading it may have failed. */
  async #retry(id: GroupId, slot: Slot): Promise<void> {
    const { clock, index } = this.#init;
    if (slot.entry === noEntry) {
      slot.state = { kind: 'failed', retryAt: clock.now() + retryMs };
      const entry = await index.entry(id).catch(() => undefined);
      if (entry === undefined || this.#slots.get(id) !== slot) return;
      slot.entry = entry ?? noEntry;
    }
    this.#release(id, slot);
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
    if (this.#isClosing) throw new RaftError('CLOSED', 'this server is shutting down');
    let unlock = (): void => undefined;
    const done = new Promise<void>((resolve) => (unlock = resolve));
    const slot = this.#addSlot(id, () => ({ kind: 'locked', done }), before?.entry);
    try {
      if (before?.state.kind === 'loaded') {
        const { group } = before.state.hosted;
        before.state = slot.state;
        group.close();
        await this.#markUnloaded(id);
      }
      return await change();
    } finally {
      slot.entry = (await this.#init.index.entry(id).catch(() => slot.entry)) ?? noEntry;
      this.#release(id, slot, invite);
      unlock();
    }
  }

  /** Keeps a group from being unloaded for idleness while `action` runs. */
  async whileLoaded(id: GroupId, action: () => Promise<void>): Promise<void> {
    const count = (change: 1 | -1): void => {
      const pins = (this.#pins.get(id) ?? 0) + change;
      if (pins === 0) this.#pins.delete(id);
      else this.#pins.set(id, pins);
    };
    count(1);
    await action().finally(() => count(-1));
  }

  /** Refreshes a group's index entry and manifest. Call it when its rooms, secrets or generation have changed. */
  recordChanged(id: GroupId): void {
    if (this.#isClosing) return;
    const refresh = async (): Promise<void> => {
      const entry = await this.#init.index.update(id);
      const slot = this.#slots.get(id);
      if (slot !== undefined && entry !== null) slot.entry = entry;
      this.#init.backups?.groupChanged(id);
    };
    this.#inBackground(refresh());
  }

  #isVisited({ entry, state }: Slot): boolean {
    const isInTopic = entry.topics.some((topic) => this.#init.topics.visitors(topic) > 0);
    return isInTopic || (state.kind === 'loaded' && state.hosted.hasPeers);
  }

  #tick(): void {
    const { clock, settings, database } = this.#init;
    const now = clock.now();
    this.storageProblem = database.problem;
    for (const [id, slot] of [...this.#slots]) {
      const { state } = slot;
      if (this.#isVisited(slot)) slot.visitedAt = now;
      if (state.kind === 'failed' && now >= state.retryAt) void this.#retry(id, slot);
      if (state.kind !== 'loaded') continue;
      const status = state.hosted.group.status();
      // All groups share the database.
      this.storageProblem ??= status.storageProblem ?? null;
      const isIdle = now - slot.visitedAt >= settings.closeAfterMs && !this.#pins.has(id);
      if (isIdle) void this.#unloadIdle(slot, state.hosted, status);
      else this.#maintain(id, slot, state.hosted, status);
      if (slot.hasJoined) this.#inBackground(this.#saveCheckpoint(id, state.hosted));
    }
    settings.advise('data', this.storageProblem);
  }

  #maintain(id: GroupId, slot: Slot, hosted: HostedGroup, status: GroupStatus): void {
    const { clock, settings, recoverLost } = this.#init;
    const now = clock.now();
    const { member, quorum } = status;
    hosted.tick(status);
    const problem = hosted.problem(status, slot.entry, settings.data);
    if (problem !== null || !hosted.isLeaving) {
      this.#report(id, slot, problem, problem?.advice ?? member.snapshotError?.message);
    }
    if (quorum.reached && member.applied >= member.commit && !slot.hasJoined) {
      slot.hasJoined = true;
      this.#inBackground(this.#markComplete(id, slot));
    }
    const isLost = this.#isVisited(slot) && !this.#pins.has(id) && hosted.awaitsLostMember(status, slot.entry);
    if (isLost && hosted.catchUp(this.visitorsOf(id)) && now >= slot.recoverAt) {
      slot.recoverAt = now + retryMs;
      this.#inBackground(recoverLost(id));
    }
    const hasGrown = now - slot.measured.at >= measureMs && member.lastIndex !== slot.measured.lastIndex;
    if (hasGrown || (hosted.isLeaving && quorum.reached)) {
      slot.measured = { at: now, lastIndex: member.lastIndex };
      this.#inBackground(this.#leaveIfTooLarge(id, slot, hosted));
    }
  }

  async #markComplete(id: GroupId, slot: Slot): Promise<void> {
    const { index } = this.#init;
    try {
      await index.markComplete(id);
      slot.entry = (await index.entry(id)) ?? slot.entry;
    } catch (error) {
      slot.hasJoined = false;
      throw error;
    }
  }

  async #saveCheckpoint(id: GroupId, hosted: HostedGroup): Promise<void> {
    const { backups, database } = this.#init;
    const slot = this.#slots.get(id);
    const checkpoint =
      backups === null || slot === undefined || isIncomplete(slot.entry) ? null : hosted.newCheckpoint();
    if (checkpoint === null) return;
    const record = await database.group(id);
    // A recovery stops the member before it changes the generation in the record.
    if (record === null || hosted.group.status().stopped !== null) return;
    backups?.groupChanged(id, { ...checkpoint, generation: record.generation ?? [] });
  }

  /** Unloads an idle group. Offline voters are demoted first, or the group would wait for them after the next load. */
  async #unloadIdle(slot: Slot, hosted: HostedGroup, { quorum }: GroupStatus): Promise<void> {
    if (quorum.reached) await hosted.handOver();
    if (!this.#isVisited(slot)) hosted.group.close();
  }

  /**
   * Unloads a group that exceeds the size limit, so that it continues in its browsers. If the server is the leader, it
   * stays until it has transferred leadership.
   */
  async #leaveIfTooLarge(id: GroupId, slot: Slot, hosted: HostedGroup): Promise<void> {
    const { index, sizeLimit } = this.#init;
    const size = await sizeLimit.check(id, slot.entry);
    hosted.isLeaving = size !== null || this.#isClosing;
    if (size === null) return;
    this.#report(id, slot, size.problem);
    const { role } = hosted.group.status().member;
    if ((role === 'leader' && !(await hosted.handOver())) || slot.state.kind !== 'loaded') return;
    this.#fail(id, slot, size.problem);
    hosted.group.close();
    await index.update(id, { handedOverBytes: slot.entry.handedOverBytes ?? size.bytes });
    await this.#markUnloaded(id);
  }

  /** Closes the host. Unless the server keeps its vote, it first transfers the leadership of each group to a page. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#stopTicking();
    const leave = async ({ state }: Slot): Promise<void> => {
      if (state.kind === 'locked') await state.done;
      const hosted = state.kind === 'loading' ? await state.done : state.kind === 'loaded' ? state.hosted : null;
      if (hosted === null) return;
      hosted.isLeaving = true;
      await this.#saveCheckpoint(hosted.group.id, hosted).catch(() => undefined);
      if (!this.#init.settings.keepsVote) await hosted.handOver();
    };
    await Promise.all([...this.#slots.values()].map(leave));
    this.#init.host.close();
  }
}
