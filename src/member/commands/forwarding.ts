/**
 * Gets commands into the leader's log. A follower sends its commands to the leader and retries until each has an
 * outcome. The leader appends its own and other members' commands. A replica without leader contact sends its commands
 * to its sync source, which relays them.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index, NodeId, Term } from '../../core/types.ts';
import { isReservedVersion } from '../../machine/compatibility.ts';
import { dueSession, isDuePayload, isSwitch } from '../../machine/due-entries.ts';
import {
  encodeLogCommands,
  encodeUpgrade,
  maxElapsedMs,
  maxVersion,
  setsMinimum,
  type SessionId,
  sessionId,
} from '../../machine/log-command.ts';
import type { Propose, ProposeRefusalReason, ProposeRefused } from '../../transport/messages.ts';
import type { Transport } from '../../transport/transport.ts';
import { AcceptedSequences, maxSessions } from './accepted-sequences.ts';
import { CommandUploads } from './command-uploads.ts';
import type { CommandVersions } from './command-versions.ts';
import type { DueRequests } from './due-requests.ts';
import type { GroupClock } from '../time/group-clock.ts';
import { type LeaderTime, timeEntries } from '../time/leader-time.ts';
import { OmittedPayloads } from './omitted-payloads.ts';
import type { PeerReports } from '../peer-reports.ts';
import type { Proposals } from './proposals.ts';
import { maxResentBytes, type ProposalBatch } from './proposal-queue.ts';
import { ProposalRetries } from './proposal-retries.ts';
import { VersionGuard } from './version-guard.ts';
import type { CommandSigning } from '../member-policy.ts';

/** The maximum bytes of commands in one message to the leader. A single larger command is still sent. */
const maxBatchBytes = 64 * 1024;

/**
 * The maximum number of uncommitted entries in the leader's log; a single batch may exceed it. The core limits their
 * bytes, but even a short entry takes hundreds of bytes of memory.
 */
const maxUncommitted = 64 * 1024;

/**
 * A member sends no further commands to another member while this many bytes have no outcome. A fast writer thus waits
 * for its commands to commit, instead of sending commands that a busy leader would refuse.
 */
const maxInFlightBytes = 2 * 1024 * 1024;

/** The sessions and the machine version in the replicated state. */
interface SessionState {
  readonly version: number | null;
  lastOf(session: SessionId): number;
  isForgotten(session: SessionId): boolean;
}

export interface ForwardingInit<Result> {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly transport: Transport;
  readonly groupClock: GroupClock;
  readonly leaderTime: Pick<LeaderTime, 'elapsed'>;
  readonly machine: SessionState;
  readonly proposals: Proposals<Result>;
  readonly versions: Pick<CommandVersions, 'prepare' | 'tick'>;
  readonly due: Pick<DueRequests, 'send'>;
  readonly peers: Pick<PeerReports, 'machineVersionOf' | 'linkTo' | 'supports'>;
  /** Returns false while a new member waits for the leader's first report, which has the group's machine version. */
  readonly isVersionKnown: () => boolean;
  /** See `MemberInit.isProvisional`. */
  readonly isProvisional?: boolean | undefined;
  readonly maxCommandBytes: number;
  /** Signs commands before they are sent. */
  readonly signing: CommandSigning;
  /**
   * Returns the highest machine version that the group may run (see `LogCommand`). It is 0 if the group has no version
   * yet and this member is not connected to a majority of the voters.
   */
  readonly versionLimit: () => number;
  /** Returns whether large commands must wait until the log has been compacted. See `Snapshots.isOutrun`. */
  readonly isLogFull: () => boolean;
  /** See `PeerServices.isShortOfDisks`. */
  readonly isShortOfDisks: () => boolean;
  /**
   * Starts a linearizable read, and calls `done` once: with true when this member has caught up, false if the read
   * failed.
   */
  readonly untilCaughtUp: (done: (isCaughtUp: boolean) => void) => void;
}

export class Forwarding<Result> {
  readonly #init: ForwardingInit<Result>;
  readonly #guard: VersionGuard;
  readonly #retries: ProposalRetries;
  readonly #uploads: CommandUploads;
  /** Omits and restores the payloads of entries that go back over the link on which their command arrived. */
  readonly payloads: OmittedPayloads;
  #isCatchingUp = false;
  #acceptedSequences = new AcceptedSequences(0);
  /**
   * For each other member, the index of the last command that it sent. Deleted once the member is notified of the
   * commit.
   */
  readonly #awaited = new Map<NodeId, Index>();
  /** For each session whose commands this member relayed, the replica that sent them. Used to route refusals back. */
  readonly #relayed = new Map<SessionId, NodeId>();

