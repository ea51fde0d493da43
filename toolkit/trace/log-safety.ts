/**
 * Checks Raft's log rules (paper, figures 2, 3 and 8) in a third-party trace, for `formats/verdict.ts`. Violations of
 * these rules show long before two members apply different entries, and often without that. An entry is identified by
 * its index and term alone; `formats/command-safety.ts` compares commands.
 */
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import { RangeMap } from './range-map.ts';
import { rules } from './rules.ts';
import { labelOf, type ByTerm, type Judged, type LogTerms, type RuleViolation } from './safety.ts';

/** A committed entry's term, and the member and earliest term in which it was seen as committed. */
interface Committed {
  readonly term: Term;
  readonly by: NodeId;
  readonly in: Term;
}

const isSame = (one: Committed, other: Committed): boolean =>
  one.term === other.term && one.by === other.by && one.in === other.in;

/** Returns the last index up to which `log` still has the entries of `before`, or has compacted them. */
export function keptUpTo(log: LogTerms, before: LogTerms): Index {
  if (log === before) return log.last;
  if (log.start < before.start) return log.start;
  let index = log.start;
  while (index < log.last && log.termAt(index + 1) === before.termAt(index + 1)) index++;
  return index;
}

export class LogJudge {
  readonly #members: Map<NodeId, Judged> = new Map();
  /** The state of each member when it was last seen as leader. */
  readonly #leaders: Map<NodeId, Judged> = new Map();
  readonly #committed: RangeMap<Committed> = new RangeMap(isSame);
  /** For each term: the index of its first entry, and the preceding term, in the first log that showed both. */
  readonly #firsts: ByTerm<{ readonly index: Index; readonly after: Term; readonly of: NodeId }> = [];
  /** For each term: the span of its entries that were seen to follow another of its entries. */
  readonly #spans: ByTerm<{ first: Index; last: Index }> = [];
  /** The terms with an entry that has reached a follower. */
  readonly #replicated: Set<Term> = new Set();

  /**
   * Checks a member's next state against the log rules. Returns the first violation, or null.
   * @param isRestart whether the member may have restarted, losing entries that were not yet durable
   * @param voters returns the member's voters, or an empty list if they are unknown
   */
  judge(after: Judged, isRestart: boolean, voters: () => readonly NodeId[]): RuleViolation | null {
    const { id, role, term, log } = after;
    const before = this.#members.get(id);
    this.#members.set(id, after);
    if (role === 'leader') this.#leaders.set(id, after);
    else this.#replicated.add(log.termAt(log.last) ?? 0);
    const kept = before === undefined ? 0 : keptUpTo(log, before.log);
    const leadsOn = role === 'leader' && before?.role === 'leader' && before.term === term;
    // Run all checks even after one fails, because each updates its own state.
    const broken = [
      before === undefined || isRestart ? null : checkDeletion(after, before, kept, leadsOn),
      role === 'leader' && !leadsOn ? this.#checkLeader(after, 1, Number.POSITIVE_INFINITY) : null,
      leadsOn ? this.#checkCounting(after, before, voters) : null,
      this.#checkCommitted(after, Math.min(kept, before?.commit ?? 0)),
      this.#checkMatching(after, kept),
    ];
    return broken.find((rule) => rule !== null) ?? null;
  }

  /** Discards a member's last state, because the trace does not show what followed it. */
  forget(id: NodeId): void {
    this.#members.delete(id);
  }

