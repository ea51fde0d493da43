/**
 * Gets commands into the leader's log. A follower sends its commands to the leader and retries until each has an
 * outcome. The leader appends its own and other members' commands. A replica without leader contact sends its commands
 * to its sync source, which relays them.
 */
import type { Raft } from '../core/raft.ts';
import type { Index, NodeId, Term } from '../core/types.ts';
import { encodeLogCommands, encodeUpgrade, maxElapsedMs, type SessionId, sessionId } from '../machine/log-command.ts';
import type { Propose, ProposeRefusalReason, ProposeRefused } from '../transport/messages.ts';
import type { Transport } from '../transport/transport.ts';
import type { CommandVersions } from './command-versions.ts';
import type { GroupClock } from './group-clock.ts';
import type { PeerReports } from './peer-reports.ts';
import type { Proposals } from './proposals.ts';
import type { ProposalBatch } from './proposal-queue.ts';
import { VersionGuard } from './version-guard.ts';
import type { CommandSigning } from './member-policy.ts';

/** The maximum bytes of commands in one message to the leader. A single larger command is still sent. */
const maxBatchBytes = 64 * 1024;

/**
 * The maximum number of uncommitted entries in the leader's log; a single batch may exceed it. The core limits their
 * bytes, but even a short entry takes hundreds of bytes of memory.
 */
const maxUncommitted = 64 * 1024;

/** The number of ticks to wait before retrying after a refusal by a leader that is busy or has stepped down. */
const ticksAfterRefusal = 2;

/** The sessions and the machine version in the replicated state. */
interface SessionState {
  readonly version: number | null;
  lastOf(session: SessionId): number;
}

export interface ForwardingInit<Result> {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly transport: Transport;
  readonly groupClock: GroupClock;
  readonly machine: SessionState;
  readonly proposals: Proposals<Result>;
  readonly versions: Pick<CommandVersions, 'prepare' | 'tick'>;
  readonly peers: Pick<PeerReports, 'machineVersionOf'>;
  /** Returns false while a new member waits for the leader's first report, which has the group's machine version. */
  readonly isVersionKnown: () => boolean;
  readonly maxCommandBytes: number;
  /** Signs commands before they are sent. */
  readonly signing: CommandSigning;
  /**
   * Returns the highest machine version that the group may run (see `LogCommand`). It is 0 if the group has no version
   * yet and this member is not connected to a majority of the voters.
   */
  readonly versionLimit: () => number;
  /**
   * Starts a linearizable read, and calls `done` once: with true when this member has caught up, false if the read
   * failed.
   */
  readonly untilCaughtUp: (done: (isCaughtUp: boolean) => void) => void;
}

export class Forwarding<Result> {
  readonly #init: ForwardingInit<Result>;
  readonly #guard: VersionGuard;
  #isCatchingUp = false;
  #ticksSinceSend = 0;
  #ticksToWait = 0;
  #acceptedSequences = new AcceptedSequences(0);
  /**
   * For each other member, the index of the last command that it sent. Deleted once the member is notified of the
   * commit.
   */
  readonly #awaited = new Map<NodeId, Index>();
  /** The recipient and the leader's term of the last send. If either changes, all pending commands are resent. */
  #sentTo: { readonly to: NodeId | null; readonly term: Term } = { to: null, term: 0 };
  /** For each session whose commands this member relayed, the replica that sent them. Used to route refusals back. */
  readonly #relayed = new Map<SessionId, NodeId>();

  constructor(init: ForwardingInit<Result>) {
    this.#init = init;
    this.#guard = new VersionGuard(init.raft, init.machine);
  }

