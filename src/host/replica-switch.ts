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
import { OrphanedOutboxes } from '../features/tabs/orphaned-outboxes.ts';
import { closedError, randomOf, type StoreLock } from './platform.ts';
import type { NetworkingListener } from './replica-networking.ts';
import { deleteMember, loadMember, newSecondaryReplica, newReplicaId, type StoredReplica } from './stored-member.ts';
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
  readonly listener: Required<Omit<NetworkingListener, 'changed'>>;
  /**
   * Handles this browser's removal and resolves to whether it rejoins (`PeopleAccess.recordRemoval`). Null without
   * access control.
   */
  readonly removed: (() => Promise<boolean>) | null;
  /** Called when the state or status of the replica that owns the links has changed. */
  readonly networkedChanged: () => void;
  /** Returns the generation of the group that this tab currently belongs to. */
  readonly generation: () => Generation;
}

export class Takeovers<State, Command, Result> {
  readonly #init: TakeoversInit<State, Command, Result>;
  readonly #lock: MemberLock;
  /** Serializes the transitions from one replica to the next. */
  readonly #transitions = new SerialQueue();
  /** The replica whose state the application reads. */
  visible: GroupReplica<State, Command, Result>;
  /** The replica that owns the links. It differs from `visible` only while a new replica is catching up. */
  networked: GroupReplica<State, Command, Result>;
  /** The successor replica while it is starting, otherwise null. */
  #starting: GroupReplica<State, Command, Result> | null = null;
  /** Sends the commands in closed tabs' outboxes. Active only while this tab is the primary. */
  #delivery: OrphanedOutboxes<State, Command, Result> | null = null;
  /** Whether the application has received the group. */
  #isDelivered = false;
  #isStopped = false;
  #resolveCaughtUp: () => void = () => undefined;
  /** Resolves when the page is restored from the back-forward cache. Already resolved while the page is active. */
  #resumed: Promise<void> = Promise.resolve();
  #resolveResumed: (() => void) | null = null;

