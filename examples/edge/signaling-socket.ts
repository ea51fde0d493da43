/** Adapts a Workers WebSocket to the interface of the `ws` package, which the signaling server expects. */
import { EventEmitter } from 'node:events';
import type { WebSocket as NodeSocket } from 'ws';

class SignalingSocket extends EventEmitter {
  readonly OPEN = 1;
  /** Always 0: Workers do not expose the size of the send buffer. */
  readonly bufferedAmount = 0;
  readonly #socket: WebSocket;
  #hasReceived = true;

  constructor(socket: WebSocket) {
    super();
    this.#socket = socket;
    socket.addEventListener('message', ({ data }: MessageEvent<string | ArrayBuffer>) => {
      this.#hasReceived = true;
      const isText = typeof data === 'string';
      this.emit('message', isText ? Buffer.from(data) : Buffer.from(data), !isText);
    });
    socket.addEventListener('close', ({ code }) => this.emit('close', code));
  }

  get readyState(): number {
    return this.#socket.readyState;
  }

  send(text: string): void {
    this.#socket.send(text);
  }

  /**
   * Emulates a ping, which Workers cannot send: emits `pong` if any message arrived since the last call. Idle pages
   * send keep-alive messages.
   */
  ping(): void {
    if (this.#hasReceived) this.emit('pong');
    this.#hasReceived = false;
  }

  close(code?: number, reason?: string): void {
    this.#socket.close(code, reason);
  }

  terminate(): void {
    this.#socket.close();
  }
}

export const signalingSocket = (socket: WebSocket): NodeSocket => new SignalingSocket(socket) as unknown as NodeSocket;
