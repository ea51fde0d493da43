/** A socket's hold on its name. While it is released, it does not keep the closed server in memory. */
import type { NamedServer } from './namespace-server.ts';

export class SocketHold {
  readonly #terminate: () => void;
  #release: (() => void) | null = null;

  /** @param terminate closes the socket if the name closes while it is held */
  constructor(terminate: () => void) {
    this.#terminate = terminate;
  }

  /** Keeps the name open, and starts its `onOpen`. */
  take(server: NamedServer): void {
    this.#release = server.hold(this.#terminate);
    server.activate();
  }

  release(): void {
    this.#release?.();
    this.#release = null;
  }
}
