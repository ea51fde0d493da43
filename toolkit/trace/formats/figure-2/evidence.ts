/**
 * Indexes what a trace proves about each event, for the checks in this folder. Unlike `states.ts`, it guesses nothing:
 * an omitted field keeps its value only until something may have changed it unseen. Timestamps are never used.
 */
import type { RoleName } from '../../../../src/core/trace.ts';
import type { Index, Term } from '../../../../src/core/types.ts';
import { countWhile } from '../../recording.ts';
import type { ByTerm } from '../../safety.ts';
import { CountColumn, DictionaryColumn } from '../columns.ts';
import type { EventTable } from '../event-table.ts';
import type { Histories, History } from '../histories.ts';
import { firstState, ReportedLog, type State, stateAfter } from '../states.ts';
import type { VectorClocks } from '../vector-clocks.ts';

/** A server's state after an event. A field is undefined if the trace leaves it open. */
export interface KnownState {
  readonly row: number;
  readonly process: string;
  readonly term: Term;
  readonly role: RoleName | undefined;
  readonly vote: string | null | undefined;
  readonly commit: Index | undefined;
  readonly log: ReportedLog | undefined;
  /** The row that reported the log. */
  readonly logRow: number | undefined;
  /** The term of the last entry, which may be in a snapshot; 0 if there has been none. */
  readonly lastTerm: Term | undefined;
}

/** The rows of a server's first and last event as the candidate of a term. */
interface Candidacy {
  readonly first: number;
  readonly last: number;
}

export class Evidence {
  /** The servers whose states are readable, and whose terms never decrease. */
  readonly servers: readonly History[];
  readonly #table: EventTable;
  readonly #clocks: VectorClocks;
  readonly #histories: Histories;
  readonly #areLogsReadable: boolean;
  readonly #terms: CountColumn = new CountColumn();
  readonly #roles: DictionaryColumn<RoleName> = new DictionaryColumn();
  readonly #votes: DictionaryColumn<string | null> = new DictionaryColumn();
  readonly #commits: CountColumn = new CountColumn();
  readonly #lastTerms: CountColumn = new CountColumn();
  /** By row: the row that reported its log, the row whose message it received, and one that received its message. */
  readonly #logRows: CountColumn = new CountColumn();
  readonly #senders: CountColumn = new CountColumn();
  readonly #receivers: CountColumn = new CountColumn();
  readonly #interruptions: DictionaryColumn<'restart' | 'gap'> = new DictionaryColumn();
  /** The first row of each term's leader; null if the term has several leaders. */
  readonly #leaders: ByTerm<number | null> = [];
  readonly #candidacies: Map<string, ByTerm<Candidacy>> = new Map();
  /** The servers of which the trace has every event, with its term and role. */
  readonly #complete: Set<string> = new Set();
  readonly #areAllComplete: boolean;

  constructor(table: EventTable, clocks: VectorClocks, histories: Histories, areLogsReadable: boolean) {
    this.#table = table;
    this.#clocks = clocks;
    this.#histories = histories;
    this.#areLogsReadable = areLogsReadable;
    const all = [...histories.byProcess.values()].filter(({ fields }) => fields.size > 0);
    this.servers = all.filter(({ isReliable }) => isReliable);
    for (const server of this.servers) this.#index(server);
    this.#areAllComplete = table.truncated.size === 0 && this.#complete.size === all.length;
  }

  /** Returns undefined if not even the term is known. */
  stateAt(row: number | undefined): KnownState | undefined {
    const term = row === undefined ? undefined : this.#terms.get(row);
    if (row === undefined || term === undefined) return undefined;
    return {
      row,
      term,
      process: this.#table.processAt(row),
      role: this.#roles.get(row),
      vote: this.#votes.get(row),
      commit: this.#commits.get(row),
      log: this.#logAt(row),
      logRow: this.#logRows.get(row),
      lastTerm: this.#lastTerms.get(row),
    };
  }

