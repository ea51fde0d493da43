/**
 * One member at work: its operations, for the host. `member-parts.ts` connects the parts that carry them out.
 * Everything is synchronous and reacts to events. The same code runs in a tab and in a simulation.
 *
 * The path of a command: `propose` -> a sequence in this member's session -> the leader, which may be this member ->
 * `Raft.propose` -> `ready` -> storage and transport in parallel -> acknowledgements -> commit -> applied on every
 * member; the proposer learns the result.
 */
import { type Exclusion, type MembershipStep, exclusionOf, isMember } from '../core/configuration.ts';
import type { MembershipOptions, MembershipResult } from '../core/membership-proposals.ts';
import { isPair } from '../core/two-voters.ts';
import { isQuorum, quorumIndex } from '../core/quorum.ts';
import type { RoleName, TraceListener } from '../core/trace.ts';
import type { TransferResult } from '../core/leadership-transfer.ts';
import type { Configuration, Entry, Index, NodeId, Term } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { encodePayload } from '../machine/log-command.ts';
import type { Operation } from '../people/operations.ts';
import type { PeopleTable } from '../people/table.ts';
import type { CommittedCommand } from '../machine/committed-command.ts';
import type { MemberMessage, MembershipRequest } from '../transport/messages.ts';
import { linksNotLoaded } from '../transport/transport.ts';
import type { LearnerKind } from './autopilot.ts';
import type { PeerServices } from './peer-services.ts';
import type { MemberMetrics } from './member-metrics.ts';
import { type GroupStateDigest, type LogEntry, logTail, type MemberStatus } from './member-status.ts';
import type { CancelMembershipRequest, MembershipOutcome } from './membership-requests.ts';
import type { ProposalHandle, ProposalOutcome, RestoredProposal } from './proposal.ts';
import type { ReadOutcome } from './reads.ts';
import { connectParts, type MemberInit, type MemberParts } from './member-parts.ts';

export class Member<State, Command, Result> {
  readonly id: NodeId;
  readonly #parts: MemberParts<State, Command, Result>;
  readonly #observers: Set<TraceListener>;

  /**
   * @throws RangeError for options out of range
   * @throws RaftError STORAGE_CORRUPT for a stored state that cannot be right
   */
  constructor(init: MemberInit<State, Command, Result>) {
    this.id = init.id;
    this.#observers = new Set(init.trace === undefined ? [] : [init.trace]);
    this.#parts = connectParts(init);
    const { raft, snapshots, driver } = this.#parts;
    if (raft.snapshot !== null) snapshots.restore(raft.snapshot);
    driver.schedule();
  }

  /** The machine's state after the last applied command. */
  get state(): State {
    return this.#parts.applier.state;
  }

  /** The `ApplyContext.time` of a command if it were committed now, as far as we know; null before the first. */
  get time(): number | null {
    return this.#parts.groupClock.time;
  }

  /** The machine version that the group runs; null before the first command. @internal */
  get machineVersion(): number | null {
    return this.#parts.machine.version;
  }

  /** The last index at which a command was applied, or may have been. */
  get lastCommand(): Index {
    return this.#parts.applier.lastCommand;
  }

  /** When the last command that is applied here came, in milliseconds since 1970; null before the first. */
  get lastCommandAt(): number | null {
    return this.#parts.machine.time;
  }

  /** The last index that is applied in `state`; 0 before the first. */
  get appliedIndex(): Index {
    return this.#parts.applier.stateIndex;
  }

  /**
   * The first command at this index or after it that was applied here, or rejected by the machine; null for none yet.
   * @throws RaftError COMPACTED when there may have been one that has expired
   */
  committed(from: Index): CommittedCommand<Command, Result> | null {
    return this.#parts.applier.committed(from);
  }

  /**
   * The state as it would be if this member's pending commands were committed next. The same object until it changes.
   * @throws RaftError NOT_SUPPORTED for a machine that cannot be copied
   */
  get optimistic(): State {
    const { applier, optimisticState } = this.#parts;
    return applier.diverged === null ? optimisticState.state : applier.state;
  }

