/**
 * Derives the causal order of events, and the senders of messages, from vector clocks. The files of several processes
 * may be concatenated in any order.
 */
import { countWhile } from '../recording.ts';
import { ListColumn, NumberColumn } from './columns.ts';
import type { EventTable } from './event-table.ts';
import { listOf } from './reading-notes.ts';
import { isolated, type ReceivedMessage, type TracedEvent } from './traced-event.ts';

/** An event with its vector clock: for each process, how many of its events happened before or at this one. */
export interface StampedEvent extends TracedEvent {
  readonly clock: ReadonlyMap<string, number>;
}

/** An increase of another process's component in an event's vector clock. */
interface ClockIncrease {
  readonly process: string;
  readonly count: number;
  /** The row of the latest event of that process that the clock covers; undefined if the trace has none. */
  readonly from: number | undefined;
  /** Whether `from` has exactly that count. */
  readonly isLogged: boolean;
  /** An upper bound on the sender's vector clock; null if the trace gives none. */
  readonly known: ReadonlyMap<string, number> | null;
}

/** The vector clocks of the events in a table. Call `link` once, after the last `add`. */
export class VectorClocks {
  /** Whether a reader had to choose among several names for the process of an event. */
  areProcessesGuessed = false;
  readonly #table: EventTable;
  /** The id of each key of the clocks. After `link`, the keys are process names. */
  #ids: Map<string, number> = new Map();
  #names: ReadonlyMap<number, string> = new Map();
  readonly #keys: ListColumn = new ListColumn();
  readonly #counts: ListColumn = new ListColumn();
  /** Each event's own component: the number of events of its process, including this one. */
  readonly #own: NumberColumn = new NumberColumn();
  /** For each key, the process with the smallest clock that contains it. */
  readonly #earliest: Map<string, { readonly process: string; readonly size: number }> = new Map();
  readonly #increasing: Set<string> = new Set();
  readonly #senders: Set<string> = new Set();

  constructor(table: EventTable) {
    this.#table = table;
  }

