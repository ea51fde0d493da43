/**
 * The last commands that were applied on this member, with their results, for applications that follow committed
 * commands one by one. It is separate from the log, which holds no results, and bounded: a reader that is too slow is
 * told where the history begins now.
 */
import type { Entry, Index, NodeId } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { AppliedCommand } from '../machine/committed-command.ts';
import { Queue } from '../queue.ts';

export interface HistoryLimits {
  /** The most commands that are kept, */
  readonly commands: number;
  /** and the most bytes of commands and results; one command is always kept. */
  readonly bytes: number;
}

export const defaultHistoryLimits: HistoryLimits = { commands: 10_000, bytes: 8 * 1024 * 1024 };

export class CommandHistory {
  readonly #limits: HistoryLimits;
  /** In order; only the last one has room. */
  #pages: Queue<Page> = new Queue();
  /** So many commands of the first page have expired. */
  #expired = 0;
  #length = 0;
  #bytes = 0;
  /** The history holds every applied command from this index on. */
  #first: Index = 1;

  constructor(limits: HistoryLimits) {
    this.#limits = limits;
  }

  add(command: AppliedCommand): void {
    let page = this.#pages.at(this.#pages.length - 1);
    if (page === undefined || page.isFull) this.#pages.push((page = new Page()));
    page.add(command);
    this.#bytes += page.sizeAt(page.length - 1);
    this.#length++;
    const { commands, bytes } = this.#limits;
    while (this.#length > 1 && (this.#length > commands || this.#bytes > bytes)) this.#drop();
  }

  #drop(): void {
    const page = this.#pages.at(0);
    if (page === undefined) return;
    this.#bytes -= page.sizeAt(this.#expired);
    this.#first = page.indexAt(this.#expired) + 1;
    this.#length--;
    this.#expired++;
    if (this.#expired < page.length) return;
    this.#pages.shift();
    this.#expired = 0;
  }

  /** A snapshot took the machine to this index: the history begins after it. */
  restart(index: Index): void {
    this.#pages = new Queue();
    this.#expired = 0;
    this.#length = 0;
    this.#bytes = 0;
    this.#first = index + 1;
  }

  /**
   * The first command at this index or after it; null when none was applied yet.
   * @throws RaftError COMPACTED when there may have been one that has expired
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

/** The results of so many commands are packed together, */
const commandsInPage = 64;

/** or fewer, if they have so many bytes: a page goes only when all of its commands have expired. */
const bytesInPage = 64 * 1024;

/**
 * Commands that follow each other. An object for each would cost as much as all else that a member does for a command,
 * since a garbage collection copies what is in use. So each field has a list, and all results are in one piece.
 */
class Page {
  readonly #entries: Entry[] = [];
  readonly #times: number[] = [];
  readonly #versions: number[] = [];
  readonly #proposers: NodeId[] = [];
  readonly #applied: boolean[] = [];
  /** Empty when they are packed. */
  #values: Uint8Array[] = [];
  #packedValues: Uint8Array | null = null;
  /** Where each result ends among the packed ones. */
  readonly #ends: number[] = [];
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

  /** Bytes of a command with its result. */
  sizeAt(i: number): number {
    return (this.#entries[i]?.data.byteLength ?? 0) + this.#end(i) - this.#end(i - 1);
  }

  #end(i: number): number {
    return this.#ends[i] ?? 0;
  }

  add({ entry, time, version, proposer, isApplied, value }: AppliedCommand): void {
    this.#ends.push(this.#end(this.length - 1) + value.byteLength);
    this.#entries.push(entry);
    this.#times.push(time);
    this.#versions.push(version);
    this.#proposers.push(proposer);
    this.#applied.push(isApplied);
    this.#values.push(value);
    this.#bytes += this.sizeAt(this.length - 1);
    if (this.isFull) this.#pack();
  }

  #pack(): void {
    const packed = new Uint8Array(this.#end(this.length - 1));
    this.#values.forEach((value, i) => packed.set(value, this.#end(i - 1)));
    this.#packedValues = packed;
    this.#values = [];
  }

  /** The first command at this index or after it. */
  next(from: Index): AppliedCommand | null {
    const i = this.#entries.findIndex(({ index }) => index >= from);
    const entry = this.#entries[i];
    const proposer = this.#proposers[i];
    const value = this.#packedValues?.subarray(this.#end(i - 1), this.#end(i)) ?? this.#values[i];
    if (entry === undefined || proposer === undefined || value === undefined) return null;
    const [time = 0, version = 0, isApplied = false] = [this.#times[i], this.#versions[i], this.#applied[i]];
    return { entry, time, version, proposer, isApplied, value };
  }
}
