/**
 * Client sessions, which make proposals take effect exactly once and in order (Raft dissertation, section 6.3). For
 * each session, the replicated state records the last sequence number that took effect, and the outcomes that the
 * proposer has not acknowledged. Duplicate and out-of-order proposals have no effect, so a proposal can safely be
 * retried until it has an outcome.
 *
 * Sessions expire at the same log entry on every member (C3). A retried proposal of an expired session must not take
 * effect again, not even the first, which looks like the start of a new session. To tell the two apart, a session id
 * contains a log index that precedes all of its proposals, and the state records the last index at which any expired
 * session was active. An unknown session that was opened before that index is treated as expired.
 */
import type { Index, NodeId } from '../../core/types.ts';
import { ByteReader, ByteWriter } from '../../encoding/byte-fields.ts';
import { Queue } from '../../queue.ts';
import { isProposer, isSessionId, openedAt, type SessionId } from '../log/log-command.ts';

/**
 * How a proposal's sequence number relates to its session:
 * - `next`: the proposal is next in order, and can be applied.
 * - `repeated`: it has already taken effect.
 * - `early`: earlier proposals are missing, starting at `expected`.
 * - `forgotten`: the session may have expired, so the proposal can never take effect.
 */
export type SequenceCheck =
  | { readonly kind: 'next' }
  | { readonly kind: 'repeated' }
  | { readonly kind: 'early'; readonly expected: number }
  | { readonly kind: 'forgotten' };

const nextInOrder: SequenceCheck = { kind: 'next' };

/** The outcome of a proposal and its log index. The value stays encoded, so that callers cannot mutate it. */
export interface SessionOutcome {
  readonly index: Index;
  readonly isApplied: boolean;
  /** The encoded result if `isApplied` is true (empty for undefined); otherwise the encoded rejection reason. */
  readonly value: Uint8Array;
}

/**
 * The limits at which sessions expire. They determine which proposals take effect, so they must be identical on every
 * member and in every release.
 */
export interface SessionLimits {
  /**
   * A session expires after more than this many log entries without a proposal from it, provided that `silentMs` has
   * also elapsed.
   */
  readonly silentEntries: number;
  /**
   * How long a session must be inactive before it expires, in milliseconds of group time. `silentEntries` must also be
   * exceeded.
   */
  readonly silentMs: number;
  /** The maximum number of sessions. Beyond it, the least recently active sessions expire immediately. */
  readonly sessions: number;
  /**
   * The maximum total size of unacknowledged outcomes, in bytes. Beyond it, the least recently active sessions expire
   * immediately.
   */
  readonly outcomeBytes: number;
}

export const defaultSessionLimits: SessionLimits = {
  silentEntries: 10_000,
  silentMs: 7 * 24 * 60 * 60 * 1000,
  sessions: 10_000,
  outcomeBytes: 16 * 1024 * 1024,
};

/**
 * The fixed number of bytes that each outcome counts toward `outcomeBytes`, in addition to its result. Rejection
 * reasons are not counted, because their length may differ between members.
 */
export const outcomeOverhead = 512;

interface Session {
  readonly proposer: NodeId;
  /** The sequence number of the last proposal that took effect. */
  last: number;
  index: Index;
  time: number;
  /** The outcomes that the proposer has not acknowledged, in sequence order and ending at `last`. */
  readonly outcomes: Queue<SessionOutcome>;
}

/** Returns the sequence number up to which the proposer has acknowledged the session's outcomes. */
function acknowledgedUpTo({ last, outcomes }: Session): number {
  return last - outcomes.length;
}

export class Sessions {
  /** The live sessions, ordered from least to most recently active. */
  #sessions: Map<SessionId, Session> = new Map();
  #latest: Session | null = null;
  /** The highest log index at which any expired session was active. */
  #expiredUpTo: Index = 0;
  #outcomeBytes = 0;
  readonly #limits: SessionLimits;

