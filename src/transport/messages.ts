/**
 * The messages between members beside those of the core: forwarded commands, membership requests, reports, presence and
 * joining.
 */
import type { RoleName } from '../core/trace.ts';
import type { Fetch, Index, Message, NodeId, Snapshot, Term } from '../core/types.ts';
import type { GroupSecret } from '../identity/group-secret.ts';
import type { GroupRoom } from '../identity/room-name.ts';
import type { SessionId } from '../machine/log-command.ts';

interface Route {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Commands on their way to the leader: consecutive ones of one session. A replica that does not hear the leader sends
 * them to its sync source, which passes them on.
 */
export interface Propose extends Route {
  readonly kind: 'Propose';
  /** The replica whose commands these are. */
  readonly proposer: NodeId;
  readonly session: SessionId;
  /** The sequence number of the first command. */
  readonly sequence: number;
  /** The last command of the session whose outcome the proposer knows. */
  readonly known: number;
  readonly payloads: readonly Uint8Array[];
  /** The index that the proposer had applied when it chose the versions of the payloads. Since wire version 1.4. */
  readonly checkedAt?: number;
}

/** `early`: a command before the first is missing. */
export type ProposeRefusalReason = 'not-leader' | 'busy' | 'early';

/** The leader took none of the commands of a `Propose`; the proposer may send them again. */
export interface ProposeRefused extends Route {
  readonly kind: 'ProposeRefused';
  readonly session: SessionId;
  readonly sequence: number;
  readonly reason: ProposeRefusalReason;
}

/** A change of the configuration that a member asks for. */
export type ConfigurationRequest =
  | { readonly kind: 'promote' | 'demote' | 'remove'; readonly id: NodeId }
  /** Concerns all members whose id begins with the prefix. */
  | { readonly kind: 'ban' | 'unban'; readonly prefix: string };

/** A change of the configuration, or a transfer of leadership. */
export type MembershipRequest = ConfigurationRequest | { readonly kind: 'transfer'; readonly id: NodeId };

/** A membership request that is forwarded to the leader. */
export interface ChangeRequest extends Route {
  readonly kind: 'ChangeRequest';
  /** Names the request among those of its sender. */
  readonly number: number;
  readonly request: MembershipRequest;
  /** The version of the configuration to be changed (M9); null for a request that changes none. */
  readonly expected: Index | null;
}

/** Why the leader refuses a membership request. */
export type MembershipRequestRefusal =
  | 'not-leader'
  /** Another change, or a transfer of leadership, has to end first. */
  | 'in-progress'
  /** The configuration in force is not the expected one. */
  | 'outdated'
  | 'not-caught-up'
  | 'not-a-member'
  /** The member has a read-only invite, as far as the group knows. */
  | 'reader'
  /** The member is no voter. */
  | 'cannot-lead'
  | 'last-voter'
  | 'too-many-banned'
  /** In a group with people, the one who asks is no owner. */
  | 'no-owner';

/** The leader did not take a `ChangeRequest`; nothing was changed. */
export interface ChangeRefused extends Route {
  readonly kind: 'ChangeRefused';
  readonly number: number;
  readonly reason: MembershipRequestRefusal;
}

/** What the browser reports about the page that a member runs in. */
export interface PageFacts {
  /** Whether the page is in the background. */
  readonly isHidden: boolean;
  /** Whether the page runs on a mobile device. */
  readonly isPhone: boolean;
}

/** The rules by which the leader automatically promotes and demotes voters. */
export interface VoterPolicy {
  /**
   * The target number of voters, an odd number. While fewer browsers than this are online, at most 3 vote. Default: 5.
   */
  readonly voters: number;
  /**
   * How many members vote in a group of two. With 2, the group stalls only if the leader disappears without closing
   * gracefully. With 1, it stalls whenever the voter is offline, and committed data may be on a single disk.
   */
  readonly votersOfTwo: 1 | 2;
  /**
   * How long a member must be online before it is promoted to voter, in milliseconds. Skipped if there is only one
   * voter.
   */
  readonly stableMs: number;
  /** How long an unreachable voter keeps its vote before it is demoted, in milliseconds. */
  readonly vanishedMs: number;
  /** How long a voter's page can be in the background before a visible member replaces it, in milliseconds. */
  readonly hiddenMs: number;
}

/**
 * The status that a member periodically reports to the others. It is used for display, by the leader to choose voters,
 * and by a removed member to learn that the others know of its removal (rule M20).
 */
export interface MemberReport extends PageFacts {
  /** The member's Raft role. */
  readonly role: RoleName;
  /** The member's current Raft term. */
  readonly term: Term;
  /** The leader that the member follows; null if it knows of none. */
  readonly leader: NodeId | null;
  /** The member's commit index. */
  readonly commit: Index;
  /** The index of the last entry that the member has applied. */
  readonly applied: Index;
  /** The index of the last entry in the member's log. */
  readonly lastIndex: Index;
  /** The commit index that the member has persisted, and would know after a restart. */
  readonly savedCommit: Index;
  /** The term of the last entry in the member's log. */
  readonly lastTerm: Term;
  /**
   * The highest machine version that a majority of the voters supports, as seen by this member. As leader, it accepts
   * upgrades up to this version. 0 if the member is not connected to a majority.
   */
  readonly versionLimit: number;
  /**
   * How many more voters can fail before the group loses its quorum. Null unless this member is a leader with a quorum.
   */
  readonly votersToSpare: number | null;
  /** True if the member stores its data only in memory; absent if it persists it. */
  readonly isInMemory?: true | undefined;
  /**
   * The application's voter policy, which log-only members adopt. Null if the application manages voters itself. Absent
   * for the default policy, and in reports of log-only members.
   */
  readonly voterPolicy?: VoterPolicy | null | undefined;
}

export interface Report extends MemberReport, Route {
  readonly kind: 'Report';
  /** The sender's wall clock, in milliseconds since 1970: lets each member see whether its own clock is right. */
  readonly wallTime: number;
}

/** Asks another member for its newest snapshot, part by part: see `member/copied-snapshots.ts`. */
export interface CopySnapshot extends Route {
  readonly kind: 'CopySnapshot';
  /** Only a snapshot of a later entry is of use. */
  readonly after: Index;
  /** How much of which snapshot the sender has; null at the beginning. */
  readonly held: Fetch['held'];
}

/** A part of a snapshot, for a `CopySnapshot`. */
export interface SnapshotCopy extends Route {
  readonly kind: 'SnapshotCopy';
  readonly snapshot: Snapshot;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** The digest of a state: see `member/state-comparison.ts`. */
interface DigestAt {
  /** The last entry that was applied. */
  readonly index: Index;
  /** See `MachineInstance`: states of different forms are not compared. */
  readonly form: number;
}

/** Tells the digest of the sender's state, and asks for that of the group. */
export interface StateDigest extends Route, DigestAt {
  readonly kind: 'StateDigest';
  /** Null when it does not count: the sender only asks. */
  readonly digest: number | null;
}

/** The digest of the group's state, for a `StateDigest` of the same index. */
export interface GroupDigest extends Route, DigestAt {
  readonly kind: 'GroupDigest';
  readonly digest: number;
}

/**
 * The leader has no application's code: the receiver runs the jobs of `Group.runInOneTab`, see `member/job-runner.ts`.
 */
export interface RunJobs extends Route {
  readonly kind: 'RunJobs';
  /** Of the leader. */
  readonly term: Term;
  /** Counts the appointments of the term, from 1. */
  readonly turn: number;
}

/** All messages that a member handles. */
export type MemberMessage =
  | Message
  | Propose
  | ProposeRefused
  | ChangeRequest
  | ChangeRefused
  | Report
  | CopySnapshot
  | SnapshotCopy
  | StateDigest
  | GroupDigest
  | RunJobs;

/** Size limit for a presence value, in bytes of MessagePack. */
export const maxPresenceBytes = 4096;

/** Limits for how long a presence value stays valid, in milliseconds. */
export const presenceTtlMs = { min: 1000, max: 300_000 } as const;

/**
 * The presence value of a member, which does not go through the log. The later run wins, and within a run the higher
 * version. A repeated message renews the value.
 */
export interface PresenceMessage extends Route {
  readonly kind: 'Presence';
  /** When the member started, in milliseconds since 1970 on its own clock: a reloaded tab has a later one. */
  readonly run: number;
  /** Counts the values of the run, from 1. */
  readonly version: number;
  /** Milliseconds after which the value expires, unless the message is repeated. */
  readonly ttlMs: number;
  /** Plain data as MessagePack; null when the member shows nothing. */
  readonly value: Uint8Array | null;
}

/** Asks to join the group. */
export interface Join {
  readonly kind: 'Join';
  readonly member: NodeId;
  /** The name of the sender's machine. */
  readonly machine: string;
}

export type JoinRefusal =
  /** The group has as many learners as it takes. */
  | { readonly reason: 'full' }
  /** The group replicates this machine, not the one of the host that asks. */
  | { readonly reason: 'other-machine'; readonly machine: string };

/** Refuses a `Join`. */
export type JoinRefused = { readonly kind: 'JoinRefused' } & JoinRefusal;

export type JoiningMessage = Join | JoinRefused;

/** All rooms that lead to the group. Sent between members with full access only: their secrets give that. */
export interface Rooms {
  readonly kind: 'Rooms';
  readonly rooms: readonly GroupRoom[];
}

/** Secrets of a group with people, in the order in which they were in force. Sent to those who are in the group. */
export interface Secrets {
  readonly kind: 'Secrets';
  readonly secrets: readonly GroupSecret[];
}

export type GroupMessage = MemberMessage | PresenceMessage | JoiningMessage | Rooms | Secrets;
