/** Creates the features of a group that has a server. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { AccountBinding } from './account-binding.ts';
import { GroupHibernation, type RelayUse } from './group-hibernation.ts';
import { relayLinks } from './relayed-links.ts';
import { ServerHosting, type ServerInvites } from './server-hosting.ts';
import { ServerTerms } from './server-terms.ts';
import { trackServerWatermark } from './server-watermark.ts';

export interface ServerFeaturesInit {
  /** The public key in the server's address. */
  readonly serverKey: string;
  /** Whether this host registers the group. A reader does not, and has no `status().server`. */
  readonly mayWrite: boolean;
  /** Null without access control. */
  readonly invites: ServerInvites | null;
  readonly presence: RelayUse;
}

export function serverFeatures(
  context: FeatureContext,
  { serverKey, mayWrite, invites, presence }: ServerFeaturesInit,
): GroupFeature[] {
  const hibernation = new GroupHibernation(
    context,
    () => hosting?.resume(),
    presence,
    () => hosting?.pause(),
  );
  const hosting: ServerHosting | null = mayWrite ? new ServerHosting(context, serverKey, invites, hibernation) : null;
  const list = [
    hibernation,
    relayLinks(context, hibernation),
    trackServerWatermark(context),
    new ServerTerms(context),
    trackServerAdmission(context, invites),
    new AccountBinding(context),
  ];
  return hosting === null ? list : [...list, hosting];
}

/**
 * Detects that the server responds but has not admitted this host, for the cause `not-admitted`.
 *
 * The group's server is also its signaling server, so a signaling connection shows that it responds. That does not hold
 * once a link to the server has closed: a dead signaling connection can look open for longer than the link.
 */
function trackServerAdmission(context: FeatureContext, invites: ServerInvites | null): GroupFeature {
  let hadLink = false;
  const reset = (): void => {
    hadLink = [...context.attachment.connections.links].some(({ link }) => link.isServerLink === true);
    context.group.control.changed();
  };
  return {
    status: () => ({
      awaitsServer: !hadLink && context.attachment.signaling.signaling === 'connected',
      awaitsBrowsers: invites?.awaitsBrowsers === true,
    }),
    onPeerConnected: ({ link }) => void (hadLink ||= link.isServerLink === true),
    onSignalingChanged: reset,
    onDetached: () => void (hadLink = false),
  };
}
