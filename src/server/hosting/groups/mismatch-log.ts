/** Tells the operator of the pages that a group refuses because of their release, or that refuse this server (N9). */
import type { FeatureContext } from '../../../host/feature-context.ts';
import type { GroupFeature } from '../../../host/feature.ts';
import { hostOf } from '../../../ids.ts';
import type { VersionMismatch } from '../../../transport/transport.ts';
import type { ServerSettings } from '../catalog/server-settings.ts';

/** The most devices that a line of the log names. */
const maxNamed = 10;

export function listDevices(peers: readonly VersionMismatch[]): string {
  const devices = [...new Set(peers.map(({ admission }) => hostOf(admission.member)))].sort();
  const named = devices.slice(0, maxNamed).join(', ');
  return devices.length > maxNamed ? `${named} and others` : named;
}

export function logMismatches(context: FeatureContext, { logProblem }: ServerSettings): GroupFeature {
  const { attachment, record } = context;
  let logged: readonly VersionMismatch[] = [];
  const log = (mismatches: readonly VersionMismatch[]): void => {
    if (mismatches === logged) return;
    logged = mismatches;
    const older = mismatches.filter(({ outdated }) => outdated === 'them');
    const isRefused = mismatches.some((peer) => peer.outdated === 'us' && attachment.isWriter(peer));
    const refusal = `these devices run a release of Flotilla that is too old, and are refused: ${listDevices(older)}`;
    const reload = `${refusal}. Their changes do not reach this server until they reload an updated page`;
    const update = 'its pages run a newer release of Flotilla, and refuse this server. Update the server';
    logProblem(`outdated pages of group ${record.group}`, older.length > 0 ? reload : null);
    logProblem(`outdated server of group ${record.group}`, isRefused ? update : null);
  };
  return { onGroupChanged: () => log(attachment.mismatches), close: () => log([]) };
}
