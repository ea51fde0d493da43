/** Draws the ids of snapshots. An id travels with every copy of its snapshot, so it also says who may receive that. */
import type { Random } from '../../core/random.ts';
import type { Snapshot } from '../../core/types.ts';

/** The number of random 32-bit words in a snapshot id. */
const idWords = 4;

/** Replaces the first hexadecimal digit. */
const newcomersMark = 'n';

/** @param newcomersSkipLog the option of the member whose state the snapshot holds */
export function drawSnapshotId(random: Random, newcomersSkipLog: boolean): string {
  const words = Array.from({ length: idWords }, () => random.below(2 ** 32));
  const id = words.map((word) => word.toString(16).padStart(8, '0')).join('');
  return newcomersSkipLog ? newcomersMark + id.slice(1) : id;
}

/** Returns whether a newcomer may get this snapshot in place of the log. A server has no option that would tell. */
export const isForNewcomers = ({ id }: Snapshot): boolean => id.startsWith(newcomersMark);