  /** Returns whether the server may have restarted with an event, or has unlogged events right before it. */
  interruptionAt(row: number): 'restart' | 'gap' | undefined {
    return this.#interruptions.get(row);
  }

  isReceipt(row: number): boolean {
    return (this.#table.causes.get(row)?.length ?? 0) > 0;
  }

  /** Returns the row that sent the message which `row` received, if the clocks identify it. */
  senderOf(row: number): number | undefined {
    return this.#senders.get(row);
  }

  receiverOf(row: number): number | undefined {
    return this.#receivers.get(row);
  }

  /** Returns whether the clock of `row` includes the event `earlier`. */
  follows(row: number, earlier: number): boolean {
    const process = this.#table.processAt(earlier);
    return this.#clocks.countAt(row, process) >= this.#clocks.countAt(earlier, process);
  }

  /** Returns the first state of a term's only leader. */
  leaderOf(term: Term): KnownState | undefined {
    return this.stateAt(this.#leaders[term] ?? undefined);
  }

  /** Returns whether `row` provably precedes every message from a leader of `term`. */
  precedesLeader(row: number, term: Term): boolean {
    const elected = this.#leaders[term];
    return this.#areAllComplete && elected !== null && (elected === undefined || !this.follows(row, elected));
  }

  candidacyOf(process: string, term: Term): Candidacy | undefined {
    return this.#candidacies.get(process)?.[term];
  }

  /** Returns whether the last that `row` knows of a server is an event of this candidacy. */
  isDuring(row: number, { first, last }: Candidacy): boolean {
    const process = this.#table.processAt(first);
    const isCurrent = this.#clocks.countAt(row, process) <= this.#clocks.countAt(last, process);
    return this.#isOrdered(process) && this.follows(row, first) && isCurrent;
  }

  /** Returns whether a server provably was neither candidate nor leader in `term`. */
  neverCampaigns(process: string, term: Term): boolean {
    const mayLead = this.#leaders[term] === null || this.leaderOf(term)?.process === process;
    return this.#complete.has(process) && !mayLead && this.candidacyOf(process, term) === undefined;
  }

  /**
   * Returns the latest state of `process` that can have reached `row`. That is one event beyond the clock of `row`,
   * because a server may log a change after it has sent it.
   */
  latestKnownTo(row: number, process: string): KnownState | undefined {
    if (!this.#isOrdered(process)) return undefined;
    const rows = this.#table.lanes.get(process) ?? [];
    const next = rows[countWhile(rows, (each) => this.follows(row, each))];
    if (next === undefined) return this.#table.truncated.has(process) ? undefined : this.stateAt(rows.at(-1));
    const interruption = this.interruptionAt(next);
    const isFirstStart = interruption === 'restart' && next === rows[0];
    return interruption === undefined || isFirstStart ? this.stateAt(next) : undefined;
  }

  /** Returns whether a count in a clock identifies an event of `process`. */
  #isOrdered(process: string): boolean {
    return this.#clocks.isIncreasing(process) && !this.#table.doubts.has('clocks');
  }

  #logAt(row: number): ReportedLog | undefined {
    const source = this.#logRows.get(row);
    if (source === undefined) return undefined;
    const { logStarts } = this.#histories;
    const compacted = logStarts.get(row) - logStarts.get(source);
    const terms = this.#table.stateAt(source).log ?? [];
    return compacted < 0 ? undefined : new ReportedLog(logStarts.get(row), terms.slice(compacted));
  }

  #index({ process, rows }: History): void {
    const table = this.#table;
    const candidacies: ByTerm<Candidacy> = [];
    this.#candidacies.set(process, candidacies);
    let isComplete = this.#isOrdered(process) && !table.truncated.has(process);
    let state = firstState(process);
    let known: KnownState | undefined;
    let count = 0;
    let wasCrash = false;
    for (const row of rows) {
      state = stateAfter(state, table, row);
      const own = this.#clocks.countAt(row, process);
      const isGap = own > count + 1;
      count = own;
      // The event of a crash may still show the old state.
      const isCrash = table.hasMark(row, 'crashText');
      const isRestart = state.isRestart || table.hasMark(row, 'recoveryText') || isCrash || wasCrash;
      wasCrash = isCrash;
      if (isGap || isRestart) this.#interruptions.set(row, isGap ? 'gap' : 'restart');
      this.#store(row, state, isGap || isRestart ? undefined : known);
      this.#link(row);
      known = this.stateAt(row);
      isComplete &&= !isGap && known?.role !== undefined;
      const { term } = state;
      if (known?.role === 'candidate') candidacies[term] = { first: candidacies[term]?.first ?? row, last: row };
      if (known?.role !== 'leader') continue;
      const elected = this.#leaders[term];
      if (elected === undefined) this.#leaders[term] = row;
      else if (elected !== null && table.processAt(elected) !== process) this.#leaders[term] = null;
    }
    if (isComplete) this.#complete.add(process);
  }

