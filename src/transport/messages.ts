/**
 * The messages that members exchange in addition to Raft's: forwarded commands, membership requests, status reports,
 * presence and join requests.
 */
import type { RoleName } from '../core/trace.ts';
import type { Fetch, Index, Message, NodeId, Snapshot, Term } from '../core/types.ts';
import type { GroupSecret } from '../identity/stored-keys.ts';
import type { GroupRoom } from '../identity/group-room.ts';
import type { KnownSide } from '../identity/known-side.ts';
import type { Rival } from '../identity/rival.ts';
import type { SignOutNotice } from '../identity/sign-out-notice.ts';
import type { SessionId } from '../machine/log/log-command.ts';

interface Route {
  readonly from: NodeId;
  readonly to: NodeId;
}

/**
 * Forwards consecutive commands of one session to the leader. A replica without leader contact sends the message to its
 * sync source, which relays it.
 */
export interface Propose extends Route {
  readonly kind: 'Propose';
  /** The replica that proposed the commands. Differs from `from` if the message was relayed. */
  readonly proposer: NodeId;
  readonly session: SessionId;
  /** The sequence number of the first command. */
  readonly sequence: number;
  /** The sequence number of the session's last command whose outcome the proposer knows. */
  readonly known: number;
  readonly payloads: readonly Uint8Array[];
  /** The proposer's applied index when it chose the machine versions of the payloads. Added in wire version 1.4. */
  readonly checkedAt?: number;
  /** How often the proposer has started to resend its commands. Requires `checkedAt`. Added in wire version 1.5. */
  readonly attempt?: number | undefined;
}

/** Why a `Propose` was refused. `early` means that the leader has not received a preceding command of the session. */
export type ProposeRefusalReason = 'not-leader' | 'busy' | 'early';

/** Reports that none of the commands of a `Propose` were appended. The proposer may resend them. */
export interface ProposeRefused extends Route {
  readonly kind: 'ProposeRefused';
  readonly session: SessionId;
  readonly sequence: number;
  readonly reason: ProposeRefusalReason;
  /** The `attempt` of the refused message. If it is set, an `early` refusal names the first missing `sequence`. */
  readonly attempt?: number | undefined;
}

/** A configuration change requested by a member. */
export type ConfigurationRequest =
  | { readonly kind: 'promote' | 'demote' | 'remove'; readonly id: NodeId }
  /** Bans or unbans every member whose id starts with `prefix`. */
  | { readonly kind: 'ban' | 'unban'; readonly prefix: string };

/** A request for a configuration change or a leadership transfer. */
export type MembershipRequest = ConfigurationRequest | { readonly kind: 'transfer'; readonly id: NodeId };

/** A membership request that is forwarded to the leader. */
export interface ChangeRequest extends Route {
  readonly kind: 'ChangeRequest';
  /** The request id, unique per sender. `ChangeRefused` echoes it. */
  readonly number: number;
  readonly request: MembershipRequest;
  /**
   * The configuration version that the change expects, as a compare-and-set (rule M9); null for a request that does not
   * change the configuration.
   */
  readonly expected: Index | null;
}

/** Why the leader refuses a membership request. */
export type MembershipRequestRefusal =
  | 'not-leader'
  /** Another configuration change or a leadership transfer must finish first. */
  | 'in-progress'
  /** The current configuration is not the version that the request expected. */
  | 'outdated'
  | 'not-caught-up'
  | 'not-a-member'
  /** The target member is known to have read-only access. */
  | 'reader'
  /** The target of the leadership transfer is not a voter. */
  | 'cannot-lead'
  | 'last-voter'
  | 'too-many-banned'
  /** The group is access-controlled, and the requester is not an owner. */
  | 'no-owner';

/** Reports that a `ChangeRequest` was refused. Nothing was changed. */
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

/**
 * The policy by which the leader automatically promotes and demotes voters. The option `autopilot` can set any field.
 */
