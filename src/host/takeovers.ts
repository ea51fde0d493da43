/**
 * Manages one group's replicas in this tab, and failover between tabs. The primary tab holds the store lock and runs
 * the browser's member. Secondary tabs run in-memory replicas outside the configuration. When the lock is released, one
 * of them becomes the primary. A new replica becomes visible only after it has applied as much as its predecessor, so
 * the application never sees the state go backwards. Owned by `LocalGroup`.
 */
import { after } from '../clock.ts';
import { emptyState } from '../core/initial-state.ts';
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import { type Generation, relationOf } from '../identity/group-generation.ts';
import { type GroupRecord, storeOf } from '../storage/database.ts';
import { storeNewMember } from '../storage/new-member.ts';
import { SerialQueue } from '../queue.ts';
import type { Connector } from '../transport/transport.ts';
import { GroupReplica, type ReplicaContext } from './group-replica.ts';
import { MemberLock } from './member-lock.ts';
import { OutboxDelivery } from './orphaned-outboxes.ts';
import { closedError, randomOf, type StoreLock } from './platform.ts';
import type { PeersUse } from './replica-networking.ts';
import { forgetMember, loadMember, newFollower, newReplicaId, type StoredReplica } from './stored-member.ts';
import type { PendingProposals } from './pending-proposals.ts';

/** The maximum time that a secondary tab waits for the latest committed entries before the opening call resolves. */
const catchUpMs = 500;

/** The inputs for opening a group that do not depend on its machine. */
export interface OpenedRecord {
  /** The stored record, or one built from the invite if another tab is still creating the member. */
  readonly record: GroupRecord;
  /** The group's store lock, or null if another tab holds it. */
  readonly lock: StoreLock | null;
  readonly connector: Connector;
  /** Queues a change to the stored member, and keeps the host open until it completes. */
  readonly change: (action: () => Promise<void>) => Promise<void>;
  /** Called once, when the group has stopped in this tab. */
  readonly ended: () => void;
}

interface TakeoversInit<State, Command, Result> extends OpenedRecord {
  readonly context: ReplicaContext<State, Command, Result>;
  readonly proposals: PendingProposals<Result>;
  readonly group: () => Pick<Group<State, Command, Result>, 'adopt' | 'attach' | 'changed' | 'wasCopied'>;
  /** The presence and peer-event callbacks that are passed to every replica. */
  readonly peers: Required<Omit<PeersUse, 'changed'>>;
  /**
   * Handles this browser's removal and resolves to whether it rejoins (`PeopleAccess.leave`). Null without access
   * control.
   */
  readonly removed: (() => Promise<boolean>) | null;
  /** Called when the state or status of the replica that owns the links has changed. */
  readonly linkedChanged: () => void;
  /** Returns the generation of the group that this tab currently belongs to. */
  readonly generation: () => Generation;
}

export class Takeovers<State, Command, Result> {
  readonly #init: TakeoversInit<State, Command, Result>;
  readonly #lock: MemberLock;
  /** Serializes the transitions from one replica to the next. */
  readonly #transitions = new SerialQueue();
  /** The replica whose state the application reads. */
  shown: GroupReplica<State, Command, Result>;
  /** The replica that owns the links. It differs from `shown` only while a new replica is catching up. */
  linked: GroupReplica<State, Command, Result>;
  /** The successor replica while it is starting, otherwise null. */
  #starting: GroupReplica<State, Command, Result> | null = null;
  /** Sends the commands in closed tabs' outboxes. Active only while this tab is the primary. */
  #delivery: OutboxDelivery<State, Command, Result> | null = null;
  /** Whether the application has received the group. */
  #isGiven = false;
  #isOver = false;
  #hasNews: () => void = () => undefined;
  /** Resolves when the page is restored from the back-forward cache. Already resolved while the page is active. */
  #here: Promise<void> = Promise.resolve();
  #comeBack: (() => void) | null = null;

