/**
 * Takes the store from a tab of this browser whose release is refused (N10). Such a tab answers the pings of the lock,
 * so it would otherwise keep the store, and this tab would wait until it closes.
 *
 * No link shows which tab has the lock. This tab assumes that the refused one has it, if it has no link to a primary
 * itself. A wrong guess is safe, and costs one failover.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { StoreLocks } from '../../host/platform.ts';
import { hostOf } from '../../ids.ts';
import { Backoff } from '../../retry.ts';
import type { Admission } from '../../transport/transport.ts';

/**
 * How long a primary of an accepted release gets to connect. The time doubles, so that two waiting tabs do not keep
 * taking a store from each other that takes longer than that to load.
 */
const firstGraceMs = 500;
const longestGraceMs = 60_000;

export function preemptOutdatedTabs(context: FeatureContext, locks: StoreLocks): GroupFeature {
  const grace = new Backoff(firstGraceMs, longestGraceMs);
  let stopTimer: (() => void) | null = null;
  const isOwnTab = ({ member }: Pick<Admission, 'member'>): boolean =>
    hostOf(member) === context.platform.database.host;
  const stop = (): void => {
    stopTimer?.();
    stopTimer = null;
  };
  const preempt = (): void => {
    stopTimer = null;
    locks.preempt(context.record.group);
  };
  // Only the tab that runs the stored member declares the store's point.
  const hasPrimary = (): boolean =>
    [...context.attachment.connections.links].some(({ admission }) => isOwnTab(admission) && admission.point);
  const reconcile = (): void => {
    const { attachment, platform, replicas } = context;
    const hasOutdatedTab = attachment.mismatches.some((peer) => peer.outdated === 'them' && isOwnTab(peer.admission));
    if (!hasOutdatedTab) grace.reset();
    if (!hasOutdatedTab || replicas.isPrimary() || hasPrimary()) stop();
    else stopTimer ??= platform.clock.after(grace.next(), preempt);
  };
  return { onGroupChanged: reconcile, onPeerConnected: reconcile, onDetached: stop, close: stop };
}
