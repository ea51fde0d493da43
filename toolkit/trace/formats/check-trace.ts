/** Checks a trace for `flotilla check`, without building the records that the visualizer needs. */
import type { TraceFile } from './lines.ts';
import { parseTrace } from './read-trace.ts';
import { stepsOf } from './states.ts';
import { type Verdict, verdictOn } from './verdict.ts';

export interface ReportedViolation {
  /** The rule's identifier, such as `election-safety`. */
  readonly rule: string;
  readonly file: string;
  readonly line: number;
  readonly process: string;
  readonly message: string;
  /** The rule in the words of the Raft paper. */
  readonly quote: string;
}

/** The output of `flotilla check --json`. */
export interface CheckReport {
  readonly result: Verdict['result'] | 'unreadable';
  readonly events: number;
  readonly processes: readonly string[];
  /** The distinct violations, earliest first. */
  readonly violations: readonly ReportedViolation[];
  /** Sentences that say what was not read or not checked, and why. */
  readonly notes: readonly string[];
}

/** Returns the report on a trace in which no event was checked. */
export function emptyReport(result: 'unreadable' | 'unchecked', reason: string): CheckReport {
  return { result, events: 0, processes: [], violations: [], notes: [reason] };
}

/** Removes the marks that `isolated` adds for web pages. */
const withoutIsolates = (text: string): string => text.replaceAll(/[\u2068\u2069]/g, '');

/** @throws Error that identifies the first invalid line and field */
export function checkTrace(files: readonly TraceFile[]): CheckReport {
  const parsed = parseTrace(files);
  if (parsed.kind === 'records') {
    // A verdict among the records is ignored, because anyone can edit it.
    return emptyReport('unchecked', 'Nothing was checked: this is a Flotilla recording, not the log of another Raft.');
  }
  const { events, remarks } = parsed;
  const { result, violations, gaps } = verdictOn(stepsOf(events));
  return {
    result,
    events: events.length,
    processes: [...new Set(events.map(({ process }) => process))],
    violations: violations.map(({ id, message, rule, step: { event } }) => ({
      rule: id,
      ...event.place,
      process: event.process,
      message: withoutIsolates(message),
      quote: rule,
    })),
    notes: [...gaps, ...remarks],
  };
}
