/** Which hosts may join a group, which sender ids a link may use, and what a read-only member may send. */
import type { Clock } from '../clock.ts';
import { type Exclusion as CommittedExclusion, exclusionOf, isMember, isVoter } from '../core/configuration.ts';
import type { Configuration, NodeId, Term } from '../core/types.ts';
import { RaftError } from '../errors.ts';
import { type AccessKind, rightOf } from '../identity/derived-keys.ts';
import type { Traffic } from '../group/metrics.ts';
import { areOfOneHost, hostOf } from '../ids.ts';
import type { Member } from '../member/member.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { GroupMessage, JoiningMessage, MemberMessage } from '../transport/messages.ts';
import type { Admission, ExclusionReason, RefusalNotice, TurnedAway } from '../transport/transport.ts';
import type { AdmittedLink } from './group-links.ts';
import type { LastSeen } from './last-seen.ts';
import { forRemovedPeer } from './removed-peers.ts';

function refusalReasonOf(exclusion: CommittedExclusion): ExclusionReason {
  return exclusion === 'banned' ? 'banned-key' : 'removed-incarnation';
}

export function exclusionError(exclusion: ExclusionReason): RaftError {
  return exclusion === 'banned-key'
    ? new RaftError('BANNED', 'this host is banned from the group: ask a member to unban it')
    : new RaftError('REMOVED', 'this member was removed from the group: call forgetGroup, then rejoin as a new member');
}

const removedFromPeople =
  'this browser was removed from the group: call forgetGroup, and ask an owner for a new invite';

export function isJoiningMessage(message: GroupMessage): message is JoiningMessage {
  return message.kind === 'Join' || message.kind === 'JoinRefused';
}

/** Whether the message names the sender that the link has proven. Messages without a sender pass. */
export function isSenderProven(message: GroupMessage, { member, tab }: Admission): boolean {
  if (message.kind === 'Presence') return message.from === tab;
  if (message.kind === 'Rooms' || message.kind === 'Secrets') return true;
  if (!isJoiningMessage(message)) return message.from === member;
  return message.kind !== 'Join' || message.member === member;
}

/**
 * Read-only members send what a well-behaved learner sends, and presence. They send no proposals, no votes, and no
 * messages of leaders. What they say is committed is not believed (F4).
 */
export function mayReaderSend(message: GroupMessage): boolean {
  switch (message.kind) {
    case 'Join':
    case 'Report':
    case 'Presence':
    case 'AppendEntriesResponse':
    case 'HeartbeatResponse':
    case 'InstallSnapshotResponse':
    case 'ReadIndex':
    case 'FetchRefused':
    case 'StateDigest':
    case 'Secrets':
      return true;
    case 'Fetch':
      // F4: no replica may be sent to a reader to be fed.
      return message.room === 0;
    case 'RequestVote':
    case 'RequestVoteResponse':
    case 'RequestPreVote':
    case 'RequestPreVoteResponse':
    case 'AppendEntries':
    case 'Heartbeat':
    case 'InstallSnapshot':
    case 'TimeoutNow':
    case 'ReadIndexResponse':
    case 'CommittedEntries':
    case 'CommittedSnapshot':
    case 'Propose':
    case 'ProposeRefused':
    case 'ChangeRequest':
    case 'ChangeRefused':
    case 'CopySnapshot':
    case 'SnapshotCopy':
    case 'GroupDigest':
    case 'RunJobs':
    case 'JoinRefused':
    case 'Rooms':
      return false;
  }
}

/**
 * Whether a message would raise the receiver's term. Only voters may begin a new term: from a read-only member, a
 * higher term would depose the leader, and the highest possible term would end the group. An honest reader has heard of
 * a later term from voters, and they tell the other members as well.
 */
export function raisesTerm(message: GroupMessage, term: Term): boolean {
  switch (message.kind) {
    case 'AppendEntriesResponse':
    case 'HeartbeatResponse':
    case 'InstallSnapshotResponse':
      return message.term > term;
    default:
      return false;
  }
}

/**
 * Delay before an excluded member is disconnected. Meanwhile it can still learn from the log that it is excluded, and
 * transfer its leadership (M11, M12).
 */
