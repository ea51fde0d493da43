/**
 * Decides for `Year` which duplicate groups were unavoidable. No server hosts the simulated room, so a visitor that has
 * not stored the original group creates another one if no member is online (see docs/guides/rooms.md). A duplicate that
 * is created in any other situation is a bug.
 */
import type { GroupId } from '../../../src/ids.ts';

/** How long a page that has just come online may take to reach the visitors of its room, in milliseconds. */
const advertiseMs = 250;

export interface RoomObservation {
  readonly now: number;
  readonly original: GroupId;
  /** Whether a page of the original group is open and awake. */
  readonly isOriginalOnline: boolean;
  /** The groups that are stored on each laptop's disk. */
  readonly disks: readonly ReadonlyMap<GroupId, unknown>[];
}

export class DuplicateGroups {
  /** Whether each duplicate was unavoidable. The verdict is made when the group first appears, and never changes. */
  readonly #verdicts = new Map<GroupId, boolean>();
  #lastOffline = -Infinity;

  /** Classifies the groups that have been created since the last call. Call it after every step of the clock. */
  observe({ now, original, isOriginalOnline, disks }: RoomObservation): void {
    if (!isOriginalOnline) this.#lastOffline = now;
    const wasOffline = now - this.#lastOffline <= advertiseMs;
    for (const disk of disks) {
      for (const id of disk.keys()) {
        if (id !== original && !this.#verdicts.has(id)) this.#verdicts.set(id, wasOffline && !disk.has(original));
      }
    }
  }

  isUnavoidable(id: GroupId | undefined): boolean {
    return id !== undefined && this.#verdicts.get(id) === true;
  }
}
