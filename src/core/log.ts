/**
 * The in-memory log of one replica, from the latest compaction onward (paper, sections 5.3 and 7). Storage holds a
 * durable copy, which is read only at startup. This class owns the entries, and tracks how far they are written,
 * durable, committed and applied. Except while a snapshot is being installed:
 *
 *     start <= applied <= applying <= min(commit, durable)      durable <= written <= last
 */
import { InvariantViolation } from './invariant-violation.ts';
import type { Rules } from './safety-rules.ts';
import { type ConflictHint, type Entry, entryBytes, type Index, type Term } from './types.ts';

export class RaftLog {
  #startIndex: Index;
  #startTerm: Term;
  #entries: Entry[];
  #commit: Index;
  #applying: Index;
  #applied: Index;
  #written: Index;
  #durable: Index;
  #truncateFrom: Index | null = null;
  #appendedBytes = 0;
  readonly #rules: Pick<Rules, 'applicable'>;

  /**
   * Creates the log from entries loaded from storage, all of which are durable.
   * @param applied the index that the state machine starts from: that of the newest snapshot, or the start of the log
   */
  constructor(
    start: { readonly index: Index; readonly term: Term },
    entries: readonly Entry[],
    commit: Index,
    applied: Index,
    rules: Pick<Rules, 'applicable'>,
  ) {
    this.#rules = rules;
    this.#startIndex = start.index;
    this.#startTerm = start.term;
    this.#entries = [...entries];
    this.#commit = Math.max(commit, applied);
    this.#applying = applied;
    this.#applied = applied;
    this.#written = this.lastIndex;
    this.#durable = this.lastIndex;
  }

  get lastIndex(): Index {
    return this.#startIndex + this.#entries.length;
  }

  get lastTerm(): Term {
    return this.#entries[this.#entries.length - 1]?.term ?? this.#startTerm;
  }

  /**
   * The total size of all entries appended since this instance was created, in bytes. It never decreases, so it
   * measures log growth.
   */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** The index just before the first entry: that of the last compacted entry or installed snapshot, or 0. */
  get startIndex(): Index {
    return this.#startIndex;
  }

  get startTerm(): Term {
    return this.#startTerm;
  }