export interface VoterPolicy {
  /**
   * The maximum number of voters: 1, 3, 5, 7 or 9. Default: 5. From three members on, the target is the number of
   * online browsers, rounded down to an odd number but at least 3. If the group has servers, the target is instead
   * small enough for the servers to keep a quorum on their own.
   */
  readonly voters: number;
  /**
   * The number of voters below which the autopilot demotes nobody: an odd number from 3 to `voters`. An offline voter
   * then keeps its vote until an online member can replace it, and a browser on its first visit replaces none that has
   * visited before. After everybody has left, any majority of the voters can continue, and a minority cannot write. A
   * group with a server ignores it, and reports omit it. Default: no minimum.
   */
  readonly minVoters?: number | undefined;
  /**
   * How many members vote in a group of two. With 2, the group stalls only if the leader disappears without closing
   * gracefully. With 1, it stalls whenever the voter is offline, and committed data may be on a single disk. Default:
   * 2.
   */
  readonly votersOfTwo: 1 | 2;
  /**
   * How long a member must be online before it is promoted to voter, in milliseconds. The second voter and a hidden
   * phone's successor do not wait. Default: 2,000.
   */
  readonly stableMs: number;
  /**
   * How long an unreachable voter keeps its vote before it is demoted, in milliseconds. A voter that closes gracefully
   * is demoted without this delay, if `minVoters` allows, and one that is receiving a snapshot does not count as
   * unreachable. Default: 3,000.
   */
  readonly vanishedMs: number;
  /**
   * How long a voter's page can be in the background before a visible member may replace it, in milliseconds. The
   * leader is not replaced by this rule. Default: 60,000, except that a hidden phone gives up its vote and the
   * leadership at once. With an explicit value, phones are treated like other pages.
   */
  readonly hiddenMs: number;
}

/**
 * The status that a member reports whenever it changes: to the connected voters and, if the member is a voter, also to
 * connected learners and removed members. It is used for display, by the leader to choose voters, and by a removed
 * member to learn that the others know of its removal (rule M20).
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
   * The highest machine version that a connected majority of the voters supports, as seen by this member, or the
   * group's current version if that is higher. As leader, the member accepts upgrades up to this version. 0 if it knows
   * neither.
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
  /** Only 1.0.0-rc.2 sends it, and nothing reads it. It keeps its position in the frame. */
  readonly hasOlderPeers?: true | undefined;
}

export interface Report extends MemberReport, Route {
  readonly kind: 'Report';
  /** The sender's wall-clock time, in milliseconds since the Unix epoch. Receivers use it to detect clock skew. */
  readonly wallTime: number;
}

/** A reading of the group time, or a request for one. See `member/time/time-estimate.ts`. */
export interface GroupTime extends Route {
  readonly kind: 'GroupTime';
  /** The term of the leader that has made the reading. */
  readonly term: Term;
  /** The group time of the last command in its log at that moment; null in a request. */
  readonly lastTime: number | null;
  /** The milliseconds from `lastTime` until this message was sent. */
  readonly elapsedMs: number;
  /** For how many more milliseconds the time stands still (C16); absent if it advances. */
  readonly pauseMs?: number;
}

/** A lower bound of the time since the last command that the sender has applied, in a group without a server (C18). */
export interface MeasuredTime extends Route {
  readonly kind: 'MeasuredTime';
  /** The sender's applied index. */
  readonly index: Index;
  /** The group time of that command. */
  readonly lastTime: number;
  readonly elapsedMs: number;
}

/** Requests the next chunk of another member's latest snapshot. See `member/snapshots/snapshot-copier.ts`. */
export interface CopySnapshot extends Route {
  readonly kind: 'CopySnapshot';
  /** The requester only wants a snapshot whose index is greater than this. */
  readonly after: Index;
  /** The id of the snapshot being downloaded and the number of bytes received so far; null in the first request. */
  readonly held: Fetch['held'];
}

/** Asks a member with the rules for its state, without storing it. See `member/snapshots/state-supply.ts`. */
export interface StateRequest extends Route {
  readonly kind: 'StateRequest';
  /** The state must include the entry at this index. */
  readonly index: Index;
  /** A larger snapshot is refused. */
  readonly maxBytes: number;
}

