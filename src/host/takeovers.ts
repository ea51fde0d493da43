/**
 * The replicas of one group in this tab, and how another takes the place of the one at work. One tab of a browser runs
 * the browser's member of the group: the one with the lock on its store. The others follow it with replicas in memory,
 * which are in no configuration. When the lock comes free, one of them goes on as the member. A new replica takes the
 * place of the one before only when it has applied as much, so the state never goes back. `LocalGroup` calls this.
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

/** How long the opening of a follower waits to hear what is committed. */
const catchUpMs = 500;

/** What a group is opened with, whatever its machine. */
export interface OpenedRecord {
  /** As it is stored; or, while only another tab has it, what the invite says. */
  readonly record: GroupRecord;
  /** The lock of the group; null when another tab has it. */
  readonly lock: StoreLock | null;
  readonly connector: Connector;
  /** Runs a change of the stored member, one at a time, while the host stays open for it. */
  readonly change: (action: () => Promise<void>) => Promise<void>;
  /** Called once, when the group has ended here. */
  readonly ended: () => void;
}

interface TakeoversInit<State, Command, Result> extends OpenedRecord {
  readonly context: ReplicaContext<State, Command, Result>;
  readonly proposals: PendingProposals<Result>;
  readonly group: () => Pick<Group<State, Command, Result>, 'adopt' | 'attach' | 'changed' | 'wasCopied'>;
  /** What each replica here tells of others, and its presence. */
  readonly peers: Required<Omit<PeersUse, 'changed'>>;
  /** See `PeopleAccess.leave`; null in a group without people. */
  readonly removed: (() => Promise<boolean>) | null;
  /** The replica that has the links has changed. */
  readonly linkedChanged: () => void;
  /** The generation that this tab is in. */
  readonly generation: () => Generation;
}

export class Takeovers<State, Command, Result> {
  readonly #init: TakeoversInit<State, Command, Result>;
  readonly #lock: MemberLock;
  /** Changes from one replica to another, one after the other. */
  readonly #transitions = new SerialQueue();
  /** The replica that the application sees. */
  shown: GroupReplica<State, Command, Result>;
  /** The replica that has the links. If it is another one, it is about to be shown. */
  linked: GroupReplica<State, Command, Result>;
  /** The replica that is to take their place, until it has started. */
  #starting: GroupReplica<State, Command, Result> | null = null;
  /** Sends what closed tabs have left, while this tab runs the member. */
  #delivery: OutboxDelivery<State, Command, Result> | null = null;
  /** The application has received the group. */
  #isGiven = false;
  #isOver = false;
  #hasNews: () => void = () => undefined;
  /** Resolves when the page is back from the back-forward cache. */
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

  /** A replica that the application sees, or is about to see. */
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

  /** Whether this tab runs the member of its browser. */
  runsMember(): boolean {
    return this.#lock.isHeld;
  }

  /** Whether the group has ended here. A method and not a property: the answer can change during each await. */
  hasEnded(): boolean {
    return this.#isOver;
  }

  /** @throws RaftError why the group has ended here */
  checkOpen(): void {
    if (this.hasEnded()) throw this.shown.member.stopped ?? closedError();
  }

  /** Whether the page is in the back-forward cache. */
  get isAway(): boolean {
    return this.#comeBack !== null;
  }

