/** Checks the states in a third-party trace against Raft's safety rules, for `replay.ts` and `check-trace.ts`. */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { keptUpTo, LogJudge } from '../log-safety.ts';
import { type RuleViolation, SafetyJudge } from '../safety.ts';
import { firstState, type State, type Step } from './states.ts';
import { placeText } from './traced-event.ts';

interface Violation extends RuleViolation {
  /** The step at which the violation first shows. */
  readonly step: Step;
}

export interface Verdict {
  /** `unchecked` if no rule could be checked. */
  readonly result: 'ok' | 'violation' | 'unchecked';
  readonly violations: readonly Violation[];
  /** Sentences that say what could not be checked, and why. */
  readonly gaps: readonly string[];
}

export function verdictOn(steps: readonly Step[]): Verdict {
  const doubt = doubtAbout(steps);
  const violations = violationsIn(steps, doubt === null);
  if (violations.length === 0 && steps.every(({ state }) => state.term === 0)) {
    return { result: 'unchecked', violations, gaps: ['Nothing was checked: no event has a "term" above 0.'] };
  }
  const gaps = [doubt, missingFields(steps)].filter((gap) => gap !== null);
  return { result: violations.length === 0 ? 'ok' : 'violation', violations, gaps };
}

/** The optional fields that rules depend on: each one's key in `ReportedState`, and its name in a trace. */
const checkedFields = [
  ['role', '"role"'],
  ['vote', '"votedFor"'],
  ['log', '"log"'],
  ['commit', '"commit"'],
] as const;

/** Returns a sentence that names the fields that no event reports, or null if there are none. */
function missingFields(steps: readonly Step[]): string | null {
  const missing = checkedFields.filter(([key]) => steps.every(({ event }) => event.said[key] === undefined));
  if (missing.length === 0) return null;
  return `Some rules are not checked: no event has ${missing.map(([, name]) => name).join(' or ')}.`;
}

/**
 * Returns why the trace's logs cannot be checked, or null if they can. One guessed log start disables all log checks.
 */
function doubtAbout(steps: readonly Step[]): string | null {
  if (steps.some(({ event }) => event.isLogGuessed)) return 'Logs are not checked: the trace has only their lengths.';
  const guess = steps.find(({ state }) => state.isStartGuessed && state.isLogTold);
  if (guess === undefined) return null;
  const remedy = '"first" has to be the index of the first entry in "log", and 0 for a dummy';
  return `Logs are not checked: one seems to begin after a snapshot (${placeText(guess.event.place)}). ${remedy}.`;
}

/** Returns the distinct rule violations, in chronological order. */
function violationsIn(steps: readonly Step[], areLogsJudged: boolean): Violation[] {
  const safety = new SafetyJudge();
  const logs = new LogJudge();
  const states = new Map<NodeId, State>();
  const leaders = new Map<Term, NodeId>();
  const rules = new Map<string, Violation>();
  for (const step of steps) {
    const { event, state } = step;
    if (event.isVolatile) continue;
    const { id, term, vote, isRestart } = state;
    const before = states.get(id);
    // Ignore roles and votes that are reported without a term.
    const role = term === 0 ? 'follower' : state.role;
    if (role === 'leader' && !leaders.has(term)) leaders.set(term, id);
    const earlier = before?.term === term ? before.vote : null;
    // Many implementations overwrite a follower's `votedFor` with the leader's id. That is not a second vote.
    const isLeaderNoted = role === 'follower' && earlier !== null && vote === leaders.get(term);
    const hasLog = areLogsJudged && state.isLogTold;
    const log = hasLog ? state.log : noLog;
    const now = { ...state, role, log };
    states.set(id, now);
    // A literal reading of figure 2 lets a follower's commit index decrease harmlessly, so check it only for leaders.
    const leadsOn = role === 'leader' && before?.role === 'leader' && before.term === term && !isRestart;
    const known = before === undefined ? null : { ...before, commit: leadsOn ? before.commit : 0 };
    const checked = before === undefined ? 0 : Math.min(before.commit, keptUpTo(log, before.log));
    const ofState = safety.judge({ ...now, vote: term === 0 || isLeaderNoted ? null : vote }, known, checked);
    const ofLog = hasLog ? logs.judge(now, isRestart || state.mentionsRestart) : null;
    const rule = ofState ?? ofLog;
    if (rule === null || rules.has(rule.message)) continue;
    rules.set(rule.message, { ...rule, step });
  }
  return [...rules.values()];
}

const noLog = firstState('').log;
