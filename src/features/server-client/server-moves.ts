/**
 * Reconnects an open group when its server or signaling server has moved: a later call in this tab, or another tab, has
 * stored the new address. Without it, an old primary tab would keep the whole browser at the old address.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { hostOf } from '../../ids.ts';
import { hasMovedFrom } from './server-address.ts';

export function followServerMoves(context: FeatureContext): GroupFeature {
  const follow = async (): Promise<void> => {
    const { record, platform } = context;
    if (record.signaling === null) return;
    // After a failed read the group keeps its address, and the next tab or call retries.
    const stored = await platform.database.group(record.group).catch(() => null);
    if (stored === null || !hasMovedFrom(record.signaling, stored)) return;
    // The features share this object, and read the address from it whenever they create an invite.
    Object.assign(record, { signaling: stored.signaling });
    context.attachment.reattach();
    context.group.control.changed();
  };
  return {
    onOptionsMerged: () => void follow(),
    onPeerConnected: ({ admission }) => {
      if (hostOf(admission.member) === context.platform.database.host) void follow();
    },
  };
}