  /** @param before the previous state, if the omitted fields still have its values */
  #store(row: number, state: State, before: KnownState | undefined): void {
    const table = this.#table;
    const reported = table.stateAt(row);
    const term = reported.term ?? before?.term;
    // In a new term, an omitted role or vote can mean either that it is reset or that it is unchanged.
    const inTerm = term === before?.term ? before : undefined;
    this.#terms.set(row, term);
    this.#roles.set(row, reported.role ?? (before?.role === 'follower' ? 'follower' : inTerm?.role));
    if (!table.doubts.has('votes')) this.#votes.set(row, reported.vote === undefined ? inTerm?.vote : reported.vote);
    const dummies = table.doubts.has('dummy index') ? 1 : 0;
    this.#commits.set(row, reported.commit === undefined ? before?.commit : Math.max(0, reported.commit - dummies));

    const { log } = state;
    const source = reported.log === undefined ? before?.logRow : row;
    if (source === undefined || !this.#isStartKnown(row, state, before)) return;
    this.#logRows.set(row, source);
    const isEndCommitted = before?.log?.last === log.last && (before.commit ?? 0) >= log.last;
    const compactedTerm = isEndCommitted ? before.lastTerm : undefined;
    this.#lastTerms.set(row, log.last === 0 ? 0 : (log.termAt(log.last) ?? compactedTerm));
  }

  #isStartKnown(row: number, { log, isStartGuessed }: State, before: KnownState | undefined): boolean {
    const table = this.#table;
    if (!this.#areLogsReadable || isStartGuessed || table.maxLogStarts.get(row) !== undefined) return false;
    if (log.start > 0 && table.doubts.has('snapshot index')) return false;
    if (table.stateAt(row).first !== undefined || before?.log !== undefined) return true;
    // Without `first`, only the commit index would reveal a compaction.
    const fields = this.#histories.byProcess.get(table.processAt(row))?.fields;
    return fields?.has('first') === false && fields.has('commit');
  }

  /** Finds the sender of a received message: the one event whose clock explains all that is new in that of `row`. */
  #link(row: number): void {
    const causes = [...(this.#table.causes.get(row) ?? [])];
    if (causes.length === 0) return;
    const sender = causes.reduce((latest, cause) => (this.follows(cause, latest) ? cause : latest));
    const own = this.#table.processAt(row);
    const explains = (process: string): boolean =>
      process === own || this.#clocks.countAt(sender, process) >= this.#clocks.countAt(row, process);
    if (!this.#isOrdered(this.#table.processAt(sender))) return;
    if (!causes.every((cause) => explains(this.#table.processAt(cause)))) return;
    // A process without events in the trace may have passed the clock on.
    for (const process of this.#table.truncated) if (!explains(process)) return;
    this.#senders.set(row, sender);
    this.#receivers.set(sender, row);
  }
}