const disconnectDelayMs = 1000;

/** The `GroupReplica`, as its links see it. */
export interface LinkedReplica {
  readonly record: GroupRecord;
  readonly member: Pick<
    Member<unknown, never, unknown>,
    | 'id'
    | 'term'
    | 'role'
    | 'status'
    | 'people'
    | 'isEmpty'
    | 'stopped'
    | 'configuration'
    | 'hasQuorum'
    | 'isConfigurationKept'
    | 'exclusion'
    | 'mayEnd'
    | 'admit'
    | 'savedCommit'
    | 'saveCommit'
    | 'checkStore'
    | 'peerConnected'
    | 'peerDisconnected'
  >;
  readonly traffic: Traffic;
  readonly lastSeen: LastSeen;
  readonly isReadOnly: boolean;
  /** Whether the leader must still accept our member. */
  readonly isJoining: boolean;
  /** The group has learners enough: our replica stays in no configuration. */
  becomeAudience(): void;
  /** The group shuts our member out. Called perhaps more than once. */
  exclude(reason: RaftError): void;
  /** Takes a message from another member to ours. */
  receive(message: MemberMessage): void;
}

/**
 * Applies the committed configuration to the links of a replica: refuses excluded members, and disconnects those that
 * are excluded later. Also notices when the group has excluded our own member: from the log, or from a member that
 * refuses it for this reason.
 */
export class AccessControl {
  readonly #replica: Pick<LinkedReplica, 'record' | 'exclude'>;
  readonly #member: LinkedReplica['member'];
  readonly #links: Iterable<AdmittedLink>;
  readonly #clock: Clock;
  #reviewed: Configuration | null = null;
  /** The changes of the people that were looked at. */
  #reviewedPeople = 0;
  #stopWaiting: () => void = () => undefined;
  /** The application has received the group, so it can be told of its end through an event. */
  #isOpen = false;
  #isLeaving = false;
  readonly #knock: () => void;
  /** Another host says that our browser was removed from the people of the group. */
  #mustKnock = false;

  /** @param knock enters the group again, where members say at the door who is in */
  constructor(replica: LinkedReplica, links: Iterable<AdmittedLink>, clock: Clock, knock: () => void) {
    this.#replica = replica;
    this.#member = replica.member;
    this.#links = links;
    this.#clock = clock;
    this.#knock = knock;
  }

  /** Why a host may not enter as that member, although it has proven its key and an invite; null if it may. */
  findExclusion(member: NodeId): ExclusionReason | null {
    const { configuration, people } = this.#member;
    const exclusion = exclusionOf(configuration, member);
    if (exclusion !== null) return refusalReasonOf(exclusion);
    // M20: while it votes, the group may need it.
    const isOut = people?.wasRemoved(hostOf(member)) === true && !isVoter(configuration, member);
    return isOut ? 'removed-incarnation' : null;
  }

