/**
 * Checks Raft's log rules (paper, figures 2, 3 and 8) in a third-party trace, for `formats/verdict.ts`. Violations of
 * these rules show long before two members apply different entries, and often without that. An entry is identified by
 * its index and term alone.
 */
import type { Index, NodeId, Term } from '../../src/core/types.ts';
import { lastOf, type LogPicture, type MemberPicture, termIn } from './picture.ts';
import type { RuleViolation } from './safety.ts';

type Judged = Pick<MemberPicture, 'id' | 'role' | 'term' | 'commit' | 'log'>;

const rules = {
  appendOnly: {
    id: 'leader-append-only',
    rule: 'a leader never overwrites or deletes entries in its log; it only appends new entries',
  },
  conflict: {
    id: 'log-truncation',
    rule:
      'If an existing entry conflicts with a new one (same index but different terms), delete the existing entry and ' +
      'all that follow it',
  },
  matching: {
    id: 'log-matching',
    rule:
      'if two logs contain an entry with the same index and term, then the logs are identical in all entries up through ' +
      'the given index',
  },
  completeness: {
    id: 'leader-completeness',
    rule:
      'if a log entry is committed in a given term, then that entry will be present in the logs of the leaders for all ' +
      'higher-numbered terms',
  },
  counting: {
    id: 'commit-own-term',
    rule: 'Raft never commits log entries from previous terms by counting replicas',
  },
};

/** Returns the term of the entry at `index`; undefined if the log does not contain it. */
const held = (log: LogPicture, index: Index): Term | undefined =>
  index > log.start.index ? termIn(log, index) : undefined;

/** Returns the last index up to which `log` still has the entries of `before`, or has compacted them. */
export function keptUpTo(log: LogPicture, before: LogPicture): Index {
  if (log === before) return lastOf(log);
  if (log.start.index < before.start.index) return log.start.index;
  let index = log.start.index;
  while (index < lastOf(log) && held(log, index + 1) === held(before, index + 1)) index++;
  return index;
}

export class LogJudge {
  readonly #members: Map<NodeId, Judged> = new Map();
  /** The state of each member when it was last seen as leader. */
  readonly #leaders: Map<NodeId, Judged> = new Map();
  /** For each committed index: the entry's term, and the member and earliest term in which it was seen as committed. */
  readonly #committed: Map<Index, { readonly term: Term; readonly by: NodeId; readonly in: Term }> = new Map();
  /** For each entry (by index and term), the term of the preceding entry in the first log that had both. */
  readonly #previous: Map<string, { readonly term: Term; readonly of: NodeId }> = new Map();
  /** The terms with an entry that has reached a follower. */
  readonly #replicated: Set<Term> = new Set();

  /**
   * Checks a member's next state against the log rules. Returns the first violation, or null.
   * @param isRestart whether the member may have restarted, losing entries that were not yet durable
   */
  judge(after: Judged, isRestart: boolean): RuleViolation | null {
    const { id, role, term, log } = after;
    const before = this.#members.get(id);
    this.#members.set(id, after);
    if (role === 'leader') this.#leaders.set(id, after);
    else this.#replicated.add(held(log, lastOf(log)) ?? 0);
    const kept = before === undefined ? 0 : keptUpTo(log, before.log);
    const leadsOn = role === 'leader' && before?.role === 'leader' && before.term === term;
    // Run all checks even after one fails, because each updates its own state.
    const broken = [
      before === undefined || isRestart ? null : checkDeletion(after, before, kept, leadsOn),
      role === 'leader' && !leadsOn ? this.#checkLeader(after, this.#committed.keys()) : null,
      leadsOn ? this.#checkCounting(after, before) : null,
      this.#checkCommitted(after, Math.min(kept, before?.commit ?? 0)),
      this.#checkMatching(after, kept),
    ];
    return broken.find((rule) => rule !== null) ?? null;
  }

  #checkLeader({ id, term, log }: Judged, indexes: Iterable<Index>): RuleViolation | null {
    for (const index of indexes) {
      const entry = this.#committed.get(index);
      if (entry === undefined || entry.in >= term || index <= log.start.index) continue;
      if (held(log, index) === entry.term) continue;
      const lacks = `${id} leads term ${term} without entry ${index}, which ${entry.by} has committed in term ${entry.in}`;
      return { message: `${lacks}: Leader Completeness (section 5.4.1)`, ...rules.completeness };
    }
    return null;
  }

  /**
   * Records newly committed entries and checks them against known leaders, because an old leader can commit after its
   * successor is elected.
   */
  #checkCommitted({ id, term, commit, log }: Judged, checked: Index): RuleViolation | null {
    const indexes: Index[] = [];
    for (let index = Math.max(checked, log.start.index) + 1; index <= Math.min(commit, lastOf(log)); index++) {
      if ((this.#committed.get(index)?.in ?? Number.POSITIVE_INFINITY) <= term) continue;
      this.#committed.set(index, { term: held(log, index) ?? 0, by: id, in: term });
      indexes.push(index);
    }
    if (indexes.length === 0) return null;
    const broken = [...this.#leaders.values()].map((leader) => this.#checkLeader(leader, indexes));
    return broken.find((rule) => rule !== null) ?? null;
  }

  /**
   * Checks that a leader does not commit an earlier term's entry by counting replicas (section 5.4.2). Two cases are
   * allowed: intermediate steps toward an entry of its own term, and an entry that every server stores.
   */
  #checkCounting({ id, term, commit, log }: Judged, before: Judged): RuleViolation | null {
    const ofEntry = held(log, commit) ?? term;
    if (commit <= before.commit || ofEntry >= term) return null;
    if (this.#committed.has(commit) || this.#replicated.has(term)) return null;
    const logs = [...this.#members.values()].map((member) => member.log);
    if (logs.every((other) => commit <= other.start.index || held(other, commit) === ofEntry)) return null;
    const commits = `${id} commits entry ${commit} of term ${ofEntry} before any entry of its own term ${term}`;
    return { message: `${commits} (section 5.4.2, figure 8)`, ...rules.counting };
  }

  #checkMatching({ id, log }: Judged, kept: Index): RuleViolation | null {
    for (let index = Math.max(kept, log.start.index + 1) + 1; index <= lastOf(log); index++) {
      const entry = `entry ${index} of term ${held(log, index)}`;
      const term = held(log, index - 1) ?? 0;
      const known = this.#previous.get(entry) ?? { term, of: id };
      this.#previous.set(entry, known);
      if (known.term === term) continue;
      const differs = `${id} has ${entry} after one of term ${term}, and ${known.of} had it after one of term ${known.term}`;
      return { message: `${differs}, which violates Log Matching (section 5.3)`, ...rules.matching };
    }
    return null;
  }
}

/**
 * Checks that a log was truncated legitimately: never by a leader, and never dropping a committed or current-term
 * entry.
 */
function checkDeletion({ id, term }: Judged, before: Judged, kept: Index, leadsOn: boolean): RuleViolation | null {
  const last = lastOf(before.log);
  if (kept >= last || kept < before.log.start.index) return null;
  if (leadsOn) {
    const message = `${id} deletes entry ${kept + 1} while it leads term ${term}, which violates Leader Append-Only (section 5.3)`;
    return { message, ...rules.appendOnly };
  }
  const why = 'only a conflict may shorten a log (figure 2)';
  if (kept < before.commit)
    return { message: `${id} deletes entry ${kept + 1}, which it had committed: ${why}`, ...rules.conflict };
  if (held(before.log, last) !== term) return null;
  return { message: `${id} deletes entry ${last}, which is of the present term ${term}: ${why}`, ...rules.conflict };
}
