/**
 * Checks Raft's safety properties (paper, figure 3) in the trace of any implementation: two leaders in one term, two
 * votes in one term, or differing committed entries. It sees neither disks nor messages, so it detects less than the
 * simulator's checkers.
 */
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import { draw, emptyPicture, lastOf, type MemberPicture, type Picture, termIn } from './picture.ts';
import { RangeMap } from './range-map.ts';
import type { EventRecord } from './records.ts';
import { rules } from './rules.ts';

/** A violation of a Raft safety property, found in a trace. */
export interface BrokenRule {
  /** Which member violated the rule, and how. */
  readonly message: string;
  /** The rule in our own words, with its section of the Raft paper. */
  readonly rule: string;
}

/** A `BrokenRule` with the rule's stable identifier, such as `election-safety`, which graders' scripts rely on. */
export interface RuleViolation extends BrokenRule {
  readonly id: string;
}

/** Names a member in a sentence. Server 2 is `S2`, as in the paper, so that it differs from term 2 and entry 2. */
export const labelOf = (id: string): string => (/^\d+$/.test(id) ? `S${id}` : id);

/** A sparse array. Terms are mostly consecutive, so it needs a fraction of the memory of a `Map`. */
export type ByTerm<Value> = (Value | undefined)[];

/** The terms of a log's entries. */
export interface LogTerms {
  /** The index before the first entry. */
  readonly start: Index;
  readonly last: Index;
  /** Returns undefined for an entry that the log does not contain. */
  termAt(index: Index): Term | undefined;
}

export interface Judged extends Pick<MemberPicture, 'id' | 'role' | 'term' | 'vote' | 'commit'> {
  readonly log: LogTerms;
}

function judgedOf({ id, role, term, vote, commit, log }: MemberPicture): Judged {
  const start = log.start.index;
  const termAt = (index: Index): Term | undefined => (index > start ? termIn(log, index) : undefined);
  return { id, role, term, vote, commit, log: { start, last: lastOf(log), termAt } };
}

/** Checks the states that members report against each other. */
export class SafetyJudge {
  readonly #leaders: ByTerm<NodeId> = [];
  /** The candidate that each member voted for in each term. */
  readonly #votes: Map<NodeId, ByTerm<NodeId>> = new Map();
  /** The term of the committed entry at each log index. */
  readonly #committed: RangeMap<Term> = new RangeMap();

  /** Returns the member that was last seen to lead `term`. */
  leaderOf(term: Term): NodeId | undefined {
    return this.#leaders[term];
  }

  /**
   * Checks a member's next state. Returns the first violation, or null.
   * @param before the member's previous state; null if this is its first
   * @param checked the index up to which its committed entries are known to be unchanged
   */
  judge(after: Judged, before: Judged | null, checked: Index = before?.commit ?? 0): RuleViolation | null {
    return this.#checkTerm(after, before) ?? this.#checkCommit(after, before?.commit ?? 0, checked);
  }

  #checkTerm({ id, role, term, vote }: Judged, before: Judged | null): RuleViolation | null {
    if (before !== null && term < before.term) {
      const message = `${labelOf(id)} goes back from term ${before.term} to ${term}: a term must never decrease (figure 2)`;
      return { message, ...rules.term };
    }
    const leader = this.#leaders[term];
    if (role === 'leader') this.#leaders[term] = id;
    if (role === 'leader' && leader !== undefined && leader !== id) {
      const message = `${labelOf(leader)} and ${labelOf(id)} both lead term ${term}, which violates Election Safety (section 5.2)`;
      return { message, ...rules.leader };
    }
    if (vote === null) return null;
    const votes = this.#votes.get(id) ?? [];
    const known = votes[term];
    votes[term] = vote;
    this.#votes.set(id, votes);
    if (known === undefined || known === vote) return null;
    const message = `${labelOf(id)} votes for ${labelOf(known)} and for ${labelOf(vote)} in term ${term}: only one vote per term is allowed (figure 2)`;
    return { message, ...rules.vote };
  }

  #checkCommit({ id, commit, log }: Judged, before: Index, checked: Index): RuleViolation | null {
    if (commit < before) {
      const message = `${labelOf(id)} lowers its commit index from ${before} to ${commit}: it must never decrease (section 5.3)`;
      return { message, ...rules.commit };
    }
    for (let index = Math.max(checked, log.start) + 1; index <= Math.min(commit, log.last); index++) {
      const term = log.termAt(index);
      if (term === undefined) continue;
      const known = this.#committed.get(index);
      this.#committed.set(index, term);
      if (known !== undefined && known !== term) {
        const message = `${labelOf(id)} commits a different entry at index ${index} than was committed before, which violates State Machine Safety (section 5.4)`;
        return { message, ...rules.entry };
      }
    }
    return null;
  }
}

/**
 * Checks the trace of any Raft implementation for two leaders in one term, two votes by one member in one term, a term
 * or commit index that decreases, and committed entries with the same index but different terms.
 */
export class TraceSafety {
  /**
   * The picture of each member instance. A member that restarts, or moves to another tab, starts from its persisted
   * state.
   */
  readonly #runs: Map<string, Picture> = new Map();
  readonly #judge: SafetyJudge = new SafetyJudge();

  /**
   * Checks the next record against Raft's safety properties.
   * @param run identifies the member's process instance, if the trace has several
   * @returns a description of the violation; null if there is none
   */
  see(record: EventRecord, run: string = record.node): string | null {
    const { node } = record;
    const picture = this.#runs.get(run) ?? emptyPicture;
    const before = picture.members.get(node);
    const next = draw(picture, record);
    this.#runs.set(run, next);
    const after = next.members.get(node);
    if (after === undefined) return null;
    const isSameRun = before !== undefined && record.name !== 'InitState';
    return this.#judge.judge(judgedOf(after), isSameRun ? judgedOf(before) : null)?.message ?? null;
  }
}
