/**
 * The Raft algorithm without I/O, clock or randomness of its own. The driver (`member/driver.ts`) feeds it inputs
 * (`tick`, `step`, `propose`, ...) and carries out what `ready` returns: write, send, apply. Two instances with the
 * same inputs produce the same output, byte for byte.
 */
import { type ProposeResult, knowsCommit, propose } from './commitment.ts';
import { isOnlyVoter, type MembershipStep } from './configuration.ts';
import { campaign, campaignSoon, forgetLeader, tickElection } from './elections.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { PeerProtocol } from './deferred-peer-code.ts';
import { heartbeatTicks, reportReachable, rest, tickLeader } from './heartbeats.ts';
import type { MembershipOptions, MembershipResult } from './membership-proposals.ts';
import { type RaftOptions, raftOptions } from './options.ts';
import type { Ready, SnapshotRead, StagedPart, Write } from './effects.ts';
import { applied, hardStateWithCommit, hasReady, persisted, takeReady } from './ready.ts';
import { checkState } from './initial-state.ts';
import type { Random } from './random.ts';
import { pendingReads, type ReadRequestResult, requestRead, tickReads } from './read-index.ts';
import { Replica } from './replica.ts';
import { type Rules, standardRules } from './safety-rules.ts';
import { compact, snapshotTaken } from './compaction.ts';
import { type FollowerProgress, progressOfMember, type RaftStatus, statusOf } from './status.ts';
import type { RoleName, TraceListener } from './trace.ts';
import { leave, standAside, transferLeadership, type TransferResult } from './leadership-transfer.ts';
import { isPair, lastVote, mayElectAlone } from './two-voters.ts';
import type {
  BulkMessage,
  Configuration,
  Entry,
  HardState,
  Index,
  LeaderContact,
  LogStart,
  Message,
  NodeId,
  PersistentState,
  Snapshot,
  Term,
} from './types.ts';

export interface RaftInit {
  readonly id: NodeId;
  /** What storage holds; `emptyState` for a new replica. */
  readonly persistent: PersistentState;
  /** Needs another seed in each run: else answers to reads of one run could be taken for those of the next. */
  readonly random: Random;
  readonly options?: Partial<RaftOptions>;
  /** Safety rules in place of the standard ones. Tests and lessons replace one to break it on purpose. */
  readonly rules?: Partial<Rules>;
  /** See `observe`. */
  readonly trace?: TraceListener;
  /** Whether the listener gets the details as well, such as decisions; true by default. */
  readonly traceDetails?: boolean;
  /** Draws election timeouts in place of the random source: ticks, at least 1. `campaignDelayTicks` is added. */
  readonly drawElectionTimeout?: (electionTicks: number) => number;
}

export class Raft {
  readonly #replica: Replica;
  #peerProtocol: PeerProtocol | null = null;
  #failure: InvariantViolation | null = null;

  /**
   * @throws RangeError for options out of range
   * @throws InvariantViolation for a stored state that cannot be right (D10)
   */
  constructor({ id, persistent, random, options = {}, rules: replaced, trace, ...hooks }: RaftInit) {
    checkState(persistent);
    const rules = { ...standardRules, ...replaced };
    const { drawElectionTimeout, traceDetails = true } = hooks;
    this.#replica = new Replica({ id, persistent, random, options: raftOptions(options), rules, drawElectionTimeout });
    this.#replica.drawElectionTimeout();
    if (trace !== undefined) this.observe(trace, traceDetails);
  }

  /**
   * Sets the trace listener. Its first event has the present state, and each further one a transition.
   * @param listener null removes the one that is set
   */
  observe(listener: TraceListener | null, wantsDetails = true): void {
    this.#replica.observe(listener, wantsDetails);
  }

