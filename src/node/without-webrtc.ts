/**
 * Decides what a Node process can do without the optional package node-datachannel. Like a browser without WebRTC, it
 * connects only to servers, so a group that has only a signaling server is refused instead of waiting forever.
 */
import { RaftError } from '../errors.ts';
import type { Features } from '../host/feature-context.ts';
import { serverKeyOf } from '../identity/invite.ts';
import { optionalPackage } from '../optional-package.ts';
import type { Connect } from '../transport/network/connection.ts';
import { nodeConnection } from './node-connection.ts';

/** Loads node-datachannel. If that fails, resolves with the NOT_SUPPORTED error for the groups that need it. */
export async function loadWebRtc(): Promise<Connect | RaftError> {
  try {
    return nodeConnection(await optionalPackage('node-datachannel', () => import('node-datachannel')));
  } catch (error) {
    if (error instanceof RaftError) return error;
    throw error;
  }
}

const needsWebRtc = (signaling: string | null): boolean => signaling !== null && serverKeyOf(signaling) === null;

/**
 * Checks that this process can reach the members that it finds at a signaling address.
 * @throws RaftError NOT_SUPPORTED
 */
export async function checkReachable(signaling: string): Promise<void> {
  const webRtc = needsWebRtc(signaling) ? await loadWebRtc() : null;
  if (webRtc instanceof RaftError) throw webRtc;
}

/** Returns features that refuse to store or open a group that needs WebRTC, by throwing `missing`. */
export function serverGroupsOnly(features: Features, missing: RaftError): Features {
  return {
    ...features,
    // The address is known only after the stored record, the invite and the options have been compared.
    async chooseAddress(...sources) {
      const address = await features.chooseAddress(...sources);
      if (needsWebRtc(address.signaling)) throw missing;
      return address;
    },
    // A new group has no address to choose. The host deletes its member when this fails.
    async load(opening) {
      if (needsWebRtc(opening.record.signaling)) throw missing;
      return features.load(opening);
    },
  };
}
