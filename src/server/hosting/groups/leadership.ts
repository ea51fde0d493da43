/** When a log-only member requests leadership, and how it hands it over. Servers and `flotilla member` share this. */
import { RaftError } from '../../../errors.ts';
import type { Group } from '../../../group/group.ts';
import type { GroupStatus } from '../../../group/status.ts';
import type { OpeningOptions } from '../../../host/opening-options.ts';
import { isLogOnly } from '../../../machine/log/log-command.ts';
import type { PeerStatus } from '../../../member/peer-reports.ts';

export type LogOnlyGroup = Group<null, never, null>;

/** The timeout for each step of a leadership handover, in milliseconds. */
const handOverMs = 2000;

/** Opening options that minimize the command history, which a log-only member never reads. */
export const withoutHistory: OpeningOptions<unknown> = { settings: { history: { commands: 1, bytes: 0 } } };

/**
 * If this member leads, transfers leadership to a connected voter, and waits until the new leader has committed an
 * entry in its term. Only then can the leader of two voters continue alone (W1). If no other voter can lead, a
 * leader instead demotes the offline voters, so that it does not have to wait for them after a restart.
 * @param mayTransfer asked before each transfer, when the member has applied its log
 * @returns false if no other voter can lead, otherwise true, even if no transfer was needed or allowed
 */
export async function handOver(group: LogOnlyGroup, mayTransfer: () => boolean = () => true): Promise<boolean> {
  const status = group.status();
  const { peers } = group.control.replica().member.components;
  const successor = votersOf(status).find(({ id, isSelf, connected }) => !isSelf && connected && !peers.isOutdated(id));
  if (successor === undefined) {
    const absent = status.member.role === 'leader' ? votersOf(status).filter(({ connected }) => !connected) : [];
    for (const { id } of absent) await group.members.demote(id, { timeoutMs: handOverMs });
    return false;
  }
  await group.barrier({ timeoutMs: handOverMs });
  // Check the role after the barrier, because this member may have become leader meanwhile.
  while (group.status().member.role === 'leader' && mayTransfer()) {
    await group.members.transferLeadership(successor.id, { timeoutMs: handOverMs });
    await group.barrier({ timeoutMs: handOverMs });
  }
  return true;
}

/**
 * Returns whether this member should request leadership from a browser. A group of two voters survives the crash of its
 * follower but not of its leader (W1), and browsers crash more often than this process. In larger groups, any leader
 * will do.
 * @param isHub whether all browsers reach this member but perhaps not each other; it should then lead in any group
 */
export function shouldLead(status: GroupStatus, isHub = false): boolean {
  const voters = votersOf(status);
  if (!voters.some(({ isSelf }) => isSelf) || (voters.length !== 2 && !isHub)) return false;
  const leader = voters.find(({ id, isSelf }) => !isSelf && id === status.member.leader);
  return leader !== undefined && leader.connected && !isLogOnly(leader.machineVersion);
}

/**
 * Returns whether a request for leadership has failed because this member was demoted while it was offline, which its
 * log does not show yet. Such a request has paused no proposals, so it can be repeated after `demotedRetryMs`.
 */
export const isRefusedAsDemoted = (error: unknown): boolean =>
  error instanceof RaftError && error.code === 'CANNOT_LEAD';
export const demotedRetryMs = 500;

export const votersOf = ({ member }: GroupStatus): readonly PeerStatus[] =>
  member.members.filter(({ kind }) => kind === 'voter');
