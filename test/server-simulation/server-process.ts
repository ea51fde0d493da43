/** One server process: the real assembly on a directory or a shared store, with simulated sockets. */
import { ArrivalQueue } from '../../src/server/hosting/connections/arrival-queue.ts';
import type { LogOnlyGroup } from '../../src/server/hosting/groups/leadership.ts';
import type { RestoreResult } from '../../src/server/hosting/procedures/restore.ts';
import type { ServerCore } from '../../src/server/hosting/server-core.ts';
import type { ServerSettings } from '../../src/server/hosting/catalog/server-settings.ts';
import { assembleServer, type ServerAssembly } from '../../src/server/assembly/assemble-server.ts';
import { ExpiringWarnings } from '../../src/server/assembly/expiring-warnings.ts';
import type { Backend, OpenScope, ScopeStorage } from '../../src/server/backend/backend.ts';
import { DirectoryStore } from '../../src/server/stores/directory-store.ts';
import type { ChangeFeeds } from '../../src/server/backend/feed/change-feeds.ts';
import { LeasedStore } from '../../src/server/stores/leases/leased-store.ts';
import type { DisconnectOptions } from '../../src/server/namespaces/account.ts';
import { disconnect } from '../../src/server/namespaces/disconnect.ts';
import type { MachinesByName } from '../../src/server/backend/due-machines.ts';
import { NamespaceRegistry, type NamespaceRegistryInit } from '../../src/server/namespaces/namespace-registry.ts';
import type { NamespaceStore } from '../../src/server/namespaces/namespace-store.ts';
import { pathOfNamespace } from '../../src/server/namespaces/namespaces.ts';
import { Operations } from '../../src/server/namespaces/operations.ts';
import {
  describeEvent,
  problemLog,
  type ServerLog,
  type ServerLogEvent,
} from '../../src/server/namespaces/problem-log.ts';
import { PageAccess } from '../../src/server/namespaces/page-access.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { watchClaims } from './claims.ts';
import type { SimDatabase } from './cluster/database.ts';
import type { PeerNetwork } from './cluster/peer-network.ts';
import type { ServerPlan } from './plan.ts';
import type { Report } from './report.ts';
import { type AccountHooks, type SimHandshake, SimRouter } from './router.ts';
import type { SimAlarm } from './sim-alarm.ts';
import type { LevelDisk } from '../../toolkit/world/level-disk.ts';
import type { MemoryFiles } from './memory-files.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';
import type { TakeSocket } from './world/web-socket.ts';
import type { Readiness } from '../../src/server/hosting/groups/readiness.ts';

export const serverUrl = 'wss://sync.example.org';
/** A supervisor kills a process that has not exited so long after SIGTERM. */
const gracePeriodMs = 10_000;

/** The result of a call during which the process has ended. */
export const exited: Error = new Error('the server has exited');

/** What the application's `onOpen` calls. */
export interface ServerApi {
  readonly process: SimProcess;
  readonly backend: Backend;
  readonly feeds: Pick<ChangeFeeds, 'changes'>;
}

type Assembly = ServerAssembly<SimRouter>;

export type OnOpen = (api: ServerApi, name: string, signal: AbortSignal) => unknown;

/** What a server process gets from its computer and from the run. */
export interface ServerProcessInit {
  readonly process: SimProcess;
  /** For the story. */
  readonly name: string;
  /** Where other processes reach it. */
  readonly address: string;
  readonly peers: PeerNetwork;
  readonly disk: LevelDisk;
  /** Replaces `disk`. */
  readonly database: SimDatabase | null;
  readonly files: MemoryFiles;
  readonly plan: ServerPlan;
  readonly report: Report;
  /** Receives the problems that it logs. */
  readonly journal: string[];
  readonly onOpen: OnOpen | undefined;
  readonly machineOf: MachinesByName | undefined;
  readonly alarm: SimAlarm | undefined;
  readonly accounts: AccountHooks | undefined;
}

const openDatabase = ({ process, disk }: ServerProcessInit): Promise<LevelDatabase> =>
  LevelDatabase.openWith(() => Promise.resolve(disk.open(process)), 'data');

async function openStore(init: ServerProcessInit, log: ServerLog): Promise<NamespaceStore> {
  const { process, database } = init;
  if (database === null) return DirectoryStore.open(await openDatabase(init));
  const randomId = (): string => crypto.randomUUID();
  return LeasedStore.open({ tables: database.connect(process), clock: process, randomId, address: null, log });
}

