/**
 * Checks Raft's safety properties (paper, figure 3) in the trace of any implementation: two leaders in one term, two
 * votes in one term, or differing committed entries. It sees neither disks nor messages, so it detects less than the
 * simulator's checkers.
 */
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import { draw, emptyPicture, lastOf, type MemberPicture, type Picture, termIn } from './picture.ts';
import type { EventRecord } from './records.ts';

/** A violation of a Raft safety property, found in a trace. */
export interface BrokenRule {
  /** Which member violated the rule, and how. */
  readonly message: string;
  /** The rule, as stated in the Raft paper. */
  readonly rule: string;
}

/** A `BrokenRule` with the rule's stable identifier, such as `election-safety`, which graders' scripts rely on. */
export interface RuleViolation extends BrokenRule {
  readonly id: string;
}

type Judged = Pick<MemberPicture, 'id' | 'role' | 'term' | 'vote' | 'commit' | 'log'>;

const rules = {
  term: {
    id: 'monotonic-term',
    rule: 'latest term server has seen (initialized to 0 on first boot, increases monotonically)',
  },
  leader: {
    id: 'election-safety',
    rule: 'at most one leader can be elected in a given term',
  },
  vote: {
    id: 'single-vote',
    rule: 'Each server will vote for at most one candidate in a given term',
  },
  commit: {
    id: 'monotonic-commit',
    rule: 'index of highest log entry known to be committed (initialized to 0, increases monotonically)',
  },
  entry: {
    id: 'state-machine-safety',
    rule:
      'if a server has applied a log entry at a given index to its state machine, no other server will ever apply a ' +
      'different log entry for the same index',
  },
};

/** Checks the states that members report against each other. */
export class SafetyJudge {
  readonly #leaders: Map<Term, NodeId> = new Map();
  /** The candidate that each member voted for in each term, keyed by `member term`. */
  readonly #votes: Map<string, NodeId> = new Map();
  /** The term of the committed entry at each log index. */
  readonly #committed: Map<Index, Term> = new Map();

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
      const message = `${id} goes back from term ${before.term} to ${term}: a term must never decrease (figure 2)`;
      return { message, ...rules.term };
    }
    const leader = this.#leaders.get(term);
    if (role === 'leader') this.#leaders.set(term, id);
    if (role === 'leader' && leader !== undefined && leader !== id) {
      const message = `${leader} and ${id} both lead term ${term}, which violates Election Safety (section 5.2)`;
      return { message, ...rules.leader };
    }
    if (vote === null) return null;
    const key = `${id} ${term}`;
    const known = this.#votes.get(key);
    this.#votes.set(key, vote);
    if (known === undefined || known === vote) return null;
    const message = `${id} votes for ${known} and for ${vote} in term ${term}: only one vote per term is allowed (figure 2)`;
    return { message, ...rules.vote };
  }

  #checkCommit({ id, commit, log }: Judged, before: Index, checked: Index): RuleViolation | null {
    if (commit < before) {
      const message = `${id} lowers its commit index from ${before} to ${commit}: it must never decrease (section 5.3)`;
      return { message, ...rules.commit };
    }
    for (let index = Math.max(checked, log.start.index) + 1; index <= Math.min(commit, lastOf(log)); index++) {
      const term = termIn(log, index);
      if (term === undefined) continue;
      const known = this.#committed.get(index);
      this.#committed.set(index, term);
      if (known !== undefined && known !== term) {
        const message = `${id} commits a different entry at index ${index} than was committed before, which violates State Machine Safety (section 5.4)`;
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
    return this.#judge.judge(after, isSameRun ? before : null)?.message ?? null;
  }
}