  #checkLeader({ id, term, log }: Judged, from: Index, to: Index): RuleViolation | null {
    for (const { first, last, value: entry } of this.#committed.between(Math.max(from, log.start + 1), to)) {
      if (entry.in >= term) continue;
      for (let index = first; index <= last; index++) {
        if (log.termAt(index) === entry.term) continue;
        const lacks = `${labelOf(id)} leads term ${term} without entry ${index}, which ${labelOf(entry.by)} has committed in term ${entry.in}`;
        return { message: `${lacks}: Leader Completeness (section 5.4.1)`, ...rules.completeness };
      }
    }
    return null;
  }

  /**
   * Records newly committed entries and checks them against known leaders, because an old leader can commit after its
   * successor is elected.
   */
  #checkCommitted({ id, term, commit, log }: Judged, checked: Index): RuleViolation | null {
    // Without the member's term, it is unknown which leaders came after the commit.
    if (term === 0) return null;
    let first = Number.POSITIVE_INFINITY;
    let last = 0;
    for (let index = Math.max(checked, log.start) + 1; index <= Math.min(commit, log.last); index++) {
      if ((this.#committed.get(index)?.in ?? Number.POSITIVE_INFINITY) <= term) continue;
      this.#committed.set(index, { term: log.termAt(index) ?? 0, by: id, in: term });
      first = Math.min(first, index);
      last = index;
    }
    if (last < first) return null;
    const broken = [...this.#leaders.values()].map((leader) => this.#checkLeader(leader, first, last));
    return broken.find((rule) => rule !== null) ?? null;
  }

  /**
   * Checks that a leader does not commit an earlier term's entry by counting replicas (section 5.4.2). Two cases are
   * allowed: intermediate steps toward an entry of its own term, and an entry that every voter stores.
   */
  #checkCounting(
    { id, term, commit, log }: Judged,
    before: Judged,
    votersOf: () => readonly NodeId[],
  ): RuleViolation | null {
    const ofEntry = log.termAt(commit) ?? term;
    if (commit <= before.commit || ofEntry >= term) return null;
    if (this.#committed.get(commit) !== undefined || this.#replicated.has(term)) return null;
    const voters = votersOf();
    const members = [...this.#members.values()].filter((member) => voters.length === 0 || voters.includes(member.id));
    const logs = members.map((member) => member.log);
    if (logs.every((other) => commit <= other.start || other.termAt(commit) === ofEntry)) return null;
    const commits = `${labelOf(id)} commits entry ${commit} of term ${ofEntry} before any entry of its own term ${term}`;
    return { message: `${commits} (section 5.4.2, figure 8)`, ...rules.counting };
  }

  #checkMatching({ id, log }: Judged, kept: Index): RuleViolation | null {
    for (let index = Math.max(kept, log.start + 1) + 1; index <= log.last; index++) {
      const term = log.termAt(index) ?? 0;
      const after = log.termAt(index - 1) ?? 0;
      const known = this.#predecessorOf(index, term);
      if (known === undefined) this.#recordPredecessor(index, term, after, id);
      if (known === undefined || known.after === after) continue;
      const differs = `${labelOf(id)} has entry ${index} of term ${term} after one of term ${after}, and ${labelOf(known.of)} had it after one of term ${known.after}`;
      return { message: `${differs}, which violates Log Matching (section 5.3)`, ...rules.matching };
    }
    return null;
  }

  #predecessorOf(index: Index, term: Term): { readonly after: Term; readonly of: string } | undefined {
    const first = this.#firsts[term];
    if (first?.index === index) return first;
    const span = this.#spans[term];
    const isInside = span !== undefined && span.first <= index && index <= span.last;
    return isInside ? { after: term, of: 'an earlier log' } : undefined;
  }

  #recordPredecessor(index: Index, term: Term, after: Term, of: NodeId): void {
    if (after !== term) {
      this.#firsts[term] ??= { index, after, of };
      return;
    }
    const span = this.#spans[term] ?? { first: index, last: index };
    span.first = Math.min(span.first, index);
    span.last = Math.max(span.last, index);
    this.#spans[term] = span;
  }
}

/**
 * Checks that a log was truncated legitimately: never by a leader, and never dropping a committed or current-term
 * entry.
 */
function checkDeletion({ id, term }: Judged, before: Judged, kept: Index, leadsOn: boolean): RuleViolation | null {
  const last = before.log.last;
  if (kept >= last || kept < before.log.start) return null;
  if (leadsOn) {
    const message = `${labelOf(id)} deletes entry ${kept + 1} while it leads term ${term}, which violates Leader Append-Only (section 5.3)`;
    return { message, ...rules.appendOnly };
  }
  const why = 'only a conflict may shorten a log (figure 2)';
  if (kept < before.commit)
    return {
      message: `${labelOf(id)} deletes entry ${kept + 1}, which it had committed: ${why}`,
      ...rules.conflict,
    };
  if (before.log.termAt(last) !== term) return null;
  return {
    message: `${labelOf(id)} deletes entry ${last}, which is of the present term ${term}: ${why}`,
    ...rules.conflict,
  };
}
