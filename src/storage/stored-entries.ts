/**
 * Stores the Raft log as records; part of `StoredState`. Entries are packed into records, each keyed by the index of
 * its first entry. A record overrides any entries of earlier records from that index on. Truncation therefore only
 * deletes the records that start at or after the cut, and compaction only deletes those before the record with the
 * first retained entry. Neither rewrites a record.
 */
import type { Entry, Index, LogStart } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { isBytes } from '../realms.ts';
import type { MergedBatch } from './merged-batches.ts';
import type { RecordChange } from './record-tables.ts';
import { addChecksums, checksumOf, decodeEntries, encodeEntries, encodeLogEnd } from './record-format.ts';

/** The changes to commit, and a `done` function that updates the in-memory bookkeeping once they are durable. */
export interface PlannedChanges {
  readonly changes: readonly RecordChange[];
  /** The sum of the checksums of this component's records after the changes. */
  readonly sum: number;
  readonly done: () => void;
}

export class StoredEntries {
  /** The first log index of each stored record, in ascending order. */
  #firsts: Index[] = [];
  #checksums: number[] = [];
  #sum = 0;
  /** No valid entry of the records has a higher index. */
  #lastIndex: Index = 0;

  /** The lowest index in any record, which may be before the start of the log. */
  get firstIndex(): Index {
    return this.#firsts[0] ?? Infinity;
  }

  get sum(): number {
    return this.#sum;
  }

  /**
   * Initializes this object from the stored log records.
   * @returns the entries after the start of the log
   * @throws RaftError STORAGE_CORRUPT
   */
  load(start: LogStart, records: readonly (readonly [firstIndex: Index, record: unknown])[]): Entry[] {
    this.#firsts = records.map(([firstIndex]) => firstIndex);
    let entries: Entry[] = [];
    for (const [firstIndex, record] of records) {
      const next = (entries.at(-1)?.index ?? start.index) + 1;
      if (firstIndex > next && firstIndex > start.index + 1) {
        const message = `log entries before index ${firstIndex} are missing; rejoin the group as a new member`;
        throw new RaftError('STORAGE_CORRUPT', message);
      }
      const before = entries[0]?.index ?? firstIndex;
      // A record may lie partly or entirely before the start of the log, where gaps are harmless.
      if (firstIndex > next) entries = [];
      else entries.length = Math.min(entries.length, Math.max(0, firstIndex - before));
      for (const entry of decodeEntries(firstIndex, record)) entries.push(entry);
    }
    // Read the checksums only now that decoding has validated the records.
    this.#checksums = records.map(([, record]) => (isBytes(record) ? checksumOf(record) : 0));
    this.#sum = this.#checksums.reduce(addChecksums, 0);
    this.#lastIndex = entries.at(-1)?.index ?? 0;
    return entries.filter(({ index }) => index > start.index);
  }

  plan({ start, truncateFrom, entries }: MergedBatch): PlannedChanges {
    const changes: RecordChange[] = [];
    const firsts = this.#firsts;
    const checksums = this.#checksums;
    let compacted = 0;
    let kept = firsts.length;
    if (start !== null) {
      while (compacted + 1 < kept && (firsts[compacted + 1] ?? Infinity) <= start.index + 1) compacted++;
      if (this.#lastIndex <= start.index) compacted = kept;
      if (compacted > 0) changes.push({ table: 'entries', from: 0, to: firsts[compacted] ?? Infinity });
    }
    if (truncateFrom !== null) {
      while (kept > compacted && (firsts[kept - 1] ?? -1) >= truncateFrom) kept--;
      changes.push({ table: 'entries', from: truncateFrom, to: Infinity });
    }
    const records = encodeEntries(entries);
    // If no entries follow a truncation, write an empty record to override the tail of the preceding record.
    if (truncateFrom !== null && records.length === 0) records.push(encodeLogEnd(truncateFrom));
    // A new record overwrites the last one if both have the same key, as when that one is an end-of-log marker.
    if (kept > compacted && records[0]?.firstIndex === firsts[kept - 1]) kept--;
    const removed = [...checksums.slice(0, compacted), ...checksums.slice(kept)];
    let sum = removed.reduce((left, checksum) => addChecksums(left, -checksum), this.#sum);
    for (const { firstIndex, bytes } of records) {
      changes.push({ table: 'entries', key: [firstIndex], bytes });
      sum = addChecksums(sum, checksumOf(bytes));
    }
    return {
      changes,
      sum,
      done: () => {
        for (const list of [firsts, checksums]) {
          list.length = kept;
          list.splice(0, compacted);
        }
        for (const { firstIndex, bytes } of records) {
          firsts.push(firstIndex);
          checksums.push(checksumOf(bytes));
        }
        this.#sum = sum;
        this.#lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
      },
    };
  }
}
