/**
 * Implements `Connection` for Node with libdatachannel, through its binding node-datachannel.
 *
 * The binding closes a connection or channel when its object is garbage-collected, and keeps the process alive until it
 * has reported both as closed. Our callbacks keep the connection referenced until then. Channels are closed only
 * together with their connection, because the binding never reports a channel that both ends close at once.
 */
import type * as library from 'node-datachannel';
import type { RtcConfig } from 'node-datachannel';
import { type Lane, lanes } from '../transport/link.ts';
import type { Signal } from '../transport/signaling/signals.ts';
import { channelIds, fingerprints } from '../transport/webrtc/data-channels.ts';
import type { LaneChannel } from '../transport/network/send-queue.ts';
import type {
  CarriedLink,
  Connect,
  ConnectionConfiguration,
  ConnectionEnd,
  ConnectionFacts,
  ConnectionListener,
  Connection,
  IceServer,
} from '../transport/network/connection.ts';

type PeerConnection = library.PeerConnection;
type DataChannel = library.DataChannel;

/** Creates a `Connect` function that opens WebRTC connections with the given node-datachannel module. */
export function nodeConnection({ PeerConnection }: Pick<typeof library, 'PeerConnection'>): Connect {
  return (initiator, configuration, listener) => {
    const peer = new PeerConnection('', libraryConfiguration(configuration));
    return new NodeConnection(initiator, peer, configuration.iceTransportPolicy === 'relay', listener);
  };
}

/**
 * Wraps a callback so that its errors are rethrown as ordinary uncaught exceptions. The binding would otherwise abort
 * the process.
 */
function guarded<Values extends unknown[]>(callback: (...values: Values) => void): (...values: Values) => void {
  return (...values) => {
    try {
      callback(...values);
    } catch (error) {
      setImmediate(() => {
        throw error;
      });
    }
  };
}

/** Matches the SDP lines of all ICE candidates that are not relay candidates. */
const directCandidates = /^a=candidate:(?!.* typ relay).*\r?\n/gm;

/** Maps the terminal connection states of libdatachannel to our close reasons. */
const ends: Readonly<Record<string, ConnectionEnd['reason']>> = {
  disconnected: 'closed-by-peer',
  closed: 'closed-by-peer',
  failed: 'failed',
};

class NodeConnection implements Connection {
  readonly facts: ConnectionFacts;
  readonly #peer: PeerConnection;
  readonly #isRelayed: boolean;
  readonly #listener: ConnectionListener;
  #channels: Readonly<Record<Lane, DataChannel>> | null = null;
  #link: CarriedLink | null = null;
  /** Remote candidates that arrived before the remote description. Null once that description is set. */
  #early: RTCIceCandidateInit[] | null = [];
  /**
   * Local candidate events, held back until the remote description is set. Otherwise the peer could start DTLS too
   * early: libdatachannel would either drop its first message, which is retransmitted only after a second, or fail
   * because the fingerprint is not known yet.
   */
  #held: (() => void)[] = [];
  #isClosed = false;

