/**
 * The server of a call whose `server` option is a path. The call knows where the server is, and asks it for its key.
 *
 * The key is stored only in the addresses of groups. Only an answer to this call can replace one, so an outdated key
 * never overwrites a newer one, and a missing answer never removes one.
 */
import type { Cause } from '../group/cause.ts';
import { serverKeyOf, signalingOf } from '../identity/invite.ts';
import { Backoff } from '../retry.ts';
import { placeOf } from '../transport/signaling/access-token.ts';
import type { TokenOptions } from '../transport/transport.ts';
import { type KeyAnswer, type KeyRequest, requestKey } from './key-request.ts';
import type { ServerOption } from './opening-options.ts';
import { isPath, resolveSignaling } from './signaling-option.ts';

/** How long a call waits for the key before it continues without. A stored group only waits for a prompt answer. */
export const keyWaitMs = { stored: 250, other: 3000 };
const longestRetryMs = 15_000;
/** A path without a key needs a deployment, and each request counts against the site's quota. */
const longestNoKeyRetryMs = 5 * 60_000;

export interface RelativeOption {
  readonly relativeServer?: RelativeServer | undefined;
}

interface Addressed {
  readonly signaling: string | null;
}

export class RelativeServer {
  /** The signaling address, without a key. */
  readonly address: string;
  /** The latest answer; null while the first request is pending. */
  answer: KeyAnswer | null = null;
  readonly #request: Omit<KeyRequest, 'timeoutMs'>;
  /** The timeout grows, because the network may only be slow. */
  readonly #timeouts = new Backoff(10_000, 30_000);
  readonly #retries: Backoff;
  readonly #noKeyRetries: Backoff;
  #pending: Promise<KeyAnswer> | null = null;
  #hasWarned = false;

  constructor(request: Omit<KeyRequest, 'timeoutMs'>) {
    const random = (): number => request.clock.random();
    this.address = request.address;
    this.#request = request;
    this.#retries = new Backoff(500, longestRetryMs, random);
    this.#noKeyRetries = new Backoff(1000, longestNoKeyRetryMs, random);
  }

  /** Sends a request, unless one is pending. */
  ask(): Promise<KeyAnswer> {
    return (this.#pending ??= requestKey({ ...this.#request, timeoutMs: this.#timeouts.next() }).then((answer) => {
      this.#pending = null;
      this.answer = answer;
      if (answer.kind === 'no-key') this.#warn(answer.status);
      return answer;
    }));
  }

  /** Returns the delay before the next request. */
  nextRetryMs(): number {
    return (this.answer?.kind === 'no-key' ? this.#noKeyRetries : this.#retries).next();
  }

  /** Why there is no key. */
  get cause(): Cause {
    const { answer } = this;
    if (answer === null) return { kind: 'connecting', to: 'server' };
    if (answer.kind === 'refused') return { kind: 'server-refused', reason: answer.reason };
    if (answer.kind !== 'no-key') return { kind: 'server-unreachable' };
    return { kind: 'not-hosted', message: 'the server is not saving this group: it is not set up to save groups' };
  }

  isAt(signaling: string | null): boolean {
    return signaling !== null && placeOf(signaling) === placeOf(this.address);
  }

  /** Returns the key that the server has sent, or else the first that a record or an invite has for its address. */
  keyAmong(known: readonly (Addressed | null)[]): string | null {
    if (this.answer?.kind === 'key') return this.answer.key;
    const keys = known.map((each) => (each && this.isAt(each.signaling) ? serverKeyOf(each.signaling) : null));
    return keys.find((key) => key !== null) ?? null;
  }

  addressWith(key: string): string {
    return signalingOf(`${this.address}#${key}`);
  }

  /** Resolves with the address for a group that is about to open; null if the key is not known in time. */
  async addressFor(stored: Addressed | null, invite: Addressed | null): Promise<string | null> {
    // The result counts as the application's choice. A link may change a stored group only under the conditions for
    // links.
    const known = [stored ?? invite];
    if (this.answer === null && this.keyAmong(known) === null) {
      await new Promise<void>((resolve) => {
        const stopTimer = this.#request.clock.after(stored === null ? keyWaitMs.other : keyWaitMs.stored, resolve);
        void this.ask().then(stopTimer).then(resolve);
      });
    }
    const key = this.keyAmong(known);
    return key && this.addressWith(key);
  }

  #warn(status: number): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    // oxlint-disable-next-line no-console -- the status is worded for users, and the mistake is the developer's
    console.warn(
      `flotilla: \`server\` is ${new URL(this.address).pathname}, which answers without a server's key (HTTP ` +
        `${status}), so no group is hosted there. In a Worker, replace \`signalingWorker\` with \`hostingWorker\` of ` +
        '`flotilla/edge`. Otherwise route this path to a Flotilla server newer than 0.6.0, ahead of any fallback to ' +
        'index.html. For signaling only, pass the path as `signaling`',
    );
  }
}

/** Replaces a path in `server` with `relativeServer`, and starts the request. Returns other options unchanged. */
export function withRelativeServer<Options extends ServerOption & TokenOptions>(
  options: Options,
  { clock, fetch }: Pick<KeyRequest, 'clock' | 'fetch'>,
): Options & RelativeOption {
  if (!isPath(options.server)) return options;
  const address = resolveSignaling(options.server, 'server');
  const relativeServer = new RelativeServer({ address, token: options.token, clock, fetch });
  void relativeServer.ask();
  return { ...options, server: undefined, signaling: address, relativeServer };
}
