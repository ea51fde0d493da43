/**
 * The interface through which a `Group` uses its replica, and the precondition checks for its calls.
 * `host/group-replica.ts` implements the interface. The replica can be replaced while the group is open.
 */
import type { Clock } from '../clock.ts';
import { RaftError } from '../errors.ts';
import type { NodeId } from '../core/types.ts';
import type { Member } from '../member/member.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { TrafficMetrics } from './metrics.ts';

/** A member that this tab is not connected to, as this browser last saw it. */
export interface AbsentMember {
  /** The member's id. */
  readonly id: NodeId;
  /** The last `name` seen in the member's presence value, truncated to 60 characters; null if there was none. */
  readonly name: string | null;
  /** When the member was last seen, in milliseconds since the Unix epoch; null if never. */
  readonly since: number | null;
}

/** The fields of `GroupStatus` that describe offline members and replication. */
export interface PeersReview {
  /** The members that this tab is not connected to, except those that have signed out. */
  readonly absent: readonly AbsentMember[];
  /**
   * The estimated number of browsers and servers that have the latest command on disk. The estimate is optimistic: a
   * member counts if it has not reported its progress yet, has lagged for less than a second (6 s between a
   * learner and a member other than the leader, or with a server), or left gracefully after the command was committed.
   * If it is 1, clearing that browser's storage loses data, so offer the user a backup
   * (`exportStore`). Members with `storage: 'memory'` do not count, nor do those that have signed out.
   */
  readonly copies: number;
}

export interface Replica<State, Command, Result> {
  readonly member: Member<State, Command, Result>;
  /**
   * Whether the group has admitted this member, as far as this replica knows. False while `isCopy` is true, and briefly
   * while the member waits to become the second voter.
   */
  readonly hasJoined: boolean;
  /** Whether the replica has started from a stored state, even a stale one, that an opening call may return. */
  readonly hasState: boolean;
  /**
   * Whether the member is new and has not asked to join yet. The log entry that adds it will then follow every command
   * that is committed now.
   */
  readonly isUnannounced: boolean;
  /**
   * Whether the visible state is stale and the group is being replicated again from scratch, because the store was
   * cloned or rolled back, or its member was removed.
   */
  readonly isCopy: boolean;
  /** Whether this is an in-memory replica outside the configuration, such as that of a secondary tab. */
  readonly isSecondary?: boolean;
  /** Whether the state is that of a server which has lost data, and no quorum has confirmed it since. */
  readonly awaitsRecovery?: boolean;
  /** The `halted` error of the replica that is to replace this stale one, which the application cannot see yet. */
  readonly resyncError?: RaftError | null;
  /** Whether this tab has read-only access, through its invite or its role. */
  readonly isReadOnly: boolean;
  /** Whether this tab declines a vote, through the `guest` option. */
  readonly isGuest?: boolean;
  /** The fewest voters that the autopilot leaves, by this tab's options; undefined without an autopilot. */
  readonly fewestVoters?: number | undefined;
  /** `keys` is set in a group with access control, and `account` if this browser has joined with one. */
  readonly record?: { readonly keys?: object; readonly account?: unknown };
  readonly traffic: { read(): TrafficMetrics };
  /** `progress` rises from 0 to 1 while the replica is catching up with its peers, and is otherwise null. */
  readonly catchUp: { readonly progress: number | null };
  readonly lastSeen: { wasServer(member: NodeId): boolean };
  reviewPeers(status: Pick<MemberStatus, 'members' | 'durability'>): PeersReview;
  /** Stops this replica with `reason`. The other members are unaffected. */
  stop(reason: RaftError): void;
}

/** A `Replica` of any machine, whose `member` is narrowed to the properties in `Used`. */
export type SomeReplica<Used extends keyof Member<unknown, never, unknown>> = Omit<
  Replica<unknown, never, unknown>,
  'member'
> & { readonly member: Pick<Member<unknown, never, unknown>, Used> };

/** Returns whether the replica has joined the group, and knows a leader that has a quorum. */
export const hasQuorum = ({ member, hasJoined }: SomeReplica<'hasQuorum'>): boolean => member.hasQuorum && hasJoined;

/** Remembers when the quorum was last reached or lost. */
export class QuorumWatch {
  readonly #clock: Pick<Clock, 'wallTime'>;
  #reached = false;
  #since: number;

  constructor(clock: Pick<Clock, 'wallTime'>) {
    this.#clock = clock;
    this.#since = clock.wallTime();
  }

  update(reached: boolean): { readonly reached: boolean; readonly since: number } {
    if (reached !== this.#reached) {
      this.#reached = reached;
      this.#since = this.#clock.wallTime();
    }
    return { reached, since: this.#since };
  }
}

/**
 * Throws unless this replica may propose commands.
 * @throws RaftError READ_ONLY, or the error that stopped the member
 */
export function checkMayPropose({ member, isReadOnly }: SomeReplica<'stopped'>): void {
  if (member.stopped !== null) throw member.stopped;
  if (isReadOnly)
    throw new RaftError('READ_ONLY', 'this tab has read-only access: ask an owner of the group for write access');
}

/**
 * Throws unless this replica may request membership changes.
 * @throws RaftError READ_ONLY, NOT_A_MEMBER, or the error that stopped the member
 */
export function checkMayChangeMembers(replica: SomeReplica<'stopped'>): void {
  checkMayPropose(replica);
  if (!replica.hasJoined) throw notJoinedError();
}

export const notJoinedError = (): RaftError =>
  new RaftError('NOT_A_MEMBER', "this tab has not joined the group yet: wait until status().phase is 'running'");
