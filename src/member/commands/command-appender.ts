/**
 * The leader's side of forwarding: turns a batch of commands from any member, including the leader, into log entries.
 * `Forwarding` calls it. The leader skips the commands that it has already appended, and adds the group time and the
 * version limit to the others, so that every member applies them alike.
 *
 * A refusal loses nothing, because the proposer retries until its commands have an outcome:
 * - `not-leader`: this member does not lead.
 * - `early`: earlier commands of the session are missing from the log, and must be sent first.
 * - `busy`: the batch cannot be appended now.
 */
import type { Raft } from '../../core/raft.ts';
import type { Index, NodeId } from '../../core/types.ts';
import { founding } from '../../machine/apply/access-control-start.ts';
import { dueSession, encodeFirstVersion } from '../../machine/log/disguises.ts';
import {
  encodeLogCommands,
  type LogCommand,
  maxElapsedMs,
  type SessionId,
  sessionId,
  maxVersion,
} from '../../machine/log/log-command.ts';
import type { ProposeRefusalReason } from '../../transport/messages.ts';
import type { CommandSigning } from '../member-policy.ts';
import type { GroupClock } from '../time/group-clock.ts';
import { type LeaderTime, timeEntries } from '../time/leader-time.ts';
import { AcceptedSequences } from './accepted-sequences.ts';
import { maxResentBytes, type ProposalBatch } from './proposal-queue.ts';
import { VersionGuard } from './version-guard.ts';
import { decodeContent, type EntryContent } from '../../machine/log/entries.ts';

/**
 * The maximum number of uncommitted entries in the leader's log; a single batch may exceed it. The core limits their
 * bytes, but even a short entry takes hundreds of bytes of memory.
 */
const maxUncommitted = 64 * 1024;

/** The sessions and the machine version in the replicated state. */
interface SessionState {
  readonly version: number | null;
  lastOf(session: SessionId): number;
  isForgotten(session: SessionId): boolean;
}

export interface CommandAppenderInit {
  readonly id: NodeId;
  readonly raft: Raft;
  readonly groupClock: GroupClock;
  readonly leaderTime: Pick<LeaderTime, 'elapsed'>;
  readonly machine: SessionState;
  /** Access control: signs this member's commands, and lets the leader admit those of others. */
  readonly signing: CommandSigning;
  /**
   * Returns the highest machine version that the group may run (see `LogCommand`). It is 0 if the group has no version
   * yet and this member is not connected to a majority of the voters.
   */
  readonly versionLimit: () => number;
  /** Returns whether large commands must wait until the log has been compacted. See `Snapshots.isOutrun`. */
  readonly isLogFull: () => boolean;
}

export interface CheckedBatch extends ProposalBatch {
  /** The index that the proposer had applied when it sent the batch. */
  readonly checkedAt: Index;
}

/** The part of a batch that the leader has decided to append. */
interface Admission {
  /** The commands that are not in the log yet, what they mean, and the sequence number of the first. */
  readonly fresh: readonly Uint8Array[];
  readonly contents: readonly EntryContent[];
  readonly firstSequence: number;
  readonly versionLimit: number;
  /** Time that passed while a server had unloaded the group, which is added to the group time. */
  readonly missedMs: number;
}

export class CommandAppender {
  readonly #init: CommandAppenderInit;
  readonly #guard: VersionGuard;
  #acceptedSequences = new AcceptedSequences(0);
  /**
   * For each other member, the index of the last command that it sent. Deleted once the member is notified of the
   * commit.
   */
  readonly #awaited = new Map<NodeId, Index>();

  constructor(init: CommandAppenderInit) {
    this.#init = init;
    this.#guard = new VersionGuard(init.raft, init.machine);
  }

