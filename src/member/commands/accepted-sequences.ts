/** The leader's record of the commands that it has appended, which `CommandAppender` consults for each batch. */
import type { Index, Term } from '../../core/types.ts';
import type { SessionId } from '../../machine/log/log-command.ts';

/** The maximum number of sessions that a member tracks for forwarding. */
export const maxSessions = 10_000;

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
    const accepted = this.#rangeOf(session, applied, appliedIndex);
    const isBeforeAccepted = accepted === undefined || sequence < accepted.first;
    const next = isBeforeAccepted ? applied + 1 : Math.max(accepted.next, applied + 1);
    if (sequence > next) return isBeforeAccepted ? 0 : null;
    return next - sequence;
  }

  /** Returns the sequence number of the session's first command that is not known to be in the log. */
  firstMissing(session: SessionId, applied: number, appliedIndex: Index): number {
    const accepted = this.#rangeOf(session, applied, appliedIndex);
    return Math.max(applied + 1, accepted !== undefined && accepted.first <= applied + 1 ? accepted.next : 0);
  }

  /** Returns the log index of the session's last accepted command; 0 if there is none. */
  lastIndexOf(session: SessionId): Index {
    return this.#accepted.get(session)?.index ?? 0;
  }

  /** Returns the session's accepted commands, unless they were applied without effect. */
  #rangeOf(session: SessionId, applied: number, appliedIndex: Index): AcceptedRange | undefined {
    const accepted = this.#accepted.get(session);
    const hadNoEffect = accepted !== undefined && accepted.index <= appliedIndex && applied < accepted.next - 1;
    return hadNoEffect ? undefined : accepted;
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
