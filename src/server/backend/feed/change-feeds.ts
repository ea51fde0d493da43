/**
 * Implements `changes` and `removeFeed` of a server: connects each consumer to the owner of its namespace, and ends it.
 */
import { invalid } from '../../../arguments.ts';
import { type Clock, pause } from '../../../clock.ts';
import type { Index } from '../../../core/types.ts';
import { RaftError } from '../../../errors.ts';
import { throwIfAborted, unlessAborted } from '../../../group/calls.ts';
import type { AnyMachine } from '../../../host/feature.ts';
import type { GroupId } from '../../../ids.ts';
import type { Backend, OpenScope } from '../backend.ts';
import { OwnerUnavailable } from '../../namespaces/attempt.ts';
import type { NamespaceRegistry } from '../../namespaces/namespace-registry.ts';
import type { NamespaceServer } from '../../namespaces/namespace-server.ts';
import { type CallArgument, type CallKind, type CallResult, runCall } from '../../namespaces/owner-calls.ts';
import { FeedConsumer, type FeedSource } from './feed-consumer.ts';
import {
  type FeedChange,
  type ChangesOptions,
  type FeedOptions,
  validateChangesOptions,
  validateFeedOptions,
} from './feed-options.ts';

export interface ChangeFeedsInit {
  readonly namespaces: Pick<NamespaceRegistry, 'call' | 'find'>;
  readonly clock: Clock;
  readonly backend: Pick<Backend, 'scope' | 'findOrCreate'>;
}

/** The delay before a call is repeated because its namespace was being released, or has no owner at the moment. */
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
  ): AsyncIterableIterator<FeedChange<Command, Result>> {
    const ended = new AbortController();
    const options = validateChangesOptions(given);
    if (options.resyncIfReplaced === true && options.resync === undefined)
      throw invalid('resyncIfReplaced needs `resync`');
    const changes = this.#iterate(options, this.#init.backend.scope, ended);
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

  /** @param scope the run of `onOpen` that has started the feed, whose signal ends it */
  async *#iterate<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
    scope: OpenScope | undefined,
    ended: AbortController,
  ): AsyncGenerator<FeedChange<Command, Result>, void> {
    const { name, signal } = options;
    if (scope?.name === name && scope.signal.aborted) void this.#registerLate(options);
    throwIfAborted(signal);
    if (this.#isClosed) throw new RaftError('CLOSED', 'this server is closed');
    if (scope?.signal.aborted === true) return;
    const end = (): void => ended.abort();
    for (const each of [signal, scope?.signal]) each?.addEventListener('abort', end);
    this.#running.add(ended);
    try {
      const isPassive = scope?.name === name;
      const source = new OwnerSource(this.#init, name, isPassive, ended.signal);
      source.setBusy(true);
      const group = await unlessAborted(ended.signal, this.#groupOf(options, isPassive, ended.signal));
      yield* new FeedConsumer(source, group, options).changes();
    } catch (error) {
      if (!ended.signal.aborted || !(error instanceof RaftError && error.code === 'ABORTED')) throw error;
      throwIfAborted(signal);
    } finally {
      end();
      for (const each of [signal, scope?.signal]) each?.removeEventListener('abort', end);
      this.#running.delete(ended);
    }
  }

  /** Registers a feed whose run of `onOpen` has ended before its first read, so that `onOpen` runs again. */
  async #registerLate({ name, id, feed }: FeedOptions): Promise<void> {
    try {
      await this.#init.namespaces.call(name, 'registerFeed', { group: id ?? null, feed });
    } catch {
      // The run may have ended because the server is closing. The next run registers the feed.
    }
  }

  /** Finds the group like `open`. A feed that has a cursor never creates one, because it could not continue there. */
  async #groupOf<State, Command, Result>(
    { name, id, machine, after, create = true }: ChangesOptions<State, Command, Result>,
    isPassive: boolean,
    signal: AbortSignal,
  ): Promise<GroupId> {
    const mayCreate = create && after === null && id === undefined && !isPassive;
    const call = { name, id, machine: machine as unknown as AnyMachine, create: mayCreate };
    const { record } = await this.#init.backend.findOrCreate(call, signal);
    if (record.machine === machine.name) return record.group;
    const message = `the group of the namespace "${name}" has the machine ${record.machine}, not ${machine.name}`;
    throw new RaftError('WRONG_MACHINE', message);
  }

  /** See `FlotillaServer.removeFeed`. */
  async remove(given: FeedOptions): Promise<boolean> {
    const { name, id = null, feed } = validateFeedOptions(given);
    return this.#init.namespaces.call(name, 'removeFeed', { group: id, feed });
  }

  /** Ends all iterations. */
  close(): void {
    this.#isClosed = true;
    for (const ended of this.#running) ended.abort();
  }
}

/**
 * Sends the calls of one consumer. A passive consumer, which the namespace's own `onOpen` has started, keeps the
 * namespace open only until it has finished its backlog. The calls of any other consumer count as a use of the
 * namespace.
 */
class OwnerSource implements FeedSource {
  readonly #init: ChangeFeedsInit;
  readonly #name: string;
  readonly isPassive: boolean;
  readonly #ended: AbortSignal;
  #hold: { readonly server: NamespaceServer; readonly release: () => void } | null = null;

  constructor(init: ChangeFeedsInit, name: string, isPassive: boolean, ended: AbortSignal) {
    this.#init = init;
    this.#name = name;
    this.isPassive = isPassive;
    this.#ended = ended;
    ended.addEventListener('abort', () => this.setBusy(false));
  }

  async call<Kind extends CallKind>(kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    const { namespaces, clock } = this.#init;
    for (;;) {
      this.check();
      const local = this.isPassive ? namespaces.find(this.#name) : null;
      const result = local === null ? namespaces.call(this.#name, kind, argument) : runCall(local, kind, argument);
      try {
        return await unlessAborted(this.#ended, result);
      } catch (error) {
        if (!(error instanceof OwnerUnavailable || (error instanceof RaftError && error.code === 'CLOSED')))
          throw error;
        await pause(clock, retryMs);
      }
    }
  }

  setBusy(isBusy: boolean): void {
    const server = isBusy && this.isPassive && !this.#ended.aborted ? this.#init.namespaces.find(this.#name) : null;
    if (server === (this.#hold?.server ?? null)) return;
    this.#hold?.release();
    this.#hold = server && { server, release: server.holdForFeed() };
  }

  consumed(feed: string, index: Index): void {
    this.#hold?.server.work.consumed(feed, index);
  }

  check(): void {
    throwIfAborted(this.#ended);
  }
}