  constructor(init: ForwardingInit<Result>) {
    this.#init = init;
    this.#guard = new VersionGuard(init.raft, init.machine);
    this.#retries = new ProposalRetries(init);
    this.#uploads = new CommandUploads(init);
    this.payloads = new OmittedPayloads(init);
  }

  tick(ticks: number): void {
    this.#retries.tick(ticks);
    this.payloads.tick();
    this.#init.versions.tick(ticks);
  }

  /**
   * Sends this member's pending commands toward the leader. They wait while there is no leader or a retry delay is
   * running, and until their session, machine version and signatures are ready.
   */
  forward(): void {
    const { upstream: to, contact, isRemoved } = this.#init.raft;
    // A removed member sends nothing to other members, because it would never learn the outcome.
    if (to === null || contact === null || (isRemoved && to !== this.#init.id)) return;
    const { leader, term } = contact;
    this.#init.proposals.expire();
    const probe = this.#retries.route(to, leader, term) ? this.#init.proposals.probe : null;
    if (probe !== null && this.#sendTo(to, probe)) this.#retries.sent(to, true);
    if (!this.#init.signing.prepare((batch) => this.#sendTo(to, batch))) return;
    if (this.#init.isProvisional || !this.#init.isVersionKnown()) return;
    if (!this.#init.due.send((batch) => this.#sendTo(to, batch))) return;
    // D15: unsent commands can still be withdrawn, and stay out of the state. An operation of the library must not
    // wait, and takes the commands before it along.
    if (this.#init.isShortOfDisks() && this.#init.proposals.mayWait) return;
    if (this.#init.proposals.wantsToContinue) {
      this.#catchUp();
      return;
    }
    if (this.#init.proposals.wantsSession && !this.#openSession(term)) return;
    this.#init.proposals.assignSequences();
    while (this.#retries.ticksToWait === 0) {
      if (to !== this.#init.id && this.#init.proposals.inFlight.inFlightBytes >= maxInFlightBytes) return;
      const batch = this.#init.proposals.nextBatch(maxBatchBytes);
      if (batch === null) return;
      const converted = this.#init.versions.prepare(batch, (ahead) => {
        const payloads = this.#sign(ahead);
        return payloads.length > 0 && this.#sendTo(to, { ...ahead, payloads });
      });
      const payloads = this.#sign({ ...batch, payloads: converted });
      if (payloads.length === 0) return;
      if (this.#sendTo(to, { ...batch, payloads })) {
        this.#init.proposals.batchSent({ ...batch, payloads });
        this.#retries.sent(to, false);
      } else {
        this.#retries.ticksToWait = 1;
      }
    }
  }

  /** Whether this member's commands wait for a link that is transferring large messages. */
  get awaitsTransfer(): boolean {
    const { id, raft, proposals, transport } = this.#init;
    const { upstream, configuration } = raft;
    if (upstream === null || !proposals.isAwaitingOutcome) return false;
    return (upstream === id ? configuration.voters : [upstream]).some((peer) => {
      const progress = transport.progress?.(peer);
      return progress && (progress.pendingBytes > 0 || progress.isReceiving);
    });
  }

  #sign(batch: ProposalBatch): readonly Uint8Array[] {
    return batch.payloads.length === 0 ? [] : this.#init.signing.sign(batch);
  }

  /**
   * Opens a session, or returns false if this member has not yet applied an entry of the leader's `term`. A session id
   * contains the commit index at its creation, and the group rejects sessions that are too old, so that index must be
   * recent. This member's own term may be higher than `term` after a failed campaign.
   */
  #openSession(term: Term): boolean {
    const { commit } = this.#init.raft;
    if (this.#init.raft.snapshotPoint()?.term !== term) return false;
    this.#init.proposals.openSession(commit);
    return true;
  }

  /**
   * Catches up through a linearizable read, then resumes the existing session, such as one restored from the outbox.
   */
  #catchUp(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#init.untilCaughtUp((isCaughtUp) => {
      this.#isCatchingUp = false;
      const { session } = this.#init.proposals;
      if (isCaughtUp) this.#init.proposals.continueSession(session === null ? 0 : this.#init.machine.lastOf(session));
    });
  }

  /**
   * Sends a batch to `to`, or appends it if `to` is this member. Returns false if it was definitely not sent or
   * appended.
   */
  #sendTo(to: NodeId, batch: ProposalBatch): boolean {
    const from = this.#init.id;
    // The fields are listed because spreading an object and adding a field is slow, and this runs for every batch.
    const { session, sequence, known, payloads } = batch;
    const checked = { session, sequence, known, payloads, checkedAt: this.#init.raft.appliedIndex };
    if (to === from) return this.#appendAsLeader(checked, from, from) === null;
    const { attempt } = this.#init.proposals.inFlight;
    return this.#send({ kind: 'Propose', from, to, proposer: from, ...checked, attempt });
  }

  #send(message: Propose): boolean {
    const isSent = this.#uploads.send(message);
    if (isSent) this.payloads.sent(message);
    return isSent;
  }

  /**
   * Appends commands to the log if this member is the leader, skipping duplicates.
   * @param from the member that delivered the commands, which is notified without delay when they commit
   * @returns the reason for a refusal; null on success
   */
  #appendAsLeader(
    { session, sequence, known: outcomesKnown, payloads, checkedAt }: ProposalBatch & { readonly checkedAt: Index },
    proposer: NodeId,
    from: NodeId,
  ): ProposeRefusalReason | null {
    if (this.#init.raft.role !== 'leader') return 'not-leader';
    if (this.#acceptedSequences.term !== this.#init.raft.term) {
      this.#acceptedSequences = new AcceptedSequences(this.#init.raft.term);
      this.#awaited.clear();
    }
    // A batch without commands is a probe. See `proposal-retries.ts`.
    if (payloads.length === 0) return sequence > this.#firstMissing(session) ? 'early' : null;
    if (session === dueSession) {
      // C14: the sender has yet to apply the last due entry, and asks again if that was not enough.
      const isDuplicate = checkedAt < this.#acceptedSequences.lastIndexOf(session);
      if (isDuplicate || sequence !== 1 || !payloads.every(isDuePayload)) return null;
    }
    const applied = this.#init.machine.lastOf(session);
    const known = this.#acceptedSequences.countAccepted(session, sequence, applied, this.#init.raft.appliedIndex);
    if (known === null) return 'early';
    const versionLimit = this.#init.versionLimit();
    // The first command sets the group's machine version, so it waits until a majority of the voters is connected and
    // their versions are known.
    if (versionLimit === 0) return 'busy';
    // Commands of an expired session have no effect, and one entry tells the proposer so. If it lags behind, appending
    // each of its retries whole would grow the log faster than it catches up.
    const fresh = payloads.slice(known, this.#init.machine.isForgotten(session) ? known + 1 : undefined);
    if (this.#init.isLogFull() && fresh.reduce((sum, { byteLength }) => sum + byteLength, 0) > maxResentBytes)
      return 'busy';
    const haltsReleasedCode = (payload: Uint8Array): boolean => setsMinimum(payload) || isSwitch(session, payload);
    // Such an entry has the highest limit, which must not become the group's first version.
    if (this.#guard.newest === null && fresh.some(haltsReleasedCode)) {
      if (this.#setFirstVersion(versionLimit) !== null) return 'busy';
    }
    if (!this.#guard.accepts(fresh, checkedAt, versionLimit)) {
      if (this.#guard.newest === null) this.#setFirstVersion(versionLimit);
      return 'busy';
    }
    const missedMs = this.#init.signing.admit(proposer, payloads.slice(known));
    if (missedMs === null) return 'busy';
    const stamp = this.#init.groupClock.stamp();
    const { wallTime } = stamp;
    const intervalMs = Math.max(0, this.#init.leaderTime.elapsed(stamp.elapsedMs + missedMs));
    const before = timeEntries(intervalMs, wallTime, this.#init.id);
    const logCommands = fresh.map((payload, i) => {
      // No time passes between the commands of one batch.
      const elapsedMs = i === 0 ? intervalMs - before.length * maxElapsedMs : 0;
      return {
        elapsedMs,
        wallTime,
        // Releases before 0.3 (D16) or 0.4 (C12) halt only at an upgrade within the limit.
        versionLimit: haltsReleasedCode(payload) ? maxVersion : versionLimit,
        proposer,
        session,
        sequence: sequence + known + i,
        known: outcomesKnown,
        payload: this.#init.signing.amend?.(payload) ?? payload,
      };
    });
    if (logCommands.length === 0) return null;
    const uncommitted = this.#init.raft.lastIndex - this.#init.raft.commit;
    if (uncommitted > 0 && uncommitted + logCommands.length > maxUncommitted) return 'busy';
    const proposed = this.#init.raft.propose(encodeLogCommands(before.concat(logCommands)));
    if (!proposed.accepted) return 'busy';
    this.#init.groupClock.stamped(stamp);
    this.#guard.appended(fresh, versionLimit, proposed.lastIndex);
    this.#acceptedSequences.markAccepted(session, sequence, sequence + payloads.length, proposed.lastIndex);
    if (from !== this.#init.id) this.#awaited.set(from, proposed.lastIndex);
    return null;
  }

  #firstMissing(session: SessionId): number {
    return this.#acceptedSequences.firstMissing(
      session,
      this.#init.machine.lastOf(session),
      this.#init.raft.appliedIndex,
    );
  }

  /**
   * Proposes an upgrade entry that sets the initial machine version of a new group. Used when the first command is
   * written for an older version and is refused: its proposer learns the group's version from this entry.
   */
  #setFirstVersion(version: number): ProposeRefusalReason | null {
    const { id, raft } = this.#init;
    const session = sessionId(`version-${raft.term}-${raft.lastIndex}`, raft.commit);
    // The entry's limit sets the first version in any case. A reserved version in its payload would set a minimum.
    const payloads = [encodeUpgrade({ version: isReservedVersion(version) ? 1 : version })];
    return this.#appendAsLeader({ session, sequence: 1, known: 0, payloads, checkedAt: raft.appliedIndex }, id, id);
  }

  /**
   * Returns a substitute `checkedAt` for a proposer from an earlier release, which never converts an encoded command.
   * If the proposer's machine is outdated, this returns 0, and the proposer halts at the upgrade. Otherwise its
   * commands count as checked, because it would retry a refused command forever.
   */
  #checkedAtOf({ proposer, from }: Propose): Index {
    const { peers, raft, machine } = this.#init;
    const version = peers.machineVersionOf(proposer) ?? peers.machineVersionOf(from) ?? 0;
    return version >= (machine.version ?? Infinity) ? raft.appliedIndex : 0;
  }

  /**
   * Returns whether `member` is waiting for a commit notification for commands that it sent. Stops tracking the member
   * once `commit` covers them all.
   */
  awaits(member: NodeId, commit: Index): boolean {
    const last = this.#awaited.get(member);
    if (last !== undefined && last <= commit) this.#awaited.delete(member);
    return last !== undefined;
  }

  /**
   * Handles commands from another replica: appends them as the leader, relays them, or responds with a refusal. A
   * message with an oversized command is ignored, because a correct member never sends one.
   */
  receive(message: Propose): void {
    const { maxCommandBytes, signing } = this.#init;
    const maxBytes = maxCommandBytes + signing.overheadBytes;
    if (message.payloads.some(({ byteLength }) => byteLength > maxBytes)) return;
    const isRelayed = this.#init.raft.mayPassOn(message.from);
    const checked = { ...message, checkedAt: message.checkedAt ?? this.#checkedAtOf(message) };
    const reason = isRelayed ? this.#relay(checked) : this.#appendAsLeader(checked, message.proposer, message.from);
    if (reason === null) {
      this.payloads.accepted(message);
      return;
    }
    const { from: to, session, attempt } = message;
    const sequence = reason === 'early' && attempt !== undefined ? this.#firstMissing(session) : message.sequence;
    this.#init.transport.send(
      to,
      { kind: 'ProposeRefused', from: this.#init.id, to, session, sequence, reason, attempt },
      'control',
    );
  }

  #relay(message: Propose): ProposeRefusalReason | null {
    const { upstream: to } = this.#init.raft;
    if (to === null || this.#init.isProvisional || !this.#send({ ...message, from: this.#init.id, to })) return 'busy';
    // Clearing is safe: if a refusal cannot be routed back, the proposer retries after its timeout.
    if (this.#relayed.size >= maxSessions) this.#relayed.clear();
    this.#relayed.set(message.session, message.from);
    return null;
  }

  /** Handles a refusal: schedules a resend of this member's commands, or relays the refusal to the original sender. */
  receiveRefusal(refusal: ProposeRefused): void {
    const { from, session } = refusal;
    this.#uploads.refused(refusal);
    // `DueRequests` retries by its own timer.
    if (from !== this.#init.raft.upstream || session === dueSession) return;
    const to = this.#relayed.get(session);
    if (to !== undefined) {
      this.#init.transport.send(to, { ...refusal, from: this.#init.id, to }, 'control');
      return;
    }
    this.#retries.refused(refusal);
  }
}