  /**
   * Appends commands to the log if this member is the leader, skipping duplicates.
   * @param from the member that delivered the commands, which is notified without delay when they commit
   * @returns the reason for a refusal; null on success
   */
  append(batch: CheckedBatch, proposer: NodeId, from: NodeId): ProposeRefusalReason | null {
    const { id, raft, groupClock, leaderTime } = this.#init;
    if (raft.role !== 'leader') return 'not-leader';
    // Another leader may have overwritten what this member appended in an earlier term.
    if (this.#acceptedSequences.term !== raft.term) {
      this.#acceptedSequences = new AcceptedSequences(raft.term);
      this.#awaited.clear();
    }
    const { session, sequence, payloads } = batch;
    // A batch without commands is a probe. See `proposal-retries.ts`.
    if (payloads.length === 0) return sequence > this.firstMissing(session) ? 'early' : null;
    if (session === dueSession && !this.#isNewDueRequest(batch)) return null;

    const admission = this.#admit(batch, proposer);
    if (typeof admission === 'string') return admission;

    const stamp = groupClock.stamp();
    const intervalMs = Math.max(0, leaderTime.elapsed(stamp.elapsedMs + admission.missedMs));
    const { fresh, contents, versionLimit } = admission;
    if (fresh.length === 0) return null;
    const entries = this.#buildEntries(batch, admission, proposer, intervalMs, stamp.wallTime);
    const uncommitted = raft.lastIndex - raft.commit;
    if (uncommitted > 0 && uncommitted + fresh.length > maxUncommitted) return 'busy';
    const proposed = raft.propose(encodeLogCommands(entries));
    if (!proposed.accepted) return 'busy';

    groupClock.stamped(stamp);
    this.#guard.appended(contents, versionLimit, proposed.lastIndex);
    this.#acceptedSequences.markAccepted(session, sequence, sequence + payloads.length, proposed.lastIndex);
    if (from !== id) this.#awaited.set(from, proposed.lastIndex);
    return null;
  }

  /** Decides which commands of a batch may be appended now, or returns the reason for refusing the batch. */
  #admit(batch: CheckedBatch, proposer: NodeId): Admission | ProposeRefusalReason {
    const { raft, machine, signing } = this.#init;
    const { session, sequence, payloads } = batch;
    const applied = machine.lastOf(session);
    const duplicates = this.#acceptedSequences.countAccepted(session, sequence, applied, raft.appliedIndex);
    if (duplicates === null) return 'early';
    const versionLimit = this.#init.versionLimit();
    // The first command sets the group's machine version, so it waits until a majority of the voters is connected and
    // their versions are known.
    if (versionLimit === 0) return 'busy';
    // Commands of an expired session have no effect, and one entry tells the proposer so. If it lags behind, appending
    // each of its retries whole would grow the log faster than it catches up.
    const fresh = payloads.slice(duplicates, machine.isForgotten(session) ? duplicates + 1 : undefined);
    if (this.#init.isLogFull() && fresh.reduce((sum, { byteLength }) => sum + byteLength, 0) > maxResentBytes)
      return 'busy';
    const contents = fresh.map((payload) => decodeContent(payload, session));
    if (!this.#admitVersions(batch, contents, versionLimit)) return 'busy';
    const missedMs = signing.admit(proposer, payloads.slice(duplicates));
    if (missedMs === null) return 'busy';
    return { fresh, contents, firstSequence: sequence + duplicates, versionLimit, missedMs };
  }

  /** Creates a log command for each admitted payload. The first one carries the time since the previous command. */
  #buildEntries(
    { session, known }: ProposalBatch,
    { fresh, contents, firstSequence, versionLimit }: Admission,
    proposer: NodeId,
    intervalMs: number,
    wallTime: number,
  ): LogCommand[] {
    // Usually empty: only an interval that is too long for one entry needs entries before the commands.
    const before = timeEntries(intervalMs, wallTime, this.#init.id);
    const commands = fresh.map((payload, i) => ({
      // No time passes between the commands of one batch.
      elapsedMs: i === 0 ? intervalMs - before.length * maxElapsedMs : 0,
      wallTime,
      versionLimit: raisesLimit(contents[i], versionLimit) ? maxVersion : versionLimit,
      proposer,
      session,
      sequence: firstSequence + i,
      known,
      payload: this.#init.signing.amend?.(payload) ?? payload,
    }));
    return before.concat(commands);
  }

  /**
   * Returns whether a request for due entries is well formed, and its sender has applied the last due entry. Otherwise
   * that entry may already do what the sender wants, and the sender asks again if it does not (C14).
   */
  #isNewDueRequest({ session, sequence, payloads, checkedAt }: CheckedBatch): boolean {
    const isDuplicate = checkedAt < this.#acceptedSequences.lastIndexOf(session);
    return (
      !isDuplicate && sequence === 1 && payloads.every((payload) => decodeContent(payload, session).kind === 'due')
    );
  }

  /**
   * Returns whether the commands suit the machine version at the end of the log. In a group that has no version yet,
   * this method appends an entry that sets it, unless the commands can do so themselves.
   */
  #admitVersions(
    { session, checkedAt }: CheckedBatch,
    contents: readonly EntryContent[],
    versionLimit: number,
  ): boolean {
    if (session === founding)
      return contents.every((begin) => this.#guard.acceptsBegin(begin, checkedAt, versionLimit));
    // An entry that halts earlier releases has the highest limit, which must not become the group's first version.
    if (this.#guard.newest === null && contents.some(mayRaiseLimit)) {
      if (this.#setFirstVersion(versionLimit) !== null) return false;
    }
    if (this.#guard.accepts(contents, checkedAt, versionLimit)) return true;
    if (this.#guard.newest === null) this.#setFirstVersion(versionLimit);
    return false;
  }

  /** Returns the sequence number of the session's first command that is not known to be in the log. */
  firstMissing(session: SessionId): number {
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
    const payloads = [encodeFirstVersion(version)];
    return this.append({ session, sequence: 1, known: 0, payloads, checkedAt: raft.appliedIndex }, id, id);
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
}

/** Earlier releases must halt at these entries instead of ignoring them, and do so only within the version limit. */
const mayRaiseLimit = ({ kind }: EntryContent): boolean =>
  kind === 'minimum' || kind === 'due-switch' || kind === 'lockout';

/**
 * Returns whether an entry gets the highest version limit, at which earlier releases halt. A lockout for a version
 * that no majority supports keeps the ordinary limit. Every member rejects it, which tells its proposer that limit.
 */
function raisesLimit(content: EntryContent | undefined, versionLimit: number): boolean {
  if (content?.kind === 'lockout') return content.neededFor <= versionLimit;
  return content !== undefined && mayRaiseLimit(content);
}
