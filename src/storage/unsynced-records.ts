/**
 * The records that a store's relaxed commits have written since its last synced one. Each commit writes them again,
 * because a sync need not cover earlier writes: LevelDB, on which Chromium's IndexedDB also runs, syncs only its
 * current log file. A power failure could otherwise leave a gap in the journal, which `load` rejects as corruption.
 */
import type { RecordChange } from './record-tables.ts';
import type { WriteOptions } from './storage.ts';

export type RecordPut = Extract<RecordChange, { bytes: Uint8Array }>;

const keyOf = (put: RecordPut): readonly number[] => ('key' in put ? put.key : []);

function supersedes(change: RecordChange, put: RecordPut): boolean {
  if (change.table !== put.table) return false;
  if ('bytes' in change) return keyOf(change).join() === keyOf(put).join();
  const [first = 0] = keyOf(put);
  return change.from <= first && first < change.to;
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
