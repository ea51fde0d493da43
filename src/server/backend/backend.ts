/**
 * Implements `FlotillaServer.open`. It reaches the owner of a namespace only through calls with plain data and through
 * a socket, so the owner may be this process, another one, or a simulated one.
 */
import { type Clock, pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { aborted, throwIfAborted, unlessAborted } from '../../group/calls.ts';
import type { Group } from '../../group/group.ts';
import { ignoredOptions, warnOnce } from '../../group/ignored-options.ts';
import type { AnyGroup } from '../../host/feature.ts';
import { typed } from '../../host/host.ts';
import type { MemberOptions } from '../../member/member-options.ts';
import { OwnerUnavailable } from '../namespaces/attempt.ts';
import type { OwnerCaller } from '../namespaces/owner-calls.ts';
import type { FoundGroup, GroupLookup } from '../namespaces/backend-calls.ts';
import { BackendReplica } from './backend-replica.ts';
import { groupHandle } from './group-handle.ts';
import { newGroup } from './new-group.ts';
import {
  type AnyOpenOptions,
  backendOpeningOptions,
  type BackendOpenOptions,
  validateBackendOpenOptions,
} from './open-options.ts';
import { SharedReplica } from './shared-replica.ts';

/** One run of `onOpen`. The groups that are opened in it close with its signal. */
export interface OpenScope {
  readonly name: string;
  readonly signal: AbortSignal;
}

/** Tracks the scope of the running code across asynchronous calls. An `AsyncLocalStorage` implements it. */
export interface ScopeStorage {
  getStore(): OpenScope | undefined;
  run<Result>(scope: OpenScope | undefined, action: () => Result): Result;
}

export interface BackendInit {
  readonly clock: Clock;
  readonly owner: OwnerCaller;
  /**
   * Opens a signaling connection to the owner of a namespace, without authorization and hidden from pages.
   * @param isPassive whether the connection neither claims the namespace nor keeps it open
   */
  readonly connect: (name: string, isPassive: boolean) => WebSocket;
  /** Returns a namespace's address for pages. Throws while that is not known. */
  readonly address: (name: string) => string;
  readonly scopes: ScopeStorage;
  /** How long a replica stays open after its last handle is closed. */
  readonly lingerMs: number;
}

/** A call of `open`. */
interface OpenCall extends AnyOpenOptions {
  readonly scope: OpenScope | undefined;
  /** The member settings of a replica that is not shared. */
  readonly settings: Partial<MemberOptions> | undefined;
}

/** The options that concern only one call of `open`, and not its replica. */
const optionsOfCall = ['create', 'signal', 'timeoutMs'];
const defaultTimeoutMs = 10_000;
/** The longest delay of a timer, about 25 days. */
const maxTimerMs = 2 ** 31 - 1;
/** The delay before a group that is not stored yet is looked up again. */
const pollMs = 100;

const closedError = (): RaftError => new RaftError('CLOSED', 'this server is closed');
const endedError = (): RaftError => new RaftError('CLOSED', 'the signal of this call of `onOpen` is aborted');

/**
 * Each replica is shared, dedicated (`open` with `settings`) or retired. A retired replica still serves its handles,
 * but a new call of `open` starts another.
 *
 * Invariants:
 *
 * - A scope has at most one shared replica for each namespace, `id`, and machine name and version. Calls outside
 *   `onOpen` count as one scope, and no replica is shared between scopes.
 * - A replica keeps the machine and the options of the call that has started it.
 * - `#replicas` has every replica that is not closed, so `close` and the end of a scope also reach the retired ones.
 *   After `close`, or in a scope that has ended, no replica starts.
 */
export class Backend {
  readonly #init: BackendInit;
  /** The open replicas, each with its scope. */
  readonly #replicas = new Map<SharedReplica, OpenScope | undefined>();
  /** The replicas that take further calls, by scope and key. Those outside any scope are under the backend itself. */
  readonly #shared = new WeakMap<OpenScope | Backend, Map<string, SharedReplica>>();
  /** Why a replica has not reached the owner of its namespace, by the replica's `closed` signal. */
  readonly #outages = new WeakMap<AbortSignal, string>();
  /** The call that has opened each replica. */
  readonly #firstCalls = new WeakMap<SharedReplica, OpenCall>();
  readonly #warned = new Set<string>();
  #isClosed = false;

  constructor(init: BackendInit) {
    this.#init = init;
  }

  /** The run of `onOpen` that the calling code belongs to, if any. */
  get scope(): OpenScope | undefined {
    return this.#init.scopes.getStore();
  }

  /**
   * See `FlotillaServer.open`.
   * @param settings opens a dedicated replica with these member settings, which closes with the returned group
   */
  open<State, Command, Result>(
    options: BackendOpenOptions<State, Command, Result>,
    settings?: Partial<MemberOptions>,
  ): Promise<Group<State, Command, Result>> {
    return typed(this.#open(options as unknown as AnyOpenOptions, settings));
  }

  /** Runs `onOpen` in a scope of its own, and closes the groups of that scope when `signal` is aborted. */
  runInScope<Result>(scope: OpenScope, action: () => Result): Result {
    scope.signal.addEventListener('abort', () => {
      for (const [replica, of] of [...this.#replicas]) if (of === scope) replica.close(endedError());
    });
    return this.#init.scopes.run(scope, action);
  }

  async #open(given: AnyOpenOptions, settings: OpenCall['settings']): Promise<AnyGroup> {
    const options = validateBackendOpenOptions(given);
    const { name, signal, timeoutMs = defaultTimeoutMs } = options;
    const { scope } = this;
    throwIfAborted(signal);
    // `onOpen` runs because its namespace has a group. It must not create another one after that group was deleted.
    const create = options.create !== false && options.id === undefined && scope?.name !== name;
    const call = { ...options, create, scope, settings };
    const outcome = create ? 'unknown' : 'not-done';
    const cancel = new AbortController();
    let shared: SharedReplica | null = null;
    const onAbort = (): void => cancel.abort(signal && aborted(signal, outcome));
    const stopTimer = this.#init.clock.after(Math.min(timeoutMs, maxTimerMs), () => {
      const why = (shared?.replica === null ? this.#outages.get(shared.closed) : null) ?? whyWaiting(shared);
      const message = `the group of the namespace "${name}" did not open in ${timeoutMs} ms: ${why}`;
      cancel.abort(new RaftError('TIMEOUT', message, { outcome }));
    });
    signal?.addEventListener('abort', onAbort);
    try {
      for (;;) {
        const known = this.#findShared(call);
        if (known !== undefined) this.#warnIfIgnored(known, options);
        shared = known ?? this.#start(call);
        try {
          return await this.#handleOf(shared, scope, cancel.signal);
        } catch (error) {
          if (cancel.signal.aborted) throw cancel.signal.reason;
          // The group may have been replaced since another call has opened that replica, or that call creates none.
          const isOutdated = error instanceof RaftError && ['RECOVERED', 'NO_SUCH_GROUP'].includes(error.code);
          if (!isOutdated || (known === undefined && shared.replica === null)) throw error;
        }
      }
    } finally {
      stopTimer();
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Waits until a replica has caught up, and returns a handle to it. */
  async #handleOf(shared: SharedReplica, scope: OpenScope | undefined, signal: AbortSignal): Promise<AnyGroup> {
    const { clock, scopes } = this.#init;
    const release = shared.retain();
    try {
      const replica = await unlessAborted(signal, unlessClosed(shared));
      await replica.catchUp(signal);
      await replica.supplySnapshot(signal);
      // The group is open, so a timeout only ends the wait for that snapshot.
      if (signal.aborted && (signal.reason as RaftError).code !== 'TIMEOUT') throw signal.reason;
      shared.closed.throwIfAborted();
      return groupHandle({ replica, clock, inContext: (listener) => scopes.run(scope, listener), closed: release });
    } catch (error) {
      // A replica that has halted or stopped stays that way. One that is only slow keeps its progress.
      if (!signal.aborted) shared.retire();
      release();
      throw error;
    }
  }

  #findShared(call: OpenCall): SharedReplica | undefined {
    if (this.#isClosed) throw closedError();
    if (call.scope?.signal.aborted === true) throw endedError();
    return call.settings === undefined ? this.#shared.get(call.scope ?? this)?.get(keyOf(call)) : undefined;
  }

  /** Warns, once for each machine, if a call shares a replica that was opened with other code or options. */
  #warnIfIgnored(shared: SharedReplica, options: AnyOpenOptions): void {
    const names = Object.keys(options).filter((name) => !optionsOfCall.includes(name));
    for (const name of ignoredOptions(this.#firstCalls.get(shared) ?? options, options, names)) {
      const problem = `the open replica of the machine ${options.machine.name} keeps its first \`${name}\``;
      const remedy = name === 'machine' ? ', or use developmentMode. Copies of the same code are harmless' : '';
      warnOnce(this.#warned, `${problem}: if the new one differs, restart the process${remedy}`);
    }
  }

  #start(call: OpenCall): SharedReplica {
    const { clock, lingerMs } = this.#init;
    const { scope, settings } = call;
    const byKey = this.#shared.get(scope ?? this) ?? new Map<string, SharedReplica>();
    const isShared = settings === undefined;
    const shared = new SharedReplica({
      clock,
      lingerMs: isShared ? lingerMs : 0,
      open: (signal) => this.#openReplica(call, signal),
      retired: () => {
        if (isShared) byKey.delete(keyOf(call));
      },
    });
    if (isShared) this.#shared.set(scope ?? this, byKey.set(keyOf(call), shared));
    this.#replicas.set(shared, scope);
    this.#firstCalls.set(shared, call);
    shared.closed.addEventListener('abort', () => this.#replicas.delete(shared));
    return shared;
  }

  async #openReplica(call: OpenCall, signal: AbortSignal): Promise<BackendReplica> {
    const { clock, owner, connect, address } = this.#init;
    const { name, machine, settings, scope } = call;
    const found = await this.#findWithState(call, signal);
    throwIfAborted(signal);
    const links = { connect: () => connect(name, scope?.name === name), address: () => address(name) };
    const options = { ...backendOpeningOptions.pick(call), settings };
    return BackendReplica.open({ ...links, clock, owner, name, machine, options }, found);
  }

  /** Finds or creates the group, and reads its state if the server's member cannot serve that. */
  async #findWithState(call: OpenCall, signal: AbortSignal): Promise<FoundGroup> {
    const { clock, owner } = this.#init;
    for (;;) {
      const found = await this.findOrCreate(call, signal, ({ message }) => this.#outages.set(signal, message));
      if (!found.isRolledBack) return found;
      const read = await owner.call(call.name, 'readRolledBack', found.record.group);
      if (read.kind === 'found') return read;
      await pause(clock, pollMs);
    }
  }

  /**
   * Looks up the group of a namespace, and creates it if `create` is true and the namespace has none.
   * @param onUnavailable called each time that no process has served the namespace, before the next attempt
   */
  async findOrCreate(
    options: AnyOpenOptions,
    signal: AbortSignal,
    onUnavailable?: (error: RaftError) => void,
  ): Promise<FoundGroup> {
    const { clock, owner } = this.#init;
    const { name, id, machine, create } = options;
    const pending = (error: unknown): GroupLookup => {
      if (!(error instanceof OwnerUnavailable)) throw error;
      onUnavailable?.(error);
      return { kind: 'pending' };
    };
    for (;;) {
      throwIfAborted(signal);
      const found = await owner.call(name, 'findGroup', id ?? null).catch(pending);
      if (found.kind === 'found') return found;
      if (found.kind === 'pending') await pause(clock, pollMs);
      else if (found.kind === 'empty' && create === true) {
        // The owner refuses the group if another caller was first, or if the namespace was discarded and has a new key.
        const created = await newGroup(machine, found, clock, signal, backendOpeningOptions.pick(options));
        await owner.call(name, 'createGroup', created).catch(pending);
      } else if (found.kind === 'several') {
        const message = `the namespace "${name}" has ${found.count} groups: pass the \`id\` of the one to open`;
        throw new RaftError('INVALID_ARGUMENT', message);
      } else if (found.kind === 'awaits-restore') {
        const message = `the group of the namespace "${name}" is in the backup folder but not in the store: restore it`;
        throw new RaftError('STORAGE_LOST', message);
      } else {
        throw new RaftError('NO_SUCH_GROUP', `the namespace "${name}" has no group${id === undefined ? '' : ` ${id}`}`);
      }
    }
  }

  /** Closes all groups. Their pending calls, and later calls of `open`, fail with CLOSED. */
  close(): void {
    this.#isClosed = true;
    for (const replica of [...this.#replicas.keys()]) replica.close(closedError());
  }
}

/** Identifies the calls that share a replica. A bundler may duplicate a machine, so its identity does not count. */
const keyOf = ({ name, id, machine }: OpenCall): string =>
  JSON.stringify([name, id, machine.name, machine.version, machine.fingerprint]);

/** Resolves with the replica, or rejects with the reason why it was closed before it had opened. */
async function unlessClosed({ replica, opened, closed }: SharedReplica): Promise<BackendReplica> {
  if (replica !== null) return replica;
  return unlessAborted(closed, opened).catch((error: unknown) => {
    throw error instanceof RaftError && error.code === 'ABORTED' ? closed.reason : error;
  });
}

function whyWaiting(shared: SharedReplica | null): string {
  const status = shared?.replica?.group.status();
  if (status === undefined) return 'the server cannot load it, or the page that registered it has not sent its data';
  if (status.link.connected.length === 0) return 'the server has not loaded it; its log has the reason';
  return status.quorum.reached ? 'it is still being replicated' : 'it has no quorum';
}
