/**
 * The records that a store's relaxed commits have written since its last synced one. Each commit writes them again,
 * because a sync need not cover earlier writes: LevelDB, on which Chromium's IndexedDB also runs, syncs only its
 * current log file. A power failure could otherwise leave a gap in the journal, which `load` rejects as corruption.
 */
import { isBytes } from '../realms.ts';
import { decodeJournal, isFencingRecord } from './record-format.ts';
import type { RecordChange, StoredRecords } from './record-tables.ts';
import type { WriteOptions } from './storage.ts';

export type RecordPut = Extract<RecordChange, { bytes: Uint8Array }>;

const keyOf = (put: RecordPut): readonly number[] => ('key' in put ? put.key : []);

function supersedes(change: RecordChange, put: RecordPut): boolean {
  if (change.table !== put.table) return false;
  if ('bytes' in change) return keyOf(change).join() === keyOf(put).join();
  const [first = 0] = keyOf(put);
  return change.from <= first && first < change.to;
}

/** Returns whether a journal record was certainly synced. A corrupt one counts as synced, and `load` reports it. */
function wasSynced(record: unknown): boolean {
  try {
    return !isFencingRecord(record) && decodeJournal(record).change.entries.length > 0;
  } catch {
    return true;
  }
}

/**
 * Returns the records that an earlier owner may have left unsynced, for a new owner to repeat with its claim: the
 * journal after its last log entries, and the start record, which holds the digest.
 */
export function possiblyUnsynced({ hardStates, start }: StoredRecords): RecordPut[] {
  const puts: RecordPut[] = [];
  let next: number | undefined;
  for (const [number, bytes] of hardStates.toReversed()) {
    const precedesCheckpoint = next !== undefined && number + 1 !== next;
    if (precedesCheckpoint || !isBytes(bytes) || wasSynced(bytes)) break;
    puts.push({ table: 'hardStates', key: [number], bytes });
    next = number;
  }
  if (puts.length > 0 && isBytes(start)) puts.push({ table: 'starts', bytes: start });
  return puts;
}

export class UnsyncedRecords {
  #puts: readonly RecordPut[] = [];

  /** Returns the records to write again with `changes`: those that `changes` neither replace nor delete. */
  toRepeatWith(changes: readonly RecordChange[]): readonly RecordPut[] {
    return this.#puts.filter((put) => !changes.some((change) => supersedes(change, put)));
  }

  /** Records that a commit has succeeded. */
  committed(changes: readonly RecordChange[], options?: WriteOptions): void {
    if (options?.isRelaxed !== true) {
      this.#puts = [];
      return;
    }
    for (const change of changes) {
      const others = this.toRepeatWith([change]);
      this.#puts = 'bytes' in change ? [...others, change] : others;
    }
  }
}
