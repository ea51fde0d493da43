/** Adapts a WebSocket of the Workers runtime to the part of the package `ws` that a signaling `Connection` uses. */
import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import type { WebSocket as ServerSocket } from 'ws';
import type { Refusal } from '../../../signaling-server/admission.ts';
import { closeWith } from '../../../signaling-server/connection.ts';
import { bufferSource } from '../../identity/crypto.ts';
import { closeSocket, socketPair, type WorkerSocket } from './workers-runtime.ts';

const open = 1;
const closed = 3;
/** The close status for a message that is too large (RFC 6455, 7.4.1). */
export const tooLarge = 1009;

export class SignalingSocket extends EventEmitter {
  readonly OPEN: number = open;
  /** Always 0, because the runtime does not expose the size of the send buffer. */
  readonly bufferedAmount = 0;
  readyState: number = open;
  readonly #socket: WebSocket;
  readonly #maxBytes: number;

  /** @param maxBytes the size above which a message closes the socket */
  constructor(socket: WebSocket, maxBytes: number = Number.POSITIVE_INFINITY) {
    super();
    this.#socket = socket;
    this.#maxBytes = maxBytes;
  }

  get isOpen(): boolean {
    return this.readyState === open;
  }

  get asServerSocket(): ServerSocket {
    return this as unknown as ServerSocket;
  }

  /** Passes on a message that the object has received for this socket. */
  receive(message: string | ArrayBuffer): void {
    if (this.readyState !== open) return;
    const isText = typeof message === 'string';
    const bytes = isText ? Buffer.from(message) : Buffer.from(message);
    if (bytes.byteLength > this.#maxBytes) this.close(tooLarge);
    else this.emit('message', bytes, !isText);
  }

  send(message: string | Uint8Array, sent?: () => void): void {
    try {
      if (this.readyState === open) this.#socket.send(typeof message === 'string' ? message : bufferSource(message));
    } catch {
      this.terminate();
    }
    sent?.();
    this.emit('sent');
  }

  /** Does nothing, because the runtime cannot send pings. An idle page sends probes, which count as answers. */
  ping(): void {
    // Nothing to send.
  }

  /** Closes the socket, and emits `close` without waiting for the client, which may be gone. */
  close(status?: number, reason?: string): void {
    if (this.readyState !== open) return;
    this.readyState = closed;
    closeSocket(this.#socket, status, reason);
    queueMicrotask(() => this.emit('close', status));
  }

  /** Ends the connection as `close` does, but leaves the runtime's socket open. */
  detach(): void {
    this.readyState = closed;
    queueMicrotask(() => this.emit('close'));
  }

  terminate(): void {
    this.close();
  }
}

/** Returns the client's end of a WebSocket that delivers a refusal and closes. */
export function refusedSocket({ code, message }: Refusal): WorkerSocket {
  const { client, server } = socketPair();
  server.accept();
  closeWith(new SignalingSocket(server).asServerSocket, code, message);
  return client;
}