  /** @throws RaftError INVALID_ARGUMENT for a machine that cannot start, STORAGE_CORRUPT */
  constructor(init: TakeoversInit<State, Command, Result>, stored: StoredReplica) {
    const { record, lock, context, proposals } = init;
    this.#init = init;
    this.linked = this.shown = this.#newReplica(stored);
    this.#lock = new MemberLock({
      group: record.group,
      held: lock,
      locks: context.platform.shared?.locks,
      lost: () => this.stepBack(),
      unused: () => proposals.close(),
    });
    this.#prepareDelivery();
  }

  /** Creates a replica and wires its callbacks to this class. */
  #newReplica(stored: StoredReplica): GroupReplica<State, Command, Result> {
    const { context, proposals, group, peers, linkedChanged, removed } = this.#init;
    const { isFollower, record } = stored;
    const replica = new GroupReplica(context, stored, {
      ...peers,
      proposals: proposals.proposals,
      changed: () => {
        if (replica === this.linked) linkedChanged();
        if (replica === this.shown) group().changed();
        else this.#showIfCaughtUp();
      },
      started: () => this.#link(replica),
      excluded: () => {
        if (!isFollower) void this.change(() => forgetMember(context.platform, record));
      },
      ...(removed && { removed: () => this.#removed(removed, isFollower) }),
      stopped: () => this.#stopped(replica),
      storeTaken: () => !isFollower && this.stepBack(),
      storeOutdated: () => this.#leavePast(isFollower),
    });
    return replica;
  }

  /** Returns whether this tab is the primary: it holds the store lock and runs the browser's member. */
  runsMember(): boolean {
    return this.#lock.isHeld;
  }

  /**
   * Returns whether the group has stopped in this tab. It is a method so that TypeScript does not narrow it across an
   * `await`.
   */
  hasEnded(): boolean {
    return this.#isOver;
  }

  /** @throws RaftError the reason why the group stopped, if it has */
  checkOpen(): void {
    if (this.hasEnded()) throw this.shown.member.stopped ?? closedError();
  }

  /** Whether the page is in the back-forward cache. */
  get isAway(): boolean {
    return this.#comeBack !== null;
  }

  /**
   * Resolves when the state can be handed to the application. A secondary tab first waits up to `catchUpMs` for the
   * latest committed entries.
   * @throws RaftError the reason why the group stopped
   */
  async untilShown(): Promise<void> {
    if (!this.runsMember()) {
      const hasNews = new Promise<void>((resolve) => (this.#hasNews = resolve));
      const { record, context } = this.#init;
      void this.shown.fed.then(this.#hasNews);
      after(context.platform.clock, catchUpMs, this.#hasNews);
      this.#awaitLock();
      // Preempt a primary that writes with relaxed durability if this tab requires strict durability.
      if (record.isRelaxed === true && context.platform.shared?.durability === 'strict') this.#lock.relieve();
      await hasNews;
      this.checkOpen();
    }
    await this.lookForOutboxes();
    this.checkOpen();
    this.#isGiven = true;
    this.linked.open();
  }

  /**
   * Updates the reported durability when another tab of this browser connects, because it may be a new primary with a
   * different level (D12). Preempts a relaxed primary if this tab requires strict durability.
   */
  async reviewDurability(): Promise<void> {
    const { context, group } = this.#init;
    // On a read error, keep the last known level.
    const durability = await this.linked.refreshDurability?.().catch(() => undefined);
    if (durability === undefined || this.hasEnded()) return;
    group().changed();
    if (durability === 'relaxed' && context.platform.shared?.durability === 'strict') this.#lock.relieve();
  }

  /** Starts sending the commands in closed tabs' outboxes, if this tab is the primary. */
  async lookForOutboxes(): Promise<void> {
    await this.#delivery?.look();
  }

  /**
   * Restarts the delivery of closed tabs' outboxes for the replica that now owns the links. Only the browser's stored
   * member delivers: an in-memory replica is temporary, and the store behind it may hold a discarded history.
   */
  #prepareDelivery(): void {
    const { record, context, proposals: own, group } = this.#init;
    const { shared: stores } = context.platform;
    this.#delivery?.stop();
    if (!this.runsMember() || this.linked.isFollower || stores === undefined) return;
    this.#delivery = new OutboxDelivery({ record, stores, context, own, group, linked: () => this.linked });
  }

  /** Queues for the store lock, and takes over as the primary when it is acquired. */
  #awaitLock(): void {
    if (this.isAway) return;
    const waiting = this.#lock.wait();
    this.#transition(async () => {
      if (await waiting) await this.#takeOver();
    });
  }

  /**
   * Releases the lock when the page enters the back-forward cache, and defers all replica transitions until `resume`.
   */
  pause(): void {
    this.#here = new Promise((resolve) => (this.#comeBack = resolve));
    this.stepBack(true);
    this.#lock.stopWaiting();
  }

  /**
   * Resumes after the back-forward cache. This tab continues as a secondary, and becomes the primary if the lock is
   * free.
   * @param prepare runs before the tab queues for the lock
   */
  resume(prepare: () => Promise<void>): void {
    this.#comeBack?.();
    this.#comeBack = null;
    this.#transition(async () => {
      await prepare();
      this.#awaitLock();
    });
  }

  /**
   * Abandons a cloned or rolled-back store, whose member must send no more messages (I3). Marks the store and starts an
   * empty in-memory replica. Returns false if the group has already stopped.
   * @param isFollower whether the reporting replica is a secondary tab's, which must not write to the store
   */
  #leavePast(isFollower: boolean): boolean {
    const { record, context, proposals } = this.#init;
    if (this.hasEnded()) return false;
    this.#delivery?.stop();
    proposals.proposals.fallBehind();
    this.#showAsPast();
    this.#transition(async () => {
      if (!isFollower) await this.change(() => context.platform.database.updateGroup(record.group, { isCopy: true }));
      await this.followAnew();
    });
    return true;
  }

  /** Handles this browser's removal from the group. Returns whether it rejoins with a standby invite. */
  async #removed(leave: () => Promise<boolean>, isFollower: boolean): Promise<boolean> {
    const { knock } = this.#init.peers;
    const answer = { comesBack: false };
    const store = async (): Promise<void> => {
      answer.comesBack = await leave();
    };
    await (isFollower ? store() : this.change(store));
    if (!answer.comesBack || this.hasEnded()) return false;
    if (isFollower) {
      knock();
    } else {
      // Rejoin under a new member id, because a removed id is never added again (M10).
      this.linked.member.retire();
      this.#leavePast(false);
      this.#transition(() => {
        knock();
        return Promise.resolve();
      });
    }
    return true;
  }

  #showAsPast(): void {
    this.shown.isCopy = true;
    this.#init.group().changed();
  }

  /**
   * Replicates the group from scratch into an empty in-memory replica. Until a majority confirms that this replica is
   * current, the application still sees the old state, marked as stale, and the store is left unchanged (I4).
   */
  async followAnew(): Promise<void> {
    this.#showAsPast();
    await this.#goOnAs(await newFollower(this.#init.context.platform, this.#init.record, true));
    const { linked } = this;
    linked.member.read(({ kind }) => {
      if (kind === 'ready') this.#transition(() => this.#arrive(linked));
    });
  }

  async #arrive(next: GroupReplica<State, Command, Result>): Promise<void> {
    if (this.hasEnded() || this.linked !== next) return;
    if (this.runsMember()) await this.#becomeAnother(next);
    this.#show(next);
    if (this.runsMember()) await this.#takeOver();
  }

  /**
   * Replaces the browser's stored member with one that has a new id. Commands that the group lacks are first retained
   * and reported to the application (I4).
   */
  async #becomeAnother({ member }: GroupReplica<State, Command, Result>): Promise<void> {
    const { record, context, group } = this.#init;
    const { database, linkedCode } = context.platform;
    const { leaveCopy } = await linkedCode.load();
    await this.change(async () => {
      const stored = (await database.group(record.group)) ?? record;
      await leaveCopy(database, stored, randomOf(context.platform), (entries) => {
        const missing = member.missingFrom(this.shown.member, entries);
        return missing && ((kept) => group().wasCopied(kept, missing));
      });
      const { keys } = stored;
      if (keys?.isOut === true) await database.updateGroup(record.group, { keys: { ...keys, isOut: false } });
    });
  }

  /** Queues a replica transition, which runs once the page is active. An error in it stops the group in this tab. */
  #transition(action: () => Promise<void>): void {
    const onceHere = async (): Promise<void> => {
      await this.#here;
      await action();
    };
    this.#transitions.run(onceHere).catch((error: unknown) => {
      const reason =
        error instanceof RaftError ? error : new RaftError('STORAGE_FAILED', String(error), { cause: error });
      this.shown.stop(reason);
    });
  }

  /** Preempts the lock from the primary tab, and waits until this tab has taken over. */
  async relieve(): Promise<void> {
    this.#lock.relieve();
    await this.#transitions.run(() => Promise.resolve());
    this.checkOpen();
  }

  async #takeOver(): Promise<void> {
    const { record, context, generation } = this.#init;
    const { platform } = context;
    let stored = await platform.database.group(record.group);
    if (stored === null) {
      // The previous lock holder closed before it stored a member, or was denied admission.
      stored = { ...record, member: newReplicaId(platform) };
      await storeNewMember(platform.database, stored, emptyState([]));
    }
    if (stored.machine !== record.machine) {
      throw new RaftError('WRONG_MACHINE', `the group replicates the machine ${stored.machine}, not ${record.machine}`);
    }
    if (relationOf(generation(), stored.generation ?? []) !== 'same') {
      throw new RaftError('RECOVERED', 'the group was force-recovered: reopen it');
    }
    // This tab may have released or lost the lock during the awaits above.
    if (!this.runsMember()) return;
    if (stored.isCopy === true || stored.keys?.isOut === true) await this.followAnew();
    else await this.#goOnAs(await loadMember(platform, stored, () => this.runsMember()));
  }

  /**
   * Demotes this tab from primary to secondary: retires its member, releases the lock and starts an in-memory replica.
   * @param isWilling true if we still own the store, so that a leader may transfer leadership first; false if another
   *   tab has preempted the lock
   * @returns false if this tab cannot continue as a secondary: its database is not shared, or the group has stopped
   */
  stepBack(isWilling = false): boolean {
    if (this.#init.context.platform.shared === undefined || this.hasEnded()) return false;
    if (!this.runsMember()) return true;
    this.#delivery?.stop();
    this.linked.member.retire(isWilling);
    this.#lock.release();
    this.#follow();
    return true;
  }

  /**
   * Continues as a secondary tab and queues for the lock. If the network chunk is not loaded yet, the tab keeps showing
   * its last state until the chunk loads or the lock is free.
   */
  #follow(): void {
    const { record, context } = this.#init;
    const { now, there } = context.platform.linkedCode;
    this.#transition(async () => {
      if (this.runsMember()) return;
      if (this.shown.isCopy) await this.followAnew();
      else if (now !== null) await this.#goOnAs(await newFollower(context.platform, record));
      this.#awaitLock();
    });
    if (now !== null) return;
    void there.then(() => {
      this.#lock.stopWaiting();
      this.#follow();
    });
  }

  /**
   * Starts a successor replica. It takes over the pending commands immediately, the links once it has started, and the
   * visible state once it has caught up.
   */
  async #goOnAs(stored: StoredReplica): Promise<void> {
    if (this.hasEnded() || !(stored.isFollower || this.runsMember())) {
      stored.storage.close();
      return;
    }
    const next = this.#newReplica(stored);
    // Only a new primary syncs from its predecessor: a member that has lost its store sends no more messages.
    if (!stored.isFollower) next.follow(this.shown);
    this.#starting = next;
    await next.ready;
    if (next.member.stopped !== null && !this.hasEnded()) throw next.member.stopped;
    this.#link(next);
  }

  /**
   * Transfers the links to a successor that has started. This runs in the same task as the start, because the successor
   * may already have applied one of this tab's commands, and the caller that awaits it reads the state next.
   */
  #link(next: GroupReplica<State, Command, Result>): void {
    const { connector, record } = this.#init;
    if (this.#starting !== next) return;
    this.#starting = null;
    if (this.hasEnded()) return;
    const before = this.linked;
    connector.changeMember(record.group, next.member.id);
    this.linked = next;
    this.#prepareDelivery();
    if (before !== this.shown) before.replaced();
    if (this.#isGiven) {
      next.open();
      void this.lookForOutboxes();
    }
    this.#showIfCaughtUp();
  }

  #showIfCaughtUp(): void {
    const [before, next] = [this.shown, this.linked];
    if (before === next || before.isCopy || next.member.appliedIndex < before.member.appliedIndex) return;
    this.#show(next);
  }

  #show(next: GroupReplica<State, Command, Result>): void {
    const before = this.shown;
    this.shown = next;
    this.#init.group().attach(next);
    before.replaced();
    this.#hasNews();
  }

  #stopped(replica: GroupReplica<State, Command, Result>): void {
    if (this.hasEnded()) return;
    this.#isOver = true;
    this.#delivery?.stop();
    const reason = replica.member.stopped ?? closedError();
    this.shown.stop(reason);
    this.linked.stop(reason);
    this.#starting?.stop(reason);
    this.#hasNews();
    this.#holdLockUntilFlushed();
    this.#lock.end();
    this.#init.ended();
  }

  /**
   * Holds the lock until the member's final commit index is written (D14). Otherwise the next primary would fence the
   * store and reject that write.
   */
  #holdLockUntilFlushed(): void {
    const { shared } = this.#init.context.platform;
    const { member, record } = this.linked;
    if (shared === undefined || member.savedCommit >= member.status().commit) return;
    void this.#lock.whileChanging(async () => shared.database.flush?.(storeOf(record)));
  }

  /**
   * Queues a change to the stored member. If the group stops meanwhile, the lock is held until the change completes.
   */
  change(action: () => Promise<void>): Promise<void> {
    return this.#lock.whileChanging(() => this.#init.change(action));
  }
}
