/**
 * Checks Raft's log rules without indexes, for logs whose start is unknown. Compaction removes only a committed prefix,
 * so it changes neither the end of a log nor the order of its terms.
 */
import type { Index, NodeId, Term } from '../../../src/core/types.ts';
import { rules } from '../rules.ts';
import { labelOf, type RuleViolation } from '../safety.ts';
import type { NumberList } from './columns.ts';
import type { State } from './states.ts';

/** The first entry of `term`, which follows an entry of the term `after`. Positions count from 0. */
interface TermChange {
  readonly position: number;
  readonly term: Term;
  readonly after: Term;
}

export function termChanges(terms: NumberList): TermChange[] {
  const changes: TermChange[] = [];
  let after = terms.at(0) ?? 0;
  for (let position = 1; position < terms.length; position++) {
    const term = terms.at(position) ?? 0;
    if (term !== after) changes.push({ position, term, after });
    after = term;
  }
  return changes;
}

/** Returns 0 for an empty log. */
export const lastTerm = (terms: NumberList): Term => terms.at(Math.max(0, terms.length - 1)) ?? 0;

/** Returns whether `after` can result from appending to `before` and compacting at most `maxRemoved` entries. */
export function isContinuation(before: NumberList, after: NumberList, maxRemoved: number): boolean {
  if (maxRemoved >= before.length && (after.at(0) ?? Number.POSITIVE_INFINITY) >= lastTerm(before)) return true;
  const most = Math.min(maxRemoved, before.length - 1);
  for (let removed = Math.max(0, before.length - after.length); removed <= most; removed++) {
    let position = before.length - 1;
    while (position >= removed && before.at(position) === after.at(position - removed)) position--;
    if (position < removed) return true;
  }
  return false;
}

/** Returns whether a log has no entry of `term`, and cannot have compacted one. */
export function lacksTerm(terms: NumberList, term: Term): boolean {
  return (terms.at(0) ?? term) < term && !termChanges(terms).some((change) => change.term === term);
}

export class CompactedLogJudge {
  /** For each term: the preceding term, in the first log that showed both. */
  readonly #predecessors: Map<Term, { readonly after: Term; readonly of: NodeId }> = new Map();
  /** The terms whose leader has committed an entry of its own, with that leader. */
  readonly #committed: Map<Term, NodeId> = new Map();

  /**
   * Checks a process's next state. Returns the first violation, or null.
   * @param before its previous state; undefined if its log is unknown, or the process may have restarted since
   * @param maxStart the highest index that it can have compacted
   */
  judge(after: State, before: State | undefined, maxStart: Index): RuleViolation | null {
    const { id, role, term, commit, log } = after;
    const leadsOn = role === 'leader' && before?.role === 'leader' && before.term === term;
    if (leadsOn && commit > before.commit && log.termAt(commit) === term) this.#committed.set(term, id);
    // Run all checks even after one fails, because the last one updates its own state.
    const broken = [
      before === undefined ? null : this.#checkDeletion(after, before.log.terms, maxStart, leadsOn),
      role === 'leader' && !leadsOn ? this.#checkLeader(after) : null,
      this.#checkMatching(after),
    ];
    return broken.find((rule) => rule !== null) ?? null;
  }

  #checkDeletion({ id, term, log }: State, old: NumberList, maxStart: Index, leadsOn: boolean): RuleViolation | null {
    if (isContinuation(old, log.terms, maxStart)) return null;
    if (leadsOn) {
      const message = `${labelOf(id)} deletes an entry while it leads term ${term}, which violates Leader Append-Only (section 5.3)`;
      return { message, ...rules.appendOnly };
    }
    const lost = [...new Set(old)].find((each) => this.#committed.has(each) && lacksTerm(log.terms, each));
    if (lost === undefined && lastTerm(old) !== term) return null;
    const entry = lost === undefined ? `an entry of the present term ${term}` : `a committed entry of term ${lost}`;
    const message = `${labelOf(id)} deletes ${entry}: only a conflict may shorten a log (figure 2)`;
    return { message, ...rules.conflict };
  }

  #checkLeader({ id, term, log }: State): RuleViolation | null {
    const present = new Set(log.terms);
    const oldest = log.terms.at(0) ?? term;
    for (const [earlier, leader] of this.#committed) {
      if (earlier <= oldest || earlier >= term || present.has(earlier)) continue;
      const lacks = `${labelOf(id)} leads term ${term} without an entry that ${labelOf(leader)} has committed in term ${earlier}`;
      return { message: `${lacks}: Leader Completeness (section 5.4.1)`, ...rules.completeness };
    }
    return null;
  }

  #checkMatching({ id, log }: State): RuleViolation | null {
    for (const { term, after } of termChanges(log.terms)) {
      const known = this.#predecessors.get(term) ?? { after, of: id };
      this.#predecessors.set(term, known);
      if (known.after === after) continue;
      const differs = `${labelOf(id)} has the first entry of term ${term} after one of term ${after}, and ${labelOf(known.of)} had it after one of term ${known.after}`;
      return { message: `${differs}, which violates Log Matching (section 5.3)`, ...rules.matching };
    }
    return null;
  }
}
