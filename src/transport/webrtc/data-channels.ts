/**
 * Code shared by the `Connection` implementations on `RTCPeerConnection`: a data channel for each lane, and access to
 * the DTLS fingerprints and the network path. Both ends create the channels with fixed ids, so no in-band negotiation
 * is needed.
 */
import { type ChannelBinding, type Lane, lanes } from '../link.ts';
import type { CarriedLink, ConnectionEnd, ConnectionFacts, ConnectionListener } from '../network/connection.ts';
import { readPath } from './candidate-path.ts';

/**
 * The SCTP stream id of each lane's data channel. The ids are high to avoid those that browsers assign automatically.
 */
export const channelIds: Readonly<Record<Lane, number>> = { control: 100, bulk: 101 };

export class LaneChannels {
  readonly facts: ConnectionFacts;
  readonly #listener: ConnectionListener;
  #link: CarriedLink | null = null;
  #isClosed = false;

  /**
   * Creates the data channels on a connection that has not been negotiated yet.
   *
   * `opened` is reported only once the current session descriptions are also available. In Chromium a channel can open
   * before that. The handshake would then find no fingerprints, and mistake the remote end for a man in the middle.
   */
  constructor(connection: RTCPeerConnection, listener: ConnectionListener) {
    this.#listener = listener;
    this.facts = factsOf(connection);
    connection.addEventListener('iceconnectionstatechange', () => listener.iceChanged());
    connection.addEventListener('icecandidateerror', ({ url, errorCode }) =>
      listener.iceServerFailed?.(url, errorCode),
    );
    connection.addEventListener('icegatheringstatechange', () => {
      if (connection.iceGatheringState === 'complete') listener.gathered();
    });
    const open = (): void => {
      // Both channels may already be open at the first open event, so make sure that `opened` is reported only once.
      if (this.#isClosed || this.#link !== null || !lanes.every((lane) => channels[lane].readyState === 'open')) return;
      if (connection.currentLocalDescription === null || connection.currentRemoteDescription === null) return;
      connection.removeEventListener('signalingstatechange', open);
      this.#link = listener.opened(channels);
    };
    connection.addEventListener('signalingstatechange', open);
    const make = (lane: Lane): RTCDataChannel => {
      const channel = connection.createDataChannel(lane, { negotiated: true, id: channelIds[lane] });
      channel.binaryType = 'arraybuffer';
      channel.onopen = open;
      channel.onmessage = ({ data }) => {
        if (this.#link !== null) this.#link.handleMessage(data);
        else if (!this.#isClosed) listener.received(data);
      };
      channel.onclose = () => this.close({ reason: 'closed-by-peer', detail: `the ${lane} channel was closed` });
      return channel;
    };
    const channels: Readonly<Record<Lane, RTCDataChannel>> = { control: make('control'), bulk: make('bulk') };
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Reports that the connection has closed. Only the first call has an effect, and none after `silence`. */
  close(end: ConnectionEnd): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#link === null) this.#listener.closed(end);
    else this.#link.ended(end);
  }

  /** Suppresses the close event, and prevents a link from being opened. */
  silence(): void {
    this.#isClosed = true;
  }
}

function factsOf(connection: RTCPeerConnection): ConnectionFacts {
  return {
    get isReachable() {
      return connection.iceConnectionState === 'connected' || connection.iceConnectionState === 'completed';
    },
    /** The DTLS fingerprints in the current local and remote session descriptions. */
    get binding(): ChannelBinding {
      return {
        local: fingerprints(connection.currentLocalDescription?.sdp ?? ''),
        remote: fingerprints(connection.currentRemoteDescription?.sdp ?? ''),
      };
    },
    path: () => readPath(connection),
  };
}

/**
 * Extracts all DTLS fingerprints from an SDP as one sorted string, so that the channel binding covers every one of
 * them.
 */
export function fingerprints(sdp: string): string {
  const found = [...sdp.matchAll(/^a=fingerprint:(\S+)\s+([0-9A-Fa-f:]+)\s*$/gm)];
  const texts = found.map(([, algorithm = '', digest = '']) => `${algorithm.toLowerCase()} ${digest.toUpperCase()}`);
  return [...new Set(texts)].sort().join(', ');
}
