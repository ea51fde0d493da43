/**
 * Stands in for `PresenceExchange` until this tab or a peer sets a presence value. A page downloads the exchange only
 * then. Presence keeps only the latest value of each tab, so nothing else has to be buffered meanwhile.
 */
import type { NodeId } from '../../core/types.ts';
import type { RaftError } from '../../errors.ts';
import { type OnDemand, whenLoaded } from '../../on-demand.ts';
import type { PresenceMessage } from '../../transport/messages.ts';
import type * as PresenceCode from './presence-code.ts';
import type { PresenceExchange, PresenceExchangeInit } from './presence-exchange.ts';
import type { ReceivedPresence } from './receiver.ts';

export type LoadPresence = OnDemand<typeof PresenceCode>;

export class DeferredExchange {
  closed: RaftError | null = null;
  /** Undefined until it has loaded. */
  code: typeof PresenceCode | undefined;
  #loaded: PresenceExchange | undefined;
  #isRequested = false;
  readonly #init: PresenceExchangeInit;
  readonly #load: LoadPresence;
  /** The connected peers, each with a function that delivers its latest message once the exchange has loaded. */
  readonly #peers = new Map<NodeId, (() => void) | null>();
  #value: Uint8Array | null = null;
  #changed = (): void => undefined;

  constructor(init: PresenceExchangeInit, load: LoadPresence) {
    this.#init = init;
    this.#load = load;
  }

  /** Loads the exchange. A failure is reported as an uncaught error, and retried after the next peer has connected. */
  #start(): void {
    if (this.#isRequested) return;
    this.#isRequested = true;
    const use = (code: typeof PresenceCode): void => {
      if (this.#loaded ?? this.closed) return;
      this.code = code;
      const exchange = (this.#loaded = new code.PresenceExchange(this.#init));
      exchange.whenChanged(this.#changed);
      for (const [peer, deliver] of this.#peers) {
        exchange.connected(peer);
        deliver?.();
      }
      if (this.#value) exchange.set(this.#value);
    };
    void whenLoaded(this.#load(), use);
  }

  whenChanged(changed: () => void): void {
    this.#changed = changed;
  }

  others(): readonly ReceivedPresence[] {
    return this.#loaded?.others() ?? [];
  }

  set(value: Uint8Array | null): void {
    if (this.closed) throw this.closed;
    this.#value = value;
    if (this.#loaded) this.#loaded.set(value);
    else this.#start();
  }

  connected(peer: NodeId): void {
    this.#peers.set(peer, null);
    this.#isRequested = false;
    if (this.#value && !this.#loaded) this.#start();
    else this.#loaded?.connected(peer);
  }

  disconnected(peer: NodeId): void {
    this.#peers.delete(peer);
    this.#loaded?.disconnected(peer);
  }

  /**
   * Processes a presence message, now or once the exchange has loaded, and then calls `received` with the sender's
   * value. Returns false if the message is known to violate the protocol.
   */
  receive(message: PresenceMessage, received: (value: unknown) => void): boolean {
    const { from } = message;
    if (!this.#loaded) this.#start();
    if (!this.#loaded) {
      if (this.#peers.has(from)) this.#peers.set(from, () => this.receive(message, received));
      return true;
    }
    const isValid = this.#loaded.receive(message);
    received(this.#loaded.valueOf(from));
    return isValid;
  }

  close(reason: RaftError): void {
    this.closed ??= reason;
    if (this.#loaded) this.#loaded.close(reason);
    else this.#changed();
  }
}
