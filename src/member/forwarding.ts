/**
 * Sends commands to the leader. As a follower it sends this member's commands, again and again until they have an
 * outcome. As the leader it appends them, and those of other members, to the log. A replica that does not hear the
 * leader sends its commands to its sync source, which passes them on.
 */
import type { Raft } from '../core/raft.ts';
import type { Index, NodeId, Term } from '../core/types.ts';
import {
  encodeLogCommands,
  encodeUpgrade,
  maxElapsedMs,
  proofBytes,
  type SessionId,
  sessionId,
} from '../machine/log-command.ts';
import type { Propose, ProposeRefusalReason, ProposeRefused } from '../transport/messages.ts';
import type { Transport } from '../transport/transport.ts';
import type { CommandVersions } from './command-versions.ts';
import type { GroupClock } from './group-clock.ts';
import type { Peers } from './peer-reports.ts';
import type { Proposals } from './proposals.ts';
import type { ProposalBatch } from './proposal-queue.ts';
import type { SignedCommands } from './signed-commands.ts';
import { VersionGuard } from './version-guard.ts';

/** The most bytes of commands in one message to the leader; one command always fits. */
const maxBatchBytes = 64 * 1024;

/**
 * Commands in the leader's log that are not committed yet; one batch always fits. Their bytes are limited in the core,
 * but a short one takes hundreds of bytes of memory.
 */
const maxUncommitted = 64 * 1024;

/** Ticks to wait after a refusal by a leader that is busy, or has stepped down. */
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
  readonly peers: Pick<Peers, 'machineVersionOf'>;
  /** False while the leader is about to tell which version the group runs: a new member may hear of the log first. */
  readonly isVersionKnown: () => boolean;
  readonly maxCommandBytes: number;
  /** Null in a group without people. */
  readonly signedCommands: SignedCommands | null;
  /** See `LogCommand`; 0 when this member is not linked to a majority of the voters. */
  readonly versionLimit: () => number;
  /** Calls back once: with true when all that was committed before is applied here, false if the read failed. */
  readonly untilCaughtUp: (done: (isCaughtUp: boolean) => void) => void;
}

export class Forwarding<Result> {
  readonly #init: ForwardingInit<Result>;
  readonly #guard: VersionGuard;
  #isCatchingUp = false;
  #ticksSinceSend = 0;
  #ticksToWait = 0;
  #acceptedSequences = new AcceptedSequences(0);
  /** For each other member, the last entry with one of its commands, until it is told that this entry is committed. */
  readonly #awaited = new Map<NodeId, Index>();
  /** The leadership that the commands were sent to. The next one gets them again. */
  #sentTo: { readonly to: NodeId | null; readonly term: Term } = { to: null, term: 0 };
  /** From which replicas came the commands that were passed on, for refusals. */
  readonly #passedOn = new Map<SessionId, NodeId>();

  constructor(init: ForwardingInit<Result>) {
    this.#init = init;
    this.#guard = new VersionGuard(init.raft, init.machine);
  }

