/**
 * The periodic work for a loaded group: reports its problem, saves checkpoints, starts an automatic recovery, and
 * unloads the group when it is idle or too large.
 */
import type { GroupStatus } from '../../../group/status.ts';
import type { GroupId } from '../../../ids.ts';
import { isIncomplete } from '../catalog/group-index.ts';
import { type GroupSlot, retryMs } from './group-slot.ts';
import type { HostedGroup } from './hosted-group.ts';
import type { HostingContext } from './hosting-context.ts';
import { SharedUsage } from './shared-usage.ts';

/** Longer than a page's longest pause between two attempts to sign in. */
const signInRetryMs = 60_000;
/** The browsers' grace period: how long after startup, a sign-in or a backend's write further tabs may connect. */
const reconnectMs = 12_000;

/**
 * Why a group must stay loaded. A `request` counts as a visit, so it starts the automatic recovery of a restored group:
 * a new account cannot reach the group's topic until it is admitted. An operator's `recovery` replaces that recovery.
 */
export type Pin = 'request' | 'recovery';

export class GroupUpkeep {
  readonly #context: HostingContext;
  readonly #sharedUsage: SharedUsage;
  readonly #startedAt: number;

  constructor(context: HostingContext, slots: ReadonlyMap<GroupId, GroupSlot>) {
    this.#sharedUsage = new SharedUsage(context.deps, slots);
    this.#context = context;
    this.#startedAt = context.deps.clock.now();
  }

  /** Whether pages that were open before startup may still be reconnecting. */
  get expectsPages(): boolean {
    return this.#context.deps.clock.now() < this.#startedAt + reconnectMs;
  }

  /** Maintains a loaded group. Call it about once per second. */
  tick(slot: GroupSlot, hosted: HostedGroup, status: GroupStatus, pin: Pin | null): void {
    const { clock, settings } = this.#context.deps;
    const isIdle = clock.now() - slot.visitedAt >= settings.closeAfterMs;
    this.#context.inBackground(hosted.feeds.save());
    if (isIdle && this.mayUnload(slot, hosted, pin)) void this.unloadUnvisited(slot, hosted, status);
    else this.#maintain(slot, hosted, status, pin);
    if (slot.hasJoined) this.#context.inBackground(this.saveCheckpoint(slot, hosted));
  }

  /** Returns false while something other than a visitor needs the group to stay loaded. */
  mayUnload(slot: GroupSlot, hosted: HostedGroup, pin: Pin | null): boolean {
    // Unloading between a page's attempts to sign in would restart the grace period of the recovery each time.
    const awaitsSignIn = this.#context.deps.clock.now() < slot.signInExpectedUntil;
    return pin === null && !awaitsSignIn && !hosted.isDamaged && !hosted.intake.isStoring;
  }

