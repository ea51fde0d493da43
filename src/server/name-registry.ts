/**
 * Claims a name when it is first used, and releases it when it is idle. The clock and the store are injected, so the
 * same code runs in Node, at the edge and in the simulation.
 */
import { after } from '../clock.ts';
import { RaftError } from '../errors.ts';
import { makeServerKey, type ServerKey } from '../features/server/server-public-key.ts';
import { messageOf } from '../node/serve/server-settings.ts';
import { SerialQueue } from '../queue.ts';
import { locateBackupFolder, serverKeyIn } from './backup-layout.ts';
import type { NameStore } from './name-store.ts';
import { NamedServer, type NamedServerInit } from './named-server.ts';
import {
  bulkCalls,
  type CallArgument,
  type CallKind,
  type CallResult,
  type OwnerCaller,
  runCall,
} from './owner-calls.ts';

export interface NameRegistryInit extends Omit<NamedServerInit, 'key' | 'quota'> {
  /** Closed with the registry, or if the registry cannot be opened. */
  readonly store: NameStore;
}

type NameState =
  | { readonly kind: 'opening'; readonly done: Promise<unknown> }
  | { readonly kind: 'open'; readonly server: NamedServer }
  | { readonly kind: 'closing'; readonly done: Promise<unknown> };

interface UseOptions extends Pick<NamedServerInit, 'restoreFrom'> {
  /** Whether the name stays open for `closeAfterMs` afterwards. Default: true. */
  readonly isVisit?: boolean;
}

const tickMs = 1000;
/** How long a shutdown waits for the names' last writes, which do not complete on a full disk. */
const releaseMs = 2000;

export class NameRegistry implements OwnerCaller {
  readonly key: ServerKey;
  readonly store: NameStore;
  readonly #init: NamedServerInit;
  readonly #names = new Map<string, NameState>();
  readonly #stopTicking: () => void;
  #isClosing = false;

  private constructor({ store, ...init }: NameRegistryInit, key: ServerKey) {
    this.key = key;
    this.store = store;
    const quota = { registrations: new SerialQueue(), countOf: (owner: string | null) => this.countGroups(owner) };
    this.#init = { ...init, key, quota };
    this.#stopTicking = init.clock.every(tickMs, () => this.#releaseIdle());
  }

  /**
   * Opens the registry on a store. A new store takes its key from the backup folder, if that has one.
   * @throws RaftError INVALID_ARGUMENT if that key file is damaged; STORAGE_FAILED, STORAGE_CORRUPT
   */
  static async open(init: NameRegistryInit): Promise<NameRegistry> {
    const { store, files, settings, restoreFrom = settings.backups?.directory } = init;
    const newKey = async (): Promise<ServerKey> =>
      (restoreFrom === undefined ? null : await serverKeyIn(files, restoreFrom)) ?? makeServerKey();
    let registry: NameRegistry | null = null;
    try {
      registry = new NameRegistry(init, await store.serverKey(newKey));
      if (store.hasPermanentRoot) await registry.use('', () => undefined);
      return registry;
    } catch (error) {
      await (registry ?? store).close();
      throw error;
    }
  }

