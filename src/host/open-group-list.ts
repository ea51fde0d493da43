/** Describes the open groups, for `listOpenGroups` and `exportStore`. Only their callers download this file. */
import type { RoleName } from '../core/trace.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { MemberEntry } from '../group/members.ts';
import type { GroupStatus } from '../group/status.ts';
import type { GroupId } from '../ids.ts';
import type { Host } from './host.ts';

/** An entry in the result of `listOpenGroups`: plain data, as of that call. */
export interface OpenGroupInfo {
  /** The group's id. */
  readonly id: GroupId;
  /** The name of the group's machine. */
  readonly machine: string;
  /** The id of the local replica, as in `group.memberId`. */
  readonly memberId: NodeId;
  /** `joining` until the group has admitted this member, then `running`. */
  readonly phase: GroupStatus['phase'];
  /** The Raft role of the local replica. A learner and a secondary tab are followers. */
  readonly role: RoleName;
  /** Whether the local replica is outside `members` because another tab runs this browser's member. */
  readonly isSecondary: boolean;
  /** The current Raft term. */
  readonly term: number;
  /** The leader's member id; null if the local replica knows no leader. */
  readonly leader: NodeId | null;
  /** The members, as in `group.members.list`. */
  readonly members: readonly MemberEntry[];
  /** The result of `group.sinceLeaderContact()`, in milliseconds. */
  readonly sinceLeaderContact: number | null;
}

/**
 * Describes the groups that are open on a host, in the order in which they were opened.
 * @throws RaftError CLOSED
 * @internal
 */
export function openGroupsOn(host: Host): OpenGroupInfo[] {
  const open = [...host.internals().groups.byId.values()].filter(({ replicas }) => replicas.networked.isOpen);
  return open.map(({ group, record, replicas }) => {
    const { phase, member } = group.status();
    return {
      id: group.id,
      machine: record.machine,
      memberId: member.id,
      phase,
      role: member.role,
      isSecondary: replicas.visible.isSecondary,
      term: member.term,
      leader: member.leader,
      members: group.members.list,
      sinceLeaderContact: group.sinceLeaderContact(),
    };
  });
}

/**
 * Returns the applied index of a group on a host; 0 if it is not open there.
 * @throws RaftError CLOSED
 * @internal
 */
export const appliedOn = (host: Host, id: GroupId): Index =>
  host.internals().groups.byId.get(id)?.group.status().member.applied ?? 0;
