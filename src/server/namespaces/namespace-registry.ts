/**
 * Claims a namespace when it is first used, and releases it when it is idle. The clock and the store are injected, so
 * the same code runs in Node, at the edge and in the simulation.
 */
import { RaftError } from '../../errors.ts';
import { makeServerKey, type ServerKey } from '../../features/server-client/server-public-key.ts';
import type { GroupIndex } from '../hosting/catalog/group-index.ts';
import { LoadLimit } from '../hosting/groups/load-limit.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import { SerialQueue } from '../../queue.ts';
import { serverKeyIn } from './backup-layout.ts';
import { isOutage } from './attempt.ts';
import { forEachNamespace } from './for-each-namespace.ts';
import { HibernatingNamespaces } from './hibernation/hibernating-namespaces.ts';
import type { ClaimOptions, NamespaceStore, RemoteOwner } from './namespace-store.ts';
import { NamespaceServer, type NamespaceServerInit } from './namespace-server.ts';
import {
  type CallArgument,
  type CallKind,
  type CallResult,
  type OwnerCaller,
  runCall,
  useOptionsOf,
} from './owner-calls.ts';
import { problemLog } from './problem-log.ts';

export interface NamespaceRegistryInit extends Omit<NamespaceServerInit, 'key' | 'quota' | 'loadLimit' | 'isShared'> {
  /** Closed with the registry, or if the registry cannot be opened. */
  readonly store: NamespaceStore;
  /** Called when a namespace has been opened, before its first use. */
  readonly opened?: ((server: NamespaceServer) => void) | undefined;
}

type NamespaceState =
  | { readonly kind: 'opening'; readonly done: Promise<RemoteOwner | undefined> }
  | { readonly kind: 'open'; readonly server: NamespaceServer }
  | { readonly kind: 'closing'; readonly done: Promise<undefined> };

export interface UseOptions extends Pick<NamespaceServerInit, 'restoreFrom'>, Partial<ClaimOptions> {
  /** Whether the namespace stays open for `closeAfterMs` afterwards. Default: true. */
  readonly isVisit?: boolean;
}

const tickMs = 1000;
/** How long a shutdown waits for the namespaces' last writes, which do not complete on a full disk. */
const releaseMs = 2000;
const resumeAgainMs = 60_000;

const shuttingDown = (): RaftError => new RaftError('CLOSED', 'this server is shutting down');

/**
 * In this process, a namespace is in one of four states:
 *
 * - Absent: this process has no server for it. The next use starts to open it. It may be hibernating under a claim that
 *   `hibernating` retains.
 * - `opening`: it is being claimed and loaded. It becomes absent again if that fails, or another process owns it.
 * - `open`: it has a `NamespaceServer`, until it is idle, hibernates or is abandoned, or the registry closes.
 * - `closing`: its server is releasing it. A use waits until it is absent, and then opens it again.
 *
 * Invariants:
 *
 * - A namespace is not opened again before its previous server has closed or been abandoned. Concurrent uses share one
 *   attempt to open it.
 * - While an action of `use` runs, its namespace is not released for idleness. It can still be abandoned.
 * - A permanent root is never released for idleness.
 * - Once `closeGroups` has been called, every new use fails with CLOSED.
 */
export class NamespaceRegistry implements OwnerCaller {
  readonly key: ServerKey;
  readonly store: NamespaceStore;
  /** Null without the setting `hibernateAfterMs`. At the edge, the object runs `Hibernation` itself. */
  readonly hibernating: HibernatingNamespaces | null;
  readonly #init: NamespaceServerInit & Pick<NamespaceRegistryInit, 'opened'>;
  readonly #namespaces = new Map<string, NamespaceState>();
  readonly #stopTicking: () => void;
  readonly #stopListening: (() => void) | undefined;
  /** When each active namespace that has failed to open is resumed again. */
  readonly #resumeAt = new Map<string, number>();
  /**
   * `enabled` from the first call of `resume`, after which a shared store is checked for active namespaces repeatedly.
   */
  #resuming: 'disabled' | 'enabled' | 'running' = 'disabled';
  /** The latest index of a permanent root, whose groups also count while it hibernates. */
  #rootIndex: GroupIndex | undefined;
  #hasAddress = false;
  #isClosing = false;

