/** Asks and names a cluster's members, for the waits in `cluster.ts` and `convergence.ts`. */
import type { GroupStatus } from '../../src/group/status.ts';
import { isLogOnly } from '../../src/machine/log/log-command.ts';

/** Returns the members that only store the log: servers and always-on members. */
export const serversIn = ({ member }: GroupStatus): GroupStatus['member']['members'] =>
  member.members.filter(({ machineVersion }) => isLogOnly(machineVersion));

export function namesOf(members: readonly { readonly name: string }[]): string {
  return members.map(({ name }) => name).join(' ');
}

/** Calls `ask` for every member. Resolves with null if any call fails, for example because a page has just closed. */
export async function answers<Member, Answer>(
  members: readonly Member[],
  ask: (member: Member) => Promise<Answer>,
): Promise<readonly Answer[] | null> {
  try {
    return await Promise.all(members.map(ask));
  } catch {
    return null;
  }
}
