/** Replays the events of a third-party trace to derive each process's states, the messages, and any rule violations. */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { keptUpTo, LogJudge } from '../log-safety.ts';
import { lastOf } from '../picture.ts';
import type { TraceRecord } from '../records.ts';
import { type BrokenRule, SafetyJudge } from '../safety.ts';
import { inOrder } from './order.ts';
import { firstState, idOf, type State, stateAfter } from './states.ts';
import { isolated, type TracedEvent } from './traced-event.ts';

/** The result of `readTrace`. */
export interface ReadTrace {
  readonly records: readonly TraceRecord[];
  /** The first violated Raft rule, if the trace comes from another implementation. */
  readonly broken: (BrokenRule & { readonly at: number }) | null;
}

/** An event with its display time, and the state of its process after the event. */
interface Step {
  readonly event: TracedEvent;
  readonly at: number;
  readonly state: State;
}

/**
 * Converts events into trace records, and checks them against Raft's safety rules.
 * @param remarks notes about the input files, shown to the user
 */
export function replay(events: readonly TracedEvent[], remarks: readonly string[]): ReadTrace {
  const states = new Map<string, State>();
  const steps = inOrder(events).map(({ event, at }): Step => {
    const state = stateAfter(states.get(event.process) ?? firstState(event.process), event);
    states.set(event.process, state);
    return { event, at, state };
  });
  const doubt = doubtAbout(steps);
  const rules = brokenRules(steps, doubt === null);
  const [broken = null] = rules;
  const isJudged = steps.some(({ state }) => state.term > 0);
  const verdict = broken === null && isJudged ? [`No rule is broken in these ${steps.length} events.`] : [];
  const all = [...verdict, ...(doubt === null || !isJudged ? [] : [doubt]), ...remarks];
  const records: TraceRecord[] = [
    ...all.map((text) => ({ at: 0, name: 'Note', text: isolated(text), nodes: [], isRemark: true }) as const),
    ...recordsOf(steps, [...new Set(events.map(({ process }) => process))].map(idOf)),
    ...rules.map(({ at, id, ...rule }) => {
      return { at, name: 'Note', text: `BROKEN: ${rule.message}`, nodes: [id], broken: rule } as const;
    }),
  ];
  return {
    records: records.sort((one, other) => one.at - other.at),
    broken: broken && { message: broken.message, rule: broken.rule, at: broken.at },
  };
}

function recordsOf(steps: readonly Step[], all: readonly NodeId[]): TraceRecord[] {
  const leaders = new Map<Term, NodeId>();
  const done = new Map<TracedEvent, Step>();
  const records: TraceRecord[] = [];
  let flights = 0;
  for (const step of steps) {
    const { event, at, state } = step;
    const { id, term, role, vote, commit, log } = state;
    done.set(event, step);
    if (role === 'leader') leaders.set(term, id);
    for (const { from, message } of event.heard) {
      const { at: sent, state: sender } = done.get(from) ?? step;
      const msg = { term: sender.term, ...message, from: idOf(from.process), to: id };
      records.push({ at: sent, name: 'Flight', id: ++flights, msg, sent, due: at, lost: null });
    }
    const voters = event.said.voters?.map(idOf) ?? all;
    const replica = { node: id, role, state: { term, commit, vote }, last: lastOf(log), conf: [voters, []] as const };
    const rest = { learners: [], leader: leaders.get(term) ?? null, timer: null, applied: commit };
    records.push({ at, name: 'InitState', ...replica, ...rest, ...log });
    if (event.text !== '') records.push({ at, name: 'Note', text: `${id}: ${isolated(event.text)}`, nodes: [id] });
  }
  return records;
}

/**
 * Returns why the trace's logs cannot be checked, or null if they can. One guessed log start disables all log checks.
 */
function doubtAbout(steps: readonly Step[]): string | null {
  if (steps.some(({ event }) => event.isLogGuessed)) return 'Logs are not checked: the trace has only their lengths.';
  const guess = steps.find(({ state }) => state.isStartGuessed && state.isLogTold);
  if (guess === undefined) return null;
  const remedy = '"first" has to be the index of the first entry in "log", and 0 for a dummy';
  return `Logs are not checked: one seems to begin after a snapshot (${guess.event.place}). ${remedy}.`;
}

/** Returns the distinct rule violations, in chronological order. */
function brokenRules(
  steps: readonly Step[],
  areLogsJudged: boolean,
): (BrokenRule & { readonly at: number; readonly id: NodeId })[] {
  const safety = new SafetyJudge();
  const logs = new LogJudge();
  const states = new Map<NodeId, State>();
  const leaders = new Map<Term, NodeId>();
  const rules = new Map<string, BrokenRule & { readonly at: number; readonly id: NodeId }>();
  for (const { event, at, state } of steps) {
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
    rules.set(rule.message, { ...rule, message: `${rule.message}, in ${isolated(event.place)}`, at, id });
  }
  return [...rules.values()];
}

const noLog = firstState('').log;