  /**
   * Proposes a command. `settle` is called once, later, with its outcome.
   * @param expiresInMs milliseconds after which the command is withdrawn if it was not sent; null for never
   * @throws RaftError INVALID_ARGUMENT, VERSION_NOT_IN_FORCE, TOO_LARGE, BUSY, or why the member stopped: not done
   */
  propose(
    command: Command,
    settle: (outcome: ProposalOutcome<Result>) => void,
    expiresInMs: number | null = null,
  ): ProposalHandle {
    return this.#propose(() => this.#parts.machine.encode(command), settle, expiresInMs);
  }

  /** This member's proposals without an outcome, in order. The same array until it changes. */
  get proposals(): readonly ProposalHandle[] {
    return this.#parts.proposals.list;
  }

  /** Proposals of an earlier run that had no outcome when this run began. */
  get restored(): readonly RestoredProposal<Result>[] {
    return this.#parts.proposals.restored;
  }

  /**
   * Proposes that the group runs the version of this code's machine from now on; `settle` as for a command. Members
   * with older code apply no entries after that. Has no effect when the group runs that version already. Refused with
   * UPGRADE_TOO_EARLY when the version is above the `versionLimit` of the leader.
   * @throws RaftError BUSY, or why this member cannot serve: the upgrade has no effect then
   */
  proposeUpgrade(settle: (outcome: ProposalOutcome<Result>) => void): ProposalHandle {
    return this.#propose(() => this.#parts.machine.upgrade, settle, null);
  }

  /** The people of the group; null where the machine has no `may`. They have not begun before the group has some. */
  get people(): PeopleTable | null {
    return this.#parts.machine.people;
  }

  /** See `SignedCommands`; null also without people. */
  get peopleAfterAll(): PeopleTable | null {
    return this.#parts.signedCommands?.peopleAfterAll() ?? null;
  }

  /**
   * Proposes a command of the library, in a group with people; `settle` as for a command of the application.
   * @throws RaftError BUSY, or why this member cannot serve: not done
   */
  act(operation: Operation, settle: (outcome: ProposalOutcome<Result>) => void): ProposalHandle {
    const body = this.people?.write(operation) ?? new Uint8Array(0);
    return this.#propose(() => encodePayload({ kind: 'people', version: 1, body }), settle, null);
  }

