/**
 * The events of a third-party trace, stored by column. An event is identified by its row. The readers of the formats
 * fill the table, and `verdict.ts` and `replay.ts` read it.
 */
import type { RoleName } from '../../../src/core/trace.ts';
import { CountColumn, DictionaryColumn, ListColumn, NumberColumn } from './columns.ts';
import { CommandStore } from './command-store.ts';
import { ReadingNotes } from './reading-notes.ts';
import type { ReceivedMessage, ReportedState, SourceLocation, TracedEvent, Voters } from './traced-event.ts';

const marks = {
  /** The process restarted from its persisted state with this event. */
  restart: 1,
  /** The event's whole text means a restart. */
  restartText: 2,
  /** The text mentions a restart, of this or another process. */
  restartMention: 4,
  /** The process crashed before this state had to be durable. Such states are displayed but not checked. */
  volatile: 8,
  /** The event has a term or a log that cannot be read, so the previous one may be out of date. */
  unreadableTerm: 16,
  unreadableLog: 32,
  /** The log may begin after a snapshot, at an index that the trace does not give. */
  unknownStart: 64,
  /** The text says that a process restarts, or that it goes down. They only suggest the cause of a violation. */
  recoveryText: 128,
  crashText: 256,
};

const mentionOfRestart = /\b(?:crash|kill|re-?boot|re-?start|recover|starts? again)/i;
/** Must match the whole text, because a process also "starts an election" and "restarts its timer". */
const restart = /^(?:(?:re-?)?(?:start|boot)|recover)(?:s|ed|ing)?(?: again| up| after a crash)?\W*$/i;
const recovery = /\b(?:re-?boot|re-?start|recover|starts? again)(?!.*(?:time|election|heartbeat|campaign))/i;
const crash = /\b(?:crash|kill)/i;

/** What a reader may have had to guess. No violation may depend on it. */
type Doubt =
  | 'processes'
  | 'clocks'
  | 'votes'
  | 'logs'
  | 'log starts'
  | 'voters'
  | 'dummy index'
  | 'snapshot index'
  | 'zero-based commit';

/** What only the visualizer needs, by row. */
interface Display {
  readonly texts: string[];
  readonly received: Map<number, readonly ReceivedMessage[]>;
}

export class EventTable {
  length = 0;
  /** Whether every event has a timestamp. */
  hasTimes = true;
  /** Whether only the lengths of the logs are reported. Their terms are then inferred for display. */
  hasOnlyLogLengths = false;
  readonly display: Display | null;
  readonly notes: ReadingNotes = new ReadingNotes();
  readonly doubts: Set<Doubt> = new Set();
  /** The processes of which others received events that the trace lacks. */
  readonly truncated: Set<string> = new Set();
  /** The processes with a state field that could not be read. */
  readonly garbled: Set<string> = new Set();
  /** The rows of each process, in the order in which its events happened. */
  readonly lanes: Map<string, number[]> = new Map();
  /** The rows of the latest events of other processes that an event is the first of its process to follow. */
  readonly causes: ListColumn = new ListColumn();
  /** In milliseconds, on each process's own clock. */
  readonly times: NumberColumn = new NumberColumn();
  readonly voters: DictionaryColumn<Voters> = new DictionaryColumn();
  /** The highest index that a log can have compacted, where its start is neither reported nor proven. */
  readonly maxLogStarts: CountColumn = new CountColumn();
  readonly commands: CommandStore = new CommandStore();
  readonly #files: DictionaryColumn<string> = new DictionaryColumn();
  readonly #lines: NumberColumn = new NumberColumn();
  readonly #processes: DictionaryColumn<string> = new DictionaryColumn();
  readonly #marks: NumberColumn = new NumberColumn();
  readonly #terms: CountColumn = new CountColumn();
  readonly #roles: DictionaryColumn<RoleName> = new DictionaryColumn();
  readonly #votes: DictionaryColumn<string | null> = new DictionaryColumn();
  readonly #commits: CountColumn = new CountColumn();
  readonly #logs: ListColumn = new ListColumn();
  readonly #firsts: CountColumn = new CountColumn();

  constructor(purpose: 'check' | 'display') {
    this.display = purpose === 'display' ? { texts: [], received: new Map() } : null;
  }

  /** Appends an event, and returns its row. */
  add({ place, process, text, time, reported, voters }: TracedEvent): number {
    const row = this.length++;
    if (this.lanes.get(process)?.push(row) === undefined) this.lanes.set(process, [row]);
    this.#files.set(row, place.file);
    this.#lines.set(row, place.line);
    this.#processes.set(row, process);
    this.times.set(row, time ?? 0);
    this.hasTimes &&= time !== null;
    // The loggers write an empty list until they are given the voters.
    if (voters?.length !== 0) this.voters.set(row, voters, JSON.stringify(voters));
    this.setState(row, reported);
    if (restart.test(text)) this.mark(row, 'restartText');
    if (mentionOfRestart.test(text)) {
      this.mark(row, 'restartMention');
      if (recovery.test(text)) this.mark(row, 'recoveryText');
      else if (crash.test(text)) this.mark(row, 'crashText');
    }
    this.display?.texts.push(text);
    return row;
  }

  processAt(row: number): string {
    return this.#processes.get(row) ?? '';
  }

  placeAt(row: number): SourceLocation {
    return { file: this.#files.get(row) ?? '', line: this.#lines.get(row) };
  }

  stateAt(row: number): ReportedState {
    return {
      term: this.#terms.get(row),
      role: this.#roles.get(row),
      vote: this.#votes.get(row),
      commit: this.#commits.get(row),
      log: this.#logs.get(row),
      first: this.#firsts.get(row),
    };
  }

  /** Replaces the fields that `reported` has. A field that is present and undefined is removed. */
  setState(row: number, reported: ReportedState): void {
    if ('term' in reported) this.#terms.set(row, reported.term);
    if ('role' in reported) this.#roles.set(row, reported.role);
    if ('vote' in reported) this.#votes.set(row, reported.vote);
    if ('commit' in reported) this.#commits.set(row, reported.commit);
    if ('log' in reported) this.#logs.set(row, reported.log);
    if ('first' in reported) this.#firsts.set(row, reported.first);
  }

  mark(row: number, mark: keyof typeof marks): void {
    this.#marks.set(row, this.#marks.get(row) | marks[mark]);
  }

  hasMark(row: number, mark: keyof typeof marks): boolean {
    return (this.#marks.get(row) & marks[mark]) !== 0;
  }
}
