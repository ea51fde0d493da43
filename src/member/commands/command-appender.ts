/** The leader's side of forwarding: appends the commands that `Forwarding` has received to the log. */
import type { Raft } from '../../core/raft.ts';
import type { Index, NodeId } from '../../core/types.ts';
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
import type { ProposeRefusalReason } from '../../transport/messages.ts';
import type { CommandSigning } from '../member-policy.ts';
import type { GroupClock } from '../time/group-clock.ts';
import { type LeaderTime, timeEntries } from '../time/leader-time.ts';
import { AcceptedSequences } from './accepted-sequences.ts';
import { maxResentBytes, type ProposalBatch } from './proposal-queue.ts';
import { VersionGuard } from './version-guard.ts';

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
  /** Signs commands before they are sent. */
  readonly signing: CommandSigning;
  /**
   * Returns the highest machine version that the group may run (see `LogCommand`). It is 0 if the group has no version
   * yet and this member is not connected to a majority of the voters.
   */
  readonly versionLimit: () => number;
  /** Returns whether large commands must wait until the log has been compacted. See `Snapshots.isOutrun`. */
  readonly isLogFull: () => boolean;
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
  append(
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
    if (payloads.length === 0) return sequence > this.firstMissing(session) ? 'early' : null;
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
    // The entry's limit sets the first version in any case. A reserved version in its payload would set a minimum.
    const payloads = [encodeUpgrade({ version: isReservedVersion(version) ? 1 : version })];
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