/** Reports that a `StateRequest` gets no snapshot. */
export interface StateRefused extends Route {
  readonly kind: 'StateRefused';
}

/** One chunk of a snapshot, sent in response to `CopySnapshot` or `StateRequest`. */
export interface SnapshotCopy extends Route {
  readonly kind: 'SnapshotCopy';
  /** Marks a response to `StateRequest`. Added in wire version 1.13. */
  readonly isUnstored?: true | undefined;
  readonly snapshot: Snapshot;
  readonly offset: number;
  readonly data: Uint8Array;
}

/** Identifies the state that a digest covers. See `member/snapshots/state-comparison.ts`. */
interface DigestAt {
  /** The index of the last entry applied to the state. */
  readonly index: Index;
  /**
   * The machine version that determines the shape of the state (`MachineInstance.form`). Digests are compared only if
   * their `form` is equal.
   */
  readonly form: number;
}

/** Reports the digest of the sender's state, and requests the group's digest for the same index. */
export interface StateDigest extends Route, DigestAt {
  readonly kind: 'StateDigest';
  /** The digest of the sender's state; null if the sender only requests the group's digest and contributes none. */
  readonly digest: number | null;
}

/** The group's state digest, sent in response to a `StateDigest` with the same index. */
export interface GroupDigest extends Route, DigestAt {
  readonly kind: 'GroupDigest';
  readonly digest: number;
}

/** Announces that the sender is about to delete its store, and must lose its vote (V10). */
export interface Resign extends Route {
  readonly kind: 'Resign';
}

/** Announces the sender's sign-out, confirms the receiver's, or forwards those of other members (V11). */
export interface SignOuts extends Route {
  readonly kind: 'SignOuts';
  readonly notices: readonly SignOutNotice[];
}

/** Tells a leader that the sender has its own `timing`, so that the leader does not rest while it votes (E25). */
export interface OwnTiming extends Route {
  readonly kind: 'OwnTiming';
}

/** Where access control has started in a state. See `member/snapshots/origin-check.ts`. */
export interface Origin {
  /** It has not started before this index; 0 if the state does not show that. */
  readonly earliest: Index;
  /** It had started by this index; null if the state does not show that. */
  readonly latest: Index | null;
  /** Equal for two states with the same start: the hash of the group's first secret. Null if there is none. */
  readonly id: string | null;
}

/** Reports the origin of the sender's state, or of a state that shows the receiver's to be wrong (K15). */
export interface StateOrigin extends Route, Origin {
  readonly kind: 'StateOrigin';
}

/**
 * Appoints the receiver to run the jobs of `Group.runInOneTab`. Sent by a leader that has none, or cannot run them
 * itself. See `member/job-runner.ts`.
 */
export interface RunJobs extends Route {
  readonly kind: 'RunJobs';
  /** The leader's term. */
  readonly term: Term;
  /** The sequence number of this appointment within the term, starting at 1. */
  readonly turn: number;
}

/** Reports to the leader whether the sender has jobs of `Group.runInOneTab`, and can run them. */
export interface JobOffer extends Route {
  readonly kind: 'JobOffer';
  /** The leader's term. */
  readonly term: Term;
  readonly hasJobs: boolean;
  /** The last appointment of that term that the sender has given up; 0 if there is none. */
  readonly returnedTurn: number;
}

/** Announces that the sender, or a leader, has halted (C31). */
export interface Halted extends Route {
  readonly kind: 'Halted';
  /** Whether the sender itself has halted. */
  readonly isHalted: boolean;
  /** The term of the sender's leader, if that has halted; otherwise null. */
  readonly haltedTerm: Term | null;
}

/** Why commands wait although the group has a quorum. `member/stall-watch.ts` has a sentence for each. */
export type StallCause = 'server-full' | 'server-storage' | 'storage' | 'replication' | 'removed-voter';