  /**
   * @param isRelayed whether to use only TURN relays. libdatachannel then hides our direct candidates, but would still
   *   send packets to the peer's, so this class filters those out.
   */
  constructor(initiator: boolean, peer: PeerConnection, isRelayed: boolean, listener: ConnectionListener) {
    this.#peer = peer;
    this.#isRelayed = isRelayed;
    this.#listener = listener;
    this.facts = factsOf(peer);
    peer.onLocalDescription(
      guarded((sdp, type) => {
        if (type === 'offer' || type === 'answer') this.#emit({ type, sdp });
      }),
    );
    peer.onLocalCandidate(
      guarded((line, sdpMid) => {
        const candidate = { candidate: line.replace(/^a=/, ''), sdpMid, sdpMLineIndex: 0 };
        this.#whenDescribed(() => this.#emit({ type: 'candidate', candidate }));
      }),
    );
    peer.onIceStateChange(
      guarded(() => {
        if (!this.#isClosed) listener.iceChanged();
      }),
    );
    peer.onGatheringStateChange(
      guarded((state) => {
        if (state === 'complete')
          this.#whenDescribed(() => {
            if (!this.#isClosed) listener.gathered();
          });
      }),
    );
    peer.onStateChange(
      guarded((state) => {
        const reason = ends[state];
        // Defer the close, so that earlier messages are delivered first: each callback of the binding has its own
        // queue.
        if (reason !== undefined) setImmediate(() => this.#ended({ reason, detail: `the connection is ${state}` }));
      }),
    );
    // Creating the first data channel triggers the offer.
    if (initiator) this.#openChannels();
  }

  /** Runs `callback` once the remote description is set, or immediately if it already is. */
  #whenDescribed(callback: () => void): void {
    if (this.#early === null) callback();
    else this.#held.push(callback);
  }

  #emit(signal: Signal): void {
    if (!this.#isClosed) this.#listener.signal(signal);
  }

  #openChannels(): void {
    const make = (lane: Lane): DataChannel =>
      this.#peer.createDataChannel(lane, { negotiated: true, id: channelIds[lane] });
    const channels = { control: make('control'), bulk: make('bulk') };
    this.#channels = channels;
    for (const lane of lanes) {
      channels[lane].onMessage(
        guarded((message) => {
          if (this.#isClosed) return;
          if (this.#link === null) this.#listener.received(message);
          else this.#link.handleMessage(message);
        }),
      );
      channels[lane].onOpen(guarded(() => this.#opened(channels)));
    }
    // Register these last: the binding drains its queues in creation order, and messages must precede the close.
    for (const lane of lanes) {
      channels[lane].onClosed(
        guarded(() => this.#ended({ reason: 'closed-by-peer', detail: `the ${lane} channel was closed` })),
      );
    }
  }

  #opened(channels: Readonly<Record<Lane, DataChannel>>): void {
    // Both channels report `open`, and both may already be open at the first report, so create the link only once.
    if (this.#isClosed || this.#link !== null || !lanes.every((lane) => channels[lane].isOpen())) return;
    this.#link = this.#listener.opened({ control: laneChannel(channels.control), bulk: laneChannel(channels.bulk) });
  }

  signal(signal: Signal): void {
    if (this.#isClosed) return;
    try {
      this.#take(signal);
    } catch (error) {
      this.#ended({ reason: 'failed', detail: String(error) });
    }
  }

  #take(signal: Signal): void {
    if (signal.type === 'candidate') {
      if (this.#early === null) this.#addCandidate(signal.candidate);
      else this.#early.push(signal.candidate);
      return;
    }
    // Setting a remote offer, below, also generates our answer.
    const sdp = this.#isRelayed ? signal.sdp.replace(directCandidates, '') : signal.sdp;
    // Make the offerer the DTLS client. It connects last, so it would miss the first message of an earlier client.
    this.#peer.setRemoteDescription(sdp.replace('a=setup:actpass', 'a=setup:active'), signal.type);
    if (this.#channels === null) this.#openChannels();
    const early = this.#early ?? [];
    this.#early = null;
    for (const candidate of early) this.#addCandidate(candidate);
    for (const callback of this.#held.splice(0)) callback();
  }

  #addCandidate({ candidate = '', sdpMid }: RTCIceCandidateInit): void {
    if (candidate === '' || (this.#isRelayed && !candidate.includes(' typ relay'))) return;
    this.#peer.addRemoteCandidate(candidate, sdpMid ?? '0');
  }

  #ended(end: ConnectionEnd): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#link === null) this.#listener.closed(end);
    else this.#link.ended(end);
  }

  destroy(): void {
    this.#isClosed = true;
    this.#peer.close();
  }
}

function laneChannel(channel: DataChannel): LaneChannel {
  return {
    send: (message) => channel.sendMessageBinary(message),
  };
}

function factsOf(peer: PeerConnection): ConnectionFacts {
  return {
    get isReachable() {
      const state = peer.iceState();
      return state === 'connected' || state === 'completed';
    },
    get binding() {
      // Use the fingerprint of the actual certificate, because we might parse the SDP differently from the library.
      const { algorithm, value } = peer.remoteFingerprint();
      return {
        local: fingerprints(peer.localDescription()?.sdp ?? ''),
        remote: fingerprints(`a=fingerprint:${algorithm} ${value}`),
      };
    },
    path: () => {
      const pair = peer.getSelectedCandidatePair();
      const rttMs = peer.rtt();
      const describe = ({ type, address, port, transportType }: NonNullable<typeof pair>['local']): string =>
        `${type} ${address}:${port} ${transportType.toLowerCase()}`;
      return Promise.resolve({
        kind: 'webrtc',
        local: pair && describe(pair.local),
        remote: pair && describe(pair.remote),
        rttMs: rttMs < 0 ? null : rttMs,
      });
    },
  };
}

const serverAddress = /^(stuns?|turns?):(\[[\da-f:.]+\]|[^\s:?[\]/@]+)(?::(\d{1,5}))?(?:\?transport=(udp|tcp))?$/i;

/**
 * Converts an `RTCPeerConnection` configuration for libdatachannel. Drops TURN servers that use TCP or TLS, which
 * libdatachannel does not support.
 * @throws Error for an invalid server URL, a TURN server without credentials, or if all TURN servers were dropped
 */
export function libraryConfiguration({
  iceServers = [],
  iceTransportPolicy = 'all',
}: ConnectionConfiguration): RtcConfig {
  const all = iceServers.flatMap(readServer);
  const usable = all.filter(({ relayType = 'TurnUdp' }) => relayType === 'TurnUdp');
  if (usable.length < all.length && usable.every(({ relayType }) => relayType === undefined)) {
    throw new TypeError('Node supports TURN over UDP only, but all the given TURN servers use TCP or TLS');
  }
  return { iceServers: usable, iceTransportPolicy };
}

function readServer({ urls, username, credential }: IceServer): library.IceServer[] {
  return [urls].flat().map((url) => {
    const [, scheme = '', host = '', port, transport] = serverAddress.exec(url) ?? [];
    if (host === '' || Number(port ?? 0) > 65_535) throw new SyntaxError(`${url} is not a valid STUN or TURN URL`);
    const isSecure = scheme.toLowerCase().endsWith('s');
    const server = { hostname: host.replace(/^\[|\]$/g, ''), port: Number(port ?? (isSecure ? 5349 : 3478)) };
    if (scheme.toLowerCase().startsWith('stun')) return server;
    if (username === undefined || credential === undefined) throw new TypeError(`${url} needs username and credential`);
    if (typeof username !== 'string' || typeof credential !== 'string') {
      throw new TypeError(`username and credential of ${url} must be strings`);
    }
    const relayType = isSecure ? 'TurnTls' : transport?.toLowerCase() === 'tcp' ? 'TurnTcp' : 'TurnUdp';
    return { ...server, username, password: credential, relayType };
  });
}
