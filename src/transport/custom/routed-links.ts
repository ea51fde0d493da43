/** The links of one local host over a `Router`: starts their attempts, and passes each its messages. */
import type { AttemptInit, AttemptListener } from '../signaling/link-attempt.ts';
import type { Payload } from './packets.ts';
import { RoutedAttempt } from './routed-attempt.ts';
import type { Router } from './router.ts';

export class RoutedLinks {
  readonly #router: Router;
  readonly #self: string;
  /** The attempts and open links to each remote host, by attempt number. */
  readonly #peers = new Map<string, Map<number, RoutedAttempt>>();

  constructor(router: Router, self: string) {
    this.#router = router;
    this.#self = self;
  }

  /** Returns whether there is an attempt or a link to a host. */
  has(peer: string): boolean {
    return this.#peers.has(peer);
  }

  /** @param offer see `RoutedAttemptInit.offer` */
  start(init: AttemptInit, peer: string, offer: string, listener: AttemptListener): RoutedAttempt {
    const attempts = this.#peers.get(peer) ?? new Map<number, RoutedAttempt>();
    const send = (payload: Payload): void => this.#router.send(this.#self, peer, payload);
    const released = (): void => {
      if (attempts.get(init.number) === attempt) attempts.delete(init.number);
      if (attempts.size === 0 && this.#peers.get(peer) === attempts) this.#peers.delete(peer);
    };
    const attempt = new RoutedAttempt({ ...init, offer, send, released }, listener);
    this.#peers.set(peer, attempts.set(init.number, attempt));
    return attempt;
  }

  received(peer: string, payload: Exclude<Payload, { kind: 'signal' }>): void {
    const { link } = payload;
    const attempt = this.#peers.get(peer)?.get(link);
    if (payload.kind === 'reset') attempt?.end('the peer has ended the link');
    else if (attempt !== undefined) attempt.received(payload.bytes);
    // The peer has not noticed that the link has ended, for example because only our end of the channel has closed.
    else this.#router.send(this.#self, peer, { kind: 'reset', link });
  }

  /** Ends the attempts and links to all hosts that are not in `reachable`. */
  retain(reachable: ReadonlyMap<string, unknown>): void {
    for (const [peer, attempts] of [...this.#peers]) {
      if (reachable.has(peer)) continue;
      for (const attempt of [...attempts.values()]) attempt.end('no channel of the custom transport reaches the peer');
    }
  }
}
