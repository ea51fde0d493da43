/**
 * The presence endpoint of one group: small values that members publish while they are online. The values are never in
 * the log, and no Raft decision depends on them. They are sent over direct links to all connected hosts, including
 * those that are still joining. The `PresenceExchange` that sends them is created with the first link.
 */
import type { NodeId } from '../../core/types.ts';
import type { RaftError } from '../../errors.ts';
import type { PresenceMessage } from '../../transport/messages.ts';
import type { PresenceExchange, PresenceExchangeInit } from './presence-exchange.ts';
import type { ReceivedPresence } from './receiver.ts';

export interface DeferredPresenceInit extends PresenceExchangeInit {
  /** Returns the lazily loaded `PresenceExchange` class, or null if presence is disabled. Called when a link opens. */
  readonly exchange: () => typeof PresenceExchange | null;
}

export class DeferredPresence {
  readonly #init: DeferredPresenceInit;
  /** Sends and receives the values. Null before the first link opens, and after `close`. */
  #exchange: PresenceExchange | null = null;
  #value: Uint8Array | null = null;
  #changed: () => void = () => undefined;
  /** The reason why presence was closed, or null while it is open. */
  closed: RaftError | null = null;

  constructor(init: DeferredPresenceInit) {
    this.#init = init;
  }

  /** The id under which this tab publishes its value. */
  get id(): NodeId {
    return this.#init.id;
  }

  /** Sets the callback for changes in other members' values, replacing any previous callback. */
  whenChanged(changed: () => void): void {
    this.#changed = changed;
  }

  /** Returns the other members' values, sorted by member id. */
  others(): readonly ReceivedPresence[] {
    return this.#exchange?.received.list() ?? [];
  }

  /** Returns another member's value, or null if it has none. */
  valueOf(member: NodeId): unknown {
    return this.#exchange?.received.valueOf(member) ?? null;
  }

  /**
   * Publishes this tab's value, or clears it if `value` is null.
   * @param value plain data encoded as MessagePack, at most `maxPresenceBytes` long
   */
  set(value: Uint8Array | null): void {
    if (this.closed !== null) throw this.closed;
    this.#value = value;
    this.#exchange?.set(value);
  }

  /** Starts exchanging values with a peer whose link has opened. The peer may still be joining the group. */
  connected(peer: NodeId): void {
    if (this.closed !== null) return;
    this.#exchange ??= this.#createExchange();
    this.#exchange?.connected(peer);
  }

  #createExchange(): PresenceExchange | null {
    const Exchange = this.#init.exchange();
    if (Exchange === null) return null;
    const exchange = new Exchange(this.#init, () => this.#changed());
    if (this.#value !== null) exchange.set(this.#value);
    return exchange;
  }

  /** Stops sending to a peer whose link has closed. Its value expires shortly afterwards. */
  disconnected(peer: NodeId): void {
    this.#exchange?.disconnected(peer);
  }

  /** Processes a presence message. Returns false if the message violates the protocol. */
  receive(message: PresenceMessage): boolean {
    if (message.to !== this.#init.id) return false;
    return this.#exchange?.receive(message) ?? true;
  }

  /** Clears this tab's value on all connected peers, and discards their values. */
  close(reason: RaftError): void {
    if (this.closed !== null) return;
    this.closed = reason;
    this.#exchange?.close();
    this.#exchange = null;
    this.#changed();
  }
}
