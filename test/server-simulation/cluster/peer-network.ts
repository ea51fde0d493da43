/** The requests and sockets from one server process to the others, in place of `HttpPeerTransport`. */
import type { Attempt } from '../../../src/server/namespaces/attempt.ts';
import type { PeerRequest, PeerTransport } from '../../../src/server/cluster/peer-client.ts';
import type { Network } from '../world/pipes.ts';
import type { SimProcess } from '../../../toolkit/world/scheduler.ts';
import { SimSocket } from '../world/web-socket.ts';

/** The routes of a process that receive the requests and sockets of the others. `SimRouter` implements them. */
interface PeerRoutes {
  answerPeer(head: string, body: Uint8Array): Promise<Uint8Array | null>;
  acceptPeer(head: string, upgrade: (take: ((socket: SimSocket) => void) | null) => void): Promise<void>;
}

/** Returns the process that listens at an address; null if the port refuses connections. */
export type FindPeer = (address: string) => { readonly process: SimProcess; readonly router: PeerRoutes } | null;

const unreachable = { kind: 'unreachable', why: 'the connection was refused' } as const;
const interrupted = { kind: 'interrupted', why: 'the connection has ended' } as const;

export class PeerNetwork implements PeerTransport {
  readonly #network: Network;
  readonly #process: SimProcess;
  readonly #find: FindPeer;

  constructor(network: Network, process: SimProcess, find: FindPeer) {
    this.#network = network;
    this.#process = process;
    this.#find = find;
  }

  async post({ address, head, signal }: PeerRequest, body: Uint8Array): Promise<Attempt<Uint8Array>> {
    await this.#process.pause(1);
    const peer = this.#find(address);
    if (peer === null) return unreachable;
    if (signal.aborted) return interrupted;
    return new Promise((resolve) => {
      const back = this.#network.pipe(peer.process, this.#process);
      const forget = peer.process.atExit(() => back.send(() => resolve(interrupted)));
      signal.addEventListener('abort', () => resolve(interrupted));
      this.#network.pipe(this.#process, peer.process).send(() => {
        void peer.router.answerPeer(head, body).then((value) => {
          forget();
          back.send(() => resolve(value === null ? interrupted : { kind: 'done', value }));
        });
      });
    });
  }

  /** Opens a socket. `take` is called before its first message. */
  async dial({ address, head, signal }: PeerRequest, take: (socket: SimSocket) => void): Promise<Attempt<null>> {
    await this.#process.pause(1);
    const peer = this.#find(address);
    if (peer === null) return unreachable;
    if (signal.aborted) return interrupted;
    return new Promise((resolve) => {
      const socket = new SimSocket(this.#process);
      const cancel = (): void => socket.terminate();
      signal.addEventListener('abort', cancel);
      socket.once('close', () => resolve({ kind: 'refused', why: 'the process that was asked does not serve it' }));
      socket.once('open', () => {
        signal.removeEventListener('abort', cancel);
        resolve({ kind: 'done', value: null });
        take(socket);
      });
      socket.dial(this.#network, peer.process, (upgrade) => void peer.router.acceptPeer(head, upgrade));
    });
  }
}
