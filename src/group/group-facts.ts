/** The part of `group.status()` from which the rest, such as the cause of a wait, is derived. */
import type { RaftError } from '../errors.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { Durability } from '../storage/storage.ts';
import type { SignalingStatus } from '../transport/transport.ts';
import type { PeersReview } from './replica.ts';

/** The lifecycle, storage and connectivity fields of `GroupStatus`. */
export interface GroupFacts extends PeersReview, SignalingStatus {
  /**
   * `joining` until the group has admitted this member, then `running`. It is `joining` again while a browser that was
   * removed, or whose store was cloned or rolled back, rejoins. `stopped` is final.
   */
  readonly phase: 'joining' | 'running' | 'stopped';
  /** The Raft status of this tab's member: role, term, leader, log indexes and its view of the other members. */
  readonly member: MemberStatus;
  /**
   * The durability of the data that this member has acknowledged. `strict`: survives a power failure. `relaxed`:
   * survives a browser crash, but not an operating system crash. `memory`: not persisted. `unknown`: nothing has been
   * written yet, or the platform does not report it.
   */
  readonly durability: Durability;
  /**
   * Why this browser currently cannot persist data, worded for end users. Undefined if storage works or if the
   * application chose `storage: 'memory'`. If `durability` is `memory`, the local data is lost when the page closes;
   * otherwise commands wait until storage works again.
   */
  readonly storageProblem?: string;
  /**
   * Why this tab's commands fail with VERSION_NOT_IN_FORCE, as a sentence for users: the group still runs an earlier
   * machine version, and `revertCommand` does not cover them. Absent otherwise.
   */
  readonly versionProblem?: string;
  /**
   * Storage used by this origin, measured every 30 seconds. Null before the first measurement, in Node, and if the
   * browser does not report it.
   */
  readonly storage: StorageUse | null;
  /** The error that stopped this member; null while it is running. */
  readonly stopped: RaftError | null;
}
