/**
 * The journal of a store, and its fence; part of `StoredState`. Every commit adds one record under the next number: the
 * hard state, the places of the commands in the outbox, the change of the log if it is small, and the sum of the
 * checksums of all other records, so that a lost record is noticed. So each flush writes one record. Now and then a
 * checkpoint moves the entries into packed records of their own, and removes the journal up to there.
 *
 * A new owner of the store adds a claim under the next number. The owner before it, when it wakes up, finds its number
 * taken, and its commit fails as a whole, without a read. Claims stay, because a page may sleep for long.
 */
import { type Entry, entryBytes } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import type { LogChange } from './merged-batches.ts';
import type { Change } from './record-tables.ts';
import { decodeJournal, encodeJournal, isClaim, type JournalRecord, recordBytes } from './record-format.ts';

/** The most that the journal holds: each load reads all of it, and so does the next checkpoint. */
const maxRecords = 64;
const maxBytes = 1024 * 1024;

/**
 * A page that slept while its store was taken over more often than this could write into it again. Every opening reads
 * all claims, and 1,000 of them take Chromium 20 ms.
 */
export const claimsKept = 1024;

export interface LoadedJournal extends Omit<JournalRecord, 'change'> {
  /** To be applied to the entries of the last checkpoint, in this order. */
  readonly changes: readonly LogChange[];
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

export class WriteAheadLog {
  #next = 1;
  /** Ascending. */
  #claims: number[] = [];
  /** No record but claims lies before this number. */
  #oldest = 1;
  #pending: LogChange[] = [];
  #bytes = 0;

  /** The number of our last record, or of our claim. */
  get last(): number {
    return this.#next - 1;
  }

  /** Every change since the last checkpoint: the next one moves them into the log. */
  get pending(): readonly LogChange[] {
    return this.#pending;
  }

  /**
   * Takes the records as they are stored.
   * @param claimed the number of our own claim
   * @returns null where there are only claims
   * @throws RaftError STORAGE_CORRUPT
   */
  load(records: readonly (readonly [number: number, record: unknown])[], claimed: number): LoadedJournal | null {
    this.#next = claimed + 1;
    this.#oldest = claimed;
    let newest: JournalRecord | null = null;
    let last = claimed;
    for (const [number, record] of records) {
      // Claims of before the last checkpoint stand alone; from there on every number is taken.
      if (newest !== null && number !== last + 1) {
        const message = `the hard state record after ${last} is missing; rejoin the group as a new member`;
        throw new RaftError('STORAGE_CORRUPT', message);
      }
      last = number;
      if (isClaim(record)) {
        this.#claims.push(number);
        continue;
      }
      if (newest === null) this.#oldest = number;
      newest = decodeJournal(record);
      this.#remember(newest.change);
    }
    this.#claims.push(claimed);
    return newest === null ? null : { ...newest, changes: this.#pending };
  }

  #remember({ truncateFrom, entries }: LogChange): void {
    if (truncateFrom === null && entries.length === 0) return;
    this.#pending.push({ truncateFrom, entries });
    this.#bytes += bytesOf(entries);
  }

  /** Whether a change is small enough for the journal, and the journal for the change. */
  hasRoomFor({ entries }: LogChange): boolean {
    const bytes = bytesOf(entries);
    return bytes <= recordBytes && this.#bytes + bytes <= maxBytes && this.#next - this.#oldest < maxRecords;
  }

  /** The changes that add a record; call `added` when they are durable. */
  add(record: JournalRecord): Change[] {
    return [{ table: 'hardStates', key: [this.#next], bytes: encodeJournal(record) }];
  }

  added(change: LogChange): void {
    this.#next++;
    this.#remember(change);
  }

  /** Adds a record that needs none before it, and removes those; call `checkpointed` when this is durable. */
  checkpoint(record: Omit<JournalRecord, 'change'>): Change[] {
    const changes = this.add({ ...record, change: { truncateFrom: null, entries: [] } });
    const dropped = this.#claims.at(-claimsKept - 1);
    if (dropped !== undefined) changes.push({ table: 'hardStates', from: 0, to: dropped + 1 });
    let from = this.#oldest;
    for (const kept of [...this.#claims.slice(-claimsKept), this.#next]) {
      if (kept > from) changes.push({ table: 'hardStates', from, to: kept });
      from = Math.max(from, kept + 1);
    }
    return changes;
  }

  checkpointed(): void {
    this.#oldest = this.#next++;
    this.#claims = this.#claims.slice(-claimsKept);
    this.#pending = [];
    this.#bytes = 0;
  }
}
