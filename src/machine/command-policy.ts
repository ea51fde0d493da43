/** The types that the apply loop shares with access control. */
import type { Index } from '../core/types.ts';

/**
 * How a command was authenticated: not at all, by its device's signature, by that and the invite key's signature (for a
 * `join`), or as the entry in which a recovery stores the group's permissions (P18).
 */
export type Proof = 'none' | 'device' | 'device-and-invite' | 'recovery';

/** The log index and the timestamps of the command that is being applied. */
export interface Moment {
  readonly index: Index;
  /** The group time, in milliseconds. See `ApplyContext.time`. */
  readonly time: number;
  readonly wallTime: number;
}
