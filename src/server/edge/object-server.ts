/**
 * The server in an object: the registry of `flotilla/server` on the object's storage. It exists only while the
 * namespace is open, because its timers keep the object in memory, which is billed.
 */
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { openFromPage, type ServerKey } from '../../features/server-client/server-public-key.ts';
import { dueMachines } from '../backend/due-machines.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import { join } from '../namespaces/join-call.ts';
import { keep } from '../namespaces/keep-call.ts';
import { NamespaceRegistry, type UseOptions } from '../namespaces/namespace-registry.ts';
import type { NamespaceServer } from '../namespaces/namespace-server.ts';
import { type CallArgument, type CallKind, isCallKind } from '../namespaces/owner-calls.ts';
import type { PageRequest, PageResponse } from '../namespaces/page-requests.ts';
import { WorkerBackend } from './edge-backend.ts';
import type { EdgeConfig } from './edge-config.ts';
import { ObjectAlarm } from './object-alarm.ts';
import { ObjectStore, type ObjectStoreInit } from './object-store.ts';

export interface ObjectServerInit extends ObjectStoreInit {
  readonly config: EdgeConfig;
  readonly env: unknown;
  readonly clock: Clock;
  readonly url: () => string | null;
  /** See `ObjectAlarmInit`. */
  readonly alarmMs: number;
  /** Called each time that the namespace has been opened. */
  readonly opened: (server: NamespaceServer) => void;
}

/** The interval at which the server checks whether its namespace has been released. */
const checkMs = 100;

const refuse = (): Promise<never> => Promise.reject(new RaftError('NOT_SUPPORTED', 'a Durable Object has no files'));
const noFiles: ServerFiles = {
  makeFolder: refuse,
  list: refuse,
  open: refuse,
  write: refuse,
  sync: refuse,
  rename: refuse,
  remove: refuse,
};

interface Assembly {
  readonly namespaces: NamespaceRegistry;
  readonly backend: WorkerBackend;
}

/**
 * The server is in one of three states:
 *
 * - Absent (`#opening` is null): it has no timer, and the next call assembles it.
 * - Opening: concurrent calls share one attempt. If that fails, the server is absent again once they have all ended.
 * - Assembled (`#assembly` is set): it becomes absent at the first check that finds no call running and the store
 *   unclaimed.
 *
 * Each assembly has a store of its own, so the previous one has released the storage before the next can claim it. They
 * all share one `ObjectAlarm`.
 */
export class ObjectServer {
  readonly #init: ObjectServerInit;
  readonly #clock: Clock;
  readonly #alarm: ObjectAlarm;
  #opening: Promise<Assembly> | null = null;
  #assembly: Assembly | null = null;
  /** The number of unfinished calls of `#with`. */
  #calls = 0;

  constructor(init: ObjectServerInit) {
    this.#init = init;
    this.#clock = init.clock;
    this.#alarm = new ObjectAlarm(init);
  }

  /** The server of the namespace, if it is open. */
  get current(): NamespaceServer | null {
    return this.#assembly?.namespaces.find(this.#init.name) ?? null;
  }

  /** See `NamespaceRegistry.hibernate`. */
  hibernate(server: NamespaceServer): void {
    this.#assembly?.namespaces.hibernate(server);
  }

  /** Runs an action with the server of the namespace, which is opened if necessary. */
  use<Result>(action: (server: NamespaceServer) => Result | Promise<Result>, options?: UseOptions): Promise<Result> {
    return this.#with(({ namespaces }) => namespaces.use(this.#init.name, action, options));
  }

  async call(kind: CallKind, argument: CallArgument<CallKind>): Promise<unknown> {
    const { name } = this.#init;
    if (!isCallKind(kind)) throw new RaftError('NOT_SUPPORTED', `the object of "${name}" runs an older version`);
    if (kind === 'keep' || kind === 'join')
      return this.use((server) => this.#answer(server, kind, argument as PageRequest));
    return this.#with(({ namespaces }) => namespaces.call<CallKind>(name, kind, argument));
  }

  /** Answers a request that is encrypted to the Worker's key, or to the one that the object was created with. */
  async #answer({ core, name }: NamespaceServer, kind: 'keep' | 'join', request: PageRequest): Promise<PageResponse> {
    const shared = this.#init.key;
    const key = core.key.publicKey !== shared.publicKey && (await opens(core.key, request)) ? core.key : shared;
    return kind === 'keep' ? keep(core, request, key) : join({ ...core.deps, key }, name, request);
  }

  /** Opens the namespace for a scheduled command, or for work that was postponed or that a crash has interrupted. */
  alarm(): Promise<void> {
    const { name, config } = this.#init;
    const start = ({ namespaces }: Assembly): Promise<void> =>
      namespaces.use(name, (server) => server.activate(), { isVisit: false });
    const report = (error: unknown): void =>
      config.log({ name, subject: 'onOpen', problem: `it was not resumed, and is tried again: ${messageOf(error)}` });
    return this.#alarm.fired(() => this.#with(start).catch(report));
  }

  async #with<Result>(action: (assembly: Assembly) => Promise<Result>): Promise<Result> {
    this.#calls++;
    try {
      return await action(await (this.#opening ??= this.#open()));
    } finally {
      if (--this.#calls === 0 && this.#assembly === null) this.#opening = null;
    }
  }

  async #open(): Promise<Assembly> {
    const { config, env, name, url } = this.#init;
    const { settings, log, logger, onOpen, machines, binding } = config;
    const clock = this.#clock;
    const store = new ObjectStore(this.#init, this.#alarm);
    const namespaces = await NamespaceRegistry.open({
      clock,
      store,
      settings,
      log,
      logger,
      files: noFiles,
      machines: machines && dueMachines(machines, () => backend),
      opened: this.#init.opened,
      // A backend can load a group before any page has connected.
      url: () => url() ?? `ws://localhost${config.prefix}`,
      onOpen: onOpen && ((_, signal): unknown => backend.runInScope({ name, signal }, () => onOpen(name, signal, env))),
    });
    const backend: WorkerBackend = new WorkerBackend({ env, binding, clock, url, own: { name, namespaces } });
    const stopChecking = clock.every(checkMs, () => {
      if (this.#calls > 0 || store.isClaimed) return;
      stopChecking();
      this.#opening = this.#assembly = null;
      backend.close();
      void namespaces.close();
    });
    return (this.#assembly = { namespaces, backend });
  }
}

const opens = (key: ServerKey, { body }: PageRequest): Promise<boolean> =>
  openFromPage(key, body).then(
    () => true,
    () => false,
  );
