/** One end of a simulated WebSocket, with the parts of the browser's API and of the `ws` package that Flotilla uses. */
import { EventEmitter } from 'node:events';
import type { Network, Pipe } from './pipes.ts';
import type { SimProcess } from '../../../toolkit/world/scheduler.ts';

const connecting = 0;
const open = 1;
const closed = 3;
const abnormalClosure = 1006;

type Listener = (event: { readonly data: unknown; readonly reason: string }) => void;

/** Takes the server's end of a new connection. */
export type TakeSocket = (socket: SimSocket) => void;

export class SimSocket extends EventEmitter {
  readonly OPEN: number = open;
  readonly bufferedAmount = 0;
  readyState: number = connecting;
  binaryType = 'blob';
  onmessage: Listener | null = null;
  onclose: Listener | null = null;
  readonly #process: SimProcess;
  readonly #forget: () => void;
  /** The socket to which this one copies its bytes. */
  #spliced: SimSocket | null = null;
  #peer: { readonly socket: SimSocket; readonly pipe: Pipe } | null = null;

  constructor(process: SimProcess) {
    super();
    this.#process = process;
    this.#forget = process.atExit(() => this.terminate());
  }

  /**
   * Connects this socket to a process.
   * @param accept runs there, and calls `upgrade` with what takes the other end; null refuses the connection
   */
  dial(network: Network, server: SimProcess, accept: (upgrade: (take: TakeSocket | null) => void) => void): void {
    const there = network.pipe(this.#process, server);
    const back = network.pipe(server, this.#process);
    const refuse = (): void => back.send(() => this.#closed(abnormalClosure, ''));
    if (!server.isAlive) {
      refuse();
      return;
    }
    const forget = server.atExit(refuse);
    const upgrade = (take: TakeSocket | null): void => {
      forget();
      if (take === null || this.readyState !== connecting) {
        refuse();
        return;
      }
      const other = new SimSocket(server);
      other.readyState = open;
      other.#peer = { socket: this, pipe: back };
      this.#peer = { socket: other, pipe: there };
      back.send(() => {
        if (this.readyState !== connecting) return;
        this.readyState = open;
        this.emit('open');
      });
      take(other);
    };
    there.send(() => (this.readyState === connecting ? accept(upgrade) : upgrade(null)));
  }

  addEventListener(type: string, listener: Listener): void {
    this.on(type, (data: unknown) => listener({ data, reason: '' }));
  }

  #toPeer(arrive: (peer: SimSocket) => void): void {
    const peer = this.#peer;
    peer?.pipe.send(() => {
      if (peer.socket.readyState !== closed) arrive(peer.socket);
    });
  }

  send(message: string | Uint8Array): void {
    if (this.readyState !== open) return;
    this.#toPeer((peer) => {
      peer.onmessage?.({ data: message, reason: '' });
      peer.emit('message', typeof message === 'string' ? Buffer.from(message) : message, typeof message !== 'string');
    });
  }

  ping(): void {
    this.#ping(() => this.emit('pong'));
  }

  #ping(answered: () => void): void {
    this.#toPeer((peer) => {
      const answer = (): void => peer.#toPeer(answered);
      if (peer.#spliced === null) answer();
      else peer.#spliced.#ping(answer);
    });
  }

  /** Forwards everything that arrives here to another socket of this process. */
  spliceTo(other: SimSocket): void {
    this.#spliced = other;
    this.onmessage = ({ data }) => other.send(data as string | Uint8Array);
    this.onclose = ({ reason }) => other.close(undefined, reason);
  }

  close(code = 1000, reason = ''): void {
    if (this.readyState === closed) return;
    this.readyState = closed;
    this.#toPeer((peer) => peer.#closed(code, reason));
    this.#process.later(() => this.#closed(code, reason));
  }

  terminate(): void {
    this.close(abnormalClosure);
  }

  #closed(code: number, reason: string): void {
    this.readyState = closed;
    this.#forget();
    this.onclose?.({ data: null, reason });
    this.emit('close', code);
    this.onclose = null;
    this.removeAllListeners();
  }
}