/** Reports that a stall has started, has another cause, or has ended. */
export interface Stalled extends Route {
  readonly kind: 'Stalled';
  readonly cause: StallCause | 'none';
}

/**
 * Reports the leader's count of disks, in a group with `minDurableCopies` (D15), or requests it from the leader or a
 * sync source.
 */
export interface Copies extends Route {
  readonly kind: 'Copies';
  /** The log up to this index is committed and stored on enough disks. */
  readonly index: Index;
  /** The number of disks that are connected to the leader; null in a request. */
  readonly available: number | null;
}

/** All messages that a member handles. */
export type MemberMessage =
  | Message
  | Propose
  | ProposeRefused
  | ChangeRequest
  | ChangeRefused
  | Report
  | GroupTime
  | MeasuredTime
  | CopySnapshot
  | SnapshotCopy
  | StateRequest
  | StateRefused
  | StateDigest
  | GroupDigest
  | StateOrigin
  | Resign
  | OwnTiming
  | RunJobs
  | JobOffer
  | Stalled
  | Halted
  | Copies;

/** The maximum size of a presence value after MessagePack encoding, in bytes. */
export const maxPresenceBytes = 4096;

/** The allowed range for the time to live of a presence value, in milliseconds. */
export const presenceTtlMs = { min: 1000, max: 300_000 } as const;

/**
 * Publishes a member's presence value, which bypasses the log. The message with the higher `run` wins and, for equal
 * `run`, the higher `version`. Resending a message renews the value's time to live.
 */
export interface PresenceMessage extends Route {
  readonly kind: 'Presence';
  /**
   * Identifies the sender's instance by its start time, in milliseconds since the Unix epoch on its own clock. A
   * reloaded tab has a higher value.
   */
  readonly run: number;
  /** The sequence number of this value within the sender's instance, starting at 1. */
  readonly version: number;
  /** The time after which the value expires unless the message is resent, in milliseconds. */
  readonly ttlMs: number;
  /** The value, encoded as MessagePack; null if the member publishes no presence. */
  readonly value: Uint8Array | null;
}

/**
 * Controls the relay of one tab's presence (U1). A server sends `offer`, which also ends an earlier subscription, and
 * `withdraw`. A page sends `subscribe` while it has no direct link to that tab, and `unsubscribe` once it has one.
 * A server sends these two to the tab itself, to resume and to stop its values (U3).
 */
export interface PresenceRoute {
  readonly kind: 'PresenceRoute';
  readonly tab: NodeId;
  readonly step: 'offer' | 'withdraw' | 'subscribe' | 'unsubscribe';
}

/** The latest `PresenceMessage` of `tab`, from a server to a subscriber. `ttlMs` is the remaining time. */
export interface RelayedPresence extends Omit<PresenceMessage, 'kind' | 'from' | 'to'> {
  readonly kind: 'RelayedPresence';
  readonly tab: NodeId;
}

/** Requests that `member` be added to the group. */
export interface Join {
  readonly kind: 'Join';
  readonly member: NodeId;
  /** The name of the sender's state machine. */
  readonly machine: string;
}

export type JoinRefusal =
  /** The group has reached its maximum number of learners. */
  | { readonly reason: 'full' }
  /** The group runs a different state machine than the requester. `machine` is the name of the group's. */
  | { readonly reason: 'other-machine'; readonly machine: string };

/** Reports that a `Join` request was refused, and why. */
export type JoinRefused = { readonly kind: 'JoinRefused' } & JoinRefusal;

export type JoiningMessage = Join | JoinRefused;

/**
 * Lists all rooms that resolve to the group. Sent only between members with full access, because a room's secret grants
 * full access.
 */
export interface Rooms {
  readonly kind: 'Rooms';
  readonly rooms: readonly GroupRoom[];
}

/** Distributes the secrets of an access-controlled group, oldest first. Sent only to admitted devices. */
export interface Secrets {
  readonly kind: 'Secrets';
  readonly secrets: readonly GroupSecret[];
}

