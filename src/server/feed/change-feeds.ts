/** Implements `changes` and `removeFeed` of a server: connects each consumer to the owner of its name, and ends it. */
import { type Clock, pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { throwIfAborted, unlessAborted } from '../../group/calls.ts';
import type { NameRegistry } from '../name-registry.ts';
import type { NamedServer } from '../named-server.ts';
import { type CallArgument, type CallKind, type CallResult, runCall } from '../owner-calls.ts';
import { FeedConsumer, type FeedSource } from './feed-consumer.ts';
import {
  type Change,
  type ChangesOptions,
  type FeedOptions,
  validateChangesOptions,
  validateFeedOptions,
} from './feed-options.ts';

export interface ChangeFeedsInit {
  readonly names: NameRegistry;
  readonly clock: Clock;
  /** Returns the signal of the `onOpen` that the calling code belongs to, if any. */
  readonly scopeSignal?: () => AbortSignal | undefined;
}

/** The delay before a call is repeated because its name was being released. */
const retryMs = 100;

export class ChangeFeeds {
  readonly #init: ChangeFeedsInit;
  /** Ends the running iterations. */
  readonly #running = new Set<AbortController>();
  #isClosed = false;

  constructor(init: ChangeFeedsInit) {
    this.#init = init;
  }

  /** See `FlotillaServer.changes`. */
  changes<State, Command, Result>(
    given: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<Change<Command, Result>> {
    const ended = new AbortController();
    const changes = this.#iterate(validateChangesOptions(given), ended);
    const scope = this.#init.scopeSignal?.();
    if (scope?.aborted === true) ended.abort();
    scope?.addEventListener('abort', () => ended.abort(), { signal: ended.signal });
    return {
      next: () => changes.next(),
      /** Ends the iteration, including a pending `next` that is waiting for a command. */
      return() {
        ended.abort();
        return changes.return();
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  async *#iterate<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
    ended: AbortController,
  ): AsyncGenerator<Change<Command, Result>, void> {
    const { name = '', signal } = options;
    throwIfAborted(signal);
    if (this.#isClosed) throw new RaftError('CLOSED', 'this server is closed');
    const end = (): void => ended.abort();
    signal?.addEventListener('abort', end);
    this.#running.add(ended);
    try {
      const source = new OwnerSource(this.#init, name, ended.signal);
      source.setBusy(true);
      const group = options.id ?? (await source.call('onlyGroup', null));
      if (group === null) throw new RaftError('NO_SUCH_GROUP', `the name "${name}" has no group`);
      yield* new FeedConsumer(source, group, options).changes();
    } catch (error) {
      if (!ended.signal.aborted || !(error instanceof RaftError && error.code === 'ABORTED')) throw error;
      throwIfAborted(signal);
    } finally {
      end();
      signal?.removeEventListener('abort', end);
      this.#running.delete(ended);
    }
  }

  /** See `FlotillaServer.removeFeed`. */
  async remove(given: FeedOptions): Promise<boolean> {
    const { name = '', id, feed } = validateFeedOptions(given);
    const { names } = this.#init;
    const group = id ?? (await names.call(name, 'onlyGroup', null));
    return group !== null && names.call(name, 'removeFeed', { group, feed });
  }

  /** Ends all iterations. */
  close(): void {
    this.#isClosed = true;
    for (const ended of this.#running) ended.abort();
  }
}

/**
 * Sends the calls of one consumer. If this process owns the name, the consumer keeps it open exactly while it has work:
 * a feed that was started by `onOpen` must finish its backlog, and must then let the name be released.
 */
class OwnerSource implements FeedSource {
  readonly #init: ChangeFeedsInit;
  readonly #name: string;
  readonly #ended: AbortSignal;
  #hold: { readonly server: NamedServer; readonly release: () => void } | null = null;

  constructor(init: ChangeFeedsInit, name: string, ended: AbortSignal) {
    this.#init = init;
    this.#name = name;
    this.#ended = ended;
    ended.addEventListener('abort', () => this.setBusy(false));
  }

  async call<Kind extends CallKind>(kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    const { names, clock } = this.#init;
    for (;;) {
      this.check();
      // `names.call` would count as a use of the name.
      const local = names.find(this.#name);
      const result = local === null ? names.call(this.#name, kind, argument) : runCall(local, kind, argument);
      try {
        return await unlessAborted(this.#ended, result);
      } catch (error) {
        if (!(error instanceof RaftError && error.code === 'CLOSED')) throw error;
        await pause(clock, retryMs);
      }
    }
  }

  setBusy(isBusy: boolean): void {
    const server = isBusy && !this.#ended.aborted ? this.#init.names.find(this.#name) : null;
    if (server === (this.#hold?.server ?? null)) return;
    this.#hold?.release();
    this.#hold = server && { server, release: server.hold() };
  }

  check(): void {
    throwIfAborted(this.#ended);
  }
}
