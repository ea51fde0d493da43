/**
 * Replaces `readable-stream` for simple-peer, whose `Peer` extends `Duplex`. It has the members that simple-peer calls
 * on itself. It cannot buffer, pipe or write: links use only the events, because frames have their own data channels.
 */
type Listener = (...details: readonly unknown[]) => void;

interface Subscription {
  readonly event: string;
  readonly listener: Listener;
  readonly isOnce: boolean;
}

export class Duplex {
  readonly _readableState = { ended: false };
  readonly _writableState = { finished: false };
  readonly #subscriptions = new Set<Subscription>();

  on(event: string, listener: Listener): this {
    this.#subscriptions.add({ event, listener, isOnce: false });
    return this;
  }

  once(event: string, listener: Listener): this {
    this.#subscriptions.add({ event, listener, isOnce: true });
    return this;
  }

  removeListener(event: string, listener: Listener): this {
    const found = this.#subscribedTo(event).find((subscription) => subscription.listener === listener);
    if (found !== undefined) this.#subscriptions.delete(found);
    return this;
  }

  emit(event: string, ...details: readonly unknown[]): void {
    for (const subscription of this.#subscribedTo(event)) {
      if (subscription.isOnce) this.#subscriptions.delete(subscription);
      subscription.listener(...details);
    }
  }

  /** Delivers a message of simple-peer's own data channel. Null ends the readable side. */
  push(data: unknown): void {
    if (data === null) this._readableState.ended = true;
    else this.emit('data', data);
  }

  /** Ends the writable side. simple-peer calls this only while it is being destroyed, when it ignores `finish`. */
  end(): void {
    this._writableState.finished = true;
  }

  #subscribedTo(event: string): Subscription[] {
    return [...this.#subscriptions].filter((subscription) => subscription.event === event);
  }
}
