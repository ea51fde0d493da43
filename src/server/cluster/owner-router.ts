/**
 * Finds the process that owns a namespace, and delivers calls and sockets to it. The process that is asked first claims
 * the namespace. While a namespace changes hands, requests wait. The clock and the transport are injected, so the same
 * code runs in Node and in the simulation. On a store that is not shared, everything goes straight to the registry.
 */
import { type Clock, pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { unlessAborted } from '../../group/calls.ts';
import { Backoff } from '../../retry.ts';
import { type ProblemLog, messageOf } from '../hosting/catalog/server-settings.ts';
import type { NamespaceRegistry, UseOptions } from '../namespaces/namespace-registry.ts';
import type { Cluster, RemoteOwner } from '../namespaces/namespace-store.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';
import {
  type CallArgument,
  type CallKind,
  type CallResult,
  type OwnerCaller,
  useOptionsOf,
} from '../namespaces/owner-calls.ts';
import {
  type Attempt,
  attemptCall,
  type FailedAttempt,
  isOutage,
  OwnerUnavailable,
  repeatableCalls,
} from '../namespaces/attempt.ts';
import { PeerClient, type PeerTransport, type Target } from './peer-client.ts';

export interface OwnerRouterInit {
  readonly namespaces: NamespaceRegistry;
  readonly clock: Clock;
  readonly transport: PeerTransport;
  /** Logs that another process cannot be reached. */
  readonly warn: ProblemLog;
}

/** What to do at the owner of a namespace, if that is this process and if it is another. */
export interface Delivery<Value> extends UseOptions {
  local(server: NamespaceServer): Attempt<Value> | Promise<Attempt<Value>>;
  remote(target: Target): Promise<Attempt<Value>>;
  /** Whether an attempt that may have run is repeated. */
  readonly isRepeatable: boolean;
}

/** An attempt, with the other process that it went to. */
type Located<Outcome> = Outcome & { readonly owner?: RemoteOwner };

/** How long a request waits for an owner. A page that is refused backs off for longer than a failover takes. */
const waitMs = 8000;
const firstRetryMs = 20;
const longestRetryMs = 150;

/**
 * Invariants:
 *
 * - `#owners` is only a hint. It is cleared at each heartbeat, and an entry is dropped when an attempt of `deliver`
 *   fails, and before a delivery that is not repeatable.
 * - A delivery that is not repeatable gets no further attempt once one may have run.
 * - Every attempt at another process is watched. A watch ends at most once: at a heartbeat that finds that process dead
 *   or this one cut off, or on `close`.
 * - No attempt starts after `close`, or while the cluster has a `problem`.
 */
export class OwnerRouter implements OwnerCaller {
  readonly peers: PeerClient;
  readonly #init: OwnerRouterInit;
  readonly #cluster: Cluster | undefined;
  /** The remote owners that were looked up since the last heartbeat, by namespace. */
  readonly #owners = new Map<string, RemoteOwner>();
  /** The requests and sockets that depend on another process. */
  readonly #watches = new Set<{ readonly process: string; readonly end: (reason: Error) => void }>();
  readonly #stopListening: (() => void) | undefined;
  /** Spreads the claims that this process delegates. */
  #turn = 0;
  #isClosed = false;

  constructor(init: OwnerRouterInit) {
    const { namespaces, clock, transport } = init;
    this.#init = init;
    this.#cluster = namespaces.store.cluster;
    this.peers = new PeerClient(namespaces.key, clock, transport);
    this.#stopListening = this.#cluster?.onHeartbeat(() => {
      this.#owners.clear();
      this.#endWatches();
    });
  }

  /** See `NamespaceRegistry.find`. */
  find(name: string): NamespaceServer | null {
    return this.#init.namespaces.find(name);
  }

  call<Kind extends CallKind>(name: string, kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    if (this.#cluster === undefined) return this.#init.namespaces.call(name, kind, argument);
    return this.deliver(name, {
      ...useOptionsOf(kind, argument),
      isRepeatable: repeatableCalls.has(kind),
      local: (server) => attemptCall(server, kind, argument),
      remote: (target) => this.peers.call(target, kind, argument),
    });
  }

  /**
   * Runs a delivery at the owner of a namespace, which is claimed if it has none.
   * @throws OwnerUnavailable TIMEOUT or STORAGE_FAILED if no process serves the namespace; RaftError CLOSED during
   *   shutdown, and with the outcome `unknown` if a delivery that is not repeatable was interrupted; any error of the
   *   delivery
   */
  async deliver<Value>(name: string, delivery: Delivery<Value>): Promise<Value> {
    const { clock } = this.#init;
    const deadline = new AbortController();
    const stopTimer = clock.after(waitMs, () => deadline.abort(new Error('it does not respond')));
    let outcome: RaftError['outcome'] = 'not-done';
    let last = null as Located<FailedAttempt> | null;
    // A remembered owner may be shutting down, which would leave the outcome unknown.
    if (!delivery.isRepeatable) this.#owners.delete(name);
    const backoff = new Backoff(firstRetryMs, longestRetryMs);
    try {
      for (;;) {
        this.#checkServing(outcome);
        if (last !== null && deadline.signal.aborted) throw this.#timedOut(name, last, outcome);
        const suspect = last?.kind === 'unreachable' ? last.owner?.process : undefined;
        const attempt = await this.#attempt(name, delivery, suspect, deadline.signal);
        if (attempt.kind === 'done') return attempt.value;
        this.#owners.delete(name);
        if (attempt.kind === 'interrupted') outcome = 'unknown';
        if (outcome === 'unknown' && !delivery.isRepeatable) {
          const message = `the owner of the namespace "${name}" failed during the call, which may have run: ${attempt.why}`;
          throw new RaftError('CLOSED', message, { outcome });
        }
        // An attempt that the deadline has cut short says less than the one before.
        if (last === null || !deadline.signal.aborted) last = attempt;
        await pause(clock, backoff.next());
      }
    } finally {
      stopTimer();
    }
  }

  /** Makes one attempt at the other process that owns a namespace, if there is one. Claims nothing. */
  async forward<Value>(name: string, remote: Delivery<Value>['remote']): Promise<Attempt<Value>> {
    const deadline = new AbortController();
    const stopTimer = this.#init.clock.after(waitMs, () => deadline.abort());
    try {
      this.#checkServing('not-done');
      const lookup = Promise.resolve(this.#owners.get(name) ?? this.#cluster?.ownerOf(name) ?? null);
      const owner = await unlessAborted(deadline.signal, lookup);
      if (owner === null) return { kind: 'refused', why: 'no other process owns the namespace' };
      return await this.#attemptAt(owner, { name, isOwnerUnreachable: false }, remote, deadline.signal);
    } finally {
      stopTimer();
    }
  }

  #checkServing(outcome: RaftError['outcome']): void {
    if (this.#isClosed) throw new RaftError('CLOSED', 'this server is shutting down', { outcome });
    const problem = this.#cluster?.problem ?? null;
    if (problem !== null) throw new OwnerUnavailable('STORAGE_FAILED', problem, { outcome });
  }

  #timedOut(name: string, { kind, why, owner }: Located<FailedAttempt>, outcome: RaftError['outcome']): RaftError {
    let reason = why;
    if (kind === 'unreachable' && owner !== undefined && this.#cluster?.isAlive(owner.process) === true) {
      reason =
        `another process of this server is running, but cannot be reached at ${owner.address}: ${why}. Each process ` +
        'needs a port of its own that the others can connect to: check the firewall, or set its `address`';
      this.#init.warn(`process at ${owner.address}`, reason);
    }
    return new OwnerUnavailable('TIMEOUT', `the namespace "${name}" is unavailable: ${reason}`, { outcome });
  }

  /** @param suspect the process that the previous attempt could not reach */
  async #attempt<Value>(
    name: string,
    delivery: Delivery<Value>,
    suspect: string | undefined,
    deadline: AbortSignal,
  ): Promise<Located<Attempt<Value>>> {
    const { namespaces } = this.#init;
    const isOwnerUnreachable = suspect !== undefined;
    const options = { ...delivery, isOwnerUnreachable };
    const local = (server: NamespaceServer): ReturnType<typeof delivery.local> => delivery.local(server);
    if (this.#cluster === undefined) return namespaces.use(name, local, options);
    let owner: RemoteOwner | null;
    try {
      owner = await unlessAborted(deadline, this.#locate(name, options, suspect));
    } catch (error) {
      if (deadline.aborted) return { kind: 'refused', why: 'the database does not respond' };
      if (!isOutage(error)) throw error;
      return { kind: 'refused', why: messageOf(error) };
    }
    if (owner !== null) {
      const remote = (target: Target): Promise<Attempt<Value>> => delivery.remote(target);
      return { ...(await this.#attemptAt(owner, { name, isOwnerUnreachable }, remote, deadline)), owner };
    }
    if (namespaces.find(name) === null) return { kind: 'refused', why: 'this process has given the namespace up' };
    return namespaces.use(name, local, options);
  }

  /** Returns the process to send a request to, or null for this one, which then has the namespace open. */
  async #locate(name: string, options: UseOptions, suspect: string | undefined): Promise<RemoteOwner | null> {
    const { namespaces } = this.#init;
    if (namespaces.find(name) !== null) return null;
    const known = this.#owners.get(name);
    if (known !== undefined) return known;
    await this.#cluster?.wake();
    const { delegates } = namespaces;
    const owner = await (delegates.length === 0 ? namespaces.claim(name, options) : this.#cluster?.ownerOf(name));
    if (delegates.length > 0 && (!owner || owner.process === suspect)) {
      const others = delegates.filter(({ process }) => process !== suspect);
      return others[this.#turn++ % others.length] ?? delegates[0] ?? null;
    }
    if (owner) this.#owners.set(name, owner);
    return owner ?? null;
  }

  async #attemptAt<Value>(
    { process, address }: RemoteOwner,
    destination: Target['destination'],
    remote: Delivery<Value>['remote'],
    deadline: AbortSignal,
  ): Promise<Attempt<Value>> {
    if (address === null) {
      const remedy = 'attach a listening HTTP server to at least one process';
      return { kind: 'refused', why: `its owner has no HTTP server, so other processes cannot reach it: ${remedy}` };
    }
    const gone = new AbortController();
    const late = new AbortController();
    const onDeadline = (): void => late.abort(deadline.reason);
    deadline.addEventListener('abort', onDeadline);
    const unwatch = this.watch(process, (reason) => {
      gone.abort(reason);
      late.abort(reason);
    });
    try {
      return await remote({ process, address, destination, signal: gone.signal, deadline: late.signal });
    } finally {
      unwatch();
      deadline.removeEventListener('abort', onDeadline);
    }
  }

  /**
   * Calls `end` when the lease of a process has expired, or this process stops serving. A frozen process keeps its
   * sockets open, so nothing else ends them. Returns a function that cancels the call.
   */
  watch(process: string, end: (reason: Error) => void): () => void {
    const watch = { process, end };
    this.#watches.add(watch);
    if (this.#isClosed) this.#endWatches();
    return () => void this.#watches.delete(watch);
  }

  #endWatches(): void {
    const problem = this.#isClosed ? 'this server is shutting down' : (this.#cluster?.problem ?? null);
    for (const watch of [...this.#watches]) {
      if (problem === null && this.#cluster?.isAlive(watch.process) === true) continue;
      this.#watches.delete(watch);
      watch.end(new Error(problem ?? 'its lease has expired'));
    }
  }

  /** Refuses further requests, and ends those that were forwarded. */
  close(): void {
    this.#isClosed = true;
    this.#stopListening?.();
    this.#endWatches();
  }
}