  private constructor({ store, ...init }: NamespaceRegistryInit, key: ServerKey) {
    this.key = key;
    this.store = store;
    const quota = { registrations: new SerialQueue(), countOf: (owner: string | null) => this.countGroups(owner) };
    const { cluster } = store;
    // The next owner leads again (W6). A page that led alone and then closed would stop the group.
    const settings = cluster === undefined ? init.settings : { ...init.settings, keepsVote: true };
    this.#init = { ...init, settings, key, quota, loadLimit: new LoadLimit(), isShared: cluster !== undefined };
    this.hibernating = HibernatingNamespaces.create({ clock: init.clock, namespaces: this, store, settings });
    this.#stopTicking = init.clock.every(tickMs, () => {
      this.#releaseIdle();
      if (cluster?.problem === null && !cluster.isPaused && this.#resuming === 'enabled') void this.resume();
    });
    this.#stopListening = cluster?.onHeartbeat(() => {
      const { problem } = cluster;
      if (problem === null && this.delegates.length === 0) return;
      const reason = new RaftError(
        'CLOSED',
        problem ?? 'this process leaves its namespaces to one that has an address',
      );
      this.#abandonAll(reason);
    });
  }

  /**
   * Opens the registry on a store. A new store takes its key from the backup folder, if that has one.
   * @throws RaftError INVALID_ARGUMENT if that key file is damaged; STORAGE_FAILED, STORAGE_CORRUPT
   */
  static async open(init: NamespaceRegistryInit): Promise<NamespaceRegistry> {
    const { store, files, settings, restoreFrom = settings.backups?.directory } = init;
    const newKey = async (): Promise<ServerKey> =>
      (restoreFrom === undefined ? null : await serverKeyIn(files, restoreFrom)) ?? makeServerKey();
    let registry: NamespaceRegistry | null = null;
    try {
      registry = new NamespaceRegistry(init, await store.serverKey(newKey));
      if (store.hasPermanentRoot) await registry.use('', () => undefined);
      return registry;
    } catch (error) {
      await (registry ?? store).close();
      throw error;
    }
  }

  /** The namespaces that this process has open. */
  get servers(): readonly NamespaceServer[] {
    return [...this.#namespaces.values()].flatMap((state) => (state.kind === 'open' ? state.server : []));
  }

  get hasAddress(): boolean {
    return this.#hasAddress;
  }

  /** Publishes the address at which the other processes of a shared store reach this one; null if they cannot. */
  setAddress(address: string | null): void {
    this.#hasAddress = address !== null;
    this.store.cluster?.setAddress(address);
  }

  /**
   * The processes that claim namespaces in place of this one. Pages cannot reach a namespace whose owner has no
   * address, so such a process owns namespaces only while no process with an address runs.
   */
  get delegates(): readonly RemoteOwner[] {
    return this.#hasAddress ? [] : (this.store.cluster?.peers().filter(({ address }) => address !== null) ?? []);
  }

  /** Returns the server of a namespace if it is open in this process. Claims nothing. */
  find(name: string): NamespaceServer | null {
    const state = this.#namespaces.get(name);
    return state?.kind === 'open' ? state.server : null;
  }

  /** Counts the groups that an owner has registered in all namespaces, or without `owner` all groups. */
  async countGroups(owner?: string | null): Promise<number> {
    const index = this.#rootIndex;
    const ofRoot = owner === undefined ? index?.size : index?.countOf(owner);
    return (ofRoot ?? 0) + (await this.store.countGroups(owner));
  }

  /**
   * Opens a namespace in this process, and resolves to null; or resolves to the other process that owns it.
   * @throws RaftError CLOSED during shutdown; any error of opening the namespace's database
   */
  async claim(name: string, options: UseOptions): Promise<RemoteOwner | null> {
    for (let state = this.#stateOf(name, options); state.kind !== 'open'; state = this.#stateOf(name, options)) {
      const owner = await state.done;
      if (owner !== undefined) return owner;
    }
    return null;
  }

  /**
   * Runs an action with the server of a namespace, which stays open meanwhile. Claims the namespace first if necessary.
   * @throws RaftError STORAGE_IN_USE if another process owns the namespace; the errors of `claim`
   */
  async use<Result>(
    name: string,
    action: (server: NamespaceServer) => Result | Promise<Result>,
    options: UseOptions = {},
  ): Promise<Result> {
    for (;;) {
      const state = this.#stateOf(name, options);
      if (state.kind !== 'open') {
        if ((await state.done) === undefined) continue;
        throw new RaftError('STORAGE_IN_USE', `another process owns the namespace "${name}"`);
      }
      const release = state.server.hold(undefined, options.isVisit);
      try {
        return await action(state.server);
      } finally {
        release();
      }
    }
  }

  /** Runs a call in this process. `OwnerRouter.call` also reaches the namespaces of other processes. */
  call<Kind extends CallKind>(name: string, kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    return this.use(name, (server) => runCall(server, kind, argument), useOptionsOf(kind, argument));
  }

  /**
   * Opens the namespaces whose `onOpen` was running when their last owner stopped, so that it can finish its work. On a
   * shared store, this is repeated every second from then on, unless the heartbeat is paused.
   */
  async resume(): Promise<void> {
    const { clock, log } = this.#init;
    const isShared = this.store.cluster !== undefined;
    const report = (name: string, error: unknown): void => {
      if (this.#isClosing || (isShared && isOutage(error))) return;
      this.#resumeAt.set(name, clock.now() + resumeAgainMs);
      log({ name, subject: 'onOpen', problem: `it was not resumed, and runs at the next visit: ${messageOf(error)}` });
    };
    this.#resuming = 'running';
    for (const [name, at] of this.#resumeAt) if (at <= clock.now()) this.#resumeAt.delete(name);
    const namespaces =
      this.delegates.length > 0 ? [] : await this.store.activeNames().catch((error: unknown) => report('', error));
    await forEachNamespace(namespaces?.filter((name) => !this.#resumeAt.has(name)) ?? [], (name) =>
      this.use(name, (server) => server.activate()).catch((error: unknown) => report(name, error)),
    );
    this.#resuming = 'enabled';
  }

  /**
   * See `WorkSource`. No owner can wake a process without an address, so that one keeps looking for orphaned
   * namespaces.
   */
  async hasWork(): Promise<boolean> {
    if (this.#resuming === 'disabled') return false;
    return !this.#hasAddress || (await this.store.activeNames()).length > 0;
  }

  /** Returns the state of a namespace, and starts to open it if it has none. */
  #stateOf(name: string, options: UseOptions): NamespaceState {
    if (this.#isClosing) throw shuttingDown();
    const known = this.#namespaces.get(name);
    if (known !== undefined) return known;
    const state: NamespaceState = { kind: 'opening', done: Promise.resolve().then(() => this.#open(name, options)) };
    this.#namespaces.set(name, state);
    return state;
  }

  async #open(name: string, { isOwnerUnreachable = false, restoreFrom }: UseOptions): Promise<RemoteOwner | undefined> {
    try {
      const claim = await (this.hibernating ?? this.store).claim(name, { isOwnerUnreachable });
      if ('process' in claim) {
        this.#namespaces.delete(name);
        return claim;
      }
      const server = await NamespaceServer.open(name, claim, { ...this.#init, ...(restoreFrom && { restoreFrom }) });
      this.#namespaces.set(name, { kind: 'open', server });
      const { lost } = claim;
      const onLost = (): void => {
        const problem = `this process has lost the namespace, and has disconnected its pages: ${messageOf(lost.reason)}`;
        if (this.find(name) === server) problemLog(this.#init.log, name)('claim', problem);
        this.#abandon(server, lost.reason);
      };
      if (name === '' && this.store.hasPermanentRoot) this.#rootIndex = server.core.deps.index;
      this.hibernating?.opened(server);
      this.#init.opened?.(server);
      if (lost.aborted) onLost();
      else lost.addEventListener('abort', onLost);
      return undefined;
    } catch (error) {
      this.#namespaces.delete(name);
      throw error;
    }
  }

  #releaseIdle(): void {
    for (const server of this.servers) {
      server.tick();
      if (server.isIdle && !(server.name === '' && this.store.hasPermanentRoot)) this.#release(server);
    }
  }

  /** Releases a namespace whose pages stay connected to the runtime. See `NamespaceServer.hibernate`. */
  hibernate(server: NamespaceServer): void {
    if (this.find(server.name) === server) this.#release(server, 'hibernate');
  }

  #release(server: NamespaceServer, how: 'close' | 'hibernate' = 'close'): void {
    const { name } = server;
    const report = (error: unknown): void => this.#init.log({ name, subject: 'data', problem: messageOf(error) });
    this.#closeWith(server, () => server[how]().catch(report));
  }

  /** A failed release needs no report: the claim is lost, or the outage of the database is in the log. */
  #abandon(server: NamespaceServer, reason: unknown): void {
    if (this.find(server.name) === server) this.#closeWith(server, () => server.abandon(reason).catch(() => undefined));
  }

  #abandonAll(reason: RaftError): void {
    for (const server of this.servers) this.#abandon(server, reason);
    this.hibernating?.abandon();
  }

  /** Marks a namespace as closing before `close` runs, because that calls listeners which may look the namespace up. */
  #closeWith({ name }: NamespaceServer, close: () => Promise<void>): void {
    let closed = (): void => undefined;
    this.#namespaces.set(name, {
      kind: 'closing',
      done: new Promise((resolve) => (closed = () => resolve(undefined))),
    });
    void close().finally(() => {
      this.#namespaces.delete(name);
      closed();
    });
  }

  #settled(kind: 'opening' | 'closing'): Promise<unknown> {
    return Promise.allSettled(
      [...this.#namespaces.values()].flatMap((state) => (state.kind === kind ? state.done : [])),
    );
  }

  /** Resolves when `done` has settled, or after `releaseMs`. */
  #briefly(done: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const stopTimer = this.#init.clock.after(releaseMs, resolve);
      void done.then(stopTimer).then(resolve);
    });
  }

  /**
   * Prepares for the loss of all connections, while the backend stays open. Leaves the namespaces to other processes if
   * there are any, and otherwise transfers leadership as at shutdown.
   */
  async handOver(): Promise<void> {
    if (this.delegates.length > 0) this.#abandonAll(shuttingDown());
    else await Promise.all(this.servers.map(({ core }) => core.handOver()));
  }

  /**
   * Starts the shutdown: refuses further use, and unloads all groups while their connections are still open. On a
   * shared store it cuts the connections and releases the namespaces instead, so that other processes take them at
   * once.
   */
  async closeGroups(): Promise<void> {
    this.#isClosing = true;
    this.#stopTicking();
    this.#stopListening?.();
    this.hibernating?.abandon();
    const isShared = this.store.cluster !== undefined;
    const close = (server: NamespaceServer): Promise<void> => {
      if (isShared) this.#abandon(server, shuttingDown());
      return server.closeGroups();
    };
    const closeAll = (): Promise<unknown> => Promise.allSettled(this.servers.map(close));
    // Start synchronously, so that `onOpen` gets its signal before its groups are closed.
    const closed = Promise.all([closeAll(), this.#settled('opening').then(closeAll)]);
    await (isShared ? this.#briefly(closed) : closed);
  }

  /** Releases all namespaces and closes the store. */
  async close(): Promise<void> {
    await this.closeGroups();
    for (const server of this.servers) this.#release(server);
    await this.#briefly(this.#settled('closing'));
    await this.store.close();
  }
}
