/** Implements `EdgeBackend` with the backend and the change feeds of `flotilla/server`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { callOptions, invalid } from '../../arguments.ts';
import { RaftError } from '../../errors.ts';
import type { Group } from '../../group/group.ts';
import { type GroupId, validateGroupId } from '../../ids.ts';
import { assembleBackend } from '../backend/assemble-backend.ts';
import type { Backend, OpenScope } from '../backend/backend.ts';
import { connectLocally } from '../backend/local-socket.ts';
import type { BackendOpenOptions } from '../backend/open-options.ts';
import type { DisconnectOptions } from '../namespaces/account.ts';
import { disconnect } from '../namespaces/disconnect.ts';
import type { DeleteResult } from '../namespaces/delete-call.ts';
import type { ChangeFeeds } from '../backend/feed/change-feeds.ts';
import type { FeedChange, ChangesOptions, FeedOptions } from '../backend/feed/feed-options.ts';
import type { NamespaceRegistry } from '../namespaces/namespace-registry.ts';
import { pathOfNamespace, validateName } from '../namespaces/namespaces.ts';
import type { DeleteOptions } from '../namespaces/operations.ts';
import { type OwnerCaller, runCall } from '../namespaces/owner-calls.ts';
import { keyOf } from './bindings.ts';
import type { EdgeBackend } from './edge-server.ts';
import { ObjectClient, type ObjectClientInit, validateEdgeName } from './object-client.ts';

export interface WorkerBackendInit extends ObjectClientInit {
  /** In an object: its name, which is reached without a request, and the registry that serves it. */
  readonly own?: { readonly name: string; readonly namespaces: NamespaceRegistry };
}

const scopes = new AsyncLocalStorage<OpenScope | undefined>();
/** The backend of each run of `onOpen`. Several objects share this module. */
const backends = new WeakMap<OpenScope, WorkerBackend>();

const targetValidators = { name: validateName, id: validateGroupId };
const validateDelete = callOptions<DeleteOptions>(targetValidators, 'name');
const validateRecover = callOptions<DeleteOptions>(targetValidators, 'name', 'id');

export class WorkerBackend implements EdgeBackend {
  readonly #init: WorkerBackendInit;
  readonly #owner: OwnerCaller;
  readonly #backend: Backend;
  readonly #feeds: ChangeFeeds;
  #isClosed = false;

  constructor(init: WorkerBackendInit) {
    const { clock, own } = init;
    const client = new ObjectClient(init);
    const call: OwnerCaller['call'] = (name, kind, argument) => {
      // A run of `onOpen` can outlive the registry of its object.
      if (name !== own?.name || this.#isClosed) return client.call(name, kind, argument);
      // If these calls were visits, an `onOpen` that keeps retrying would keep its object awake.
      return own.namespaces.use(name, (server) => runCall(server, kind, argument), { isVisit: false });
    };
    this.#init = init;
    this.#owner = { call };
    const { backend, feeds } = assembleBackend({
      clock,
      scopes,
      owner: { call, find: (name) => own?.namespaces.find(name) ?? null },
      lingerMs: 0,
      connect: (name, isPassive) =>
        name === own?.name ? connectLocally(own.namespaces, clock, name, isPassive) : client.connect(name),
      address: (name) => this.address(name),
    });
    this.#backend = backend;
    this.#feeds = feeds;
  }

  /** The backend of the object whose `onOpen` the calling code belongs to, if any. */
  static get current(): WorkerBackend | undefined {
    const scope = scopes.getStore();
    return scope && backends.get(scope);
  }

  /** Runs `onOpen`, for which this is the `current` backend. */
  runInScope<Result>(scope: OpenScope, action: () => Result): Result {
    backends.set(scope, this);
    return this.#backend.runInScope(scope, action);
  }

  address(name: string): string {
    const path = pathOfNamespace(validateEdgeName(name));
    const url = this.#init.url();
    if (url === null) throw invalid('the address is not known: pass the request to `backend`, or a full `url`');
    return `${url}${path}#${keyOf(this.#init.env).publicKey}`;
  }

  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
  ): Promise<Group<State, Command, Result>> {
    // The sockets and timers of a replica belong to one request, so each call gets a dedicated replica.
    return this.#backend.open(options, {});
  }

  changes<State, Command, Result>(
    options: ChangesOptions<State, Command, Result>,
  ): AsyncIterableIterator<FeedChange<Command, Result>> {
    return this.#feeds.changes(options);
  }

  disconnect(options: DisconnectOptions): Promise<void> {
    return disconnect(this.#owner, options);
  }

  removeFeed(options: FeedOptions): Promise<boolean> {
    return this.#feeds.remove(options);
  }

  async delete(options: DeleteOptions): Promise<DeleteResult> {
    const { name, id } = validateDelete(options);
    const result = await this.#owner.call(name, 'delete', (id ?? null) as GroupId | null);
    if (result.deleted.length > 0) return result;
    throw new RaftError('NO_SUCH_GROUP', `the namespace "${name}" has no group${id === undefined ? '' : ` ${id}`}`);
  }

  async recover(options: Required<DeleteOptions>): Promise<string> {
    const { name, id } = validateRecover(options);
    return this.#owner.call(name, 'recover', id);
  }

  close(): void {
    this.#isClosed = true;
    this.#feeds.close();
    this.#backend.close();
  }
}
