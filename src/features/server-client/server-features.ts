/** Creates the features of a group that has a server. */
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
  /** Null without access control. */
  readonly invites: ServerInvites | null;
}

export function serverFeatures(
  context: FeatureContext,
  { serverKey, mayWrite, invites }: ServerFeaturesInit,
): GroupFeature[] {
  const hibernation = new GroupHibernation(context, () => hosting?.reconcileLink());
  const hosting: ServerHosting | null = mayWrite ? new ServerHosting(context, serverKey, invites, hibernation) : null;
  const list = [hibernation, followServerMoves(context), trackServerWatermark(context), trackServerAdmission(context)];
  return hosting === null ? list : [...list, hosting];
}