  /** After an invariant was found broken, every call fails: a faulty replica takes no further part. */
  #run<Result>(action: (replica: Replica) => Result): Result;
  #run<Argument, Result>(action: (replica: Replica, argument: Argument) => Result, argument: Argument): Result;
  #run<Result>(action: (replica: Replica, argument?: unknown) => Result, argument?: unknown): Result {
    if (this.#failure !== null) throw this.#failure;
    try {
      return action(this.#replica, argument);
    } catch (error) {
      if (error instanceof InvariantViolation) this.#failure = error;
      throw error;
    }
  }

  /**
   * One unit of time has passed.
   * @param number the number of the tick on the clock of the host, if that has replicas of other groups as well. Their
   *   leaders send heartbeats at the same numbers, so that all can travel together. A pause may leave numbers out.
   */
  tick(number?: number): void {
    this.#run((replica) => {
      const { role, hasLeft } = replica;
      if (hasLeft) return;
      replica.ticks++;
      const interval = heartbeatTicks(replica);
      const beat = Math.floor(replica.tickNumber / interval);
      replica.tickNumber = number ?? replica.tickNumber + 1;
      this.#peerProtocol?.tick(replica);
      if (role.name === 'leader') {
        tickLeader(replica, role, Math.floor(replica.tickNumber / interval) !== beat);
      } else {
        tickReads(replica);
        tickElection(replica);
      }
    });
  }

  /** From now on this replica talks with others. Before, it is alone: it can lead and commit as the only voter. */
  enablePeers(peerProtocol: PeerProtocol): void {
    this.#peerProtocol = peerProtocol;
  }

  /** @deprecated The old name of `enablePeers`. */
  hear(peerProtocol: PeerProtocol): void {
    this.enablePeers(peerProtocol);
  }

  /** What only a replica with peers is asked for. */
  get #peers(): PeerProtocol {
    if (this.#peerProtocol === null) throw new Error('this replica has no peers yet: call `enablePeers` first');
    return this.#peerProtocol;
  }

  /**
   * Handles a message from another replica. Call `enablePeers` before.
   * @throws RangeError for a message that is not addressed to this replica, or claims to come from it
   * @throws InvariantViolation when the message proves that an invariant is broken; this replica has to stop
   */
  step(message: Message): void {
    const { id } = this.#replica;
    if (message.to !== id || message.from === id) {
      throw new RangeError(`a message from ${message.from} to ${message.to} is not for ${id}`);
    }
    if (!this.#replica.hasLeft) this.#run(this.#peers.step, message);
  }

  /** Appends one or several commands to the leader's log, all or none. They are sent when `ready` is taken next. */
  propose(commands: Uint8Array | readonly Uint8Array[]): ProposeResult {
    return this.#run(propose, commands);
  }

  /** Appends a change of membership to the leader's log. It takes effect in each member when that applies it. */
  proposeMembership(steps: readonly MembershipStep[], options: MembershipOptions = {}): MembershipResult {
    return this.#run((replica) => this.#peers.proposeMembership(replica, steps, options));
  }

  /** Leaves a joint configuration that was entered with `joint-explicit`. */
  leaveJoint({ ifVersion = null }: Pick<MembershipOptions, 'ifVersion'> = {}): MembershipResult {
    return this.#run((replica) => this.#peers.leaveJoint(replica, ifVersion));
  }

  /**
   * Transfers leadership. The leader refuses proposals until that succeeds, or an election timeout has passed (T2).
   * @param isWanted whether the target has asked for it: the leader of two then steps down at once
   */
  transferLeadership(target: NodeId, isWanted = false): TransferResult {
    return this.#run((replica) => transferLeadership(replica, target, isWanted));
  }

  /**
   * From now on this replica votes and keeps the log, but does not lead, until it is restarted. The driver calls this
   * when it cannot apply what the group commits. A leader transfers its leadership first.
   */
  standAside(): void {
    this.#run(standAside);
  }

  /**
   * The page closes: from now on this run takes in nothing and says nothing. A leader asks another voter to take over;
   * the next `ready` has that message.
   */
  leave(): void {
    this.#run(leave);
  }

  /**
   * The group has no work, and all of its linked pages are hidden: a leader sends a heartbeat only once in an election
   * timeout, and its followers wait longer for the next one (E21). Entries and reads go out at once all the same. The
   * driver tells every replica, also when that ends.
   */
  rest(isResting: boolean): void {
    this.#run(rest, isResting);
  }

  /** Begins a linearizable read. Its context comes back in `reads` or `failedReads` of a `Ready`. */
  readIndex(): ReadRequestResult {
    return this.#run(requestRead);
  }

  /** Campaigns now, without waiting for the election timeout. Does nothing in a replica that may not campaign. */
  campaign(): void {
    this.#run(campaign);
  }

  /** Tells a follower that its leader is gone for good: its tab was closed, for example. It campaigns soon. */
  forgetLeader(): void {
    this.#run(forgetLeader);
  }

  /**
   * Makes a replica without a leader campaign within a few ticks instead of an election timeout. The driver calls this
   * when other members can be reached again. Does nothing while a leader is known.
   */
  campaignSoon(): void {
    this.#run(campaignSoon);
  }

  /**
   * Has this replica ask another one for committed entries, its sync source; null for none. Does nothing while a leader
   * is heard. `source` becomes null when another one has to be chosen.
   * @param insists whether there is no other to ask, so that the source may not send this replica on
   */
  fetchFrom(source: NodeId | null, insists = false): void {
    this.#run((replica) => this.#peers.fetchFrom(replica, source, insists));
  }

  /** The replica that is asked for committed entries. */
  get source(): NodeId | null {
    return this.#replica.source?.id ?? null;
  }

  /** The source that the last one has named in place of itself; null if it has named none. */
  get suggestedSource(): NodeId | null {
    return this.#replica.suggestedSource;
  }

  /** How this replica hears of a leader; null if it does not. */
  get contact(): LeaderContact | null {
    return this.#replica.contact;
  }

  /** Where commands and reads go from here: to the leader, or to a source that hears of one. */
  get upstream(): NodeId | null {
    return this.#replica.upstream;
  }

  /**
   * Whether one of two voters may go now, and the other goes on: this leader could leave its vote (W4), or leaves none
   * and has stored that it may lead alone (W6). True in groups of other sizes.
   */
  get hasVoteToLeave(): boolean {
    const { role, configuration, options, durableHardState } = this.#replica;
    if (role.name !== 'leader' || !isPair(configuration)) return true;
    return options.leavesVote ? lastVote(this.#replica, role) !== null : durableHardState.mayLeadAlone === true;
  }

  /** Whether commands of another replica are passed on from here: of those that this one feeds. */
  mayPassOn(from: NodeId): boolean {
    return this.#replica.mayPassOn(from);
  }

  /**
   * The transport refused this message. The driver must not send later messages of its kind to the same member either.
   * The leader sends all of them again when the member answers.
   */
  reportUnsent(message: BulkMessage): void {
    this.#run(this.#peers.reportUnsent, message);
  }

  /** This member can be reached again: a leader probes it at once, and not after the next heartbeat (R13). */
  reportReachable(id: NodeId): void {
    this.#run(reportReachable, id);
  }

  /** Messages in flight to this member are lost: the leader probes it before it streams entries again (R13, N4). */
  reportUnreachable(id: NodeId): void {
    this.#run((replica) => this.#peerProtocol?.reportUnreachable(replica, id));
  }

  /**
   * Ends the transfer of a snapshot to this member: the driver could not read it, or has delivered it by other means
   * (S1). Not needed after a transfer through `partRead`, which the member acknowledges itself.
   */
  reportSnapshot(id: NodeId, outcome: 'finished' | 'failed'): void {
    this.#run((replica) => this.#peers.reportSnapshot(replica, id, outcome));
  }

  /** Passes on a part of a snapshot that a `Ready` asked the driver to read. */
  partRead(read: SnapshotRead, data: Uint8Array): void {
    this.#run((replica) => this.#peers.partRead(replica, read, data));
  }

  /** A received part of a snapshot is durable, and so are all before it. The last part installs the snapshot. */
  partStaged(part: StagedPart): void {
    this.#run(this.#peers.partStaged, part);
  }

  /** The received parts of this snapshot are corrupt, or could not be stored: the leader sends them again. */
  partsDamaged(snapshot: Snapshot): void {
    this.#run(this.#peers.partsDamaged, snapshot);
  }

  /**
   * The index, term and configuration for a snapshot of the machine as it is now (S5). Null while an installed snapshot
   * waits to be applied: the configuration is that of the snapshot already, and the machine is still behind it.
   */
  snapshotPoint(): LogStart | null {
    const { log, configuration } = this.#replica;
    const { applied: index } = log;
    const term = log.termAt(index);
    return term === undefined ? null : { index, term, configuration };
  }

  /**
   * The driver has stored the bytes of a snapshot taken at a `snapshotPoint`. The next write makes it the newest one,
   * in one batch with a commit index that is not behind it (D10). After that, `compact` may drop what it covers.
   * @returns false when it is not wanted: there is a newer one, or the one before the newest is being sent (S9)
   */
  snapshotTaken(snapshot: Snapshot): boolean {
    return this.#run((replica) => snapshotTaken(replica, snapshot));
  }

  /**
   * Drops entries that the newest snapshot covers, but a tail, and what members need that receive a snapshot (S8).
   * @param index the last entry that may go
   * @returns the index of the last entry that is gone
   */
  compact(index: Index = Number.POSITIVE_INFINITY): Index {
    return this.#run((replica) => compact(replica, index, true));
  }

  /**
   * Drops all entries that the newest snapshot covers and no member is waiting for, including the tail. The driver
   * calls this when storage is full.
   * @returns where the log begins now, null if nothing could be dropped
   */
  compactWholly(): LogStart | null {
    return this.#run((replica) => {
      const before = replica.log.startIndex;
      const index = compact(replica, Number.POSITIVE_INFINITY, false);
      return index > before ? replica.startToWrite : null;
    });
  }

  /**
   * Has the next write store the commit index, which otherwise waits for another reason to write. A restarted replica
   * then knows how far its state is committed without asking the others.
   */
  saveCommit(): void {
    this.#replica.mustSaveCommit = true;
  }

  /**
   * A hard state that persists the commit index when it is written after all writes taken so far; null if the index is
   * already durable. Unlike `saveCommit`, this needs no further `ready`, so a driver can use it while it shuts down.
   * @internal
   */
  get hardStateWithCommit(): HardState | null {
    return hardStateWithCommit(this.#replica);
  }

  /** The commit index last handed to storage. */
  get savedCommit(): Index {
    return this.#replica.writtenHardState.commit;
  }

  /** The commit index that is durable: a restarted replica knows at least this one. */
  get durableCommit(): Index {
    return this.#replica.durableHardState.commit;
  }

  /** Whether `ready` would return output. */
  hasReady(): boolean {
    return this.#run(hasReady, this.#peerProtocol);
  }

  /** Takes all output; null if there is none. Nothing is returned twice. */
  ready(): Ready | null {
    return this.#run(takeReady, this.#peerProtocol);
  }

  /**
   * Reports a whole batch as done: written, sent, applied, and the machine restored from a snapshot that it installed.
   * For drivers that finish one batch before the next; others call `persisted` and `applied` for each part.
   */
  advance({ write, committed, snapshotParts }: Ready): void {
    if (write !== null) {
      this.persisted(write);
      if (write.snapshot !== null && write.snapshot.index > this.#replica.log.applied)
        this.applied(write.snapshot.index);
    }
    const last = committed.at(-1);
    if (last !== undefined) this.applied(last.index);
    for (const part of snapshotParts) this.partStaged(part);
  }

  /** `write` is durable, and so are all before it. */
  persisted(write: Write): void {
    this.#run(persisted, write);
  }

  /** The machine has applied all committed entries up to `index`, or was restored from a snapshot of that index. */
  applied(index: Index): void {
    this.#run((replica) => applied(replica, index, this.#peerProtocol));
  }

  /** The newest durable snapshot; null if there is none. */
  get snapshot(): Snapshot | null {
    return this.#replica.snapshot;
  }

  /** How much of a snapshot has been received and stored; null while none is being received. */
  get receivedShare(): number | null {
    const { incoming } = this.#replica;
    return incoming === null ? null : incoming.staged / incoming.snapshot.bytes;
  }

  /** Whether a member is being sent an older snapshot. Storage keeps two, so the driver takes no third. */
  get isSendingOldSnapshot(): boolean {
    const { role, snapshot } = this.#replica;
    if (role.name !== 'leader') return false;
    return [...role.progress.values()].some(({ transfer }) => transfer !== null && transfer.snapshot !== snapshot);
  }

  /** The entry at an index, undefined outside the log. */
  entryAt(index: Index): Entry | undefined {
    return this.#replica.log.entryAt(index);
  }

  get role(): RoleName {
    return this.#replica.role.name;
  }

  get term(): Term {
    return this.#replica.term;
  }

  /** The shortest election timeout in force: `electionTicks`, or more on slow links (E21). */
  get electionTicks(): number {
    return this.#replica.electionTicks;
  }

  /** Null when none is known. */
  get leader(): NodeId | null {
    return this.#replica.leader;
  }

  get commit(): Index {
    return this.#replica.log.commit;
  }

  get appliedIndex(): Index {
    return this.#replica.log.applied;
  }

  /** Whether the commit index is of this term: that of a leader is then up to date, and it may serve reads (Q1). */
  get knowsCommit(): boolean {
    return knowsCommit(this.#replica);
  }

  get lastIndex(): Index {
    return this.#replica.log.lastIndex;
  }

  get lastTerm(): Term {
    return this.#replica.log.lastTerm;
  }

  /** The last entry that is durable on this replica. */
  get durableIndex(): Index {
    return this.#replica.log.durable;
  }

  /** The last entry that was compacted away; 0 if the log is whole. */
  get startIndex(): Index {
    return this.#replica.log.startIndex;
  }

  /** The configuration in force on this replica: that of the last change that it applied. */
  get configuration(): Configuration {
    return this.#replica.configuration;
  }

  /** Whether this replica wins an election without an answer of another: as the only voter, or by W6. */
  get electsItself(): boolean {
    return isOnlyVoter(this.configuration, this.#replica.id) || mayElectAlone(this.#replica);
  }

  /** This replica knows that it was removed or banned. */
  get isRemoved(): boolean {
    return this.#replica.isOut;
  }

  /** What a leader knows of one member; null in another role, and for an id that is no member. */
  progressOf(id: NodeId): FollowerProgress | null {
    return progressOfMember(this.#replica, id);
  }

  /** Reads that wait for confirmation or for the state; at most `maxPendingReads`. */
  get pendingReads(): number {
    return pendingReads(this.#replica);
  }

  /** A copy of this replica's state, for display and tests. */
  status(): RaftStatus {
    return statusOf(this.#replica);
  }
}
