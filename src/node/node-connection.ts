/**
 * Implements `Connection` for Node on libdatachannel, whose binding is the package node-datachannel.
 *
 * The binding closes a connection or a channel whose object is garbage, and keeps the process alive until it has
 * reported that both are closed. The callbacks given to it hold on to the connection until then. Channels are closed
 * only with their connection: if the other end closes one at the same moment, the binding never reports it.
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

/** @param library the package node-datachannel */
export function nodeConnection({ PeerConnection }: Pick<typeof library, 'PeerConnection'>): Connect {
  return (initiator, configuration, listener) => {
    const peer = new PeerConnection('', libraryConfiguration(configuration));
    return new NodeConnection(initiator, peer, configuration.iceTransportPolicy === 'relay', listener);
  };
}

/**
 * The binding aborts the process when a callback throws. Throws the error outside of it, so that it is an uncaught
 * exception like others.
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

/** Candidates of a description that are no relays. */
const directCandidates = /^a=candidate:(?!.* typ relay).*\r?\n/gm;

/** States that libdatachannel does not leave, other than for `closed`. */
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
  /** Candidates that came before the description they belong to; null after it came. */
  #early: RTCIceCandidateInit[] | null = [];
  /**
   * News of our candidates, which wait until the answer is in force. The other end would connect at once, and its first
   * message of the DTLS handshake would come too early: the library forgets it, and the other end repeats it after a
   * second only. Or DTLS would look for the fingerprint before the library has read it from the answer, and fail.
   */
  #held: (() => void)[] = [];
  #isClosed = false;

  /**
   * @param isRelayed uses relays only. The library itself leaves other addresses out of what it tells, but would still
   *   send packets to every address that it is told.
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
        // Messages came before, but each callback of the binding has a queue of its own.
        if (reason !== undefined) setImmediate(() => this.#ended({ reason, detail: `the connection is ${state}` }));
      }),
    );
    // The first channel makes the offer.
    if (initiator) this.#openChannels();
  }

  /** Calls back when the description of the other end is in force. */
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
          else this.#link.take(message);
        }),
      );
      channels[lane].onOpen(guarded(() => this.#opened(channels)));
    }
    // Last, since the binding empties its queues in the order in which they were made.
    for (const lane of lanes) {
      channels[lane].onClosed(
        guarded(() => this.#ended({ reason: 'closed-by-peer', detail: `the ${lane} channel was closed` })),
      );
    }
  }

  #opened(channels: Readonly<Record<Lane, DataChannel>>): void {
    // When the first one reports that it is open, the other one may be open too, and will report it as well.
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
    // Makes the answer to an offer.
    const sdp = this.#isRelayed ? signal.sdp.replace(directCandidates, '') : signal.sdp;
    // The end that offers becomes the client of DTLS: it connects last, and would not hear a client that is earlier.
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
      // The fingerprint of the certificate itself: a description might be read differently here and in the library.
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
 * Translates the configuration of an RTCPeerConnection for libdatachannel, which reaches TURN servers over UDP alone.
 * Of a list for browsers it takes what it can use.
 * @throws Error for an invalid address of a server, a TURN server without username and credential, and when no TURN
 * server can be used
 */
export function libraryConfiguration({
  iceServers = [],
  iceTransportPolicy = 'all',
}: ConnectionConfiguration): RtcConfig {
  const all = iceServers.flatMap(readServer);
  const usable = all.filter(({ relayType = 'TurnUdp' }) => relayType === 'TurnUdp');
  if (usable.length < all.length && usable.every(({ relayType }) => relayType === undefined)) {
    throw new TypeError('Node supports TURN over UDP only, but all of these servers use TCP or TLS');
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