  /** Advances the timers, and schedules a resend of the in-flight commands after an election timeout without a send. */
  tick(ticks: number): void {
    this.#ticksToWait = Math.max(0, this.#ticksToWait - ticks);
    this.#ticksSinceSend += ticks;
    this.#init.versions.tick(ticks);
    if (this.#init.proposals.isAwaitingOutcome && this.#ticksSinceSend >= this.#init.raft.electionTicks)
      this.#init.proposals.rewind();
  }

  /**
   * Sends this member's pending commands toward the leader. They wait while there is no leader or a retry delay is
   * running, and until their session, machine version and signatures are ready.
   */
  forward(): void {
    const { upstream: to, contact, isRemoved } = this.#init.raft;
    // A removed member sends nothing to other members, because it would never learn the outcome.
    if (to === null || contact === null || (isRemoved && to !== this.#init.id)) return;
    const { term } = contact;
    this.#init.proposals.expire();
    if (to !== this.#sentTo.to || term !== this.#sentTo.term) {
      this.#sentTo = { to, term };
      this.#ticksToWait = 0;
      this.#init.proposals.rewind();
    }
    if (!this.#init.signing.prepare((batch) => this.#sendTo(to, batch))) return;
    if (!this.#init.isVersionKnown()) return;
    if (this.#init.proposals.wantsToContinue) {
      this.#catchUp();
      return;
    }
    if (this.#init.proposals.wantsSession && !this.#openSession(term)) return;
    this.#init.proposals.assignSequences();
    while (this.#ticksToWait === 0) {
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
        this.#ticksSinceSend = 0;
      } else {
        this.#ticksToWait = 1;
      }
    }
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
    return this.#init.transport.send(to, { kind: 'Propose', from, to, proposer: from, ...checked }, 'bulk');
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
    const applied = this.#init.machine.lastOf(session);
    const known = this.#acceptedSequences.countAccepted(session, sequence, applied, this.#init.raft.appliedIndex);
    if (known === null) return 'early';
    const versionLimit = this.#init.versionLimit();
    // The first command sets the group's machine version, so it waits until a majority of the voters is connected and
    // their versions are known.
    if (versionLimit === 0) return 'busy';
    const fresh = payloads.slice(known);
    if (!this.#guard.accepts(fresh, checkedAt, versionLimit)) {
      if (this.#guard.newest === null) this.#setFirstVersion(versionLimit);
      return 'busy';
    }
    const missedMs = this.#init.signing.admit(proposer, payloads.slice(known));
    if (missedMs === null) return 'busy';
    const stamp = this.#init.groupClock.stamp();
    const { wallTime } = stamp;
    const logCommands = fresh.map((payload, i) => {
      // No time passes between the commands of one batch.
      const elapsedMs = i === 0 ? Math.min(stamp.elapsedMs + missedMs, maxElapsedMs) : 0;
      return {
        elapsedMs,
        wallTime,
        versionLimit,
        proposer,
        session,
        sequence: sequence + known + i,
        known: outcomesKnown,
        payload,
      };
    });
    if (logCommands.length === 0) return null;
    const uncommitted = this.#init.raft.lastIndex - this.#init.raft.commit;
    if (uncommitted > 0 && uncommitted + logCommands.length > maxUncommitted) return 'busy';
    const proposed = this.#init.raft.propose(encodeLogCommands(logCommands));
    if (!proposed.accepted) return 'busy';
    this.#init.groupClock.stamped(stamp);
    this.#guard.appended(fresh, versionLimit, proposed.lastIndex);
    this.#acceptedSequences.markAccepted(session, sequence, sequence + payloads.length, proposed.lastIndex);
    if (from !== this.#init.id) this.#awaited.set(from, proposed.lastIndex);
    return null;
  }

  /**
   * Proposes an upgrade entry that sets the initial machine version of a new group. Used when the first command is
   * written for an older version and is refused: its proposer learns the group's version from this entry.
   */
  #setFirstVersion(version: number): void {
    const { id, raft } = this.#init;
    const session = sessionId(`version-${raft.term}-${raft.lastIndex}`, raft.commit);
    const payloads = [encodeUpgrade({ version })];
    this.#appendAsLeader({ session, sequence: 1, known: 0, payloads, checkedAt: raft.appliedIndex }, id, id);
  }

  /**
   * Returns a substitute `checkedAt` for a proposer from an earlier release, which never converts an encoded command.
   * If the proposer's machine is outdated, this returns 0, and the proposer halts at the upgrade. Otherwise its
   * commands count as checked, because it would retry a refused command forever.
   */
  #checkedAtOf({ proposer, from }: Propose): Index {
    const { peers, raft, machine } = this.#init;
    const version = peers.machineVersionOf(proposer) ?? peers.machineVersionOf(from) ?? 0;
    return version >= (machine.version ?? Number.POSITIVE_INFINITY) ? raft.appliedIndex : 0;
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
    if (reason === null) return;
    const { from: to, session, sequence } = message;
    this.#init.transport.send(
      to,
      { kind: 'ProposeRefused', from: this.#init.id, to, session, sequence, reason },
      'control',
    );
  }

  #relay(message: Propose): ProposeRefusalReason | null {
    const { upstream: to } = this.#init.raft;
    if (to === null || !this.#init.transport.send(to, { ...message, from: this.#init.id, to }, 'bulk')) return 'busy';
    // Clearing is safe: if a refusal cannot be routed back, the proposer retries after its timeout.
    if (this.#relayed.size >= maxSessions) this.#relayed.clear();
    this.#relayed.set(message.session, message.from);
    return null;
  }

  /** Handles a refusal: schedules a resend of this member's commands, or relays the refusal to the original sender. */
  receiveRefusal(refusal: ProposeRefused): void {
    const { from, session, sequence, reason } = refusal;
    if (from !== this.#init.raft.upstream) return;
    const to = this.#relayed.get(session);
    if (to !== undefined) {
      this.#init.transport.send(to, { ...refusal, from: this.#init.id, to }, 'control');
      return;
    }
    if (reason === 'early') {
      this.#init.proposals.rewind();
    } else {
      this.#init.proposals.rewind(sequence);
      this.#ticksToWait = ticksAfterRefusal;
    }
  }
}

const maxSessions = 10_000;

/** A session's commands in the log: the sequence numbers from `first` up to, but not including, `next`. */
interface AcceptedRange {
  readonly first: number;
  readonly next: number;
  /** The log index of the last command in the range. */
  readonly index: Index;
}

/**
 * Tracks which commands of each session the leader has appended in its term, to keep duplicate and out-of-order
 * commands out of the log. This is only an optimization: the session table in the replicated state ensures that such
 * commands have no effect.
 */
export class AcceptedSequences {
  /** The term in which the leader accepted the commands. */
  readonly term: Term;
  readonly #accepted = new Map<SessionId, AcceptedRange>();

  constructor(term: Term) {
    this.term = term;
  }

  /**
   * Returns how many commands starting at `sequence` are already in the log; null if `sequence` would leave a gap.
   * Commands before the first one accepted in this term may be missing from the log, so they and their successors are
   * always accepted.
   * @param applied the sequence number of the session's last command that took effect
   * @param appliedIndex the leader's applied index. Commands up to it that had no effect do not count as accepted: they
   *   were forged (P2) or belong to an expired session, and counting them would block their sequence numbers forever
   */
  countAccepted(session: SessionId, sequence: number, applied: number, appliedIndex: Index): number | null {
    const accepted = this.#accepted.get(session);
    const hadNoEffect = accepted !== undefined && accepted.index <= appliedIndex && applied < accepted.next - 1;
    const isBeforeAccepted = accepted === undefined || hadNoEffect || sequence < accepted.first;
    const next = isBeforeAccepted ? applied + 1 : Math.max(accepted.next, applied + 1);
    if (sequence > next) return isBeforeAccepted ? 0 : null;
    return next - sequence;
  }

  /**
   * Records that the commands from `sequence` up to, but not including, `next` were appended.
   * @param index the log index of the last of these commands
   */
  markAccepted(session: SessionId, sequence: number, next: number, index: Index): void {
    // Clearing is safe: at worst, some duplicate entries without effect are appended.
    if (this.#accepted.size >= maxSessions) this.#accepted.clear();
    const first = this.#accepted.get(session)?.first ?? sequence;
    this.#accepted.set(session, { first: Math.min(first, sequence), next, index });
  }
}
