/** What a replica without a log receives in place of the log (K16). The driver supplies it. */
import type { NodeId, Snapshot } from './types.ts';

export interface NewcomerOffers {
  /** Returns whether a snapshot for `peer` is being prepared. If so, `Raft.resumeNewcomer` follows. */
  isPreparing(peer: NodeId): boolean;
  /**
   * Returns the snapshot to send to `peer` now; null if it receives the log. The snapshot need not be stored, but must
   * end at an applied entry that the log continues.
   */
  take(peer: NodeId): Snapshot | null;
}

/** Without offers, a snapshot is sent only in place of compacted entries, as in the paper. */
export const noNewcomerOffers: NewcomerOffers = { isPreparing: () => false, take: () => null };
