/**
 * The loop of a member: it turns each event into inputs of the core, and carries out the core's output. That happens
 * once the event is over, so that everything that arrives together travels together. It repeats until the core has no
 * more output. Writes and messages go out side by side; committed entries go to the machine.
 */
import type { Clock } from '../clock.ts';
import { InvariantViolation } from '../core/invariant-violation.ts';
import type { Ready, Write } from '../core/effects.ts';
import { isPair } from '../core/two-voters.ts';
import type { Entry, Message } from '../core/types.ts';
import { endingWith, RaftError, type RaftErrorCode } from '../errors.ts';
import type { ReplicatedMachine } from '../machine/replicated-machine.ts';
import type { Storage } from '../storage/storage.ts';
import type { Applier } from './applier.ts';
import type { PeerServices } from './peer-services.ts';
import type { Forwarding } from './forwarding.ts';
import type { GroupClock } from './group-clock.ts';
import { ChangeNotifier, type MemberListener } from './member-status.ts';
import type { MemberMeter } from './member-metrics.ts';
import { OutgoingMessages } from './outgoing-messages.ts';
import type { PeerParts } from './peer-reports.ts';
import type { Proposals } from './proposals.ts';
import type { Reads } from './reads.ts';
import type { SignedCommands } from './signed-commands.ts';
import type { Snapshots } from './snapshots.ts';
import { Ticker } from './elapsed-ticks.ts';
import { CommitFlusher, CommitSaver, Writer } from './storage-writer.ts';

export interface DriverParts<State, Command, Result> extends PeerParts {
  readonly storage: Storage;
  readonly clock: Clock;
  readonly groupClock: GroupClock;
  readonly machine: ReplicatedMachine<State, Command, Result>;
  readonly applier: Applier<State, Command, Result>;
  readonly snapshots: Snapshots;
  readonly proposals: Proposals<Result>;
  readonly forwarding: Forwarding<Result>;
  /** Null in a group without people. */
  readonly signedCommands: SignedCommands | null;
  readonly reads: Reads;
  readonly meter: MemberMeter;
  readonly listener: MemberListener;
  readonly tickMs: number;
  /** The shortest election timeout, in ticks, on links without long round trips. */
  readonly electionTicks: number;
}

/** Election timeouts without an event after which a member is at rest. */
const timeoutsUntilRest = 2;

/** Reasons to stop after which a member never takes part again, even if its store is kept. */
const endings: readonly RaftErrorCode[] = ['REMOVED', 'BANNED'];

/** I6: the rules that a member finds broken when its store is a copy, or has lost what it acknowledged. */
export const brokenByCopies: string[] = ['R3', 'R7', 'R8'];

const copied = (): RaftError =>
  new RaftError('COPIED', 'the store of this member was cloned or rolled back: rejoin as a new member');

export class Driver<State, Command, Result> {
  readonly #parts: DriverParts<State, Command, Result>;
  /** Null until `Member.startPeerServices` is called. */
  peerServices: PeerServices | null = null;
  readonly #writer: Writer;
  readonly #outgoing: OutgoingMessages;
  readonly #commitSaver: CommitSaver;
  readonly #commitFlusher: CommitFlusher;
  readonly #ticker: Ticker;
  readonly #changeNotifier: ChangeNotifier<State>;
  #stopTicking: () => void = () => undefined;
  /** Ticks of the core from one tick of the clock to the next. */
  #pace = 0;
  #isScheduled = false;
  /** Ticks since the last event but heartbeats and their answers. */
  #ticksAtRest = 0;
  /** Ticks that the core has counted, and the other parts have not. */
  #ticksOwed = 0;
  /** Whether the page was hidden when the parts were looked after last. */
  #wasHidden = false;
  #hasStarted = false;
  /** The version of the configuration under which this member last campaigned at its start. */
  #campaignedUnder: number | null = null;
  /** Why this member has stopped; null while it works. */
  stopped: RaftError | null = null;
  #hasRetired = false;
  /** What `leave` has to send, until it has done so. */
  #lastMessages: readonly Message[] = [];

