/** Detects that the server responds but has not admitted this host, for the cause `not-admitted`. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';

/**
 * The group's server is also its signaling server, so a signaling connection shows that it responds. That does not hold
 * once a link to the server has closed: a dead signaling connection can look open for longer than the link.
 */
export function trackServerAdmission(context: FeatureContext): GroupFeature {
  let hadLink = false;
  const reset = (): void => {
    hadLink = [...context.attachment.connections.links].some(({ link }) => link.isServerLink === true);
    context.group.control.changed();
  };
  return {
    status: () => ({ awaitsServer: !hadLink && context.attachment.signaling.signaling === 'connected' }),
    onPeerConnected: ({ link }) => void (hadLink ||= link.isServerLink === true),
    onSignalingChanged: reset,
    onDetached: () => void (hadLink = false),
  };
}
