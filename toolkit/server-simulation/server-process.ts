/** One run of a server: the real `NameRegistry` on a `DirectoryStore`, with a simulated router in place of HTTP. */
import { openHostWith } from '../../src/node/node-host.ts';
import type { AnyGroup } from '../../src/node/always-on.ts';
import type { RestoreResult } from '../../src/node/serve/restore.ts';
import { type Readiness, ServerCore, type ServerPlatform } from '../../src/node/serve/server-core.ts';
import type { ServerSettings } from '../../src/node/serve/server-settings.ts';
import { DirectoryStore } from '../../src/server/directory-store.ts';
import { NameRegistry } from '../../src/server/name-registry.ts';
import type { NameStore } from '../../src/server/name-store.ts';
import { pathOfName } from '../../src/server/names.ts';
import { describeEvent, type ServerLogEvent } from '../../src/server/problem-log.ts';
import { LevelDatabase } from '../../src/storage/leveldb.ts';
import { watchClaims } from './claims.ts';
import type { ServerPlan } from './plan.ts';
import type { Report } from './report.ts';
import { SimRouter } from './router.ts';
import type { LevelDisk } from './world/level-disk.ts';
import type { MemoryFiles } from './world/memory-files.ts';
import type { SimProcess } from './world/scheduler.ts';
import type { TakeSocket } from './world/web-socket.ts';

const url = 'wss://sync.example.org';
/** A supervisor kills a process that has not exited so long after SIGTERM. */
const gracePeriodMs = 10_000;

/** What a server process gets from its computer and from the run. */
export interface ServerProcessInit {
  readonly process: SimProcess;
  readonly disk: LevelDisk;
  readonly files: MemoryFiles;
  readonly plan: ServerPlan;
  readonly report: Report;
}

const openDatabase = ({ process, disk }: ServerProcessInit): Promise<LevelDatabase> =>
  LevelDatabase.openWith(() => Promise.resolve(disk.open(process)), 'data');

const openStore = async (init: ServerProcessInit): Promise<NameStore> =>
  watchClaims(await DirectoryStore.open(await openDatabase(init)), init.report);

const settingsOf = ({ plan, files }: ServerProcessInit): Omit<ServerSettings, 'advise'> => ({
  ...plan,
  data: 'data',
  maxGroups: 10,
  backups: { directory: files.folder, everyMs: plan.backupEveryMs, kept: plan.backupsKept },
});

/** Restores the backup folder as `runAdminCommand` does when no server runs. Call it in an event of the process. */
export async function restoreOffline(init: ServerProcessInit): Promise<RestoreResult> {
  const { process, files } = init;
  const database = await openDatabase(init);
  const settings = { ...settingsOf(init), backups: null, forgetAfterMs: null, advise: () => undefined };
  const platform: ServerPlatform = {
    ...{ clock: process, database, files: files.open(process) },
    openHost: (links) => openHostWith(database, links),
    url: () => url,
  };
  try {
    const core = await ServerCore.open(platform, settings, files.folder);
    return await core.restore(files.folder).finally(() => core.close());
  } finally {
    await database.close();
  }
}

export class ServerProcess {
  readonly process: SimProcess;
  /** The lines of its log that are not resolved, by subject. */
  readonly advice: Map<string, string> = new Map();
  /** Null while it starts. */
  names: NameRegistry | null = null;
  router: SimRouter | null = null;
  servingSince: number = Number.POSITIVE_INFINITY;
  isClosing = false;
  readonly #init: ServerProcessInit;

  constructor(init: ServerProcessInit) {
    const { process, report } = init;
    this.process = process;
    this.#init = init;
    process.later(() => {
      this.#start().catch((error: unknown) => {
        report.tell(`the server cannot start: ${String(error)}`);
        process.exit();
      });
    });
  }

  async #start(): Promise<void> {
    const { process, files, report } = this.#init;
    this.names = await NameRegistry.open({
      store: await openStore(this.#init),
      clock: process,
      files: files.open(process),
      settings: settingsOf(this.#init),
      url: () => url,
      log: (event) => this.#log(event),
    });
    this.router = new SimRouter(process, this.names, report);
    this.servingSince = process.trueNow;
  }

  #log(event: ServerLogEvent): void {
    const { name, subject, problem } = event;
    // A group has only one name.
    const key = name === '' || subject.startsWith('group ') ? subject : `${name}: ${subject}`;
    if (problem === null) this.advice.delete(key);
    else this.advice.set(key, problem);
    this.#init.report.tell(`server log: ${describeEvent(event)}`);
  }

  /** What applications pass as `server`. */
  address(name: string): string {
    return `${url}${pathOfName(name)}#${this.names?.key.publicKey ?? ''}`;
  }

  /** The core of the empty name, which is always open. Null while the process starts. */
  get core(): ServerCore | null {
    return this.names?.find('')?.core ?? null;
  }

  /** The groups that are loaded, in all names. */
  get groups(): readonly AnyGroup[] {
    return this.names?.servers.flatMap(({ core }) => core.groups) ?? [];
  }

  /** The readiness of each open name. */
  get readiness(): readonly Readiness[] {
    return this.names?.servers.map(({ core }) => core.readiness()) ?? [];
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
  accept(target: URL, upgrade: (take: TakeSocket | null) => void): void {
    if (this.router === null) upgrade(null);
    else this.router.accept(target, upgrade);
  }

  /** SIGTERM. Closes in the order of `NodeServer.close`. */
  terminate(): void {
    const { process, names, router } = this;
    if (this.isClosing) return;
    this.isClosing = true;
    process.after(names === null ? 0 : gracePeriodMs, () => process.exit());
    const close = async (): Promise<void> => {
      await names?.closeGroups();
      router?.close();
      await names?.close();
      process.later(() => process.exit());
    };
    if (names !== null) process.later(() => void close());
  }

  /** Runs a command of the operator. Resolves with its error if it fails, or if the process exits first. */
  command<Result>(action: (names: NameRegistry) => Promise<Result>): Promise<Result | Error> {
    return new Promise((resolve) => {
      const { names, process } = this;
      if (names === null) throw new Error('the server has not started');
      process.atExit(() => resolve(new Error('the server has exited')));
      process.later(() => void action(names).then(resolve, resolve));
    });
  }
}
