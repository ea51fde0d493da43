/** The `HistoryStore` of one group on a simulated disk, for `VirtualDatabase`. */
import { RaftError } from '../../../src/errors.ts';
import type { HistoryHead, HistoryRecord, HistoryStore } from '../../../src/storage/history-store.ts';

/** What the tabs of a browser share of one group's history. */
export class StoredHistory {
  /** By `at`. */
  readonly states: Map<number, { readonly record: HistoryRecord; readonly data: Uint8Array }> = new Map();
  clearedAt = 0;
  head: HistoryHead | null = null;

  /** Deletes everything, as the deletion of the group does. */
  remove(): void {
    this.states.clear();
    this.clearedAt = 0;
    this.head = null;
  }
}

export function virtualHistory(stored: StoredHistory, condition: () => 'working' | 'full' | 'crashed'): HistoryStore {
  const { states } = stored;
  return {
    head: () => Promise.resolve(stored.head),
    list: () => Promise.resolve([...states.values()].map(({ record }) => record)),
    read: ({ at }) => Promise.resolve(states.get(at)?.data ?? null),
    write({ head, newEpoch, remove, put }, mayWrite) {
      if (condition() === 'crashed' || !mayWrite()) return Promise.resolve(true);
      if (condition() === 'full' && (put.length > 0 || head !== undefined))
        return Promise.reject(new RaftError('QUOTA_EXCEEDED', 'the storage quota is exceeded'));
      if (head !== undefined && head.revision <= (stored.head?.revision ?? 0)) return Promise.resolve(false);
      if (head !== undefined) stored.head = { ...head, epoch: newEpoch ?? stored.head?.epoch };
      for (const { at } of remove) states.delete(at);
      for (const { record, data = states.get(record.at)?.data } of put) {
        if (data !== undefined) states.set(record.at, { record, data });
      }
      return Promise.resolve(true);
    },
    clear(now) {
      stored.clearedAt = now;
      states.clear();
      return Promise.resolve();
    },
    clearedAt: () => Promise.resolve(stored.clearedAt),
    // Virtual time stands still during compression, and unless a test waits, so no call may depend on it.
    nextTask: () => Promise.resolve(),
  };
}