  /** What the host at the other end of a link may do now. */
  kindOf({ member, kind }: Pick<Admission, 'member' | 'kind'>): AccessKind {
    return rightOf(this.#member.people, hostOf(member)) ?? kind;
  }

  /** Whether the browser at the other end of a link was removed from the group. Our own tabs never count. */
  isRemoved({ member }: Pick<Admission, 'member'>): boolean {
    return this.#member.people?.wasRemoved(hostOf(member)) === true && !areOfOneHost(member, this.#member.id);
  }

  /** Returns the part of a message that its receiver may see; null for nothing. */
  filterOutgoing(message: GroupMessage, { member }: Admission): GroupMessage | null {
    const { id, people, configuration } = this.#member;
    const removedAt = people?.removedAt(hostOf(member)) ?? null;
    if (removedAt === null || areOfOneHost(member, id)) return message;
    return forRemovedPeer(message, { removedAt, isVoter: isVoter(configuration, member) });
  }

  /**
   * P17. Whether a person who was made a reader still takes part in Raft: while the configuration gives its member a
   * vote, and while that member hands over its leadership.
   */
  keepsRaftRole({ member }: Admission, message: GroupMessage): boolean {
    const { people, configuration } = this.#member;
    if (people?.hasBegun !== true || message.kind === 'Rooms') return false;
    if (isVoter(configuration, member)) return true;
    return message.kind === 'TimeoutNow' && this.#member.status().leader === member;
  }

  /** Called when the application has received the group. A removed member shows its state first, and stops then. */
  open(): void {
    this.#isOpen = true;
    this.review();
  }

  /** Called after each change of the member, and when there is another link. */
  review(): void {
    if (this.#member.stopped !== null) return;
    this.#upgradeReaders();
    this.#reviewLinks();
    const { exclusion, mayEnd, hasQuorum } = this.#member;
    if (this.#mustKnock && !hasQuorum) {
      this.#mustKnock = false;
      this.#clock.defer(this.#knock);
    }
    if (exclusion === null || !mayEnd || !this.#isOpen || this.#isLeaving) return;
    this.#isLeaving = true;
    // Save this first, so that it is known after a restart without another host.
    this.#member.saveCommit(() => this.#replica.exclude(this.#errorOf(refusalReasonOf(exclusion))));
  }

  #errorOf(exclusion: ExclusionReason): RaftError {
    const isByPeople = exclusion === 'removed-incarnation' && this.#member.people?.hasBegun === true;
    return isByPeople ? new RaftError('REMOVED', removedFromPeople) : exclusionError(exclusion);
  }

  #reviewLinks(): void {
    const { configuration, people } = this.#member;
    const changes = people?.changes ?? 0;
    if (configuration === this.#reviewed && changes === this.#reviewedPeople) return;
    this.#reviewed = configuration;
    this.#reviewedPeople = changes;
    if ([...this.#links].every(({ admission }) => this.findExclusion(admission.member) === null)) return;
    this.#stopWaiting();
    this.#stopWaiting = this.#clock.every(disconnectDelayMs, () => {
      // M20: an excluded member ends when it is disconnected.
      if (!this.#member.isConfigurationKept) return;
      this.#stopWaiting();
      this.#disconnectExcluded();
    });
  }

  #disconnectExcluded(): void {
    for (const { link, admission } of [...this.#links]) {
      const exclusion = this.findExclusion(admission.member);
      if (exclusion !== null) link.refuse(this.#replica.record.group, exclusion, 'the group has committed this');
    }
  }

  /** A host that joined with a read-only invite and now presents a full one becomes a learner that may be promoted. */
  #upgradeReaders(): void {
    const { role, configuration } = this.#member;
    if (role !== 'leader' || configuration.readers.length === 0) return;
    for (const { admission } of this.#links) {
      const { member } = admission;
      if (this.kindOf(admission) === 'full' && configuration.readers.includes(member))
        this.#member.admit(member, 'learner');
    }
  }

  /**
   * Called when one end of a link has refused the other. A host ignores an exclusion unless the sender has proven full
   * access. While we hear a leader, the sender has to be a member as well: the log tells us of a true exclusion.
   * Without a leader we may have been away so long that we know none of today's members.
   * @returns false if the notice gives no reason to leave
   */
  refused({ by, reason, admission }: RefusalNotice): boolean {
    if (by !== 'them' || admission === null || this.kindOf(admission) !== 'full') return false;
    const { hasQuorum, configuration, people } = this.#member;
    if (reason === 'removed-incarnation' && people?.hasBegun === true) {
      // A browser can be let in again, and this host may not know of it yet.
      this.#mustKnock = true;
      return false;
    }
    const isBelieved = !hasQuorum || isMember(configuration, admission.member);
    if (!isBelieved || (reason !== 'banned-key' && reason !== 'removed-incarnation')) return false;
    this.#replica.exclude(this.#errorOf(reason));
    return true;
  }

  /**
   * A member at the door of a group with people does not let this browser in. While we hear a leader, the log counts.
   */
  turnedAway({ reason, detail }: TurnedAway): void {
    const { hasQuorum, isEmpty } = this.#member;
    if (hasQuorum || (reason !== 'invite-ended' && reason !== 'removed-incarnation')) return;
    this.#replica.exclude(
      isEmpty ? new RaftError('INVITE_ENDED', detail) : new RaftError('REMOVED', removedFromPeople),
    );
  }

  close(): void {
    this.#stopWaiting();
  }
}