  /** A shallow copy of the log's entries. */
  get entries(): readonly Entry[] {
    return [...this.#entries];
  }

  get commit(): Index {
    return this.#commit;
  }

  get applied(): Index {
    return this.#applied;
  }

  /** The index of the first membership change that is not applied yet; null if there is none. */
  get nextChange(): Index | null {
    for (let index = this.#applied + 1; index <= this.lastIndex; index++) {
      if (this.entryAt(index)?.kind === 'configuration') return index;
    }
    return null;
  }

  /** The highest index up to which the current log is known to be durable. */
  get durable(): Index {
    return this.#durable;
  }

  /**
   * Returns the term of the entry at `index`, or undefined outside the log. Also works for `startIndex`, so that an
   * append can be matched against the last compacted entry (R1).
   */
  termAt(index: Index): Term | undefined {
    if (index === this.#startIndex) return this.#startTerm;
    return this.#entries[index - this.#startIndex - 1]?.term;
  }

  entryAt(index: Index): Entry | undefined {
    return this.#entries[index - this.#startIndex - 1];
  }

  /** Returns the total size in bytes of the entries in (`after`, `to`], excluding compacted entries. */
  bytesBetween(after: Index, to: Index): number {
    let bytes = 0;
    for (let index = Math.max(after, this.#startIndex) + 1; index <= to; index++) {
      const entry = this.entryAt(index);
      if (entry !== undefined) bytes += entryBytes(entry);
    }
    return bytes;
  }

  /**
   * Returns the entries from `first` to `last` inclusive, limited to `maxBytes`. The first entry is included whatever
   * its size (R17).
   */
  slice(first: Index, last: Index, maxBytes: number): Entry[] {
    const from = first - this.#startIndex - 1;
    const to = Math.min(last - this.#startIndex, this.#entries.length);
    let bytes = 0;
    let end = from;
    while (end < to) {
      const entry = this.#entries[end];
      if (entry === undefined) break;
      bytes += entryBytes(entry);
      if (bytes > maxBytes && end > from) break;
      end++;
    }
    return this.#entries.slice(from, end);
  }

  /**
   * Finds the last entry at or before `index` whose term is at most `term`: the last position at which two logs may
   * still match (R12; `findConflictByTerm` in etcd-io/raft). If that position is compacted, its term is unknown and
   * returned as 0.
   */
  lastAtOrBelowTerm(index: Index, term: Term): ConflictHint {
    if (index < this.#startIndex) return { index, term: 0 };
    let low = this.#startIndex;
    let high = Math.min(index, this.lastIndex);
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((this.termAt(middle) ?? 0) <= term) low = middle;
      else high = middle - 1;
    }
    const found = this.termAt(low) ?? 0;
    return found <= term ? { index: low, term: found } : { index: low - 1, term: 0 };
  }

  /**
   * Returns the first of `entries` that is absent from this log or has a different term here (R2). Compacted entries
   * count as present. Returns undefined if there is none.
   */
  firstMissing(entries: readonly Entry[]): Entry | undefined {
    return entries.find(({ index, term }) => index > this.#startIndex && this.termAt(index) !== term);
  }

  append(entries: readonly Entry[]): void {
    let { lastIndex, lastTerm } = this;
    for (const entry of entries) {
      if (entry.index !== lastIndex + 1 || entry.term < lastTerm) {
        throw new InvariantViolation(
          'D10',
          `entry ${entry.index} of term ${entry.term} cannot follow entry ${lastIndex} of term ${lastTerm}`,
        );
      }
      this.#entries.push(entry);
      this.#appendedBytes += entryBytes(entry);
      lastIndex = entry.index;
      lastTerm = entry.term;
    }
  }

  /** Removes the entries at and after `index`. The next write deletes them from storage. */
  truncate(index: Index): void {
    this.#entries.length = index - this.#startIndex - 1;
    if (index <= this.#written) {
      this.#written = index - 1;
      this.#truncateFrom = Math.min(index, this.#truncateFrom ?? index);
    }
    this.#durable = Math.min(this.#durable, index - 1);
  }

  get hasUnwritten(): boolean {
    return this.#written < this.lastIndex;
  }

  /**
   * Returns the entries not yet passed to storage, and the index from which storage must first truncate. Marks both as
   * written.
   */
  takeUnwritten(): { readonly truncateFrom: Index | null; readonly entries: Entry[] } {
    const entries = this.#entries.slice(this.#written - this.#startIndex);
    const truncateFrom = this.#truncateFrom;
    this.#written = this.lastIndex;
    this.#truncateFrom = null;
    return { truncateFrom, entries };
  }

  durableTo(index: Index): void {
    if (index > this.#durable) this.#durable = Math.min(index, this.#written);
  }

  /**
   * Discards the entries up to and including `index`.
   * @throws InvariantViolation if `index` is outside the log or not applied yet
   */
  compact(index: Index): void {
    const term = this.termAt(index);
    if (term === undefined || index > this.#applied) {
      throw new InvariantViolation(
        'K8',
        `cannot compact the log to index ${index}: the applied index is ${this.#applied}`,
      );
    }
    this.#entries = this.#entries.slice(index - this.#startIndex);
    this.#startIndex = index;
    this.#startTerm = term;
  }

  /**
   * Replaces the log with an empty one that starts after a snapshot at `index` and `term`. The snapshot counts as
   * committed immediately, but as durable and applied only when the driver reports so. Until then, `durable` covers
   * only the entries that were both committed and durable before.
   */
  restore(index: Index, term: Term): void {
    this.#durable = this.applicable;
    this.#entries = [];
    this.#startIndex = index;
    this.#startTerm = term;
    this.#commit = index;
    this.#applying = index;
    this.#written = index;
    this.#truncateFrom = index + 1;
  }

  /**
   * Raises the commit index to `index`, and returns whether it changed. The caller must check that `index` is within
   * the log (R7).
   */
  commitTo(index: Index): boolean {
    if (index <= this.#commit) return false;
    this.#commit = index;
    return true;
  }

  /** The last index that may be applied: committed, and durable on this replica (R21). */
  get applicable(): Index {
    return this.#rules.applicable({ commit: this.#commit, durable: this.#durable });
  }

  /**
   * Whether entries are ready to be applied. False until the machine is restored from an installed snapshot, which
   * comes first.
   */
  get hasApplicable(): boolean {
    return this.#applying < this.applicable && !this.isRestoring;
  }

  /** Whether a snapshot has been installed but the state machine has not been restored from it yet. */
  get isRestoring(): boolean {
    return this.#applied < this.#startIndex;
  }

  /**
   * Returns the next batch of entries to apply, limited to `maxBytes`. Each entry is returned exactly once, in order
   * (R21).
   */
  takeApplicable(maxBytes: number): Entry[] {
    if (!this.hasApplicable) return [];
    const entries = this.slice(this.#applying + 1, this.applicable, maxBytes);
    this.#applying += entries.length;
    return entries;
  }

  /** Counts the entries up to `index` as returned by `takeApplicable`. */
  skipTo(index: Index): void {
    this.#applying = index;
  }

  appliedTo(index: Index): void {
    if (index < this.#applied || index > this.#applying) {
      throw new InvariantViolation(
        'R21',
        `applied index ${index} is outside the range returned by \`ready\` (${this.#applied} to ${this.#applying})`,
      );
    }
    this.#applied = index;
  }
}