  /**
   * Resolves when there is a state to show: that of the member as it was last known, or that of a follower that has
   * heard what is committed.
   * @throws RaftError why the group has ended here
   */
  async untilShown(): Promise<void> {
    if (!this.runsMember()) {
      const hasNews = new Promise<void>((resolve) => (this.#hasNews = resolve));
      const { record, context } = this.#init;
      void this.shown.fed.then(this.#hasNews);
      after(context.platform.clock, catchUpMs, this.#hasNews);
      this.#awaitLock();
      // The member writes with less care than this tab was asked for.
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
   * D12: another tab of this browser has connected, and may have taken over the member with another durability. Updates
   * the status, and takes the member from a relaxed tab if this one is strict.
   */
  async reviewDurability(): Promise<void> {
    const { context, group } = this.#init;
    // On a read error the last known level stays.
    const durability = await this.linked.refreshDurability?.().catch(() => undefined);
    if (durability === undefined || this.hasEnded()) return;
    group().changed();
    if (durability === 'relaxed' && context.platform.shared?.durability === 'strict') this.#lock.relieve();
  }

  /** Sends what closed tabs of this browser have left, if this one runs the member. */
  async lookForOutboxes(): Promise<void> {
    await this.#delivery?.look();
  }

  /**
   * Replaces the outbox delivery, which is bound to the linked replica. Only the browser's member delivers: a follower
   * is about to be replaced, and the store behind it may hold a history that the group has dropped.
   */
  #prepareDelivery(): void {
    const { record, context, proposals: own, group } = this.#init;
    const { shared: stores } = context.platform;
    this.#delivery?.stop();
    if (!this.runsMember() || this.linked.isFollower || stores === undefined) return;
    this.#delivery = new OutboxDelivery({ record, stores, context, own, group, linked: () => this.linked });
  }

  /** Waits until the tab that runs the member is gone, and goes on as the member. */
  #awaitLock(): void {
    if (this.isAway) return;
    const waiting = this.#lock.wait();
    this.#transition(async () => {
      if (await waiting) await this.#takeOver();
    });
  }

  /** See `Host.pause`. A frozen page does nothing, so all changes of replicas wait until it is back. */
  pause(): void {
    this.#here = new Promise((resolve) => (this.#comeBack = resolve));
    this.stepBack(true);
    this.#lock.stopWaiting();
  }

  /**
   * The page is back: this tab follows, and takes over if no other tab has the member.
   * @param prepare called before that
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
   * I3: the store is a copy, or came back in an older state. Its member says nothing more.
   * @param isFollower the replica is one in memory, which has followed such a member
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

  /** The group has removed this browser. Returns whether it comes back. */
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
      // M10: as another member.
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
   * Follows the group with an empty replica in memory. Until a majority has confirmed that this one has the state of
   * the group, the tab shows what it had, as of the past, and the store stays as it is (I4).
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

  /** I4: the member of this browser is another one from now on. What the group lacks is kept, and told before that. */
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

  /** An error in a change to another replica ends the group here. */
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

  /** Takes the member from the tab that runs it. */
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
      // The other tab has not become a member, or was not let in.
      stored = { ...record, member: newReplicaId(platform) };
      await storeNewMember(platform.database, stored, emptyState([]));
    }
    if (stored.machine !== record.machine) {
      throw new RaftError('WRONG_MACHINE', `the group replicates the machine ${stored.machine}, not ${record.machine}`);
    }
    if (relationOf(generation(), stored.generation ?? []) !== 'same') {
      throw new RaftError('RECOVERED', 'the group was force-recovered: reopen it');
    }
    // The page may have gone away meanwhile.
    if (!this.runsMember()) return;
    if (stored.isCopy === true || stored.keys?.isOut === true) await this.followAnew();
    else await this.#goOnAs(await loadMember(platform, stored, () => this.runsMember()));
  }

  /** Another tab has the member, as this one was silent, or is to have it. False if this tab cannot follow. */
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
   * Goes on behind the tab that runs the member, until this one does. A page that was alone may have no code for that
   * yet: then it shows what it has until the code is there, or the lock is free.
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

  /** Starts another replica, which takes over the commands at once, then the links, and then what is shown. */
  async #goOnAs(stored: StoredReplica): Promise<void> {
    if (this.hasEnded() || !(stored.isFollower || this.runsMember())) {
      stored.storage.close();
      return;
    }
    const next = this.#newReplica(stored);
    // One that has lost its store says nothing more.
    if (!stored.isFollower) next.follow(this.shown);
    this.#starting = next;
    await next.ready;
    if (next.member.stopped !== null && !this.hasEnded()) throw next.member.stopped;
    this.#link(next);
  }

  /**
   * Gives the links to the replica that has started. That happens in the same event: it may have done a command of this
   * tab in it, and whoever waits for that reads the state next.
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

  /** D14: the next tab's claim on the store would reject the member's last write, so that tab gets the lock later. */
  #holdLockUntilFlushed(): void {
    const { shared } = this.#init.context.platform;
    const { member, record } = this.linked;
    if (shared === undefined || member.savedCommit >= member.status().commit) return;
    void this.#lock.whileChanging(async () => shared.database.flush?.(storeOf(record)));
  }

  /** Changes what is stored of the member, which no other tab may have before that has ended. */
  change(action: () => Promise<void>): Promise<void> {
    return this.#lock.whileChanging(() => this.#init.change(action));
  }
}
