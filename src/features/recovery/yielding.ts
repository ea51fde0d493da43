/**
 * Carries out a user's decision to give up her side of a split (M25). The decision is stored, and is at one of three
 * steps. Each change of step is one write that deletes nothing, and stops the replica so that the application reopens
 * it. `SideChoice` says which side she joins.
 *
 * - `waiting`: the member runs on its own side, whose other members need its vote, until the other side is online.
 * - `switched`: the host is in the other generation, and its store is marked as stale. Like that of a clone, the store
 *   is replaced once a majority there has confirmed its state, and after a copy has been stored (I4). That ends the
 *   yield.
 * - `refused`: the other side has denied admission. The member runs on its own side until its user opens an invite.
 *
 * Returning from `switched` is safe, because the stored member has taken no part in anything meanwhile: to its own
 * side, it was offline.
 */
import { membersOf, votersOf } from '../../core/configuration.ts';
import type { NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { UndoneRestrictions, YieldState } from '../../group/split.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { forkOf, type Generation, sharedLength } from '../../identity/group-generation.ts';
import type { DecodedInvite } from '../../identity/invite.ts';
import { type PendingYield, pendingYield, switchedYield } from '../../identity/pending-yield.ts';
import { hostOf } from '../../ids.ts';
import type { GroupChange, GroupRecord } from '../../storage/database.ts';
import { leavingStoreBehind } from './new-generation.ts';
import type { PrimaryElection, SideWatch } from './recovery-steps.ts';
import { isSame, type Peer, SideChoice, type Sides, type Target } from './side-choice.ts';
import { survivesMutualYield } from './survivor.ts';

const maxRefusedInvites = 16;

/** Why a step has stopped the group, for developers and for end users. */
const stops = {
  decided: ['this tab has yielded to the other side of a split', 'You are joining the other version.'],
  met: ['the side to which this browser yields is online', 'The version that you are joining is online now.'],
  invited: ['this browser yields with a new invite', 'Your invite link is ready to be used.'],
  refused: [
    'the side to which this browser yields does not admit it',
    'The other version has not let you in, so you need a new invite link.',
  ],
  cancelled: ['this browser no longer yields', 'You stay with your own version.'],
  mutual: ['the other side of the split has yielded to this one', 'The others are joining your version, so it stays.'],
} as const;

export class Yielding implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #sides: Sides;
  readonly #choice: SideChoice;
  readonly #watch: SideWatch | null;
  readonly #tabs: PrimaryElection | null;
  /** The record as last read. Another tab may have changed it since, so each step reads it again. */
  #record: GroupRecord;
  #isStepping = false;

  constructor(context: FeatureContext, sides: Sides, watch: SideWatch | null, tabs: PrimaryElection | null) {
    this.#context = context;
    this.#sides = sides;
    this.#choice = new SideChoice(context, sides, watch);
    this.#watch = watch;
    this.#tabs = tabs;
    this.#record = context.record;
  }

  /** See `Group.yieldState`. */
  get state(): YieldState | null {
    const pending = this.#pending;
    if (pending !== null) return pending.step === 'refused' ? 'needs-invite' : 'waiting';
    return this.#choice.target() === null ? null : 'possible';
  }

  undoneByYield(): UndoneRestrictions | null {
    const target = this.#choice.target();
    const { current } = this.#sides;
    if (target === null || isSame(current, target.to)) return null;
    return this.#watch?.recovery.undoneBy(forkOf(current, target.to), this.#choice.keepsRestrictions(target)) ?? null;
  }

  get #pending(): PendingYield | null {
    const pending = pendingYield(this.#record);
    if (pending === null) return null;
    const isOver =
      pending.step === 'switched' ? !this.#context.replicas.visible.isCopy : !this.#choice.remaining(pending);
    return isOver ? null : pending;
  }

  /** Returns whether leaving now would take a vote from other members, although nobody can admit this browser. */
  #mustWait({ hosts }: Target): boolean {
    const { replicas, platform } = this.#context;
    const { member, isCopy } = replicas.visible;
    if (isCopy || hosts.some((host) => this.#choice.isOnline(host))) return false;
    const isOwn = (id: NodeId): boolean => hostOf(id) === platform.database.host;
    const { configuration, isEmpty, appliedIndex, savedCommit } = member;
    // The configuration is not known until the stored log has been applied.
    if (isEmpty || appliedIndex < savedCommit) return true;
    return votersOf(configuration).some(isOwn) && !membersOf(configuration).every(isOwn);
  }

  /**
   * See `Group.yieldSide`.
   * @param isOnlyIfAsked whether to fail on a side that no survivor asks to yield
   * @throws RaftError NOT_RECOVERABLE, STORAGE_FAILED, or the error that stopped the group
   */
  async begin(isOnlyIfAsked: boolean): Promise<void> {
    await this.#choice.checkStillAccepted(this.#requireTarget(isOnlyIfAsked).to);
    await this.#prepare();
    // A server or a third side may have changed the target during these waits.
    const target = this.#requireTarget(isOnlyIfAsked);
    const step = this.#mustWait(target) ? 'waiting' : 'switched';
    await this.#leave('decided', { ...target, step, invite: null, refusedInvites: [] });
  }

  /** Yields to `side` for a user whose page cannot ask her (M27), unless an earlier yield still waits on our side. */
  beginByItself(side: Generation): void {
    const target = this.#choice.target();
    const isFirst = this.#pending === null || this.#pending.step === 'switched';
    if (isFirst && target !== null && isSame(target.to, side)) this.#stepByItself(() => this.begin(false));
  }

  #requireTarget(isOnlyIfAsked: boolean): Target {
    this.#context.replicas.checkOpen();
    const { survivor, split } = this.#sides.splits;
    if (isOnlyIfAsked && survivor === null) {
      const why = split === null ? 'the group is not split' : 'this side survives the split, so the other must yield';
      throw new RaftError('NOT_RECOVERABLE', `${why}: check \`group.split\` first`);
    }
    const target = this.#choice.target();
    // The side that this host is joining may itself have to yield to a third one.
    if (target !== null && (survivor !== null || this.#pending?.step !== 'switched')) return target;
    const message =
      'no other side is known, a server hosts this one, or it has yielded: check `group.yieldState` first';
    throw new RaftError('NOT_RECOVERABLE', message);
  }

  /** See `Group.cancelYield`. */
  async cancel(): Promise<void> {
    await this.#reread();
    this.#requirePending();
    await this.#prepare();
    this.#requirePending();
    await this.#return('cancelled', () => undefined);
  }

  #requirePending(): void {
    this.#context.replicas.checkOpen();
    if (this.#pending === null) throw notYielding();
  }

  /**
   * Notes a host of another generation, and returns whether it is on the side that this host has left. If it has come
   * from the other side, both have yielded. The survivor then returns, and so does any side that it has already joined.
   * @param hasStore whether it is a member there, as opposed to waiting for admission
   */
  meet({ host, generation }: Peer, hasStore: boolean): boolean {
    this.#choice.meet(host);
    const pending = this.#pending;
    if (pending?.step !== 'switched') return false;
    const { from, to, hosts } = pending;
    if (!isSame(generation, from) && sharedLength(generation, from) <= sharedLength(to, from)) return false;
    if (hosts.includes(host) && (hasStore || survivesMutualYield(from, to)))
      this.#stepByItself(() => this.#return('mutual', () => undefined));
    return true;
  }

  onGroupChanged(): void {
    const stored = pendingYield(this.#record);
    if (stored === null || stored.step === 'switched' || !this.#context.replicas.isPrimary()) return;
    const target = this.#choice.remaining(stored);
    if (target === null) this.#stepByItself(() => this.#forget());
    else if (stored.step === 'waiting' && !this.#mustWait(target)) this.#resume('met', null);
  }

  onInviteOpened({ key }: DecodedInvite): void {
    const pending = this.#pending;
    if (pending?.step === 'refused' && key !== undefined && !pending.refusedInvites.includes(key))
      this.#resume('invited', key);
  }

  /** A refusal concerns the other side, so it must not end this browser's membership of its own. */
  onExcluded(): boolean {
    if (this.#pending?.step !== 'switched') return false;
    this.#stepByItself(() =>
      this.#return('refused', (pending, { keys }) => {
        const invite = pending.invite ?? keys?.cameBy ?? null;
        const refusedInvites = [...pending.refusedInvites, ...(invite === null ? [] : [invite])];
        return { ...pending, step: 'refused', invite: null, refusedInvites: refusedInvites.slice(-maxRefusedInvites) };
      }),
    );
    return true;
  }

  /** A tab that has taken a step connects again when it is reopened. */
  onPeerConnected({ link }: AdmittedLink): void {
    if (link.isSameBrowser && this.state !== null) this.#reread().catch(() => undefined);
  }

  /** The former primary tab may have stored a decision. */
  isStoreStale(record: GroupRecord): boolean {
    this.#record = record;
    return false;
  }

  async #reread(): Promise<void> {
    const { platform, record, group } = this.#context;
    this.#record = (await platform.database.group(record.group)) ?? this.#record;
    group.control.changed();
  }

  #stepByItself(step: () => Promise<void>): void {
    if (this.#isStepping || this.#context.replicas.isStopped()) return;
    this.#isStepping = true;
    // After a failed write, the stored step is unchanged, and its cause occurs again.
    step()
      .finally(() => (this.#isStepping = false))
      .catch(() => undefined);
  }

  #resume(why: keyof typeof stops, invite: PendingYield['invite']): void {
    this.#stepByItself(async () => {
      await this.#prepare();
      await this.#reread();
      const pending = this.#pending;
      const target = pending && this.#choice.remaining(pending);
      if (pending === null || target === null || pending.step === 'switched') return;
      const step = this.#mustWait(target) ? 'waiting' : 'switched';
      const { refusedInvites } = pending;
      await this.#leave(why, { ...target, step, invite: invite ?? pending.invite, refusedInvites });
    });
  }

  /** Ends a decision whose split has ended, so that it does not apply to a later one. */
  async #forget(): Promise<void> {
    const { platform, record } = this.#context;
    await platform.database.updateGroup(record.group, { yielding: undefined });
    await this.#reread();
  }

  async #prepare(): Promise<void> {
    const { replicas, group } = this.#context;
    // Only the primary tab may modify the store.
    if (!replicas.isPrimary()) await this.#tabs?.takeOver();
    // A command that is not in the outbox yet would fail when the replica stops.
    const isStored = (): boolean => replicas.visible.member.proposals.every((it) => it.outboxState !== 'persisting');
    await new Promise((resolve) => group.control.calls.when(isStored, resolve));
    replicas.checkOpen();
  }

  #leave(
    why: keyof typeof stops,
    next: Target & Pick<PendingYield, 'step' | 'invite' | 'refusedInvites'>,
  ): Promise<void> {
    const { current, splits } = this.#sides;
    const keepsRestrictions = this.#choice.keepsRestrictions(next);
    const isSwitch = next.step === 'switched';
    const storeLost = isSwitch && keepsRestrictions ? this.#watch?.recovery.retainLost(forkOf(current, next.to)) : null;
    // Another tab may have overwritten these.
    const known = { rivals: splits.rivals, sides: this.#sides.knownSides.list };
    return this.#stopAfter(why, async (latest) => {
      await storeLost?.();
      const { from, wasStale } = switchedYield(latest) ?? { from: current, wasStale: latest.isCopy === true };
      const yielding = { ...next, member: latest.member, from, wasStale, keepsRestrictions };
      return { ...known, yielding, ...(isSwitch && { ...leavingStoreBehind(latest, next.to), isCopy: true }) };
    });
  }

  /** Puts the stored member back on its own side. */
  async #return(
    why: keyof typeof stops,
    next: (pending: PendingYield, latest: GroupRecord) => PendingYield | undefined,
  ): Promise<void> {
    await this.#prepare();
    await this.#stopAfter(why, (latest) => {
      const pending = pendingYield(latest);
      // The other side has admitted this browser in the meantime.
      if (pending === null) throw notYielding();
      const back = switchedYield(latest) && { ...leavingStoreBehind(latest, pending.from), isCopy: pending.wasStale };
      return Promise.resolve({ ...back, yielding: next(pending, latest) });
    });
  }

  async #stopAfter(why: keyof typeof stops, change: (latest: GroupRecord) => Promise<GroupChange>): Promise<void> {
    const { replicas, platform, record } = this.#context;
    const { database } = platform;
    const stored = replicas.change(async () => {
      await database.updateGroup(record.group, await change((await database.group(record.group)) ?? record));
    });
    const [message, sentence] = stops[why];
    const userMessage = `${sentence} Open this again to continue.`;
    replicas.networked.stop(new RaftError('RECOVERED', `${message}: reopen it`, { userMessage }));
    await stored;
  }
}

const notYielding = (): RaftError =>
  new RaftError('NOT_RECOVERABLE', 'this browser is not waiting to join another side: check `group.yieldState` first');