  #propose(
    payload: () => Uint8Array,
    settle: (outcome: ProposalOutcome<Result>) => void,
    expiresInMs: number | null,
  ): ProposalHandle {
    // A state that cannot be migrated does not stop proposals: one of them may repair it.
    const { driver, proposals, applier } = this.#parts;
    const refusal = this.stopped ?? applier.refusal;
    if (refusal !== null) throw refusal;
    return driver.answer(() => proposals.add(payload(), this.time ?? 0, settle, expiresInMs));
  }

  /**
   * Begins a linearizable read. `settle` is called once, later, when the applied state is the answer. The read waits
   * while there is no leader with a quorum; the returned function cancels it.
   * @throws RaftError BUSY, or why the member stopped
   */
  read(settle: (outcome: ReadOutcome) => void): (error: RaftError) => void {
    const { driver, reads, applier, machine } = this.#parts;
    const refusal = this.stopped ?? applier.refusal;
    if (refusal !== null) throw refusal;
    // The state that answers the read decides whether the migration fails, not the present one.
    const answer = (outcome: ReadOutcome): void => {
      const error = outcome.kind === 'ready' ? machine.stateError : null;
      settle(error === null ? outcome : { kind: 'failed', error });
    };
    return driver.answer(() => reads.add(answer));
  }

  /** Proposes a change of membership, if this member leads. It takes effect when it is applied. See `Raft`. */
  proposeMembership(steps: readonly MembershipStep[], options: MembershipOptions = {}): MembershipResult {
    return this.#parts.driver.answer(() => this.#parts.raft.proposeMembership(steps, options));
  }

  /** Leaves a joint configuration that was entered with `joint-explicit`. */
  leaveJoint(options: Pick<MembershipOptions, 'ifVersion'> = {}): MembershipResult {
    return this.#parts.driver.answer(() => this.#parts.raft.leaveJoint(options));
  }

  /** Transfers leadership, if this member leads. See `Raft`. */
  transferLeadership(target: NodeId, isWanted = false): TransferResult {
    return this.#parts.driver.answer(() => this.#parts.raft.transferLeadership(target, isWanted));
  }

  /**
   * Begins the work with other members, in a page that has loaded the code for it with its links. Until then this
   * member is alone: it commits if it is the only voter, and messages are lost.
   */
  startPeerServices(code: typeof PeerServices): void {
    this.#parts.startPeerServices(code);
  }

  /** Whether `startPeerServices` was called. `change` needs it. */
  get hasPeerServices(): boolean {
    return this.#peerServices !== null;
  }

  get #peerServices(): PeerServices | null {
    return this.#parts.driver.peerServices;
  }

  /**
   * Requests a change of membership or of leadership, on any member; `settle` is called once, later, with the outcome.
   * @param ifVersion the version of the configuration that the change is meant for; null for the one in force
   * @throws RaftError BUSY, MEMBERS_CHANGED, or why the member stopped
   */
  change(
    request: MembershipRequest,
    ifVersion: Index | null,
    settle: (outcome: MembershipOutcome) => void,
  ): CancelMembershipRequest {
    const peerServices = this.#peerServices;
    if (peerServices === null) throw new RaftError('BUSY', linksNotLoaded);
    return this.#parts.driver.answer(() => peerServices.membershipRequests.add(request, ifVersion, settle));
  }

  /** A host asks to become a member. Only the leader acts on it. Returns false when the group is full. */
  admit(id: NodeId, kind: LearnerKind): boolean {
    return this.#parts.driver.answer(() => this.#peerServices?.autopilot.requestAdmission(id, kind) ?? true);
  }

  /** Takes a snapshot now, if entries were applied since the last one. */
  takeSnapshot(): void {
    this.#parts.driver.react(() => this.#parts.snapshots.take());
  }

  get configuration(): Configuration {
    return this.#parts.raft.configuration;
  }

  /** Why this member was shut out of the group; null while it is a member, or may become one. */
  get exclusion(): Exclusion | null {
    return exclusionOf(this.#parts.raft.configuration, this.id) ?? (this.#parts.raft.isRemoved ? 'removed' : null);
  }

  /** See `Autopilot`. */
  get awaitsVote(): boolean {
    return this.#peerServices?.autopilot.awaitsVote === true;
  }

  /**
   * M20: whether so many voters would know the configuration in force after a restart that every majority has one who
   * does. Until then the group may need the members that this configuration has removed.
   */
  get isConfigurationKept(): boolean {
    const { configuration, durableCommit } = this.#parts.raft;
    const saved = (id: NodeId): number =>
      id === this.id ? durableCommit : (this.#parts.peers.reportOf(id)?.savedCommit ?? 0);
    return !isQuorum(configuration, (voter) => saved(voter) < configuration.version);
  }

  /** Whether this member was shut out and may end: the group goes on without it. */
  get mayEnd(): boolean {
    // M11: a leader hands over first.
    if (this.exclusion === null || this.role === 'leader') return false;
    // A member that was told of its removal by another one does not have the configuration that removed it.
    return isMember(this.configuration, this.id) || this.isConfigurationKept;
  }

  /**
   * Calls back when the commit index is durable, so that a restarted member knows how far its state goes. Does not call
   * back if the member stops before.
   */
  saveCommit(saved: () => void): void {
    this.#parts.driver.saveCommit(saved);
  }

  /**
   * A linked member whose log holds more than ours, in the order of votes (E3); null if none is known. After the loss
   * of a majority, a recovery from the member with the longest log loses least.
   */
  get fullerPeer(): NodeId | null {
    const { lastTerm, lastIndex } = this.#parts.raft;
    const isFuller = (id: NodeId): boolean => {
      const report = this.#parts.peers.reportOf(id);
      if (report === null) return false;
      return report.lastTerm > lastTerm || (report.lastTerm === lastTerm && report.lastIndex > lastIndex);
    };
    return this.#parts.peers.linked.find(isFuller) ?? null;
  }

  /** This member has no configuration and no entries yet. */
  get isEmpty(): boolean {
    return this.#parts.raft.lastIndex === 0;
  }

  /** See `Peers.clocks`. */
  get clocks(): ReadonlyMap<NodeId, number> {
    return this.#parts.peers.clocks;
  }

  get savedCommit(): Index {
    return this.#parts.raft.durableCommit;
  }

  /**
   * Another host knows a later point of this member's life than its store has. Asks first whether another run has taken
   * the store over: see `MemberListener`.
   */
  checkStore(): void {
    this.#parts.driver.checkStore();
  }

  get role(): RoleName {
    return this.#parts.raft.role;
  }

  get term(): Term {
    return this.#parts.raft.term;
  }

  /** See `JobRunner`. A member that is alone leads. */
  get jobFence(): number | null {
    if (this.refusal !== null) return null;
    return this.#peerServices === null
      ? this.role === 'leader'
        ? this.term
        : null
      : this.#peerServices.jobRunner.fence;
  }

  /** Campaigns without waiting for the election timeout. */
  campaign(): void {
    this.#parts.driver.react(() => this.#parts.raft.campaign());
  }

  /** Handles a message that came over a link from its sender's host. */
  receive(message: MemberMessage): void {
    const peerServices = this.#peerServices;
    if (peerServices === null || message.to !== this.id || message.from === this.id) return;
    const { driver } = this.#parts;
    const handle = (): void => peerServices.receive(message);
    if (message.kind === 'Heartbeat' || message.kind === 'HeartbeatResponse') driver.heard(handle);
    else driver.react(handle);
  }

  /**
   * A link to a member has opened.
   * @param machineVersion the version of the machine in that member's code
   * @param minor the minor version of the wire format that it speaks; left out where it is ours
   */
  peerConnected(peer: NodeId, machineVersion: number, minor?: number): void {
    this.#parts.driver.react(() => {
      this.#parts.peers.connected(peer, machineVersion, minor);
      this.#parts.raft.reportReachable(peer);
      this.#parts.raft.campaignSoon();
    });
  }

  /**
   * The link to a member has closed. If it led, this member campaigns soon.
   * @param hasLeft whether the other end closed the link: its page is gone
   */
  peerDisconnected(peer: NodeId, hasLeft = false): void {
    this.#parts.driver.react(() => {
      this.#parts.peers.disconnected(peer, hasLeft);
      this.#parts.raft.reportUnreachable(peer);
      if (this.#parts.raft.leader === peer) this.#parts.raft.forgetLeader();
    });
  }

  /** Whether there is a leader with a majority, as far as this member knows. */
  get hasQuorum(): boolean {
    if (this.#parts.driver.stopped !== null || this.#parts.raft.upstream === null) return false;
    // A leader sees closed links sooner than CheckQuorum notices the silence. Of two voters it is enough alone (W1).
    return this.#parts.raft.role !== 'leader' || isPair(this.#parts.raft.configuration) || this.isMajorityLinked;
  }

  /** Whether this member is linked to a majority of the voters, itself included; of both halves while joint. */
  get isMajorityLinked(): boolean {
    return quorumIndex(this.#parts.raft.configuration, (id) => (this.#parts.peers.isHere(id) ? 1 : 0)) > 0;
  }

  /** See `Group.digest`. */
  digest(): GroupStateDigest | null {
    const { form: version, work } = this.#parts.machine.digest() ?? { form: 0, work: null };
    const digest = work?.advance(Number.POSITIVE_INFINITY) ?? null;
    if (digest === null) return null;
    return { index: this.#parts.applier.appliedIndex, version, digest: digest.toString(16).padStart(8, '0') };
  }

  status(): MemberStatus {
    const { id, role, term, commit, applied, durable, lastIndex } = this.#parts.raft.status();
    const leader = this.#parts.raft.contact?.leader ?? null;
    const { durability, problem } = this.#parts.storage;
    const versionProblem = this.#parts.machine.hasState ? this.#parts.versions.problem : undefined;
    return {
      id,
      role,
      term,
      leader,
      commit,
      applied,
      durable,
      lastIndex,
      durability,
      ...(typeof problem === 'string' && { storageProblem: problem }),
      ...(versionProblem !== undefined && { versionProblem }),
      members: this.#parts.peers.list(),
      clockOffsetMs: this.#parts.peers.clockOffsetMs,
      votersToSpare: this.#parts.peers.votersToSpare,
      autopilot: this.#peerServices?.autopilot.status ?? null,
      pending: this.#parts.proposals.pending,
      outgrown: this.outgrown,
      loading: this.#parts.snapshots.loading,
      snapshotError: this.#parts.snapshots.error,
      stopped: this.#parts.driver.stopped,
    };
  }

  /** The counters of this member since it was opened. */
  metrics(): MemberMetrics {
    const { term, commit } = this.#parts.raft;
    return this.#parts.meter.read({
      pending: this.#parts.proposals.pending,
      term,
      commitIndex: commit,
      appliedIndex: this.appliedIndex,
    });
  }

  logTail(count: number): LogEntry<Command>[] {
    return logTail(this.#parts.raft, count, (entry) => this.#parts.machine.commandOf(entry));
  }

  /**
   * What the replica that this one takes the place of has beyond this one: commands in its log, or in its store, that
   * did not take effect here.
   * @param entries the log in its store
   * @returns null when there is nothing; the list may be empty when its log is compacted
   */
  missingFrom(other: Member<State, Command, Result>, entries: readonly Entry[]): readonly LogEntry<Command>[] | null {
    const { machine } = this.#parts;
    const missing = entries.filter((entry) => machine.lacks(entry));
    if (missing.length === 0 && !other.#parts.machine.hasMoreThan(machine)) return null;
    return missing.map((entry) => {
      const { index, term } = entry;
      return { index, term, committed: index <= other.savedCommit, command: machine.commandOf(entry) };
    });
  }

  /**
   * Sends the last messages of this run, and retires: a leader asks another voter to take over. If a browser cancels
   * this in the middle, the next call sends them again.
   */
  leave(): void {
    this.#parts.driver.leave();
  }

  /**
   * Stops this member. A leader asks another voter to take over at once. Proposals without an outcome end: as unknown
   * if they were sent, else as not done.
   */
  close(reason: RaftError = new RaftError('CLOSED', 'this member was closed')): void {
    this.leave();
    this.#parts.driver.stop(reason);
  }

  /**
   * Another replica goes on in this one's place, with its proposals. This one writes and says nothing more, but its
   * state can still be read, until `replaced` is called.
   * @param handsOver whether a leader asks another voter to take over. One that has lost its store must not.
   */
  retire(handsOver = false): void {
    if (handsOver) this.leave();
    this.#parts.driver.retire();
  }

  /** The other replica has come as far as this one: ends the calls that wait here, which their callers repeat there. */
  replaced(): void {
    this.retire();
    this.#parts.driver.endCalls(new RaftError('CLOSED', 'another replica has replaced this one'));
  }

  /** Asks another replica for what is committed, until a leader is heard. */
  fetchFrom(id: NodeId): void {
    this.#parts.driver.react(() => {
      // One that is alone chooses a source among its links when its peer services begin.
      if (this.hasPeerServices) this.#parts.raft.fetchFrom(id, true);
    });
  }

  /** Adds a trace listener, until the returned function is called. See `Raft.observe`. */
  observe(listener: TraceListener): () => void {
    this.#observers.add(listener);
    this.#tellObservers();
    return () => {
      this.#observers.delete(listener);
      this.#tellObservers();
    };
  }

  #tellObservers(): void {
    const observers = [...this.#observers];
    const tell: TraceListener = (event) => {
      for (const observer of observers) observer(event);
    };
    this.#parts.raft.observe(observers.length === 0 ? null : tell);
  }

  /** Why this member has stopped; null while it works. */
  get stopped(): RaftError | null {
    return this.#parts.driver.stopped;
  }

  /** See `MemberStatus`. */
  get outgrown(): RaftError | null {
    return this.#parts.applier.refusal ?? this.#parts.machine.stateError;
  }

  /** Why this member shows no further state: it has stopped, or is outgrown. */
  get refusal(): RaftError | null {
    return this.stopped ?? this.outgrown;
  }
}
