/** Checks a trace for `flotilla check`, without building the records that the visualizer needs. */
import { EventTable } from './event-table.ts';
import type { TraceFile } from './lines.ts';
import { recordOf } from './own-records.ts';
import { formatOf, objectsOf, readEvents } from './read-trace.ts';
import { readShiViz } from './shiviz.ts';
import { type Verdict, verdictOn, withoutTerms } from './verdict.ts';

export interface ReportedViolation {
  /** The rule's identifier, such as `election-safety`. */
  readonly rule: string;
  readonly file: string;
  readonly line: number;
  readonly process: string;
  readonly message: string;
  /** The rule in our own words, with its section of the Raft paper. */
  readonly quote: string;
}

/** The output of `flotilla check --json`. */
export interface CheckReport {
  readonly result: Verdict['result'] | 'unreadable';
  readonly events: number;
  readonly processes: readonly string[];
  /** The distinct violations, earliest first. */
  readonly violations: readonly ReportedViolation[];
  /** Sentences that name the broken rules of figure 2, and say what was guessed, not read or not checked, and why. */
  readonly notes: readonly string[];
  /** For the text summary only. Absent if no commands were compared. */
  readonly hasComparedCommands?: true;
}

/** Returns the report on a trace in which no event was checked. */
export function emptyReport(result: 'unreadable' | 'unchecked', reason: string): CheckReport {
  return { result, events: 0, processes: [], violations: [], notes: [reason] };
}

/** Removes the marks that `isolated` adds for web pages. */
const withoutIsolates = (text: string): string => text.replaceAll(/[\u2068\u2069]/g, '');

/** Counts the events of a ShiViz log, which has no state that could be checked. */
function shiVizReport(files: readonly TraceFile[]): CheckReport {
  const processes = new Set<string>();
  let events = 0;
  for (const file of files) {
    for (const { process } of readShiViz(file)) {
      processes.add(process);
      events++;
    }
  }
  return { ...emptyReport('unchecked', withoutTerms), events, processes: [...processes] };
}

/**
 * @param voters the voters of a run without membership changes
 * @throws Error that identifies the first invalid line and field
 */
export function checkTrace(files: readonly TraceFile[], voters?: readonly string[]): CheckReport {
  const format = formatOf(files);
  if (format === 'shiviz') return shiVizReport(files);
  if (format === 'records') {
    for (const line of objectsOf(files)) recordOf(line);
    // A verdict among the records is ignored, because anyone can edit it.
    return emptyReport('unchecked', 'Nothing was checked: this is a Flotilla recording, not the log of another Raft.');
  }
  const table = new EventTable('check');
  const { result, violations, notes, hasComparedCommands } = verdictOn(readEvents(files, format, table), voters);
  return {
    result,
    events: table.length,
    processes: [...table.lanes.keys()],
    violations: violations.map(({ id, message, rule, step: { row } }) => ({
      rule: id,
      ...table.placeAt(row),
      process: table.processAt(row),
      message: withoutIsolates(message),
      quote: rule,
    })),
    notes: notes.map(withoutIsolates),
    ...(hasComparedCommands && { hasComparedCommands }),
  };
}
