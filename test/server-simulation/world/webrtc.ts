/** Simulated WebRTC connections between browsers: an offer, an answer, then two ordered channels. */
import type {
  CarriedLink,
  Connect,
  Connection,
  ConnectionFacts,
  ConnectionListener,
} from '../../../src/transport/network/connection.ts';
import type { ConnectionSignal } from '../../../src/transport/signaling/signals.ts';
import type { Network, Pipe } from './pipes.ts';
import type { Computer, SimProcess } from '../../../toolkit/world/scheduler.ts';

const candidate = '\na=candidate:simulated';

export class SimWebRtc {
  readonly network: Network;
  /** A description names a connection by its position here. */
  readonly connections: SimConnection[] = [];
  /** Pairs of computers between which all packets are lost. */
  readonly cuts: Set<readonly [Computer, Computer]> = new Set();

  constructor(network: Network) {
    this.network = network;
  }

  isCut(one: Computer, other: Computer): boolean {
    return one !== other && [...this.cuts].some((pair) => pair.includes(one) && pair.includes(other));
  }

  connectIn(process: SimProcess): Connect {
    return (initiator, _configuration, listener) => new SimConnection(this, process, initiator, listener);
  }
}

class SimConnection implements Connection {
  readonly #webRtc: SimWebRtc;
  readonly #process: SimProcess;
  readonly #listener: ConnectionListener;
  readonly #id: number;
  #peer: { readonly end: SimConnection; readonly pipe: Pipe } | null = null;
  #link: CarriedLink | null = null;
  #isOver = false;
  /** A reliable channel delivers nothing after a message that a cut has lost. */
  #isCut = false;

  constructor(webRtc: SimWebRtc, process: SimProcess, initiator: boolean, listener: ConnectionListener) {
    this.#webRtc = webRtc;
    this.#process = process;
    this.#listener = listener;
    this.#id = webRtc.connections.push(this) - 1;
    if (initiator) this.#describe('offer');
  }

  get facts(): ConnectionFacts {
    return {
      isReachable: this.#link !== null,
      binding: { local: `sim ${this.#id}`, remote: `sim ${this.#peer === null ? '' : this.#peer.end.#id}` },
      path: () => Promise.resolve({ kind: 'webrtc', local: null, remote: null, rttMs: null }),
    };
  }

  #describe(type: 'offer' | 'answer'): void {
    this.#process.after(2, () => {
      if (!this.#isOver) this.#listener.signal({ type, sdp: `${this.#id}${candidate}` });
    });
  }

  signal(signal: ConnectionSignal): void {
    const end = 'sdp' in signal ? this.#webRtc.connections[Number.parseInt(signal.sdp, 10)] : undefined;
    if (end === undefined || this.#isOver || this.#peer !== null) return;
    this.#peer = { end, pipe: this.#webRtc.network.pipe(this.#process, end.#process) };
    if (signal.type === 'offer') this.#describe('answer');
    else this.#toPeer((answerer) => answerer.#accept());
  }

  #accept(): void {
    this.#toPeer((offerer) => offerer.#open());
    this.#open();
  }

  #open(): void {
    const channel = { send: (message: Uint8Array) => this.#send(message.slice().buffer) };
    this.#link = this.#listener.opened({ control: channel, bulk: channel });
  }

  #send(message: ArrayBuffer): void {
    this.#toPeer((end) => end.#link?.handleMessage(message));
  }

  #toPeer(arrive: (end: SimConnection) => void): void {
    const peer = this.#peer;
    if (peer === null || this.#process.computer.blocksWebRtc || peer.end.#process.computer.blocksWebRtc) return;
    this.#isCut ||= this.#webRtc.isCut(this.#process.computer, peer.end.#process.computer);
    if (this.#isCut) return;
    peer.pipe.send(() => {
      if (!peer.end.#isOver) arrive(peer.end);
    });
  }

  /** A tab that crashes never calls this, so its peers only notice the silence. */
  destroy(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#toPeer((end) => {
      end.#isOver = true;
      const reason = { reason: 'closed-by-peer', detail: 'the other end closed the connection' } as const;
      if (end.#link === null) end.#listener.closed(reason);
      else end.#link.ended(reason);
    });
  }
}
