/**
 * Stops a member whose browser is removed according to its own log. Normally the configuration change that follows the
 * removal does that, or a peer's denial. Both need a leader, which a page that has closed in between may never find.
 */
import { isMember, isVoter, votersOf } from '../../core/configuration.ts';
import type { HostId } from '../../ids.ts';
import type { Member } from '../../member/member.ts';
import type { ChangeSignal } from './change-signal.ts';
import type { AccessTable } from './table/access-table.ts';
import type { ReplicaView } from './replica-view.ts';

/** The part of `ReplicaView` that shows a removal. */
interface WatchedReplica {
  readonly device: HostId;
  readonly changes: ChangeSignal;
  readonly member: Pick<Member<unknown, never, unknown>, 'id' | 'hasQuorum' | 'configuration' | 'exclusion'> & {
    status(): { readonly applied: number };
  };
  readonly table: Pick<AccessTable, 'wasRemoved'> | null;
  readonly tableAtLogEnd: Pick<AccessTable, 'wasRemoved'> | null;
}

/** How long the member waits for a leader, whose log may readmit this browser. */
const leaderWaitMs = 5000;

/**
 * Returns whether our member is a non-voter without a leader, and its browser's removal is committed and not undone by
 * a later entry. A removed voter keeps running, because the group may need its vote (P17). A member outside the
 * configuration may have rejoined, and be replaying an earlier removal.
 */
function isRemovedWithoutLeader(replica: WatchedReplica, hasStoppedBefore: boolean): boolean {
  const { id, hasQuorum, configuration, exclusion } = replica.member;
  if (hasQuorum || replica.table?.wasRemoved(replica.device) !== true) return false;
  // An excluded member awaits the reports that M20 requires only once. No voter may be online to repeat them.
  if (exclusion !== null && hasStoppedBefore) return true;
  if (!isMember(configuration, id) || votersOf(configuration).includes(id)) return false;
  // Until its demotion is committed, a former voter may still be needed.
  if (replica.member.status().applied < configuration.version) return false;
  return replica.tableAtLogEnd?.wasRemoved(replica.device) === true;
}

/**
 * Calls `stop` whenever the member has known of its removal for `leaderWaitMs`. Runs until the group is closed.
 * @param hasStoppedBefore whether this browser has stopped as removed before the group was opened
 */
export async function stopOnKnownRemoval(
  replica: WatchedReplica,
  hasStoppedBefore: boolean,
  stop: () => void,
): Promise<void> {
  const { changes } = replica;
  const isRemoved = (): boolean => isRemovedWithoutLeader(replica, hasStoppedBefore);
  while (await changes.until(() => !changes.isClosed && isRemoved())) {
    if (await changes.until(() => changes.isClosed || !isRemoved(), leaderWaitMs)) continue;
    stop();
  }
}

/**
 * Calls `stop` as soon as an account's member has applied its browser's removal, and the group does not need its vote.
 * It awaits no readmission, because a device is readmitted only after all its tabs have stopped (P30).
 */
export async function stopOnAccountRemoval(replica: ReplicaView, stop: () => void): Promise<void> {
  const { changes, device } = replica;
  let wasVoter = false;
  const isRemoved = (): boolean => {
    const { member } = replica;
    const { id, configuration } = member;
    // M20: a former voter may be needed until its demotion is durable.
    wasVoter = isVoter(configuration, id) || (wasVoter && !member.isConfigurationDurable);
    if (wasVoter || replica.table?.wasRemoved(device) !== true || !member.hasQuorum) return false;
    // A member outside the configuration may have rejoined, and be replaying an earlier removal.
    if (!isMember(configuration, id) && member.exclusion === null) return false;
    if (member.role === 'leader' || member.appliedIndex < configuration.version) return false;
    return replica.current.isOpen && replica.tableAtLogEnd?.wasRemoved(device) === true;
  };
  if (await changes.until(() => !changes.isClosed && isRemoved())) stop();
}
