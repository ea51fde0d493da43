/**
 * The contract of a connection in the making: takes and emits signals until the channels of both lanes are open.
 * Implemented over WebRTC for browsers, with simple-peer and without a library, and for Node in
 * `node/node-connection.ts`; and over a WebSocket in `transport/socket/`. `NetworkAttempt` uses it.
 */
import { type ChannelBinding, type Lane, type LinkPath, noBinding } from '../link.ts';
import type { ConnectionSignal, LinkWay } from '../signaling/signals.ts';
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

/** Why a connection closed, other than by our own call. */
export interface ConnectionEnd {
  readonly reason: 'failed' | 'closed-by-peer';
  readonly detail: string;
}

/** The link that a connection carries once its channels are open. */
export interface CarriedLink {
  /** Takes a message of either channel. */
  take(message: unknown): void;
  /** The connection has closed. The last event; the link then destroys the connection. */
  ended(end: ConnectionEnd): void;
}

export interface ConnectionListener {
  /** A signal for the other end. */
  signal(signal: ConnectionSignal): void;
  /**
   * Both channels are open, and both descriptions are in force. The returned link gets all further events but signals.
   */
  opened(channels: Readonly<Record<Lane, LaneChannel>>): CarriedLink;
  /** A message has arrived on one channel before the other one opened. */
  received(message: unknown): void;
  /** The connection has closed before there was a link. The last event; the listener then destroys the connection. */
  closed(end: ConnectionEnd): void;
  /** `ConnectionFacts.isReachable` may have changed. Not every WebRTC stack reports it. */
  iceChanged(): void;
  /** The search for own addresses is over. Each was a signal, or is one soon after. */
  gathered(): void;
}

/** What a connection knows about itself. */
export interface ConnectionFacts {
  /** ICE has found a pair of addresses that works. */
  readonly isReachable: boolean;
  /** The certificates that DTLS has checked. Known when the channels are open. */
  readonly binding: ChannelBinding;
  /** The selected pair of addresses, and its round trip. */
  path(): Promise<LinkPath>;
}

export interface Connection {
  readonly facts: ConnectionFacts;
  /** Takes a signal of the other end; an invalid one closes the connection. */
  signal(signal: ConnectionSignal): void;
  /**
   * Ends the connection at once, without further events. The other end is told once, in packets that may be lost. May
   * be called again.
   */
  destroy(): void;
}

export interface Connect {
  /**
   * Makes a connection, over WebRTC unless told otherwise. No event comes before it has returned.
   * @param place the signaling address of the server that is dialled: the server may name no other
   */
  (
    initiator: boolean,
    configuration: ConnectionConfiguration,
    listener: ConnectionListener,
    kind?: 'webrtc' | 'socket',
    place?: string | null,
  ): Connection;
  /** WebRTC if left out. */
  readonly way?: LinkWay;
}

const nothingYet: ConnectionFacts = {
  isReachable: false,
  binding: noBinding,
  path: () => Promise.resolve({ kind: 'webrtc', local: null, remote: null, rttMs: null }),
};

export function deferredConnect(load: () => Promise<Connect>): Connect {
  return (...call) => {
    const [, , listener] = call;
    const early: ConnectionSignal[] = [];
    let made: Connection | null = null;
    let isOver = false;
    const make = async (): Promise<void> => {
      const connect = await load();
      if (isOver) return;
      made = connect(...call);
      for (const signal of early) made.signal(signal);
    };
    make().catch((error: unknown) => {
      if (!isOver) listener.closed({ reason: 'failed', detail: `could not create the connection: ${String(error)}` });
    });
    return {
      get facts() {
        return made?.facts ?? nothingYet;
      },
      signal: (signal) => {
        if (made === null) early.push(signal);
        else made.signal(signal);
      },
      destroy: () => {
        isOver = true;
        made?.destroy();
      },
    };
  };
}
