/**
 * The `SignalingChannel` interface, through which hosts that know a topic discover each other and exchange messages
 * before they have a link. It is implemented by the client of the signaling server (`signaling-client.ts`) and for the
 * tabs of one browser (`transport/tabs/tab-signaling.ts`). The channel's operator is not trusted.
 */
import type { ErrorCode, FoundingWish, PeerName } from '../../../signaling-server/protocol.ts';
import type { SignalingState } from '../transport.ts';

/** Receives the events of one topic. */
export interface SignalingChannelListener {
  /** Called each time this host joins or rejoins the topic. `peers` replaces all previously known peers. */
  joined(peers: readonly PeerName[]): void;
  peerJoined(peer: PeerName): void;
  peerLeft(peer: PeerName): void;
  relayed(from: PeerName, data: string): void;
  /**
   * Called when the connection state changes. The state is `connected` once this host has joined the topic.
   * @param problem why the channel refuses this host, worded for end users
   */
  stateChanged(state: SignalingState, problem?: string): void;
  /**
   * Returns whether this host wants the bootstrap token. Called on every join. Absent if there is no group to
   * bootstrap.
   */
  readonly founding?: () => FoundingWish;
  /**
   * Called when this host gains or loses the bootstrap token. Initially the host does not hold it.
   * @param isHosted true if the server hosts the topic's group, so no host may create one
   */
  tokenChanged?(isOurs: boolean, isHosted?: boolean): void;
}

export interface SignalingChannel {
  join(topic: string, listener: SignalingChannelListener): void;
  leave(topic: string): void;
  /**
   * Sends `data` to a peer in the topic. The message is dropped while the channel is disconnected, so callers must
   * retry.
   */
  relay(topic: string, to: PeerName, data: string): void;
  /** Reports that the topic's group has been bootstrapped, so that the bootstrap token is no longer granted. */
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
 * Translates an error code of the signaling server into a sentence for end users. Returns undefined for an unknown
 * code. The server is not trusted, so its own text is never shown.
 * @param text an error code, optionally followed by a colon and details, as in a WebSocket close reason
 */
export function problemOf(text: string): string | undefined {
  const [code = ''] = text.split(':');
  const reason = Object.hasOwn(reasons, code) ? reasons[code as ErrorCode] : null;
  return reason === null ? undefined : `waiting for the server: ${reason}`;
}
