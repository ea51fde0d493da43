/** Tells the sync status who can manage a group, and who is online. */
import { membersOf } from '../../../core/configuration.ts';
import type { OwnerFacts } from '../../../group/personal-links.ts';
import type { FeatureContext } from '../../../host/feature-context.ts';
import { devicesWithoutKey } from '../../../identity/sign-out-notice.ts';
import { type HostId, hostOf } from '../../../ids.ts';
import { tableOf } from '../member/access-policy.ts';
import { tableLimits } from '../table/operations.ts';
import { possibleHolders } from './link-holders.ts';

/** A browser that only a server connects to this one shows in the signaling topic, or by its relayed presence. */
function isOnline({ replicas, attachment, group }: FeatureContext, device: HostId): boolean {
  const linked = [...replicas.networked.connections.links].map(({ admission }) => admission.member);
  const present = group.presence.others.map(({ member }) => member);
  return [...linked, ...present].map(hostOf).includes(device) || attachment.hasUnlinkedPeer?.('all', device) === true;
}

/** Returns null unless the group lists this browser and belongs to its users, rather than to a backend. */
export function ownerFacts(context: FeatureContext): OwnerFacts | null {
  const { replicas, platform } = context;
  const { member } = replicas.visible;
  const { peers } = member.components;
  const table = tableOf(member);
  const me = table?.authorOf(platform.database.host);
  if (!table || !me || table.backend !== null) return null;
  const owners = table.users.filter(({ role }) => role === 'owner');
  const byGroupTime = (member.nextTime ?? 0) - Math.max(...owners.map(({ seen }) => seen));
  // The group time omits the days on which the group was closed. The leader adds them for a takeover: see `Calendar`.
  const byDate = platform.clock.wallTime() - Math.max(...owners.map(({ lastSeen }) => lastSeen));
  const silentMs = Math.max(byGroupTime, byDate);
  return {
    owners: owners.filter((owner) => !table.isServer(owner)).map(({ id }) => id),
    atDeviceLimit: owners.map(({ id }) => id).filter((id) => table.devicesOf(id).length >= tableLimits.devicesOfUser),
    isWriterConnected: possibleHolders(context).some((id) => peers.isConnected(id) && !peers.isOutdated(id)),
    isOnline: (device) => isOnline(context, device),
    withoutKey: devicesWithoutKey(replicas.networked.signOuts.all, membersOf(member.configuration)),
    mayTakeOver: me.role !== 'owner' && table.rules.mayTakeOver({ role: me.role, silentMs }),
  };
}
