/**
 * Filters the incoming signaling messages of an access-controlled group through its admission gate. A hello is accepted
 * if its admission token is valid. Connection signals are accepted only from a host instance whose hello was accepted.
 * The gate owns this filter, so that only pages with access control download it.
 */
import type { Gate, GatedSignal } from '../transport.ts';

type Tokens = Pick<Gate, 'check' | 'createToken'>;

export class SignalGate {
  readonly #tokens: Tokens;
  /**
   * The pending check for each host. Checks are asynchronous, and a host's later messages must wait for the check of
   * its latest hello.
   */
  readonly #pendingChecks = new Map<string, Promise<void>>();

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  receive<Path>(signal: GatedSignal<Path>): void {
    const { host } = signal.from;
    // A hello does not wait for earlier checks, because those may be blocked until the group has a leader.
    const before = signal.message.kind === 'hello' ? undefined : this.#pendingChecks.get(host);
    const pending = (before ?? Promise.resolve())
      .then(() => this.#check(signal))
      .then(() => {
        if (this.#pendingChecks.get(host) === pending) this.#pendingChecks.delete(host);
      });
    this.#pendingChecks.set(host, pending);
  }

  async #check<Path>({ path, from, message, isForUs, knownRun, listener, deliver }: GatedSignal<Path>): Promise<void> {
    const { host, run } = from;
    if (message.kind === 'signal') {
      if (knownRun() === run) deliver();
      return;
    }
    const refusal = await this.#tokens.check(host, message.pass);
    if (path.discovery.isStopped) return;
    if (message.kind === 'turned-away') {
      if (refusal === null && isForUs) listener()?.admissionDenied?.(message);
    } else if (refusal === null) {
      deliver();
    } else {
      const answer = this.#tokens
        .createToken(message.pass)
        .then((ours) => ({ kind: 'turned-away', ...refusal, pass: ours }) as const);
      path.discovery.send(path, run, answer);
    }
  }
}