  /** Adds an event to the table, and returns its row. */
  add(event: StampedEvent): number {
    const { clock, process } = event;
    const row = this.#table.add(event);
    let size = 0;
    for (const count of clock.values()) size += count;
    const keys: number[] = [];
    const counts: number[] = [];
    for (const [key, count] of clock) {
      const id = this.#ids.get(key) ?? this.#ids.size;
      this.#ids.set(key, id);
      if (count === 0) continue;
      keys.push(id);
      counts.push(count);
      if (size < (this.#earliest.get(key)?.size ?? Number.POSITIVE_INFINITY))
        this.#earliest.set(key, { process, size });
    }
    this.#keys.set(row, keys);
    this.#counts.set(row, counts);
    return row;
  }

  /** Returns one component of an event's clock. */
  countAt(row: number, process: string): number {
    const id = this.#ids.get(process);
    const keys = this.#keys.get(row) ?? [];
    for (let i = 0; i < keys.length; i++) if (keys.at(i) === id) return this.#counts.get(row)?.at(i) ?? 0;
    return 0;
  }

  /** Returns whether a process's counter increases with each event, so that a count identifies one of its events. */
  isIncreasing(process: string): boolean {
    return this.#increasing.has(process);
  }

  /** Returns whether no other process's clock ever includes an event of `process`. */
  isIsolated(process: string): boolean {
    return !this.#senders.has(process);
  }

  /** Puts each process's events in order, and links each event to its causes and received messages. */
  link(): void {
    const { lanes, doubts } = this.#table;
    this.#useProcessNames();
    const newest = new Map([...lanes].map(([process, rows]) => [process, this.#sort(process, rows)]));
    // Counters that repeat or are missing suggest that the events of several processes were attributed to one.
    const isMixed = [...lanes].some(([process, rows]) => newest.get(process)?.length !== rows.length);
    if (this.areProcessesGuessed && isMixed) doubts.add('processes');
    for (const [process, rows] of lanes) {
      let before: ReadonlyMap<string, number> | null = null;
      for (const row of rows) {
        const clock = this.#clockAt(row);
        // A process whose own counter decreases has restarted.
        if (this.#own.get(row) < (before?.get(process) ?? 0)) {
          this.#table.mark(row, 'restart');
          before = null;
        }
        const news: ClockIncrease[] = [];
        for (const [other, count] of clock) {
          if (other === process || count <= (before?.get(other) ?? 0)) continue;
          this.#senders.add(other);
          news.push(this.#increase(other, count, newest.get(other) ?? []));
        }
        this.#table.causes.set(
          row,
          news.map(({ from }) => from).filter((from) => from !== undefined),
        );
        this.#table.display?.received.set(row, this.#messagesOf(news));
        before = clock;
      }
    }
  }

  #clockAt(row: number): ReadonlyMap<string, number> {
    const keys = this.#keys.get(row) ?? [];
    const counts = this.#counts.get(row) ?? [];
    const clock = new Map<string, number>();
    for (let i = 0; i < keys.length; i++) {
      const name = this.#names.get(keys.at(i) ?? 0);
      if (name !== undefined) clock.set(name, counts.at(i) ?? 0);
    }
    return clock;
  }

  /**
   * Sorts a process's rows by its own counter, unless a repeated counter shows a restart. Returns the rows that peers'
   * clocks can refer to: after a restart, those whose counter exceeds the previous maximum.
   */
  #sort(process: string, rows: number[]): readonly number[] {
    const own = this.#own;
    for (const row of rows) own.set(row, this.countAt(row, process));
    const counts = new Float64Array(rows).map((row) => own.get(row)).sort();
    if (counts.every((count, i) => count !== counts[i + 1])) {
      if (rows.some((row, i) => own.get(row) !== counts[i])) rows.sort((one, other) => own.get(one) - own.get(other));
      if (counts.at(-1) !== 0) this.#increasing.add(process);
      if (counts[0] !== 0) return rows;
    }
    let most = 0;
    return rows.filter((row) => {
      const isNew = own.get(row) > most;
      most = Math.max(most, own.get(row));
      return isNew;
    });
  }

  #increase(process: string, count: number, rows: readonly number[]): ClockIncrease {
    const place = countWhile(rows, (row) => this.#own.get(row) <= count);
    const from = rows[place - 1];
    const isLogged = from !== undefined && this.#own.get(from) === count;
    // If the trace lacks the sending event, the sender's next event has a clock that is at least as large.
    const bound = isLogged ? from : rows[place];
    if (bound === undefined) this.#table.truncated.add(process);
    const known = bound === undefined || this.#table.display === null ? null : this.#clockAt(bound);
    return { process, count, from, isLogged, known };
  }

  #messagesOf(news: readonly ClockIncrease[]): ReceivedMessage[] {
    return sendersOf(news).flatMap(({ process, from }) => {
      if (from === undefined) return [];
      const text = this.#table.display?.texts[from] ?? '';
      // Prefix the text, because a bare `AppendEntries` would be rendered as a Flotilla message with all its fields.
      return [{ from, message: { kind: `${isolated(process)} says: ${isolated(text)}` } }];
    });
  }

  /** Rewrites clocks and votes to use process names, for programs that identify processes differently in clocks. */
  #useProcessNames(): void {
    const table = this.#table;
    const owners = this.#owners();
    const renamed = [...owners].filter(([key, process]) => key !== process);
    if (renamed.length > 0) {
      const pairs = renamed.map(([key, process]) => `${key} as ${process}`);
      table.notes.add(`Matched the names in "clock" to processes, and read ${listOf(pairs)}`);
      table.doubts.add('clocks');
      // Processes that share one name leave keys without an owner.
      this.areProcessesGuessed ||= owners.size < this.#earliest.size;
    }
    for (let row = 0; row < table.length; row++) {
      const { vote } = table.stateAt(row);
      if (typeof vote !== 'string' || table.lanes.has(vote)) continue;
      // Where processes are numbered from 1, Go's zero value means no vote.
      const isNone = vote === '0' && (owners.size > 0 || !this.#ids.has(vote));
      if (isNone) table.notes.add('Read a vote for 0 as no vote', table.placeAt(row));
      else if (!this.#ids.has(vote)) table.notes.add('A vote names no process of the trace', table.placeAt(row));
      table.setState(row, { vote: isNone ? null : (owners.get(vote) ?? vote) });
    }
    const owned = new Set(owners.values());
    const kept = [...this.#ids].filter(([key]) => owners.has(key) || !owned.has(key));
    this.#ids = new Map(kept.map(([key, id]) => [owners.get(key) ?? key, id]));
    this.#names = new Map([...this.#ids].map(([name, id]) => [id, name]));
  }

  /** Maps each key to the process whose event has the smallest clock that contains it, unless the keys are names. */
  #owners(): ReadonlyMap<string, string> {
    const owners = new Map<string, string>();
    if ([...this.#table.lanes.keys()].every((process) => this.#ids.has(process))) return owners;
    const owned = new Set<string>();
    for (const [key, { process }] of [...this.#earliest].sort(([, one], [, other]) => one.size - other.size)) {
      if (owned.has(process)) continue;
      owned.add(process);
      owners.set(key, process);
    }
    return owners;
  }
}

/**
 * Identifies the sender among the clock increases: the process whose clock covers all the other increases. If there is
 * none, several messages arrived together, and each independent sender is returned.
 */
function sendersOf(news: readonly ClockIncrease[]): readonly ClockIncrease[] {
  const knew = ({ known }: ClockIncrease, { process, count }: ClockIncrease): boolean =>
    known === null || (known.get(process) ?? 0) >= count;
  const informed = news.filter((one) => news.every((other) => other === one || knew(one, other)));
  const sender = informed.find(({ isLogged }) => isLogged) ?? informed[0];
  return sender === undefined
    ? news.filter((one) => !news.some((other) => other !== one && knew(other, one)))
    : [sender];
}
