/** Tells the sync status who can manage a group. */
import type { OwnerFacts } from '../../../group/personal-links.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { tableOf } from '../member/access-policy.ts';

/** Returns null unless the group lists this browser and belongs to its users, rather than to a backend. */
export function ownerFacts({ replicas, platform }: FeatureContext): OwnerFacts | null {
  const { member } = replicas.visible;
  const table = tableOf(member);
  const me = table?.authorOf(platform.database.host);
  if (!table || !me || table.backend !== null) return null;
  const owners = table.users.filter(({ role }) => role === 'owner');
  const silentMs = (member.nextTime ?? 0) - Math.max(...owners.map(({ seen }) => seen));
  return {
    owners: owners.filter((owner) => !table.isServer(owner)).map(({ id }) => id),
    mayTakeOver: me.role !== 'owner' && table.rules.mayTakeOver({ role: me.role, silentMs }),
  };
}