  /** @throws RaftError INVALID_ARGUMENT for a machine that cannot start, STORAGE_CORRUPT */
  constructor(init: TakeoversInit<State, Command, Result>, stored: StoredReplica) {
    const { record, lock, context, proposals } = init;
    this.#init = init;
    this.networked = this.visible = this.#newReplica(stored);
    this.#lock = new MemberLock({
      group: record.group,
      held: lock,
      locks: context.platform.shared?.locks,
      lost: () => this.becomeSecondary(),
      unused: () => proposals.close(),
    });
    this.#prepareDelivery();
  }

  /** Creates a replica and wires its callbacks to this class. */
  #newReplica(stored: StoredReplica): GroupReplica<State, Command, Result> {
    const { context, proposals, group, listener: peers, networkedChanged, removed } = this.#init;
    const { isSecondary, record } = stored;
    const replica = new GroupReplica(context, stored, {
      ...peers,
      proposals: proposals.proposals,
      changed: () => {
        if (replica === this.networked) networkedChanged();
        if (replica === this.visible) group().changed();
        else this.#makeVisibleIfCaughtUp();
      },
      started: () => this.#transferLinks(replica),
      excluded: () => {
        if (!isSecondary) void this.change(() => deleteMember(context.platform, record));
      },
      ...(removed && { removed: () => this.#removed(removed, isSecondary) }),
      stopped: () => this.#stopped(replica),
      storeTaken: () => !isSecondary && this.becomeSecondary(),
      storeOutdated: () => this.#abandonStore(isSecondary),
    });
    return replica;
  }

  /** Returns whether this tab is the primary: it holds the store lock and runs the browser's member. */
  isPrimary(): boolean {
    return this.#lock.isHeld;
  }

  /**
   * Returns whether the group has stopped in this tab. It is a method so that TypeScript does not narrow it across an
   * `await`.
   */
  isStopped(): boolean {
    return this.#isStopped;
  }

  /** @throws RaftError the reason why the group stopped, if it has */
  checkOpen(): void {
    if (this.isStopped()) throw this.visible.member.stopped ?? closedError();
  }

  /** Whether the page is in the back-forward cache. */
  get isSuspended(): boolean {
    return this.#resolveResumed !== null;
  }

  /**
   * Resolves when the state can be handed to the application. A secondary tab first waits up to `catchUpMs` for the
   * latest committed entries.
   * @throws RaftError the reason why the group stopped
   */
  async whenVisible(): Promise<void> {
    if (!this.isPrimary()) {
      const caughtUp = new Promise<void>((resolve) => (this.#resolveCaughtUp = resolve));
      const { record, context } = this.#init;
      void this.visible.synced.then(this.#resolveCaughtUp);
      after(context.platform.clock, catchUpMs, this.#resolveCaughtUp);
      this.#awaitLock();
      // Preempt a primary that writes with relaxed durability if this tab requires strict durability.
      if (record.isRelaxed === true && context.platform.shared?.durability === 'strict') this.#lock.preempt();
      await caughtUp;
      this.checkOpen();
    }
    await this.pollOutboxes();
    this.checkOpen();
    this.#isDelivered = true;
    this.networked.open();
  }

  /**
   * Updates the reported durability when another tab of this browser connects, because it may be a new primary with a
   * different level (D12). Preempts a relaxed primary if this tab requires strict durability.
   */
  async reconcileDurability(): Promise<void> {
    const { context, group } = this.#init;
    // On a read error, keep the last known level.
    const durability = await this.networked.refreshDurability?.().catch(() => undefined);
    if (durability === undefined || this.isStopped()) return;
    group().changed();
    if (durability === 'relaxed' && context.platform.shared?.durability === 'strict') this.#lock.preempt();
  }

  /** Starts sending the commands in closed tabs' outboxes, if this tab is the primary. */
  async pollOutboxes(): Promise<void> {
    await this.#delivery?.startPolling();
  }

  /**
   * Restarts the delivery of closed tabs' outboxes for the replica that now owns the links. Only the browser's stored
   * member delivers: an in-memory replica is temporary, and the store behind it may hold a discarded history.
   */
  #prepareDelivery(): void {
    const { record, context, proposals: own, group } = this.#init;
    const { shared: stores } = context.platform;
    this.#delivery?.stop();
    if (!this.isPrimary() || this.networked.isSecondary || stores === undefined) return;
    this.#delivery = new OrphanedOutboxes({ record, stores, context, own, group, networked: () => this.networked });
  }

  /** Queues for the store lock, and takes over as the primary when it is acquired. */
  #awaitLock(): void {
    if (this.isSuspended) return;
    const waiting = this.#lock.wait();
    this.#transition(async () => {
      if (await waiting) await this.#takeOver();
    });
  }

  /**
   * Releases the lock when the page enters the back-forward cache, and defers all replica transitions until `resume`.
   */
  pause(): void {
    this.#resumed = new Promise((resolve) => (this.#resolveResumed = resolve));
    this.becomeSecondary(true);
    this.#lock.stopWaiting();
  }

  /**
   * Resumes after the back-forward cache. This tab continues as a secondary, and becomes the primary if the lock is
   * free.
   * @param prepare runs before the tab queues for the lock
   */
  resume(prepare: () => Promise<void>): void {
    this.#resolveResumed?.();
    this.#resolveResumed = null;
    this.#transition(async () => {
      await prepare();
      this.#awaitLock();
    });
  }

  /**
   * Abandons a cloned or rolled-back store, whose member must send no more messages (I3). Marks the store and starts an
   * empty in-memory replica. Returns false if the group has already stopped.
   * @param isSecondary whether the reporting replica is a secondary tab's, which must not write to the store
   */
  #abandonStore(isSecondary: boolean): boolean {
    const { record, context, proposals } = this.#init;
    if (this.isStopped()) return false;
    this.#delivery?.stop();
    proposals.proposals.pauseUntilCaughtUp();
    this.#markStale();
    this.#transition(async () => {
      if (!isSecondary) await this.change(() => context.platform.database.updateGroup(record.group, { isCopy: true }));
      await this.resyncFromScratch();
    });
    return true;
  }

  /** Handles this browser's removal from the group. Returns whether it rejoins with a standby invite. */
  async #removed(leave: () => Promise<boolean>, isSecondary: boolean): Promise<boolean> {
    const { requestReadmission } = this.#init.listener;
    const answer = { comesBack: false };
    const store = async (): Promise<void> => {
      answer.comesBack = await leave();
    };
    await (isSecondary ? store() : this.change(store));
    if (!answer.comesBack || this.isStopped()) return false;
    if (isSecondary) {
      requestReadmission();
    } else {
      // Rejoin under a new member id, because a removed id is never added again (M10).
      this.networked.member.retire();
      this.#abandonStore(false);
      this.#transition(() => {
        requestReadmission();
        return Promise.resolve();
      });
    }
    return true;
  }

  #markStale(): void {
    this.visible.isCopy = true;
    this.#init.group().changed();
  }

  /**
   * Replicates the group from scratch into an empty in-memory replica. Until a majority confirms that this replica is
   * current, the application still sees the old state, marked as stale, and the store is left unchanged (I4).
   */
  async resyncFromScratch(): Promise<void> {
    this.#markStale();
    await this.#startSuccessor(await newSecondaryReplica(this.#init.context.platform, this.#init.record, true));
    const { networked: linked } = this;
    linked.member.read(({ kind }) => {
      if (kind === 'ready') this.#transition(() => this.#finishResync(linked));
    });
  }

  async #finishResync(next: GroupReplica<State, Command, Result>): Promise<void> {
    if (this.isStopped() || this.networked !== next) return;
    if (this.isPrimary()) await this.#replaceMember(next);
    this.#makeVisible(next);
    if (this.isPrimary()) await this.#takeOver();
  }

  /**
   * Replaces the browser's stored member with one that has a new id. Commands that the group lacks are first retained
   * and reported to the application (I4).
   */
  async #replaceMember({ member }: GroupReplica<State, Command, Result>): Promise<void> {
    const { record, context, group } = this.#init;
    const { database, networkModule: linkedCode } = context.platform;
    const { replaceClonedMember: leaveCopy } = await linkedCode.load();
    await this.change(async () => {
      const stored = (await database.group(record.group)) ?? record;
      await leaveCopy(database, stored, randomOf(context.platform), (entries) => {
        const missing = member.missingFrom(this.visible.member, entries);
        return missing && ((kept) => group().wasCopied(kept, missing));
      });
      const { keys } = stored;
      if (keys?.isOut === true) await database.updateGroup(record.group, { keys: { ...keys, isOut: false } });
    });
  }

  /** Queues a replica transition, which runs once the page is active. An error in it stops the group in this tab. */
  #transition(action: () => Promise<void>): void {
    const afterResume = async (): Promise<void> => {
      await this.#resumed;
      await action();
    };
    this.#transitions.run(afterResume).catch((error: unknown) => {
      const reason =
        error instanceof RaftError ? error : new RaftError('STORAGE_FAILED', String(error), { cause: error });
      this.visible.stop(reason);
    });
  }

  /** Preempts the lock from the primary tab, and waits until this tab has taken over. */
  async preempt(): Promise<void> {
    this.#lock.preempt();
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
    if (!this.isPrimary()) return;
    if (stored.isCopy === true || stored.keys?.isOut === true) await this.resyncFromScratch();
    else await this.#startSuccessor(await loadMember(platform, stored, () => this.isPrimary()));
  }

  /**
   * Demotes this tab from primary to secondary: retires its member, releases the lock and starts an in-memory replica.
   * @param isVoluntary true if we still own the store, so that a leader may transfer leadership first; false if another
   *   tab has preempted the lock
   * @returns false if this tab cannot continue as a secondary: its database is not shared, or the group has stopped
   */
  becomeSecondary(isVoluntary = false): boolean {
    if (this.#init.context.platform.shared === undefined || this.isStopped()) return false;
    if (!this.isPrimary()) return true;
    this.#delivery?.stop();
    this.networked.member.retire(isVoluntary);
    this.#lock.release();
    this.#runAsSecondary();
    return true;
  }

  /**
   * Continues as a secondary tab and queues for the lock. If the network chunk is not loaded yet, the tab keeps showing
   * its last state until the chunk loads or the lock is free.
   */
  #runAsSecondary(): void {
    const { record, context } = this.#init;
    const { current: now, whenLoaded: there } = context.platform.networkModule;
    this.#transition(async () => {
      if (this.isPrimary()) return;
      if (this.visible.isCopy) await this.resyncFromScratch();
      else if (now !== null) await this.#startSuccessor(await newSecondaryReplica(context.platform, record));
      this.#awaitLock();
    });
    if (now !== null) return;
    void there.then(() => {
      this.#lock.stopWaiting();
      this.#runAsSecondary();
    });
  }

  /**
   * Starts a successor replica. It takes over the pending commands immediately, the links once it has started, and the
   * visible state once it has caught up.
   */
  async #startSuccessor(stored: StoredReplica): Promise<void> {
    if (this.isStopped() || !(stored.isSecondary || this.isPrimary())) {
      stored.storage.close();
      return;
    }
    const next = this.#newReplica(stored);
    // Only a new primary syncs from its predecessor: a member that has lost its store sends no more messages.
    if (!stored.isSecondary) next.replicateFrom(this.visible);
    this.#starting = next;
    await next.ready;
    if (next.member.stopped !== null && !this.isStopped()) throw next.member.stopped;
    this.#transferLinks(next);
  }

  /**
   * Transfers the links to a successor that has started. This runs in the same task as the start, because the successor
   * may already have applied one of this tab's commands, and the caller that awaits it reads the state next.
   */
  #transferLinks(next: GroupReplica<State, Command, Result>): void {
    const { connector, record } = this.#init;
    if (this.#starting !== next) return;
    this.#starting = null;
    if (this.isStopped()) return;
    const before = this.networked;
    connector.changeMember(record.group, next.member.id);
    this.networked = next;
    this.#prepareDelivery();
    if (before !== this.visible) before.replaced();
    if (this.#isDelivered) {
      next.open();
      void this.pollOutboxes();
    }
    this.#makeVisibleIfCaughtUp();
  }

  #makeVisibleIfCaughtUp(): void {
    const [before, next] = [this.visible, this.networked];
    if (before === next || before.isCopy || next.member.appliedIndex < before.member.appliedIndex) return;
    this.#makeVisible(next);
  }

  #makeVisible(next: GroupReplica<State, Command, Result>): void {
    const before = this.visible;
    this.visible = next;
    this.#init.group().attach(next);
    before.replaced();
    this.#resolveCaughtUp();
  }

  #stopped(replica: GroupReplica<State, Command, Result>): void {
    if (this.isStopped()) return;
    this.#isStopped = true;
    this.#delivery?.stop();
    const reason = replica.member.stopped ?? closedError();
    this.visible.stop(reason);
    this.networked.stop(reason);
    this.#starting?.stop(reason);
    this.#resolveCaughtUp();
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
    const { member, record } = this.networked;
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