  /** Commands without an outcome are sent again after an election timeout. */
  tick(ticks: number): void {
    this.#ticksToWait = Math.max(0, this.#ticksToWait - ticks);
    this.#ticksSinceSend += ticks;
    this.#init.versions.tick(ticks);
    if (this.#init.proposals.isAwaitingOutcome && this.#ticksSinceSend >= this.#init.raft.electionTicks)
      this.#init.proposals.rewind();
  }

  /** Sends this member's commands towards the leader, unless there is none or it has just refused some. */
  forward(): void {
    const { upstream: to, contact, isRemoved } = this.#init.raft;
    // A removed member would never learn the outcome.
    if (to === null || contact === null || (isRemoved && to !== this.#init.id)) return;
    const { term } = contact;
    this.#init.proposals.expire();
    if (to !== this.#sentTo.to || term !== this.#sentTo.term) {
      this.#sentTo = { to, term };
      this.#ticksToWait = 0;
      this.#init.proposals.rewind();
    }
    const { signedCommands } = this.#init;
    if (signedCommands?.prepare((batch) => this.#sendTo(to, batch)) === false) return;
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
    return batch.payloads.length === 0 ? [] : (this.#init.signedCommands?.sign(batch) ?? batch.payloads);
  }

  /**
   * A session names the index that was committed when it was opened, and the group refuses sessions from long ago. So
   * this member first applies an entry of the leader's term. Its own term may be later, if it has campaigned in vain.
   */
  #openSession(term: Term): boolean {
    const { commit } = this.#init.raft;
    if (this.#init.raft.snapshotPoint()?.term !== term) return false;
    this.#init.proposals.openSession(commit);
    return true;
  }

  /** Before this run continues the session of an earlier one, it applies everything that was committed. */
  #catchUp(): void {
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    this.#init.untilCaughtUp((isCaughtUp) => {
      this.#isCatchingUp = false;
      const { session } = this.#init.proposals;
      if (isCaughtUp) this.#init.proposals.continueSession(session === null ? 0 : this.#init.machine.lastOf(session));
    });
  }

  /** Returns false when the commands were certainly not sent. */
  #sendTo(to: NodeId, batch: ProposalBatch): boolean {
    const from = this.#init.id;
    const checked = { ...batch, checkedAt: this.#init.raft.appliedIndex };
    if (to === from) return this.#appendAsLeader(checked, from, from) === null;
    return this.#init.transport.send(to, { kind: 'Propose', from, to, proposer: from, ...checked }, 'bulk');
  }

  /**
   * Appends commands to the log if this member leads. Returns why not; null if it did.
   * @param from the member that brought them, which is told first when they are committed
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
    // The first command sets the version that the group runs: it waits for a linked majority that has told its own.
    if (versionLimit === 0) return 'busy';
    const fresh = payloads.slice(known);
    if (!this.#guard.accepts(fresh, checkedAt, versionLimit)) {
      if (this.#guard.newest === null) this.#setFirstVersion(versionLimit);
      return 'busy';
    }
    const { signedCommands } = this.#init;
    const missedMs = signedCommands === null ? 0 : signedCommands.admit(proposer, payloads.slice(known));
    if (missedMs === null) return 'busy';
    const stamp = this.#init.groupClock.stamp();
    const { wallTime } = stamp;
    const logCommands = fresh.map((payload, i) => {
      // No time passes between the commands of one batch.
      const elapsedMs = i === 0 ? Math.min(stamp.elapsedMs + missedMs, maxElapsedMs) : 0;
      const place = { proposer, session, sequence: sequence + known + i, known: outcomesKnown };
      return { elapsedMs, wallTime, versionLimit, ...place, payload };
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
   * The first command of a new group is older than the version that the group will begin with. Commits that version
   * without the command, so that its proposer learns it.
   */
  #setFirstVersion(version: number): void {
    const { id, raft } = this.#init;
    const session = sessionId(`version-${raft.term}-${raft.lastIndex}`, raft.commit);
    const payloads = [encodeUpgrade({ version })];
    this.#appendAsLeader({ session, sequence: 1, known: 0, payloads, checkedAt: raft.appliedIndex }, id, id);
  }

  /**
   * Supplies `checkedAt` for a proposer of an earlier release, which never converts a command once it is encoded. If
   * its code is outdated, it stops at the upgrade. Otherwise it would retry a refused command for ever, so its commands
   * count as checked.
   */
  #checkedAtOf({ proposer, from }: Propose): Index {
    const { peers, raft, machine } = this.#init;
    const version = peers.machineVersionOf(proposer) ?? peers.machineVersionOf(from) ?? 0;
    return version >= (machine.version ?? Number.POSITIVE_INFINITY) ? raft.appliedIndex : 0;
  }

  /** Whether a member that is told this commit index waits for commands of its own. Forgets those committed. */
  awaits(member: NodeId, commit: Index): boolean {
    const last = this.#awaited.get(member);
    if (last !== undefined && last <= commit) this.#awaited.delete(member);
    return last !== undefined;
  }

  /**
   * Another replica sends commands to the leader, or has them passed on. A command above the size limit is ignored: a
   * correct member never sends one.
   */
  receive(message: Propose): void {
    const { maxCommandBytes, signedCommands } = this.#init;
    const maxBytes = maxCommandBytes + (signedCommands === null ? 0 : 1 + proofBytes);
    if (message.payloads.some(({ byteLength }) => byteLength > maxBytes)) return;
    const isPassedOn = this.#init.raft.mayPassOn(message.from);
    const checked = { ...message, checkedAt: message.checkedAt ?? this.#checkedAtOf(message) };
    const reason = isPassedOn ? this.#passOn(checked) : this.#appendAsLeader(checked, message.proposer, message.from);
    if (reason === null) return;
    const { from: to, session, sequence } = message;
    this.#init.transport.send(
      to,
      { kind: 'ProposeRefused', from: this.#init.id, to, session, sequence, reason },
      'control',
    );
  }

  #passOn(message: Propose): ProposeRefusalReason | null {
    const { upstream: to } = this.#init.raft;
    if (to === null || !this.#init.transport.send(to, { ...message, from: this.#init.id, to }, 'bulk')) return 'busy';
    // Without a refusal, commands are sent again a little later.
    if (this.#passedOn.size >= maxSessions) this.#passedOn.clear();
    this.#passedOn.set(message.session, message.from);
    return null;
  }

  /** The leader refused commands of this member, or of one whose commands were passed on. */
  receiveRefusal(refusal: ProposeRefused): void {
    const { from, session, sequence, reason } = refusal;
    if (from !== this.#init.raft.upstream) return;
    const to = this.#passedOn.get(session);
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

/** The commands from `first` up to, but not including, `next` are in the log. */
interface AcceptedRange {
  readonly first: number;
  readonly next: number;
  /** Where the last of them is. */
  readonly index: Index;
}

/**
 * The commands that a leader has accepted from each session in this term. It keeps repeated commands out of the log,
 * and those that come before their turn. This only saves entries: the sessions in the replicated state ensure that such
 * commands have no effect.
 */
export class AcceptedSequences {
  /** The term of the leadership. */
  readonly term: Term;
  readonly #accepted = new Map<SessionId, AcceptedRange>();

  constructor(term: Term) {
    this.term = term;
  }

  /**
   * How many of the commands from `sequence` on are in the log already; null when an earlier one is missing. Those from
   * before the first accepted one may be missing from the log: they are accepted at any time, with all that follow.
   * @param applied the last command of the session that took effect
   * @param appliedIndex commands up to this entry that took no effect do not count. They were forged (P2), or came late
   *   in a session that the group has forgotten: the next ones would be refused for ever
   */
  countAccepted(session: SessionId, sequence: number, applied: number, appliedIndex: Index): number | null {
    const accepted = this.#accepted.get(session);
    const isVoid = accepted !== undefined && accepted.index <= appliedIndex && applied < accepted.next - 1;
    const isBeforeAccepted = accepted === undefined || isVoid || sequence < accepted.first;
    const next = isBeforeAccepted ? applied + 1 : Math.max(accepted.next, applied + 1);
    if (sequence > next) return isBeforeAccepted ? 0 : null;
    return next - sequence;
  }

  /**
   * The commands from `sequence` up to, but not including, `next` are in the log now.
   * @param index that of the last one
   */
  markAccepted(session: SessionId, sequence: number, next: number, index: Index): void {
    // Forgetting adds some entries without effect to the log, and no wrong ones.
    if (this.#accepted.size >= maxSessions) this.#accepted.clear();
    const first = this.#accepted.get(session)?.first ?? sequence;
    this.#accepted.set(session, { first: Math.min(first, sequence), next, index });
  }
}