  constructor(parts: DriverParts<State, Command, Result>) {
    const { raft, storage, transport, clock, machine, forwarding, listener, tickMs, electionTicks } = parts;
    this.#parts = parts;
    this.#writer = new Writer({
      storage,
      durable: (write) => this.#written(write),
      compact: () => raft.compactWholly(),
      fail: (error) => this.fail(error),
    });
    this.#outgoing = new OutgoingMessages({
      raft,
      transport,
      later: (action) => clock.later(() => this.react(action)),
      isAwaited: (news) => forwarding.awaits(news.to, news.commit),
    });
    this.#commitSaver = new CommitSaver(raft);
    this.#commitFlusher = new CommitFlusher(raft, storage);
    this.#changeNotifier = new ChangeNotifier(listener, machine.state);
    // E20: a pause counts for at most half an election timeout.
    this.#ticker = new Ticker(tickMs, Math.max(1, Math.floor(electionTicks / 2)), clock.now());
    this.#tickEvery(1);
  }

  /** A timer that runs for nothing costs a hidden page more than all else. */
  #tickEvery(ticks: number): void {
    if (ticks === this.#pace || this.#hasRetired) return;
    const { clock, tickMs } = this.#parts;
    this.#stopTicking();
    this.#pace = ticks;
    this.#stopTicking = clock.every(ticks * tickMs, () => this.#tick());
  }

  /** See `Member.leave`. */
  leave(): void {
    const { raft, applier } = this.#parts;
    if (applier.isStarting) return;
    this.#guard(() => {
      this.#commitFlusher.seal();
      raft.leave();
      this.#lastMessages = [...this.#lastMessages, ...(raft.ready()?.messages ?? [])];
      this.#outgoing.send(this.#lastMessages);
      // What else the core wanted was dropped: nothing may be written behind that.
      this.retire();
    });
  }

  /** See `Member.close`. */
  stop(reason: RaftError): void {
    if (this.stopped !== null) return;
    const { proposals, listener } = this.#parts;
    this.retire();
    this.stopped = reason;
    proposals.failAll(endingWith(reason), !endings.includes(reason.code));
    this.endCalls(reason);
    listener.statusChanged();
  }

  /** The store has failed for good, or something else that this member cannot do without. */
  fail(error: RaftError): void {
    if (this.#hasRetired) return;
    if (error.code === 'STORAGE_LOST' && this.#parts.listener.storeTaken?.() === true) this.retire();
    else this.stop(error);
  }

  /** See `Member.checkStore`. */
  checkStore(): void {
    this.#parts.storage.write({ hardState: null, truncateFrom: null, entries: [] }, (error) => {
      // A full disk is still ours.
      if (error === null || error.code === 'QUOTA_EXCEEDED') this.#outdated(copied());
      else this.fail(error);
    });
  }

  #outdated(error: RaftError): void {
    if (this.#hasRetired) return;
    if (this.#parts.listener.storeOutdated?.() === true) this.retire();
    else this.stop(error);
  }

  /** See `Member.retire`. */
  retire(): void {
    this.#hasRetired = true;
    this.#stopTicking();
    this.#commitFlusher.closeStorage();
  }

  /** Ends the reads and the changes of membership that wait here. */
  endCalls(reason: RaftError): void {
    const { reads } = this.#parts;
    this.peerServices?.membershipRequests.failAll(endingWith(reason));
    reads.failAll(reason);
  }

  /**
   * This code cannot apply what the group commits. The machine stays as it is. The member still votes, acknowledges and
   * applies changes of membership, so that the group does not lose it. It does not lead: it could answer nothing.
   */
  outgrown(error: RaftError): void {
    const { snapshots, raft, proposals, reads } = this.#parts;
    snapshots.end();
    raft.standAside();
    proposals.failWhatCannotWait(endingWith(error));
    reads.failAll(error);
  }

  /**
   * The state here is not that of the group. The application gets nothing more of it; the member goes on like one
   * without the application's code: it may also lead, so that the group does not wait for this page.
   * @param isStored whether the state comes from the store, and this run goes on with that of the group
   */
  diverged(error: RaftError, isStored: boolean): void {
    const { applier, snapshots, proposals, reads } = this.#parts;
    applier.diverge(error, isStored);
    proposals.failWhatCannotWait(endingWith(error));
    reads.failAll(error);
    snapshots.copyFromOthers(isStored);
  }

  /**
   * Asks the core something that has an immediate answer, and carries out the output later.
   * @throws RaftError why the member stopped
   */
  answer<Answer>(question: () => Answer): Answer {
    if (this.stopped !== null) throw this.stopped;
    this.#catchUp();
    const answer = question();
    this.schedule();
    return answer;
  }

  /** Gives the core an input, and carries out the output once this event is over. */
  react(action: () => void): void {
    this.#catchUp();
    this.#guard(action);
    this.schedule();
  }

  /** Like `react`, for a heartbeat or its answer: they come all the time, also while nothing happens. */
  heard(action: () => void): void {
    this.#guard(action);
    this.#workLater();
  }

  /** A broken invariant stops this member, not the page. */
  #guard(action: () => void): void {
    if (this.#hasRetired) return;
    try {
      action();
    } catch (cause) {
      if (!(cause instanceof InvariantViolation)) throw cause;
      const message = `this member stopped because a Raft invariant was violated (${cause.message})`;
      const error = new RaftError('INVARIANT_VIOLATED', message, { cause });
      if (brokenByCopies.includes(cause.rule)) this.#outdated(error);
      else this.stop(error);
    }
  }

  /** Carries out the core's output once this event is over. */
  schedule(): void {
    this.#wake();
    this.#workLater();
  }

  #wake(): void {
    this.#ticksAtRest = 0;
    this.#tickEvery(1);
  }

  #workLater(): void {
    if (this.#isScheduled || this.#hasRetired) return;
    this.#isScheduled = true;
    this.#parts.clock.defer(this.#workOnce);
  }

  readonly #workOnce = (): void => {
    this.#isScheduled = false;
    this.#work();
  };

  #tick(): void {
    const { raft, clock, applier, electionTicks } = this.#parts;
    const ticks = this.#ticker.advance(clock.now(), this.#pace);
    if (ticks === 0 || applier.isStarting) return;
    this.#guard(() => {
      for (let i = ticks - 1; i >= 0; i--) raft.tick(this.#ticker.number - i);
    });
    this.#ticksAtRest += ticks;
    this.#ticksOwed += ticks;
    const isAtRest = this.#isAtRest;
    // See `Raft.rest`: the timeouts in force are four times as long then, so a late tick does no harm.
    const isGroupResting = isAtRest && raft.electionTicks > 2 * electionTicks;
    this.#tickEvery(isGroupResting ? Math.max(1, Math.floor(electionTicks / 4)) : 1);
    if (!isAtRest || this.#ticksOwed >= electionTicks) this.#tickParts();
    else if (raft.hasReady()) this.#workLater();
  }

  /**
   * Whether there is nothing that another tick could bring on, except in the core. A host may have a hundred groups
   * open, of which few are used: at rest, their members look after the rest once in an election timeout.
   */
  get #isAtRest(): boolean {
    const { raft, proposals, peers, electionTicks } = this.#parts;
    if (this.#ticksAtRest <= timeoutsUntilRest * electionTicks || peers.isHidden !== this.#wasHidden) return false;
    const { autopilot, stateComparison } = this.peerServices ?? {};
    const isWorking = autopilot?.isWaiting === true || stateComparison?.isBusy === true;
    return raft.upstream !== null && proposals.pending === 0 && !isWorking;
  }

  /** Called before each event but heartbeats, so that no part can tell that it was left in peace. */
  #catchUp(): void {
    if (this.#pace !== 1) this.#tick();
    this.#tickParts();
  }

  #tickParts(): void {
    if (this.#ticksOwed === 0) return;
    const { raft, forwarding, proposals, reads, snapshots, peers, transport } = this.#parts;
    const ticks = this.#ticksOwed;
    this.#ticksOwed = 0;
    this.#wasHidden = peers.isHidden;
    this.heard(() => {
      this.#commitSaver.tick(ticks);
      forwarding.tick(ticks);
      this.peerServices?.tick(ticks);
      proposals.tick(this.#isCommittingAlone);
      reads.tick(ticks);
      snapshots.takeIfDue();
      peers.tick();
      peers.sendReport(transport);
      raft.rest(this.#isAtRest && this.#needsNoHaste);
    });
  }

  /**
   * Whether nobody gains by noticing soon that the leader is silent: nobody looks, or the leader is a server, and the
   * other of two voters cannot take over (W1). So a server carries five times as many visitors who do nothing.
   */
  get #needsNoHaste(): boolean {
    const { raft, peers } = this.#parts;
    if (raft.leader !== null && peers.isAlwaysOn(raft.leader) && isPair(raft.configuration)) return true;
    return this.#wasHidden && peers.areAllHidden;
  }

  /** Carries out all output of the core, then notifies the listener of changes. */
  #work(): void {
    const { raft, applier, proposals } = this.#parts;
    if (applier.isStarting) return;
    this.#guard(() => {
      this.#forwardToLeader();
      for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
        this.#performEffects(ready);
        this.#forwardToLeader();
      }
      proposals.flush(this.#isCommittingAlone);
    });
    if (this.#hasRetired && this.stopped === null) return;
    this.#notify();
    if (!this.#hasStarted) this.#start();
  }

  /** Called after each event until this member has started: see `MemberListener.started`. */
  #start(): void {
    const { raft, applier, signedCommands, listener } = this.#parts;
    if (this.stopped !== null) return;
    // A member that elects itself waits for no leader. Once it leads and has committed in its term, so is its log.
    const isServing = raft.role === 'leader' && raft.knowsCommit;
    if (raft.electsItself && !isServing && applier.outgrown === null) {
      // A campaign is refused while a committed configuration waits for signature checks (E16), so it is repeated.
      if (this.#campaignedUnder !== raft.configuration.version) {
        this.#campaignedUnder = raft.configuration.version;
        this.react(() => raft.campaign());
      }
      return;
    }
    if (raft.electsItself && signedCommands?.isAwaitingPeople === true) return;
    this.#hasStarted = true;
    listener.started?.();
  }

  #notify(): void {
    const { raft, storage, machine, applier, snapshots, proposals, peers, meter } = this.#parts;
    const { votersToSpare, status, awaitsVote } = this.peerServices?.autopilot ?? {};
    const { role, term, upstream, commit, appliedIndex, durableIndex, lastIndex } = raft;
    const leader = raft.contact?.leader ?? null;
    meter.knows(leader, term);
    const replica = [role, term, leader, upstream, commit, appliedIndex, durableIndex, lastIndex];
    const membership = [raft.configuration.version, raft.isRemoved];
    const changes = [proposals.changes, peers.changes, machine.people?.changes];
    const hasChanged = this.#changeNotifier.notify(applier.state, [
      ...replica,
      ...membership,
      storage.durability,
      storage.problem,
      ...changes,
      applier.refusal,
      snapshots.error,
      snapshots.loading,
      votersToSpare,
      status,
      awaitsVote,
    ]);
    if (hasChanged) this.#wake();
  }

  /** What this member writes to its log now is committed by that, without others: so it is as safe as in an outbox. */
  get #isCommittingAlone(): boolean {
    const { raft } = this.#parts;
    return raft.role === 'leader' && raft.durableIndex < raft.lastIndex && raft.electsItself;
  }

  #forwardToLeader(): void {
    const { applier, forwarding, reads } = this.#parts;
    this.peerServices?.forward();
    // A member that cannot apply entries would never learn the outcome of its commands.
    if (applier.refusal === null) forwarding.forward();
    reads.forward();
  }

  #performEffects({ write, messages, committed, reads, failedReads, snapshotParts, snapshotReads }: Ready): void {
    const { id, raft, groupClock, meter, signedCommands, snapshots, reads: asked } = this.#parts;
    // Parts first: the write may make their snapshot the newest one, and then all of it has to be in the store.
    for (const part of snapshotParts) snapshots.keep(part);
    if (write !== null) {
      this.#commitSaver.writing();
      signedCommands?.arrived(write.entries);
      meter.writing(write, id);
      // A leader has counted its own commands when it took them.
      if (raft.role !== 'leader' && write.entries.some(({ kind }) => kind === 'command')) groupClock.received();
      this.#writer.write(write);
    }
    this.#outgoing.send(messages);
    for (const read of snapshotReads) snapshots.read(read);
    // Reads before new entries: they were confirmed for the state as it is applied now.
    asked.ready(reads);
    asked.failed(failedReads);
    this.#apply(committed);
  }

  /** Signatures of committed entries were checked. */
  applyChecked(): void {
    this.react(() => this.#apply([]));
  }

  #apply(committed: readonly Entry[]): void {
    const { applier, groupClock, signedCommands, snapshots } = this.#parts;
    const entries = signedCommands?.pass(committed) ?? committed;
    if (entries.length === 0) return;
    applier.apply(entries);
    groupClock.applied();
    snapshots.applied(entries);
    this.peerServices?.membershipRequests.applied(entries);
  }

  #written(write: Write): void {
    const { raft, meter, snapshots } = this.#parts;
    meter.written(write, raft.appliedIndex);
    this.react(() => {
      raft.persisted(write);
      if (write.snapshot !== null) snapshots.promoted(write.snapshot, raft.appliedIndex);
    });
    this.#notifyIfSaved();
  }

  /** See `Member.saveCommit`. */
  saveCommit(saved: () => void): void {
    this.react(() => this.#commitSaver.save(saved));
    this.#notifyIfSaved();
  }

  #notifyIfSaved(): void {
    if (this.stopped === null) this.#commitSaver.tell();
  }
}