const settingsOf = ({ plan, files }: ServerProcessInit): Omit<ServerSettings, 'logProblem'> => ({
  ...plan,
  data: 'data',
  maxGroups: 10,
  hibernateAfterMs: plan.hibernatesInNode && plan.hibernateAfterMs,
  backups: { directory: files.folder, everyMs: plan.backupEveryMs, kept: plan.backupsKept },
});

/** What the registry, the sweep and the operations are opened with. */
const platformOf = async (init: ServerProcessInit, log: ServerLog): Promise<Omit<NamespaceRegistryInit, 'log'>> => ({
  store: watchClaims(await openStore(init, log), init.report, init.name),
  clock: init.process,
  files: init.files.open(init.process),
  settings: settingsOf(init),
  url: () => serverUrl,
});

/** Restores the backup folder as `runAdminCommand` does when no server runs. Call it in an event of the process. */
export async function restoreOffline(init: ServerProcessInit): Promise<RestoreResult> {
  const { folder } = init.files;
  const platform = {
    ...(await platformOf(init, () => undefined)),
    settings: { ...settingsOf(init), backups: null, forgetAfterMs: null },
  };
  const owners = await NamespaceRegistry.open({ ...platform, log: () => undefined, restoreFrom: folder });
  return new Operations({ ...platform, owners }).restore({ path: folder }).finally(() => owners.close());
}

export class ServerProcess {
  readonly process: SimProcess;
  /** The lines of its log that are not resolved, by subject. */
  readonly advice: Map<string, string> = new Map();
  servingSince: number = Number.POSITIVE_INFINITY;
  isClosing = false;
  readonly #init: ServerProcessInit;
  readonly #arrivals: ArrivalQueue;
  /** Null while the process starts. */
  #assembly: Assembly | null = null;

