/** Converts the events of a third-party trace into trace records: states, messages, and the verdict as notes. */
import type { NodeId, Term } from '../../../src/core/types.ts';
import { lastOf, type LogPicture, termIn } from '../picture.ts';
import type { EntryRecord, TraceRecord } from '../records.ts';
import { labelOf, type BrokenRule } from '../safety.ts';
import { CountColumn, NumberColumn } from './columns.ts';
import { CommandEntries } from './command-entries.ts';
import { commandAt, type Logged, loggedAfter } from './command-safety.ts';
import type { EventTable } from './event-table.ts';
import { idOf, stepsOf } from './states.ts';
import { isolated, placeText } from './traced-event.ts';
import { type ForeignTrace, type Verdict, verdictOn } from './verdict.ts';

/** The result of `readTrace`. */
export interface ReadTrace {
  readonly records: readonly TraceRecord[];
  /** The first violated Raft rule, if the trace comes from another implementation. */
  readonly broken: (BrokenRule & { readonly at: number }) | null;
  /** Whether the commands of log entries were compared. Absent for a Flotilla recording, or if nothing was checked. */
  readonly hasComparedCommands?: boolean;
}

/** Converts events into trace records, and checks them against Raft's safety rules. */
export function replay(trace: ForeignTrace): ReadTrace {
  const { table } = trace;
  const verdict = verdictOn(trace);
  const { result, violations, notes, hasComparedCommands } = verdict;
  const passed = result === 'ok' ? [summaryOf(verdict, table.length)] : [];
  const rules = violations.map(({ message, rule, step }) => ({
    at: step.at,
    node: step.state.id,
    broken: { message: `${message}, in ${isolated(placeText(table.placeAt(step.row)))}`, rule },
  }));
  const all = [...passed, ...notes];
  const records: TraceRecord[] = [
    ...all.map((text) => ({ at: 0, name: 'Note', text: isolated(text), nodes: [], isRemark: true }) as const),
    ...recordsOf(table),
    ...rules.map(({ at, node, broken }) => {
      return { at, name: 'Note', text: `BROKEN: ${broken.message}`, nodes: [node], broken } as const;
    }),
  ];
  const [first] = rules;
  return {
    records: records.sort((one, other) => one.at - other.at),
    broken: first === undefined ? null : { ...first.broken, at: first.at },
    ...(result !== 'unchecked' && { hasComparedCommands }),
  };
}

/** Sums up a check without a violation. It opens with what was not checked, because the notes may be folded. */
function summaryOf({ hasRuleNotes, limits }: Verdict, events: number): string {
  const caveat = limits.length === 0 ? '' : `This check is incomplete: ${limits.join('; ')}. `;
  if (hasRuleNotes) return `${caveat}These ${events} events show no safety violation, but they do not follow figure 2.`;
  if (caveat === '') return `No rule is broken in these ${events} events.`;
  return `${caveat}These ${events} events prove no violation, but the run may have one.`;
}

function recordsOf(table: EventTable): TraceRecord[] {
  const all = [...table.lanes.keys()].map(idOf);
  const leaders = new Map<Term, NodeId>();
  const logs = new Map<NodeId, DrawnLog>();
  const entries = new CommandEntries(table.commands);
  const times = new NumberColumn();
  const terms = new CountColumn();
  const records: TraceRecord[] = [];
  let flights = 0;
  for (const step of stepsOf(table)) {
    const { row, at, state } = step;
    const { id, term, role, vote, commit, voters } = state;
    times.set(row, at);
    terms.set(row, term);
    if (role === 'leader') leaders.set(term, id);
    for (const { from, message } of table.display?.received.get(row) ?? []) {
      // In a causal cycle, the sending event can come later.
      const sent = terms.get(from) === undefined ? at : times.get(from);
      const msg = { term: terms.get(from) ?? term, ...message, from: idOf(table.processAt(from)), to: id };
      records.push({ at: sent, name: 'Flight', id: ++flights, msg, sent, due: at, lost: null });
    }
    const before = logs.get(id);
    const logged = loggedAfter(table, step, before);
    const log = before?.state.log === state.log ? before.picture : pictureOf(logged, before, entries);
    logs.set(id, { ...logged, picture: log });
    const conf = [voters[0]?.map(idOf) ?? all, voters[1]?.map(idOf) ?? []] as const;
    const replica = { node: id, role, state: { term, commit, vote }, last: lastOf(log), conf };
    const rest = { learners: [], leader: leaders.get(term) ?? null, timer: null, applied: commit };
    records.push({ at, name: 'InitState', ...replica, ...rest, ...log });
    const text = table.display?.texts[row] ?? '';
    if (text !== '') records.push({ at, name: 'Note', text: `${labelOf(id)}: ${isolated(text)}`, nodes: [id] });
  }
  entries.showDifferences();
  return records;
}

interface DrawnLog extends Logged {
  readonly picture: LogPicture;
}

const emptyLog: LogPicture = { start: { index: 0, term: 0 }, entries: [] };

/** Builds the picture of a log. Reuses the entries of `drawn`, because a process reports its whole log each time. */
function pictureOf(logged: Logged, drawn: DrawnLog | undefined, source: CommandEntries): LogPicture {
  const { log } = logged.state;
  const before = drawn?.picture ?? emptyLog;
  const entries = Array.from({ length: log.last - log.start }, (_, i): EntryRecord => {
    const index = log.start + i + 1;
    const term = log.termAt(index) ?? 0;
    const old = before.entries[index - before.start.index - 1];
    const command = commandAt(logged, index);
    const isUnchanged = drawn !== undefined && old?.term === term && commandAt(drawn, index) === command;
    return isUnchanged ? old : source.entryOf(index, term, command);
  });
  const hasSameRange = log.start === before.start.index && log.last === lastOf(before);
  if (hasSameRange && entries.every((entry, i) => entry === before.entries[i])) return before;
  return { start: { index: log.start, term: termIn(before, log.start) ?? 0 }, entries };
}
