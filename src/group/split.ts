/** The public types for a split, and for the copies that keep what a recovery has dropped. */
import type { GroupId } from '../ids.ts';
import type { SeparateSide } from '../transport/messages.ts';

/** The sentences for `status().problem` about a side that `Group.split` does not describe. @internal */
export const separateSideSentences: Readonly<Record<SeparateSide, string>> = {
  rejected: 'somebody has a separate version of this data, and may not know of this one',
  unresolved: 'somebody has a separate version of this data, and your changes do not reach it',
};

/** A forced recovery has left two or more sides with separate histories. See `Group.split`. */
export interface Split {
  /** Whether this side's history stays. Every side computes the same survivor, and the others are asked to yield. */
  readonly isSurvivor: boolean;
}

/** The restrictions of this side of a split that would not hold on the other. @internal */
export interface UndoneRestrictions {
  readonly hasEndedLink: boolean;
  /** The users who were removed or demoted, or have had a browser removed. */
  readonly names: readonly string[];
}

/**
 * See `Group.yieldState`. `possible`: the user can give up this side. `waiting`: she has, and the other side has not
 * admitted this browser yet. `needs-invite`: it has refused to, so she must open an invite of that side.
 */
export type YieldState = 'possible' | 'waiting' | 'needs-invite';

/** A local group that keeps a history which this browser has given up. See `Group.listCopies`. */
export interface GroupCopy<Command> {
  /** Open it with `openGroup` to read its state, and delete it with `forgetGroup`. */
  readonly id: GroupId;
  /**
   * The commands that the group lacked when the copy was made, in log order, by any user. They include rejected
   * commands, and those that an outbox has sent again since.
   */
  readonly commands: readonly Command[];
  /**
   * False if `commands` may lack some, for example because they were compacted, or need another machine version. The
   * copy's state has their effects, unless the copy halts.
   */
  readonly isComplete: boolean;
}
