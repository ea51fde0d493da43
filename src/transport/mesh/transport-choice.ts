/**
 * The criteria by which `MeshPeer` chooses a transport and the offering side: a BroadcastChannel to a tab of the same
 * browser, a WebSocket to a server (always opened by the client), and WebRTC otherwise. Both hosts apply the same
 * criteria, so their offers never collide.
 */
import type { LinkKind } from '../signaling/link-attempt.ts';
import type { SignalPath } from '../signaling/peer-discovery.ts';
import type { TransportCapability } from '../signaling/signals.ts';

/** The transport that can connect two hosts, and whether the local host sends the offer (`isOurs`). */
export interface TransportChoice {
  readonly kind: LinkKind;
  readonly isOurs: boolean;
}

/** The transport that each type of offer requests. */
export const offered = { offer: 'webrtc', 'tab-offer': 'direct', 'socket-offer': 'socket' } as const;

/**
 * Selects the transport and the offering side. Returns null if the hosts cannot connect: one lacks WebRTC, and neither
 * is a server.
 * @param hasSmallerId whether the local host's id is smaller than the remote host's
 */
export function selectTransport(
  path: SignalPath | undefined,
  local: TransportCapability,
  remote: TransportCapability,
  hasSmallerId: boolean,
): TransportChoice | null {
  if (path?.kind === 'tab') return { kind: 'direct', isOurs: hasSmallerId };
  if (local === 'door') return { kind: 'socket', isOurs: remote === 'door' && hasSmallerId };
  if (remote === 'door') return { kind: 'socket', isOurs: true };
  return local === 'dial' || remote === 'dial' ? null : { kind: 'webrtc', isOurs: hasSmallerId };
}

/**
 * Returns whether the remote host is allowed to offer a link of `kind` on `path`.
 * @param hasSmallerId whether the local host's id is smaller than the remote host's
 */
export function mayOffer(kind: LinkKind, path: SignalPath, local: TransportCapability, hasSmallerId: boolean): boolean {
  if (kind === 'socket') return local === 'door';
  if (hasSmallerId) return false;
  // Accept a tab offer only if it arrived over the tab-to-tab signaling channel.
  return kind === 'direct' ? path.kind === 'tab' : local === 'webrtc';
}
