/** Converts the events of a third-party trace into trace records: states, messages, and the verdict as notes. */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { lastOf } from '../picture.ts';
import type { TraceRecord } from '../records.ts';
import type { BrokenRule } from '../safety.ts';
import { idOf, type Step, stepsOf } from './states.ts';
import { isolated, placeText, type TracedEvent } from './traced-event.ts';
import { verdictOn } from './verdict.ts';

/** The result of `readTrace`. */
export interface ReadTrace {
  readonly records: readonly TraceRecord[];
  /** The first violated Raft rule, if the trace comes from another implementation. */
  readonly broken: (BrokenRule & { readonly at: number }) | null;
}

/**
 * Converts events into trace records, and checks them against Raft's safety rules.
 * @param remarks notes about the input files, shown to the user
 */
export function replay(events: readonly TracedEvent[], remarks: readonly string[]): ReadTrace {
  const steps = stepsOf(events);
  const { result, violations, gaps } = verdictOn(steps);
  const passed = result === 'ok' ? [`No rule is broken in these ${steps.length} events.`] : [];
  const rules = violations.map(({ message, rule, step }) => ({
    at: step.at,
    node: step.state.id,
    broken: { message: `${message}, in ${isolated(placeText(step.event.place))}`, rule },
  }));
  const all = [...passed, ...gaps, ...remarks];
  const records: TraceRecord[] = [
    ...all.map((text) => ({ at: 0, name: 'Note', text: isolated(text), nodes: [], isRemark: true }) as const),
    ...recordsOf(steps, [...new Set(events.map(({ process }) => process))].map(idOf)),
    ...rules.map(({ at, node, broken }) => {
      return { at, name: 'Note', text: `BROKEN: ${broken.message}`, nodes: [node], broken } as const;
    }),
  ];
  const [first] = rules;
  return {
    records: records.sort((one, other) => one.at - other.at),
    broken: first === undefined ? null : { ...first.broken, at: first.at },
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
