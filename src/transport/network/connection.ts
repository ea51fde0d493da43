/**
 * The `Connection` interface: a network connection that exchanges signals until the channels of both lanes are open. It
 * is implemented over WebRTC for browsers (`transport/webrtc/`, with and without simple-peer) and for Node
 * (`node/node-connection.ts`), and over a WebSocket (`transport/socket/`). Used by `NetworkAttempt`.
 */
import { type ChannelBinding, type Lane, type LinkPath, noBinding } from '../link.ts';
import type { SharedSocket } from '../signaling/signaling-channel.ts';
import type { ConnectionSignal, TransportCapability } from '../signaling/signals.ts';
import type { LaneChannel } from './send-queue.ts';

/** A STUN or TURN server. Same shape as the DOM's `RTCIceServer`, redeclared so that it is available in Node. */
export interface IceServer {
  /** One or more URLs, such as `stun:HOST:PORT` or `turn:HOST:PORT`. */
  urls: string | string[];
  /** The username for a TURN server. */
  username?: string;
  /** The password for a TURN server. */
  credential?: string;
}

/** Which ICE candidates WebRTC may use: `all`, or only those of TURN servers (`relay`). */
export type IceTransportPolicy = 'all' | 'relay';

export interface ConnectionConfiguration {
  iceServers?: IceServer[];
  iceTransportPolicy?: IceTransportPolicy;
}

/** Why a connection closed, in cases other than a local call to `destroy`. */
export interface ConnectionEnd {
  readonly reason: 'failed' | 'closed-by-peer';
  readonly detail: string;
}

/** The link that receives a connection's events once its channels are open. */
export interface CarriedLink {
  /** Handles a message received on either channel. */
  handleMessage(message: unknown): void;
  /** Called when the connection has closed. No events follow, and the link must destroy the connection. */
  ended(end: ConnectionEnd): void;
}

export interface ConnectionListener {
  /** Called with a signal that must be delivered to the remote end. */
  signal(signal: ConnectionSignal): void;
  /**
   * Called when both channels are open and both session descriptions are applied. Returns the link that receives all
   * further messages and the close event.
   */
  opened(channels: Readonly<Record<Lane, LaneChannel>>): CarriedLink;
  /** Called with a message that arrived on one channel before the other channel opened. */
  received(message: unknown): void;
  /**
   * Called if the connection closes before `opened`. No events follow, and the listener must destroy the connection.
   */
  closed(end: ConnectionEnd): void;
  /** Called when `ConnectionFacts.isReachable` may have changed. Some WebRTC implementations never report this. */
  iceChanged(): void;
  /** Called when ICE candidate gathering is complete. The last candidates may still be signaled shortly afterwards. */
  gathered(): void;
  /** Called when a STUN or TURN server refuses a request or is unreachable. Only some browsers report this. */
  iceServerFailed?(url: string, code: number): void;
  /** Called when the connection starts to wait for its turn, possibly before `Connect` has returned. @internal */
  queued?(): void;
  /** Called when that wait is over. @internal */
  dequeued?(): void;
  /** Returns whether the remote end says that it votes, which shortens the wait. @internal */
  isToVoter?(): boolean;
  /** Returns whether the remote end is known only from a greeting, which may be a replay. @internal */
  isUnconfirmed?(): boolean;
}

/** The observable state of a connection. */
export interface ConnectionFacts {
  /** Whether ICE has found a working candidate pair. */
  readonly isReachable: boolean;
  /** The DTLS fingerprints of both ends, or their public keys for a WebSocket. Available once the channels are open. */
  readonly binding: ChannelBinding;
  /** Returns the selected candidate pair and its round-trip time. */
  path(): Promise<LinkPath>;
}

export interface Connection {
  readonly facts: ConnectionFacts;
  /**
   * Handles a signal from the remote end. A signal that cannot be applied closes the connection; a WebSocket connection
   * ignores signals that it does not expect.
   */
  signal(signal: ConnectionSignal): void;
  /**
   * Closes the connection immediately and emits no further events. The remote end is notified on a best-effort basis
   * only. Safe to call more than once.
   */
  destroy(): void;
}

export interface Connect {
  /**
   * Creates a connection, over WebRTC unless `kind` is `socket`. No event is emitted before this function returns.
   * @param signalingUrl the signaling URL of the server to connect to; the server's WebSocket URL must have the same
   *   hostname
   * @param shared the signaling WebSocket to that server, if it can carry the link
   */
  (
    initiator: boolean,
    configuration: ConnectionConfiguration,
    listener: ConnectionListener,
    kind?: 'webrtc' | 'socket',
    signalingUrl?: string | null,
    shared?: SharedSocket,
  ): Connection;
  /** The transport capability that this host announces. Defaults to `webrtc`. */
  readonly way?: TransportCapability;
}

const initialFacts: ConnectionFacts = {
  isReachable: false,
  binding: noBinding,
  path: () => Promise.resolve({ kind: 'webrtc', local: null, remote: null, rttMs: null }),
};

export function deferredConnect(load: () => Promise<Connect>): Connect {
  return (...call) => {
    const [, , listener] = call;
    const early: ConnectionSignal[] = [];
    let made: Connection | null = null;
    let isDestroyed = false;
    const make = async (): Promise<void> => {
      const connect = await load();
      if (isDestroyed) return;
      made = connect(...call);
      for (const signal of early) made.signal(signal);
    };
    make().catch((error: unknown) => {
      if (!isDestroyed)
        listener.closed({ reason: 'failed', detail: `could not create the connection: ${String(error)}` });
    });
    return {
      get facts() {
        return made?.facts ?? initialFacts;
      },
      signal: (signal) => {
        if (made === null) early.push(signal);
        else made.signal(signal);
      },
      destroy: () => {
        isDestroyed = true;
        made?.destroy();
      },
    };
  };
}
