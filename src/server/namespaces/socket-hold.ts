/** A socket's hold on its namespace. While it is released, it does not keep the closed server in memory. */
import type { NamespaceServer } from './namespace-server.ts';

export class SocketHold {
  readonly #terminate: () => void;
  #release: (() => void) | null = null;

  /** @param terminate closes the socket if the namespace closes while it is held */
  constructor(terminate: () => void) {
    this.#terminate = terminate;
  }

  /** Keeps the namespace open, and starts its `onOpen`. */
  take(server: NamespaceServer): void {
    this.#release = server.hold(this.#terminate);
    server.activate();
  }

  release(): void {
    this.#release?.();
    this.#release = null;
  }
}