  constructor(init: ServerProcessInit) {
    const { process, report } = init;
    this.process = process;
    this.#init = init;
    // Work takes no simulated time, so the process is always idle.
    this.#arrivals = new ArrivalQueue(process, () => process.now());
    process.later(() => {
      this.#start().catch((error: unknown) => {
        report.tell(`${init.name} cannot start: ${String(error)}`);
        process.exit();
      });
    });
  }

  async #start(): Promise<void> {
    const { process, report, plan, onOpen, peers, accounts, address } = this.#init;
    const log: ServerLog = (event) => this.#log(event);
    const platform = await platformOf(this.#init, log);
    const scopes = new SynchronousScopes();
    const runOnOpen = (name: string, signal: AbortSignal): unknown => {
      const { backend, feeds } = assembly;
      const { scope } = backend;
      const changes: ChangeFeeds['changes'] = (options) => scopes.run(scope, () => feeds.changes(options));
      return onOpen?.({ process, backend, feeds: { changes } }, name, signal);
    };
    const opened: NamespaceRegistryInit['opened'] = (server) => {
      if (plan.hibernatesInNode) return;
      if (plan.hibernateAfterMs !== undefined) this.router?.watchName(server, plan.hibernateAfterMs);
    };
    const assembly = await assembleServer({
      ...platform,
      log,
      opened,
      scopes,
      arrivals: this.#arrivals,
      machines: this.#init.machineOf,
      onOpen: onOpen && runOnOpen,
      access: new PageAccess({ clock: process, authorize: accounts?.authorize, allowedOrigins: null }),
      transport: peers,
      warn: new ExpiringWarnings(process, problemLog(log, '')).warn,
      address: (name) => this.address(name),
      createAdapter: (routing) => new SimRouter({ ...routing, process, peers, report, accounts }),
    });
    this.#assembly = assembly;
    this.#init.alarm?.install(process, assembly.namespaces);
    this.addCrowd(plan.crowd ?? 0);
    assembly.namespaces.setAddress(address);
    this.servingSince = process.trueNow;
  }

  /** Fills the queue with the pages of other namespaces, which stay silent during their turns. */
  addCrowd(pages: number): void {
    for (let i = 0; i < pages; i++) this.#arrivals.enter({}, () => undefined);
  }

  #log(event: ServerLogEvent): void {
    const { name, subject, problem } = event;
    // A group has only one namespace.
    const key = name === '' || subject.startsWith('group ') ? subject : `${name}: ${subject}`;
    if (problem === null) this.advice.delete(key);
    else this.advice.set(key, problem);
    if (problem !== null) this.#init.journal.push(problem);
    this.#init.report.tell(`${this.#init.database === null ? 'server' : this.#init.name} log: ${describeEvent(event)}`);
  }

  get namespaces(): NamespaceRegistry | null {
    return this.#assembly?.namespaces ?? null;
  }

  get router(): SimRouter | null {
    return this.#assembly?.adapter ?? null;
  }

  get isServing(): boolean {
    return this.process.isAlive && this.namespaces !== null && !this.isClosing;
  }

  /** Whether `/healthz` responds with 200. */
  get isHealthy(): boolean {
    const { isStalled, computer, trueNow } = this.process;
    const problem = this.namespaces?.store.cluster?.problem ?? null;
    return this.isServing && !isStalled && computer.offlineUntil <= trueNow && problem === null;
  }

  /** What applications pass as `server`. */
  address(name: string): string {
    return `${serverUrl}${pathOfNamespace(name)}#${this.namespaces?.key.publicKey ?? ''}`;
  }

  /** The core of the empty namespace, which is always open. Null while the process starts. */
  get core(): ServerCore | null {
    return this.namespaces?.find('')?.core ?? null;
  }

  /** The groups that are loaded, in all namespaces. */
  get groups(): readonly LogOnlyGroup[] {
    return this.namespaces?.servers.flatMap(({ core }) => core.groups) ?? [];
  }

  /** The readiness of each open namespace. */
  get readiness(): readonly Readiness[] {
    return this.namespaces?.servers.map(({ core }) => core.readiness()) ?? [];
  }

  describe(): string {
    const groups = this.groups.map((group) => {
      const { role, term, commit, lastIndex, members } = group.status().member;
      const peers = members.map(({ id, kind, connected }) => `${id.slice(0, 4)} ${kind}${connected ? '' : ' away'}`);
      return { role, term, commit, lastIndex, members: peers.join(', ') };
    });
    return JSON.stringify({ readyz: this.readiness, log: [...this.advice.values()], groups });
  }

  /** See `SimRouter.accept`. A process that is starting refuses the connection. */
  accept(handshake: SimHandshake, upgrade: (take: TakeSocket | null) => void): void {
    if (this.router === null) upgrade(null);
    else void this.router.accept(handshake, upgrade);
  }

  /** SIGTERM. */
  terminate(): void {
    const { process } = this;
    const assembly = this.#assembly;
    if (this.isClosing) return;
    this.isClosing = true;
    const exit = (): void => process.exit();
    process.after(assembly === null ? 0 : gracePeriodMs, exit);
    if (assembly !== null) process.later(() => void assembly.close().then(() => process.later(exit)));
  }

  /** Runs a command of the operator. Resolves with its error if it fails, or with `exited`. */
  command<Result>(action: (operations: Operations) => Promise<Result>): Promise<Result | Error> {
    return this.#call(({ operations }) => action(operations));
  }

  /** The same for a request handler of the application. */
  request<Result>(action: (backend: Backend) => Promise<Result>): Promise<Result | Error> {
    return this.#call(({ backend }) => action(backend));
  }

  disconnect(options: DisconnectOptions): Promise<unknown> {
    return this.#call(({ owners }) => disconnect(owners, options));
  }

  #call<Result>(action: (assembly: Assembly) => Promise<Result>): Promise<Result | Error> {
    return new Promise((resolve) => {
      const { process } = this;
      const assembly = this.#assembly;
      if (assembly === null) throw new Error('the server has not started');
      process.atExit(() => resolve(exited));
      process.later(() => void action(assembly).then(resolve, resolve));
    });
  }
}

/** Scopes that end at the first `await`, because an `AsyncLocalStorage` would slow down every promise of a run. */
class SynchronousScopes implements ScopeStorage {
  #scope: OpenScope | undefined;

  getStore(): OpenScope | undefined {
    return this.#scope;
  }

  run<Result>(scope: OpenScope | undefined, action: () => Result): Result {
    const outer = this.#scope;
    this.#scope = scope;
    try {
      return action();
    } finally {
      this.#scope = outer;
    }
  }
}
