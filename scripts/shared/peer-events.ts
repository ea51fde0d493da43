/**
 * A minimal replacement for Node's streams in simple-peer, substituted by `scripts/shared/simple-peer.ts`. simple-peer
 * extends a stream, but links use only its events, because frames have their own data channels.
 */
type Listener = (...details: readonly unknown[]) => void;

export class Duplex {
  readonly #listeners = new Map<string, Set<Listener>>();

  on(event: string, listener: Listener): this {
    const listeners = this.#listeners.get(event) ?? new Set();
    this.#listeners.set(event, listeners.add(listener));
    return this;
  }

  emit(event: string, ...details: readonly unknown[]): void {
    for (const listener of [...(this.#listeners.get(event) ?? [])]) listener(...details);
  }

  /** Receives a message from simple-peer's own data channel. */
  push(data: unknown): void {
    this.emit('data', data);
  }
}