  constructor(limits: SessionLimits = defaultSessionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** The size of the unacknowledged outcomes, in bytes: their results, plus `outcomeOverhead` for each outcome. */
  get outcomeBytes(): number {
    return this.#outcomeBytes;
  }

  /** Returns the sequence number of the session's last proposal that took effect; 0 for an unknown session. */
  last(session: SessionId): number {
    return this.#sessions.get(session)?.last ?? 0;
  }

  /** Each session, with the sequence number of its last proposal that took effect. */
  get progress(): readonly (readonly [SessionId, number])[] {
    return [...this.#sessions].map(([session, { last }]) => [session, last]);
  }

  /** Returns the member that opened the session; null for an unknown session. */
  proposer(session: SessionId): NodeId | null {
    return this.#sessions.get(session)?.proposer ?? null;
  }

  /**
   * Returns the outcome of a proposal. Returns null if it has not taken effect, its outcome was acknowledged, or its
   * session has expired.
   */
  outcome(session: SessionId, sequence: number): SessionOutcome | null {
    const record = this.#sessions.get(session);
    if (record === undefined || sequence <= acknowledgedUpTo(record)) return null;
    return record.outcomes.at(sequence - acknowledgedUpTo(record) - 1) ?? null;
  }

  /**
   * Returns whether the session may have expired: it is unknown, and was opened before an expired session was last
   * active.
   */
  isForgotten(session: SessionId): boolean {
    return !this.#sessions.has(session) && openedAt(session) < this.#expiredUpTo;
  }

  checkSequence(session: SessionId, sequence: number): SequenceCheck {
    const last = this.#sessions.get(session)?.last ?? 0;
    if (last === 0 && this.isForgotten(session)) return { kind: 'forgotten' };
    if (sequence <= last) return { kind: 'repeated' };
    return sequence > last + 1 ? { kind: 'early', expected: last + 1 } : nextInOrder;
  }

  /**
   * Records the outcome of a session's next proposal, discards acknowledged outcomes, and expires old sessions.
   * @param proposer the member that opened the session; only used for its first proposal
   * @param known the sequence number up to which the proposer has acknowledged outcomes
   * @param time the group time, which must not be less than in the previous call
   */
  record(
    session: SessionId,
    proposer: NodeId,
    sequence: number,
    known: number,
    time: number,
    outcome: SessionOutcome,
  ): void {
    const { index } = outcome;
    const record: Session = this.#sessions.get(session) ?? { proposer, last: 0, index, time, outcomes: new Queue() };
    while (record.outcomes.length > 0 && acknowledgedUpTo(record) < known) {
      const confirmed = record.outcomes.shift();
      if (confirmed !== undefined) this.#outcomeBytes -= weightOf(confirmed);
    }
    record.outcomes.push(outcome);
    this.#outcomeBytes += weightOf(outcome);
    record.last = sequence;
    record.index = index;
    record.time = time;
    if (record !== this.#latest) {
      this.#sessions.delete(session);
      this.#sessions.set(session, record);
      this.#latest = record;
    }
    if (this.#sessions.size > 1) this.#expireSessions(index, time);
  }

  /** Discards all outcomes. The sequence numbers remain, so no proposal takes effect twice. */
  dropOutcomes(): void {
    for (const { outcomes } of this.#sessions.values()) while (outcomes.length > 0) outcomes.shift();
    this.#outcomeBytes = 0;
  }

  #expireSessions(index: Index, time: number): void {
    const { silentEntries, silentMs, sessions, outcomeBytes } = this.#limits;
    for (const [id, session] of this.#sessions) {
      const isInactive = index - session.index > silentEntries && time - session.time > silentMs;
      const isOverLimit = this.#sessions.size > sessions || this.#outcomeBytes > outcomeBytes;
      // Stop at the first session within the limits. Never expire the last one, which has just been used.
      if (!(isInactive || isOverLimit) || this.#sessions.size === 1) return;
      this.#sessions.delete(id);
      this.#expiredUpTo = Math.max(this.#expiredUpTo, session.index);
      for (const outcome of session.outcomes) this.#outcomeBytes -= weightOf(outcome);
    }
  }

  /** @param valueOf returns the bytes to write in place of an outcome's value */
  encode(valueOf = ({ value }: SessionOutcome): Uint8Array => value): Uint8Array {
    const fields = new ByteWriter();
    fields.integer(this.#expiredUpTo);
    fields.integer(this.#sessions.size);
    for (const [id, { proposer, last, index, time, outcomes }] of this.#sessions) {
      fields.text(id);
      fields.text(proposer);
      for (const number of [last, index, time, outcomes.length]) fields.integer(number);
      for (const outcome of outcomes) {
        fields.integer(outcome.index);
        fields.integer(outcome.isApplied ? 1 : 0);
        fields.bytes(valueOf(outcome));
      }
    }
    return fields.copy();
  }

  /**
   * Replaces all sessions with those that `encode` wrote. If it throws, nothing has changed.
   * @throws RangeError if `bytes` is malformed
   */
  restore(bytes: Uint8Array): void {
    const fields = new ByteReader(bytes);
    const forgottenTo = fields.integer();
    const count = fields.integer(0, bytes.byteLength);
    const sessions: Map<SessionId, Session> = new Map();
    for (let i = 0; i < count; i++) sessions.set(...readSession(fields));
    if (!fields.isAtEnd) throw new RangeError('malformed snapshot: unexpected bytes after the sessions');
    this.#expiredUpTo = forgottenTo;
    this.#sessions = sessions;
    this.#latest = null;
    this.#outcomeBytes = 0;
    for (const { outcomes } of sessions.values()) {
      for (const outcome of outcomes) this.#outcomeBytes += weightOf(outcome);
    }
  }
}

function readSession(fields: ByteReader): [SessionId, Session] {
  const id = fields.text(isSessionId);
  const proposer = fields.text(isProposer);
  const last = fields.integer(1);
  const index = fields.integer(1);
  const time = fields.integer();
  const outcomes = new Queue<SessionOutcome>();
  const count = fields.integer(0, last);
  for (let i = 0; i < count; i++) {
    outcomes.push({ index: fields.integer(1), isApplied: fields.integer(0, 1) === 1, value: fields.bytes() });
  }
  return [id, { proposer, last, index, time, outcomes }];
}

function weightOf({ isApplied, value }: SessionOutcome): number {
  return outcomeOverhead + (isApplied ? value.length : 0);
}
