/**
 * Derives a process's state after each of its events, for `replay.ts` and `verdict.ts`. A trace may omit unchanged
 * fields and implied changes: a new term clears the vote and resets the role to follower, and a restart resets the
 * commit index (figure 2).
 */
import type { RoleName } from '../../../src/core/trace.ts';
import type { Index, NodeId, Term } from '../../../src/core/types.ts';
import { lastOf, type LogPicture, termIn } from '../picture.ts';
import type { EntryRecord } from '../records.ts';
import { inOrder } from './order.ts';
import { isolated, type TracedEvent } from './traced-event.ts';

export interface State {
  readonly id: NodeId;
  readonly term: Term;
  readonly role: RoleName;
  readonly vote: NodeId | null;
  readonly commit: Index;
  readonly log: LogPicture;
  /** Whether the process has reported its log. Until then the log is unknown, and drawn as empty. */
  readonly isLogTold: boolean;
  /** Whether the log's start index was inferred after a compaction, instead of reported. */
  readonly isStartGuessed: boolean;
  /** Whether the process restarted with this event. */
  readonly isRestart: boolean;
  /** Whether an event text since the last reported commit index mentions a restart, of this or another process. */
  readonly mentionsRestart: boolean;
}

/** An event with its display time, and the state of its process after the event. */
export interface Step {
  readonly event: TracedEvent;
  readonly at: number;
  readonly state: State;
}

const mentionOfRestart = /\b(?:crash|kill|re-?boot|re-?start|recover|starts? again)/i;
/**
 * Matches a restart. It must match the whole text, because a process also "starts an election" and "restarts its
 * timer".
 */
const restart = /^(?:(?:re-?)?(?:start|boot)|recover)(?:s|ed|ing)?(?: again| up| after a crash)?\W*$/i;

export const idOf = (name: string): NodeId => isolated(name) as NodeId;

export function firstState(process: string): State {
  return {
    id: idOf(process),
    term: 0,
    role: 'follower',
    vote: null,
    commit: 0,
    log: { start: { index: 0, term: 0 }, entries: [] },
    isLogTold: false,
    isStartGuessed: false,
    isRestart: false,
    mentionsRestart: false,
  };
}

/** Orders the events causally, and derives the state after each. */
export function stepsOf(events: readonly TracedEvent[]): Step[] {
  const states = new Map<string, State>();
  return inOrder(events).map(({ event, at }) => {
    const state = stateAfter(states.get(event.process) ?? firstState(event.process), event);
    states.set(event.process, state);
    return { event, at, state };
  });
}

function stateAfter(before: State, event: TracedEvent): State {
  const { said, text } = event;
  const term = said.term ?? before.term;
  const isNewTerm = term > before.term;
  const mentionsRestart = before.mentionsRestart || mentionOfRestart.test(text);
  const start = said.first === undefined ? before.log.start.index : said.first - 1;
  // A process that remains leader in the same term cannot have restarted.
  const leadsOn = before.role === 'leader' && said.role === 'leader' && !isNewTerm;
  const isBack = said.commit !== undefined && said.commit < before.commit;
  const showsRestart = isBack && (mentionsRestart || said.commit <= start);
  const isRestart = event.isRestart || (!leadsOn && (showsRestart || restart.test(text)));
  const commit = said.commit ?? (isRestart ? start : before.commit);
  const { log, isGuessed } = logAfter(before, event, commit);
  const vote = said.vote === undefined ? (isNewTerm ? null : before.vote) : said.vote === null ? null : idOf(said.vote);
  return {
    id: before.id,
    term,
    role: said.role ?? (isNewTerm || isRestart ? 'follower' : before.role),
    vote,
    commit,
    log,
    isLogTold: before.isLogTold || said.log !== undefined,
    isStartGuessed: isGuessed,
    isRestart,
    mentionsRestart: mentionsRestart && said.commit === undefined,
  };
}

interface LogAfter {
  readonly log: LogPicture;
  readonly isGuessed: boolean;
}

/**
 * Returns a process's log after an event. If the trace does not report where the log starts after a snapshot, the start
 * is inferred: the log lacks committed entries, and the rest matches the previous log.
 */
function logAfter(before: State, { said }: TracedEvent, commit: Index): LogAfter {
  const { log } = before;
  const { index: start } = log.start;
  const isGuessed = before.isStartGuessed;
  const { first, log: told } = said;
  if (told === undefined && first === undefined) return { log, isGuessed };
  const terms = told ?? log.entries.slice(Math.max(0, (first ?? 0) - 1 - start)).map(({ term }) => term);
  if (first !== undefined) return { log: logFrom(first - 1, terms, log), isGuessed: false };
  const last = start + terms.length;
  const agreed = agreement(log.entries, terms);
  if (agreed < log.entries.length || last < commit) {
    const known = Math.min(before.commit, commit);
    const fits = (from: Index): boolean =>
      agreement(log.entries.slice(from - start), terms) === Math.min(lastOf(log) - from, terms.length);
    // Usually nothing was appended in the meantime, so first try the start at which both logs end at the same index.
    const sameEnd = lastOf(log) - terms.length;
    if (sameEnd > start && sameEnd <= known && fits(sameEnd))
      return { log: logFrom(sameEnd, terms, log), isGuessed: true };
    const isShorter = terms.length < log.entries.length;
    if (last < commit || (isShorter && start + agreed < known)) {
      for (let from = start + 1; from <= known && from < lastOf(log); from++) {
        if (from + terms.length >= commit && fits(from)) return { log: logFrom(from, terms, log), isGuessed: true };
      }
    }
    if (last < commit) return { log: logFrom(commit, terms, log), isGuessed: true };
  }
  return { log: logFrom(start, terms, log), isGuessed };
}

/** Returns the length of the common prefix of `entries` and `terms`. */
function agreement(entries: readonly EntryRecord[], terms: readonly Term[]): number {
  const end = Math.min(entries.length, terms.length);
  for (let i = 0; i < end; i++) if (entries[i]?.term !== terms[i]) return i;
  return end;
}

/**
 * Builds a log from its terms, reusing the unchanged entries of `before`, because a process reports its whole log each
 * time.
 */
function logFrom(start: Index, terms: readonly Term[], before: LogPicture): LogPicture {
  const old =
    start === before.start.index ? before.entries : before.entries.slice(Math.max(0, start - before.start.index));
  const agreed = start < before.start.index ? 0 : agreement(old, terms);
  if (old === before.entries && agreed === old.length && agreed === terms.length) return before;
  const added = terms
    .slice(agreed)
    .map((term, i): EntryRecord => ({ index: start + agreed + i + 1, term, kind: 'command' }));
  return { start: { index: start, term: termIn(before, start) ?? 0 }, entries: [...old.slice(0, agreed), ...added] };
}
