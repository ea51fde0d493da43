/** Creates the features of a group that has a server. `deferred-server.ts` loads this file on demand. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { GroupHibernation } from './group-hibernation.ts';
import { trackServerAdmission } from './server-admission.ts';
import { ServerHosting, type ServerInvites } from './server-hosting.ts';
import { followServerMoves } from './server-move.ts';
import { trackServerWatermark } from './server-watermark.ts';

export interface ServerFeaturesInit {
  /** The public key in the server's address. */
  readonly serverKey: string;
  /** Whether this host registers the group. A reader does not, and has no `status().server`. */
  readonly mayWrite: boolean;
  /** `isOutdated` is true when the last result of `forServer` granted no role, and the page has caught up since. */
  readonly invites: (ServerInvites & { readonly isOutdated: boolean }) | null;
}

/** Combines the features into one, and reports to them what has happened while this code was loading. */
export function serverFeatures(
  context: FeatureContext,
  { serverKey, mayWrite, invites }: ServerFeaturesInit,
): GroupFeature {
  const admission = trackServerAdmission(context);
  const hibernation = new GroupHibernation(context, () => hosting?.reconcileLink());
  const list: GroupFeature[] = [hibernation, followServerMoves(context), trackServerWatermark(context), admission];
  const hosting: ServerHosting | null = mayWrite ? new ServerHosting(context, serverKey, invites, hibernation) : null;
  if (hosting !== null) list.push(hosting);
  for (const feature of list) {
    for (const peer of context.attachment.connections.links) feature.onPeerConnected?.(peer);
    feature.onOptionsMerged?.(context.options);
    feature.onSignalingChanged?.();
  }
  const onDetached = (): void => list.forEach((feature) => feature.onDetached?.());
  return {
    status: () => ({ ...admission.status?.(), ...hosting?.status(), ...hibernation.status() }),
    wakeServer: () => hibernation.wakeServer(),
    onGroupChanged: () => hibernation.onGroupChanged(),
    onOptionsMerged: (options) => list.forEach((feature) => feature.onOptionsMerged?.(options)),
    onPeerConnected: (peer) => list.forEach((feature) => feature.onPeerConnected?.(peer)),
    onPeerDisconnected: (peer) => list.forEach((feature) => feature.onPeerDisconnected?.(peer)),
    onMemberChanged() {
      for (const feature of list) feature.onMemberChanged?.();
      // Register again, as after a reconnect: the server may be waiting for an invite that admits it.
      if (invites?.isOutdated === true) hosting?.onSignalingChanged();
    },
    onDetached,
    // A host that closes does not detach its groups.
    close: onDetached,
    onSignalingChanged: () => list.forEach((feature) => feature.onSignalingChanged?.()),
  };
}
