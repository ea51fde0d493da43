/**
 * Derives a process's state after each of its events, for `replay.ts` and `verdict.ts`. A trace may omit unchanged
 * fields and implied changes: a new term clears the vote and resets the role to follower, and a restart resets the
 * commit index (figure 2).
 */
import type { RoleName } from '../../../src/core/trace.ts';
import type { Index, NodeId, Term } from '../../../src/core/types.ts';
import type { LogTerms } from '../safety.ts';
import type { NumberList } from './columns.ts';
import type { EventTable } from './event-table.ts';
import { inOrder, type OrderedEvent } from './order.ts';
import { isolated, type ReportedState, type Voters } from './traced-event.ts';

export class ReportedLog implements LogTerms {
  readonly start: Index;
  readonly last: Index;
  readonly terms: NumberList;

  constructor(start: Index, terms: NumberList) {
    this.start = start;
    // Beyond this, a loop over the indexes would not advance.
    this.last = Math.min(start + terms.length, Number.MAX_SAFE_INTEGER);
    this.terms = terms;
  }

  termAt(index: Index): Term | undefined {
    return index > this.start ? this.terms.at(index - this.start - 1) : undefined;
  }
}

export interface State {
  readonly id: NodeId;
  readonly term: Term;
  readonly role: RoleName;
  readonly vote: NodeId | null;
  readonly commit: Index;
  readonly log: ReportedLog;
  readonly voters: Voters;
  /** Whether the last reported term was unreadable. */
  readonly isTermUnknown: boolean;
  /** Whether the process has reported its log, and the last report was readable. Otherwise the log is unknown. */
  readonly isLogReported: boolean;
  /** Whether the log's start index was inferred after a compaction, instead of reported. */
  readonly isStartGuessed: boolean;
  /** Whether the process restarted with this event. */
  readonly isRestart: boolean;
  /** Whether an event text since the last reported commit index mentions a restart, of this or another process. */
  readonly mentionsRestart: boolean;
}

/** An event with its display time, and the state of its process after the event. */
export interface Step extends OrderedEvent {
  readonly state: State;
}

export const idOf = (name: string): NodeId => isolated(name) as NodeId;

export function firstState(process: string): State {
  return {
    id: idOf(process),
    term: 0,
    role: 'follower',
    vote: null,
    commit: 0,
    log: new ReportedLog(0, []),
    voters: [],
    isTermUnknown: false,
    isLogReported: false,
    isStartGuessed: false,
    isRestart: false,
    mentionsRestart: false,
  };
}

/** Orders the events causally, and derives the state after each. */
export function* stepsOf(table: EventTable): Generator<Step> {
  const states = new Map<string, State>();
  for (const { row, position, at } of inOrder(table)) {
    const process = table.processAt(row);
    const state = stateAfter(states.get(process) ?? firstState(process), table, row);
    states.set(process, state);
    yield { row, position, at, state };
  }
}

export function stateAfter(before: State, table: EventTable, row: number): State {
  const reported = table.stateAt(row);
  const term = reported.term ?? before.term;
  const isNewTerm = term > before.term;
  const mentionsRestart = before.mentionsRestart || table.hasMark(row, 'restartMention');
  const start = reported.first === undefined ? before.log.start : reported.first - 1;
  // A process that remains leader in the same term cannot have restarted.
  const leadsOn = before.role === 'leader' && reported.role === 'leader' && !isNewTerm;
  const isBack = reported.commit !== undefined && reported.commit < before.commit;
  const showsRestart = isBack && (mentionsRestart || reported.commit <= start);
  const isRestart = table.hasMark(row, 'restart') || (!leadsOn && (showsRestart || table.hasMark(row, 'restartText')));
  const commit = reported.commit ?? (isRestart ? start : before.commit);
  const { log, isGuessed } = logAfter(before, reported, commit);
  const vote =
    reported.vote === undefined
      ? isNewTerm
        ? null
        : before.vote
      : reported.vote === null
        ? null
        : idOf(reported.vote);
  return {
    id: before.id,
    term,
    role: reported.role ?? (isNewTerm || isRestart ? 'follower' : before.role),
    vote,
    commit,
    log,
    voters: table.voters.get(row) ?? before.voters,
    isTermUnknown: reported.term === undefined && (before.isTermUnknown || table.hasMark(row, 'unreadableTerm')),
    isLogReported: reported.log !== undefined || (before.isLogReported && !table.hasMark(row, 'unreadableLog')),
    isStartGuessed: isGuessed,
    isRestart,
    mentionsRestart: mentionsRestart && reported.commit === undefined,
  };
}

interface LogAfter {
  readonly log: ReportedLog;
  readonly isGuessed: boolean;
}

/**
 * Returns a process's log after an event. If the trace does not report where the log starts after a snapshot, the start
 * is inferred: the log lacks committed entries, and the rest matches the previous log.
 */
function logAfter(before: State, reported: ReportedState, commit: Index): LogAfter {
  const { log } = before;
  const { start } = log;
  const isGuessed = before.isStartGuessed;
  const { first, log: reportedTerms } = reported;
  if (reportedTerms === undefined && first === undefined) return { log, isGuessed };
  const terms = reportedTerms ?? log.terms.slice(Math.max(0, (first ?? 0) - 1 - start));
  if (first !== undefined) return { log: new ReportedLog(first - 1, terms), isGuessed: false };
  const last = start + terms.length;
  const agreed = agreement(log.terms, terms);
  if (agreed < log.terms.length || last < commit) {
    const known = Math.min(before.commit, commit);
    const fits = (from: Index): boolean =>
      agreement(log.terms.slice(from - start), terms) === Math.min(log.last - from, terms.length);
    // Usually nothing was appended in the meantime, so first try the start at which both logs end at the same index.
    const sameEnd = log.last - terms.length;
    if (sameEnd > start && sameEnd <= known && fits(sameEnd))
      return { log: new ReportedLog(sameEnd, terms), isGuessed: true };
    const isShorter = terms.length < log.terms.length;
    if (last < commit || (isShorter && start + agreed < known)) {
      for (let from = start + 1; from <= known && from < log.last; from++) {
        if (from + terms.length >= commit && fits(from)) return { log: new ReportedLog(from, terms), isGuessed: true };
      }
    }
    if (last < commit) return { log: new ReportedLog(commit, terms), isGuessed: true };
  }
  return { log: new ReportedLog(start, terms), isGuessed };
}

/** Returns the length of the common prefix of two lists. */
function agreement(one: NumberList, other: NumberList): number {
  const end = Math.min(one.length, other.length);
  for (let i = 0; i < end; i++) if (one.at(i) !== other.at(i)) return i;
  return end;
}
