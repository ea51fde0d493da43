/** Explains why a remote host has no open link, for `group.diagnose()`. */
import type { AttemptFailure, LinkAttempt } from '../signaling/link-attempt.ts';
import type { PeerDiagnosis } from '../transport.ts';
import type { TransportChoice } from './transport-choice.ts';

export const noPath = 'no signaling server or other peer can relay signaling messages to this peer';

export interface PeerFailure {
  readonly reason: AttemptFailure['reason'] | 'handshake-refused' | 'version-mismatch';
  readonly detail: string;
}

export interface UnlinkedPeer {
  /** The stage of the connection that is being set up; null if there is none. */
  readonly stage: LinkAttempt['stage'] | 'handshake' | null;
  readonly failure: PeerFailure | null;
  readonly hasPath: boolean;
  readonly isOmitted: boolean;
  readonly transport: TransportChoice | null;
}

export function diagnosePeer({
  stage,
  failure,
  hasPath,
  isOmitted,
  transport,
}: UnlinkedPeer): Pick<PeerDiagnosis, 'state' | 'detail'> {
  if (isOmitted) return { state: 'no-webrtc', detail: 'the group is large, so its server relays between these pages' };
  if (stage !== null) {
    const before = failure === null ? '' : `; previous failure: ${failure.detail}`;
    return { state: 'connecting', detail: `connecting, at stage "${stage}"${before}` };
  }
  if (failure !== null) return { state: failure.reason, detail: failure.detail };
  if (!hasPath) return { state: 'no-signaling', detail: noPath };
  if (transport === null) return { state: 'no-webrtc', detail: 'one side has no WebRTC, and neither side is a server' };
  if (!transport.isOurs) return { state: 'waiting-for-offer', detail: "waiting for the peer's connection offer" };
  return { state: 'connecting', detail: 'a connection attempt is about to start' };
}
