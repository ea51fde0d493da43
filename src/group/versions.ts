/** The public types of `group.versions`. The versions feature implements it. */
import type { NodeId } from '../core/types.ts';
import type { PersonId } from '../ids.ts';

/** How the machine version of this tab's code relates to those of the group and the other tabs. */
export interface Versions {
  /**
   * The highest machine version among the tabs that are connected to this one or to its server, if it is above this
   * code's; otherwise null. Servers do not count.
   * An upgrade may be waiting for this tab, so offer a reload. After a rollback, a reload does not get it.
   */
  readonly newer: number | null;
  /** Set while the group runs an earlier version than this code, whose rules are therefore not in force; else null. */
  readonly pendingUpgrade: PendingUpgrade | null;
  /**
   * How many of the commands in `pendingInOtherTabs` were left by closed tabs with a version that this code lacks, as
   * after a rollback. They wait for a deployment that has it. Counted while `pendingInOtherTabs` has a subscriber.
   */
  readonly strandedCommands: number;
}

/** What an upgrade to this code's machine version waits for. If that is nobody, it needs only `group.upgrade()`. */
export interface PendingUpgrade {
  /** The machine version that the group runs. */
  readonly from: number;
  /**
   * The browsers with a vote that run older code or are offline, as seen from this tab. Empty if enough voters have
   * this version. Of more than two voters, not all of these may be needed.
   */
  readonly voters: readonly AwaitedVoter[];
  /**
   * With access control: the users who may upgrade the group, without a backend. Null if this user is one of them, or
   * the group has no access control yet.
   */
  readonly owners: readonly AwaitedOwner[] | null;
  /** Set if this version adds `may`, and only another browser or a backend, the group's creator, can upgrade to it. */
  readonly awaitsCreator?: true;
  /** The same as English sentences for end users. It contains other users' names, so insert it as text. */
  readonly userMessage: string;
}

/** A voter that an upgrade waits for. */
export interface AwaitedVoter {
  readonly id: NodeId;
  /** The last `name` in the voter's presence, or else its user's name; null if there is none. */
  readonly name: string | null;
  /**
   * True if the voter is online with older code, also if only the server reaches it. An offline voter's version is
   * unknown.
   */
  readonly isConnected: boolean;
  /** Whether the voter runs in another tab of this browser. */
  readonly isSameBrowser: boolean;
}

/** A user who may upgrade the group. */
export interface AwaitedOwner {
  readonly id: PersonId;
  /** The user's name in `users.list`; null if that is empty. */
  readonly name: string | null;
}