  #maintain(slot: GroupSlot, hosted: HostedGroup, status: GroupStatus, pin: Pin | null): void {
    const { settings } = this.#context.deps;
    const { member, quorum } = status;
    hosted.tick(status);
    const problem = hosted.problem(status, slot.entry, settings) ?? hosted.pollDamage() ?? hosted.sizeProblem;
    slot.report(problem, member.snapshotError?.message ?? hosted.clockAdvice);
    if (quorum.reached && member.applied >= member.commit && !slot.hasJoined) {
      slot.hasJoined = true;
      this.#context.inBackground(this.#markComplete(slot));
    }
    if (pin !== 'recovery') this.#recoverIfDue(slot, hosted, status, pin === 'request');
    this.#context.inBackground(this.#enforceSizeLimit(slot, hosted));
  }

  /**
   * Starts an automatic recovery for a page, or for a backend's write. A backend that only reads starts none: it may be
   * rendering the page for the browser that has the missing commands.
   */
  #recoverIfDue(slot: GroupSlot, hosted: HostedGroup, status: GroupStatus, isSigningIn: boolean): void {
    const { clock, connections, recoverLost } = this.#context.deps;
    const now = clock.now();
    // A page that is signing in enters the topic only afterwards.
    const requestedAt = isSigningIn ? (slot.firstSignInAt ??= now) : slot.writeRequestedAt;
    const graceFrom = slot.hasPages ? this.#startedAt : requestedAt;
    if (graceFrom === null || !hosted.awaitsLostMember(status, slot.entry)) return;
    if (isSigningIn) slot.signInExpectedUntil = now + signInRetryMs;
    const isDue = now >= Math.max(slot.recoverAt, graceFrom + reconnectMs) && !connections.areDelayed;
    if (hosted.recovery.collect().poll(slot.clients) && isDue) {
      slot.recoverAt = now + retryMs;
      this.#context.inBackground(recoverLost(slot.id));
    }
  }

  async #markComplete(slot: GroupSlot): Promise<void> {
    const { index } = this.#context.deps;
    try {
      await index.markComplete(slot.id);
      slot.entry = (await index.entry(slot.id)) ?? slot.entry;
    } catch (error) {
      slot.hasJoined = false;
      throw error;
    }
  }

  /** Passes the group's permissions and machine version to the backups, if they have changed. */
  async saveCheckpoint({ id, entry }: GroupSlot, hosted: HostedGroup): Promise<void> {
    const { backups, database } = this.#context.deps;
    if (backups === null || isIncomplete(entry) || !hosted.hasNewCheckpoint) return;
    const record = await database.group(id);
    // A recovery stops the member before it changes the generation in the record.
    if (record === null || hosted.group.status().stopped !== null) return;
    // Taken only now: if the read fails or outlasts the shutdown, another call must still find the checkpoint.
    const checkpoint = hosted.newCheckpoint();
    if (checkpoint !== null) backups.groupChanged(id, { ...checkpoint, generation: record.generation ?? [] });
  }

  /**
   * Unloads an idle group, unless a page arrives meanwhile. If the server leads with a quorum, it first demotes the
   * offline voters, or the group would wait for them after the next load.
   */
  async unloadUnvisited(slot: GroupSlot, hosted: HostedGroup, { quorum }: GroupStatus): Promise<void> {
    if (quorum.reached) await hosted.handOver();
    if (!slot.isVisited) hosted.group.close();
  }

  /**
   * Unloads a group that exceeds the size limit, so that it continues in its browsers. If the server is the leader, it
   * stays until it has transferred leadership. A group that `staysWithServer` waits for its next load instead.
   */
  async #enforceSizeLimit(slot: GroupSlot, hosted: HostedGroup): Promise<void> {
    const { index, settings } = this.#context.deps;
    await this.reviewSize(hosted);
    const { sizeProblem, size } = hosted;
    const { handedOverBytes } = slot.entry;
    if (sizeProblem === null && handedOverBytes !== undefined && slot.state.kind === 'loaded') {
      slot.entry = (await index.update(slot.id, { handedOverBytes: undefined })) ?? slot.entry;
    }
    const { verdict } = size;
    if (sizeProblem === null || verdict.kind !== 'too-large') return;
    const { role } = hosted.group.status().member;
    if ((role === 'leader' && !(await hosted.handOver())) || slot.state.kind !== 'loaded') return;
    const isRepeated = (handedOverBytes ?? 0) > settings.maxGroupBytes && role !== 'leader';
    const bytes = isRepeated ? handedOverBytes : Math.max(verdict.bytes, size.usage.stored);
    slot.fail(sizeProblem);
    hosted.group.close();
    await index.update(slot.id, { handedOverBytes: bytes });
    await slot.markUnloaded();
  }

  /** Compares a group's size with the limit, and requests a snapshot if it is near. */
  async reviewSize({ size, group }: HostedGroup): Promise<void> {
    const others = await this.#sharedUsage.beside(group.id);
    await size.measureIfNear(others);
    if (group.status().stopped === null) size.review(others);
  }
}