  /** The names that this process has open. */
  get servers(): readonly NamedServer[] {
    return [...this.#names.values()].flatMap((state) => (state.kind === 'open' ? state.server : []));
  }

  /** Returns the server of a name if it is open in this process. Claims nothing. */
  find(name: string): NamedServer | null {
    const state = this.#names.get(name);
    return state?.kind === 'open' ? state.server : null;
  }

  /** Counts the groups that an owner has registered in all names, or without `owner` all groups. */
  async countGroups(owner?: string | null): Promise<number> {
    const index = this.store.hasPermanentRoot ? this.find('')?.core.deps.index : undefined;
    const ofRoot = owner === undefined ? index?.size : index?.countOf(owner);
    return (ofRoot ?? 0) + (await this.store.countGroups(owner));
  }

  /**
   * Runs an action with the server of a name, which stays open meanwhile. Claims the name first if necessary.
   * @throws RaftError CLOSED during shutdown; any error of opening the name's database
   */
  async use<Result>(
    name: string,
    action: (server: NamedServer) => Result | Promise<Result>,
    { isVisit, ...opening }: UseOptions = {},
  ): Promise<Result> {
    for (;;) {
      if (this.#isClosing) throw new RaftError('CLOSED', 'this server is shutting down');
      const state = this.#names.get(name) ?? this.#startOpening(name, opening);
      if (state.kind !== 'open') {
        await state.done;
        continue;
      }
      const release = state.server.hold(undefined, isVisit);
      try {
        return await action(state.server);
      } finally {
        release();
      }
    }
  }

  call<Kind extends CallKind>(name: string, kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    return this.use(name, (server) => runCall(server, kind, argument), {
      isVisit: !bulkCalls.has(kind),
      // Access-controlled groups know the name by the host key in the folder that it is restored from.
      ...(kind === 'restoreFolder' && { restoreFrom: locateBackupFolder(argument as string).root }),
    });
  }

  /** Opens the names whose `onOpen` was running when their last owner stopped, so that it can finish its work. */
  async resume(): Promise<void> {
    const report = (name: string, error: unknown): void => {
      const problem = `it was not resumed, and runs at the next visit: ${messageOf(error)}`;
      if (!this.#isClosing) this.#init.log({ name, subject: 'onOpen', problem });
    };
    const names = await this.store.activeNames().catch((error: unknown) => report('', error));
    for (const name of names ?? []) {
      await this.use(name, (server) => server.activate()).catch((error: unknown) => report(name, error));
    }
  }

  #startOpening(name: string, opening: Pick<NamedServerInit, 'restoreFrom'>): NameState {
    const open = async (): Promise<void> => {
      try {
        const claim = await this.store.claim(name, { isOwnerUnreachable: false });
        if ('process' in claim) throw new RaftError('CLOSED', `another process owns the name "${name}"`);
        const server = await NamedServer.open(name, claim, { ...this.#init, ...opening });
        this.#names.set(name, { kind: 'open', server });
      } catch (error) {
        this.#names.delete(name);
        throw error;
      }
    };
    const state: NameState = { kind: 'opening', done: Promise.resolve().then(open) };
    this.#names.set(name, state);
    return state;
  }

  #releaseIdle(): void {
    for (const server of this.servers) {
      server.tick();
      if (server.isIdle && !(server.name === '' && this.store.hasPermanentRoot)) this.#release(server);
    }
  }

  #release(server: NamedServer): void {
    const { name } = server;
    const done = server
      .close()
      .catch((error: unknown) => this.#init.log({ name, subject: 'data', problem: messageOf(error) }))
      .finally(() => this.#names.delete(name));
    this.#names.set(name, { kind: 'closing', done });
  }

  #settled(kind: 'opening' | 'closing'): Promise<unknown> {
    return Promise.allSettled([...this.#names.values()].flatMap((state) => (state.kind === kind ? state.done : [])));
  }

  /** Starts the shutdown: refuses further use, and unloads all groups while their connections are still open. */
  async closeGroups(): Promise<void> {
    this.#isClosing = true;
    this.#stopTicking();
    const closeAll = (): Promise<unknown> => Promise.allSettled(this.servers.map((server) => server.closeGroups()));
    // Start synchronously, so that `onOpen` gets its signal before its groups are closed.
    await Promise.all([closeAll(), this.#settled('opening').then(closeAll)]);
  }

  /** Releases all names and closes the store. */
  async close(): Promise<void> {
    await this.closeGroups();
    for (const server of this.servers) this.#release(server);
    await new Promise<void>((resolve) => {
      const stopTimer = after(this.#init.clock, releaseMs, resolve);
      void this.#settled('closing').then(stopTimer).then(resolve);
    });
    await this.store.close();
  }
}