/** Negotiates compression with `offer` and `accept`, or carries the gzipped frame of a snapshot chunk or a batch. */
export interface Compression {
  readonly kind: 'Compression';
  readonly from: NodeId;
  readonly to: NodeId;
  readonly step: 'offer' | 'accept' | 'chunk';
  /** Empty unless `step` is `chunk`. */
  readonly data: Uint8Array;
}

/** Requests a part of the receiver's stored log, including its uncommitted entries, for a recovery (I10). */
export interface LogRequest extends Route {
  readonly kind: 'LogRequest';
  readonly part: 'outline' | 'entries' | 'snapshot';
  /** The index of the first entry, or the offset in the snapshot; 0 for the outline. */
  readonly at: number;
}

/** The response to a `LogRequest`. An outline in place of another part restarts the transfer. */
export interface LogPart extends Omit<LogRequest, 'kind'> {
  readonly kind: 'LogPart';
  readonly data: Uint8Array;
}

/** The maximum number of ids in one `LostCommands` or `RerunCommands` message. */
export const maxLostIds = 256;

/** Lists commands that the sender has and the group has lost, for the server's log. */
export interface LostCommands extends Route {
  readonly kind: 'LostCommands';
  readonly ids: readonly string[];
}

/** Tells another page which incarnation of a server has stored the entries of a term that it led (I12). */
export interface ServerTerm extends Route {
  readonly kind: 'ServerTerm';
  readonly term: Term;
  readonly server: NodeId;
  readonly incarnation: number;
}

/** Asks a server for the ids of the sender's commands that recoveries have run again (I13). */
export interface RerunRequest extends Route {
  readonly kind: 'RerunRequest';
  /** The number of recoveries to skip. */
  readonly since: number;
  /** The number of ids to skip. */
  readonly at: number;
}

/** The response to a `RerunRequest`. The last one has fewer than `maxLostIds` ids. */
export interface RerunCommands extends Omit<RerunRequest, 'kind'> {
  readonly kind: 'RerunCommands';
  readonly ids: readonly string[];
}

/**
 * Another side that is online, and that no `Rival` describes. `rejected`: it follows a recovery that this side rejects.
 * `unresolved`: it stays apart, and this side cannot tell which of the two must yield.
 */
export type SeparateSide = 'rejected' | 'unresolved';

/** What the sender knows of another side of the group. Each report replaces the one before it (M26). */
export interface SplitReport extends Route {
  readonly kind: 'SplitReport';
  /** The rival to which the sender must yield. */
  readonly rival: Rival | null;
  readonly seen: SeparateSide | null;
  /** A side that the sender remembers, and that asks nobody to yield. */
  readonly side?: KnownSide | undefined;
}

/** How many hosts with write access a server refuses, because their release is too old (N9). Replaces the last one. */
export interface OutdatedPeers extends Route {
  readonly kind: 'OutdatedPeers';
  readonly count: number;
}

/** A voter that is linked to a server, and the machine version of its code. */
export interface LinkedVoter {
  readonly member: NodeId;
  readonly tab: NodeId;
  readonly machineVersion: number;
}

/** The most voters that `PageVersions` lists. */
export const maxLinkedVoters = 64;

/** The machine versions of the pages that are linked to a server (U8). Replaces the last one. */
export interface PageVersions extends Route {
  readonly kind: 'PageVersions';
  /** The highest version of any page; 0 if none is ahead of another page or of the group. */
  readonly newest: number;
  /** Empty if `newest` is 0. */
  readonly voters: readonly LinkedVoter[];
}

export type RecoveryMessage =
  | SplitReport
  | LogRequest
  | LogPart
  | LostCommands
  | RerunRequest
  | RerunCommands
  | ServerTerm;

export type GroupMessage =
  | MemberMessage
  | PresenceMessage
  | PresenceRoute
  | RelayedPresence
  | JoiningMessage
  | Rooms
  | Secrets
  | SignOuts
  | OutdatedPeers
  | PageVersions
  | Compression
  | RecoveryMessage;
