/**
 * The commands most recently applied on this member, with their results, for applications that iterate over committed
 * commands. The history is separate from the log, which holds no results. It is bounded: a consumer that falls too far
 * behind gets a COMPACTED error with the first index that is still available.
 */
import type { Entry, Index, NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { Author } from '../../machine/author.ts';
import type { AppliedCommand } from '../../machine/log/committed-command.ts';
import { Queue } from '../../queue.ts';

export interface HistoryLimits {
  /** The maximum number of commands to retain. */
  readonly commands: number;
  /** The maximum total bytes of retained commands and results. The newest command is always retained. */
  readonly bytes: number;
}

export const defaultHistoryLimits: HistoryLimits = { commands: 10_000, bytes: 8 * 1024 * 1024 };

export class CommandHistory {
  readonly #limits: HistoryLimits;
  /** The pages in log order. Only the last page accepts more commands. */
  #pages: Queue<Page> = new Queue();
  /** The number of commands at the start of the first page that have been evicted. */
  #evicted = 0;
  #length = 0;
  #bytes = 0;
  /** The history holds every applied command from this index on. */
  #first: Index = 1;

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
  }

  /** The index from which the history holds every applied command. */
  get first(): Index {
    return this.#first;
  }

  /** Extends the history backwards, within its limits, with all of the group's commands before `first`. */
  prepend(earlier: readonly AppliedCommand[]): void {
    const commands = [...earlier];
    for (let next = this.next(this.#first); next !== null; next = this.next(next.entry.index + 1)) commands.push(next);
    this.restart(0);
    for (const command of commands) this.add(command);
  }

  add(command: AppliedCommand): void {
    let page = this.#pages.at(this.#pages.length - 1);
    if (page === undefined || page.isFull) this.#pages.push((page = new Page()));
    page.add(command);
    this.#bytes += page.sizeAt(page.length - 1);
    this.#length++;
    const { commands, bytes } = this.#limits;
    while (this.#length > 1 && (this.#length > commands || this.#bytes > bytes)) this.#evictOldest();
  }

  #evictOldest(): void {
    const page = this.#pages.at(0);
    if (page === undefined) return;
    this.#bytes -= page.sizeAt(this.#evicted);
    this.#first = page.indexAt(this.#evicted) + 1;
    this.#length--;
    this.#evicted++;
    if (this.#evicted < page.length) return;
    this.#pages.shift();
    this.#evicted = 0;
  }

  /** Evicts the commands up to `index`. A consumer that has read them all can continue. */
  evictThrough(index: Index): void {
    while ((this.#pages.at(0)?.indexAt(this.#evicted) ?? Infinity) <= index) this.#evictOldest();
  }

  /** Clears the history after a snapshot at `index` was restored. The history continues at the next index. */
  restart(index: Index): void {
    this.#pages = new Queue();
    this.#evicted = 0;
    this.#length = 0;
    this.#bytes = 0;
    this.#first = index + 1;
  }

  /**
   * Returns the first command at or after index `from`; null if none has been applied yet.
   * @throws RaftError COMPACTED if `from` is before the start of the retained history
   */
  next(from: Index): AppliedCommand | null {
    if (from < this.#first) {
      const message = `commands before index ${this.#first} were compacted: read the state, then continue from the next index`;
      throw new RaftError('COMPACTED', message, { firstIndex: this.#first });
    }
    let low = 0;
    let high = this.#pages.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#pages.at(middle)?.last ?? 0) < from) low = middle + 1;
      else high = middle;
    }
    return this.#pages.at(low)?.next(from) ?? null;
  }
}

/** The maximum number of commands in one page. */
const commandsInPage = 64;

/** A page is also full at this many bytes, because its memory is freed only after all of its commands are evicted. */
const bytesInPage = 64 * 1024;

/**
 * Consecutive commands, stored as one array per field with all results packed into one buffer. One object per command
 * would double a member's cost per command, because the garbage collector copies live objects.
 */
class Page {
  readonly #entries: Entry[] = [];
  readonly #times: number[] = [];
  readonly #versions: number[] = [];
  readonly #proposers: NodeId[] = [];
  readonly #authors: (Author | undefined)[] = [];
  readonly #applied: boolean[] = [];
  /** The scheduled commands, by their position in the page. */
  #dueCommands: Map<number, Uint8Array> | null = null;
  /** The encoded result of each command. Emptied when the page is full and the results move to `#packedValues`. */
  #values: Uint8Array[] = [];
  #packedValues: Uint8Array | null = null;
  /** The end offset of each result in `#packedValues`. */
  readonly #ends: number[] = [];
  /** The size of each command with its result, which eviction reads faster than the data of an old entry. */
  readonly #sizes: number[] = [];
  #bytes = 0;

  get length(): number {
    return this.#entries.length;
  }

  get isFull(): boolean {
    return this.length === commandsInPage || this.#bytes >= bytesInPage;
  }

  get last(): Index {
    return this.#entries.at(-1)?.index ?? 0;
  }

  indexAt(i: number): Index {
    return this.#entries[i]?.index ?? 0;
  }

  /** Returns the size in bytes of the command at position `i`, including its result. */
  sizeAt(i: number): number {
    return this.#sizes[i] ?? 0;
  }

  #end(i: number): number {
    // Reading index -1 would be a slow property lookup.
    return i < 0 ? 0 : (this.#ends[i] ?? 0);
  }

  add({ entry, time, version, proposer, author, isApplied, value, dueCommand }: AppliedCommand): void {
    if (dueCommand !== undefined) (this.#dueCommands ??= new Map()).set(this.length, dueCommand);
    this.#ends.push(this.#end(this.length - 1) + value.length);
    this.#entries.push(entry);
    this.#times.push(time);
    this.#versions.push(version);
    this.#proposers.push(proposer);
    this.#authors.push(author);
    this.#applied.push(isApplied);
    this.#values.push(value);
    const size = entry.data.length + value.length + (dueCommand?.length ?? 0);
    this.#sizes.push(size);
    this.#bytes += size;
    if (this.isFull) this.#pack();
  }

  #pack(): void {
    const packed = new Uint8Array(this.#end(this.length - 1));
    if (packed.length > 0) this.#values.forEach((value, i) => packed.set(value, this.#end(i - 1)));
    this.#packedValues = packed;
    this.#values = [];
  }

  /** Returns this page's first command at or after log index `from`; null if there is none. */
  next(from: Index): AppliedCommand | null {
    const i = this.#entries.findIndex(({ index }) => index >= from);
    const entry = this.#entries[i];
    const proposer = this.#proposers[i];
    const value = this.#packedValues?.subarray(this.#end(i - 1), this.#end(i)) ?? this.#values[i];
    if (entry === undefined || proposer === undefined || value === undefined) return null;
    const time = this.#times[i] ?? 0;
    const version = this.#versions[i] ?? 0;
    const isApplied = this.#applied[i] ?? false;
    const dueCommand = this.#dueCommands?.get(i);
    return { entry, time, version, proposer, author: this.#authors[i], isApplied, value, dueCommand };
  }
}
