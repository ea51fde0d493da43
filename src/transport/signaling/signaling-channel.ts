/**
 * The `SignalingChannel` interface, through which hosts that know a topic discover each other and exchange messages
 * before they have a link. It is implemented by the client of the signaling server (`signaling-client.ts`) and for the
 * tabs of one browser (`transport/tabs/tab-signaling.ts`). The channel's operator is not trusted.
 */
import type { AnnouncedIceServer } from '../../../signaling-server/ice-servers.ts';
import type { FoundingWish, PeerName, ServerMember } from '../../../signaling-server/protocol.ts';
import type { ConnectionProblem, SignalingState } from '../transport.ts';

/** An open signaling WebSocket to a `flotilla serve` server, which also carries the link to that server's host. */
export interface SharedSocket {
  /** The server's host, as the server has announced it. Only the link's handshake authenticates it. */
  readonly member: ServerMember;
  /** Sends a binary message. */
  readonly send: (message: Uint8Array<ArrayBuffer>) => void;
  isOpen: boolean;
  /** The receiver of the socket's binary messages, which the link sets. */
  channel?: { receive(message: Uint8Array): unknown; ended(): void };
}

/** Receives the events of one topic. */
export interface SignalingChannelListener {
  /**
   * Called when the request to join the topic has been sent. Messages may follow it without waiting for `joined`.
   * @param member the server's own host, if it has announced one. `peerLeft` reports if that is not in the topic.
   * @param relaysToAll whether a message to `allPeers` reaches the peers that `joined` will list, except `member`
   */
  joining?(member: ServerMember | undefined, relaysToAll: boolean): void;
  /** Called each time this host joins or rejoins the topic. `peers` replaces all previously known peers. */
  joined(peers: readonly PeerName[]): void;
  peerJoined(peer: PeerName): void;
  /** Called for a peer that this host must greet, on a channel that discovers its peers one by one. */
  found?(peer: PeerName): void;
  /** @param peer null if all peers have left */
  peerLeft(peer: PeerName | null): void;
  relayed(from: PeerName, data: string): void;
  /**
   * Called when the connection state changes. The state is `connected` once this host has joined the topic.
   * @param problem why the channel cannot be used
   */
  stateChanged(state: SignalingState, problem?: ConnectionProblem): void;
  /**
   * Returns whether this host wants the bootstrap token. Called on every join. Absent if there is no group to
   * bootstrap.
   */
  readonly founding?: () => FoundingWish | undefined;
  /**
   * Called when this host gains or loses the bootstrap token. Initially the host does not hold it.
   * @param isHosted true if the server hosts the topic's group, so no host may create one
   */
  tokenChanged?(isOurs: boolean, isHosted?: boolean): void;
}

export interface SignalingChannel {
  /** The current connection, if it can carry a link to the server's own host. */
  readonly shared?: SharedSocket | undefined;
  /** The STUN and TURN servers that the channel's server has announced last. */
  readonly iceServers?: readonly AnnouncedIceServer[];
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
