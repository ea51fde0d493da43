/**
 * Connects the exports of a database to the owners of its stores, within one page or process. An export pins snapshots,
 * so that the owner postpones deleting their chunks, and reports what it cannot read, so that the owner replaces it.
 * Pins are not stored: the first commit after a restart deletes the chunks that they have left behind.
 */
import type { GroupId } from '../ids.ts';
import type { SnapshotRange } from './storage.ts';

export interface SnapshotPin {
  readonly store: GroupId;
  /** The pinned slots; `all` until the reader has read the list of snapshots. */
  slots: readonly number[] | 'all';
}

interface StoreOwner {
  reportUnreadable(range: SnapshotRange): void;
}

export class SnapshotReaders {
  readonly pins: Set<SnapshotPin> = new Set();
  readonly owners: Map<GroupId, StoreOwner> = new Map();

  pinsOf(store: GroupId): readonly SnapshotPin[] {
    return [...this.pins].filter((pin) => pin.store === store);
  }
}
