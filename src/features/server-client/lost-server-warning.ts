/**
 * Warns the developer when a group waits for the vote of a server that it has left behind: its address responds, but
 * belongs to a signaling server or to another hosting server. The timer only decides when to report.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { serverKeyOf } from '../../identity/invite.ts';

/** Long enough for the members that are online to connect and elect a leader. */
const warnAfterMs = 15_000;

const warning =
  'flotilla: this group waits for the vote of a server that is not at its address. Bring that server back, or move ' +
  'the group back to it with `movedSignaling`. If a browser has removed the server, wait for the browser that was ' +
  'online last. If the server is permanently lost, call `recover({ acceptDataLoss: true })`. See docs/server/moving.md';

export function warnOfLostServer(context: FeatureContext): GroupFeature {
  let hasWarned = false;
  let stopTimer: (() => void) | null = null;
  const stop = (): void => {
    stopTimer?.();
    stopTimer = null;
  };
  const mayHaveLeftServer = (): boolean => {
    const { signaling, formerAddresses = [] } = context.record;
    if (formerAddresses.length === 0 && serverKeyOf(signaling) !== null) return false;
    const { member, lastSeen } = context.replicas.networked;
    return member.configuration.voters.some((id) => lastSeen.wasServer(id) && !member.components.peers.isConnected(id));
  };
  const check = (): void => {
    const { quorum, cause } = context.group.status();
    if (quorum.reached || cause?.kind === 'queued' || !mayHaveLeftServer()) return;
    // A server that has moved can also be slow, or wait for its operator, whose recovery finds the newest copy.
    const isReplaced = context.features.some((feature) => feature.status?.().server?.isReplaced);
    if (serverKeyOf(context.record.signaling) !== null && !isReplaced) return;
    hasWarned = true;
    // oxlint-disable-next-line no-console -- the status is worded for users, and only the developer has the remedy
    console.warn(warning);
  };
  return {
    onSignalingChanged() {
      if (context.attachment.signaling.signaling !== 'connected') stop();
      else if (!hasWarned && mayHaveLeftServer()) stopTimer ??= context.platform.clock.after(warnAfterMs, check);
    },
    onDetached: stop,
    close: stop,
  };
}
