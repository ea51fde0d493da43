/**
 * The contract of a signaling channel, where hosts that know a topic find each other and exchange texts before they are
 * linked: the signaling server (`signaling-client.ts`), or the tabs of one browser (`transport/tabs/tab-signaling.ts`).
 * Its operator is trusted with nothing.
 */
import type { ErrorCode, FoundingWish, PeerName } from '../../../signaling-server/protocol.ts';
import type { SignalingState } from '../transport.ts';

/** Events of a topic. */
export interface SignalingChannelListener {
  /** We have joined the topic, for the first time or again. These peers replace all earlier ones. */
  joined(peers: readonly PeerName[]): void;
  peerJoined(peer: PeerName): void;
  peerLeft(peer: PeerName): void;
  relayed(from: PeerName, data: string): void;
  /**
   * `connected` once we are in the topic.
   * @param problem why the channel does not let us in, from `problemOf`
   */
  stateChanged(state: SignalingState, problem?: string): void;
  /** Whether we want the founder's token, asked each time that we join. Left out where there is no group to found. */
  readonly founding?: () => FoundingWish;
  /**
   * Called when this host gets or loses the founder's token. It starts without.
   * @param isHosted the server stores the topic's group, so no host may create one
   */
  tokenChanged?(isOurs: boolean, isHosted?: boolean): void;
}

export interface SignalingChannel {
  join(topic: string, listener: SignalingChannelListener): void;
  leave(topic: string): void;
  /** Sends a text to a peer. It is lost while there is no connection; the caller tries again. */
  relay(topic: string, to: PeerName, data: string): void;
  /** The group of the topic is founded: the token is not given out any more. */
  founded(topic: string): void;
}

const wrongMessage = 'it did not understand a request from this page';

const reasons: Readonly<Record<ErrorCode, string>> = {
  'topic-full': 'this group is full',
  'too-many-topics': 'too many groups are open in this browser',
  'server-full': 'it is full',
  'address-full': 'too many people are connected from your network',
  'origin-refused': 'it does not accept connections from this site',
  unauthorized: 'this page is not authorized to use it',
  unavailable: 'it is temporarily unavailable',
  draining: 'it is shutting down',
  'handshake-timeout': 'this page took too long to connect',
  'slow-reader': 'your connection is too slow',
  'rate-limited': 'this page sent too many requests',
  'too-many-faults': wrongMessage,
  malformed: wrongMessage,
  'too-large': wrongMessage,
  'not-in-topic': wrongMessage,
  'no-such-peer': wrongMessage,
};

/**
 * Why a signaling server keeps us out, as a sentence for users. The server is not trusted, so its own words are not
 * shown.
 * @param text an error code, perhaps followed by a colon and more, as in the reason of a close
 */
export function problemOf(text: string): string | undefined {
  const [code = ''] = text.split(':');
  const reason = Object.hasOwn(reasons, code) ? reasons[code as ErrorCode] : null;
  return reason === null ? undefined : `waiting for the server: ${reason}`;
}
