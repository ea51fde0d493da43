/**
 * One run of `flotilla serve`: the real `ServerCore` and the real signaling connections, with simulated sockets in
 * place of the HTTP server.
 */
import type { WebSocket } from 'ws';
import { Connection } from '../../signaling-server/connection.ts';
import { defaultSignalingServerOptions } from '../../signaling-server/options.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { openFromPage } from '../../src/features/server/server-public-key.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import type { RestoreResult } from '../../src/node/serve/restore.ts';
import { ServerCore, type ServerPlatform } from '../../src/node/serve/server-core.ts';
import { LevelDatabase } from '../../src/storage/leveldb.ts';
import type { ServerPlan } from './plan.ts';
import type { Report } from './report.ts';
import type { LevelDisk } from './world/level-disk.ts';
import type { MemoryFiles } from './world/memory-files.ts';
import type { SimProcess } from './world/scheduler.ts';
import type { SimSocket } from './world/web-socket.ts';

const url = 'wss://sync.example.org';
/** A supervisor kills a process that has not exited so long after SIGTERM. */
const gracePeriodMs = 10_000;

const openDatabase = (process: SimProcess, disk: LevelDisk): Promise<LevelDatabase> =>
  LevelDatabase.openWith(() => Promise.resolve(disk.open(process)), 'data');

const platformOf = (process: SimProcess, database: LevelDatabase, files: MemoryFiles): ServerPlatform => ({
  clock: process,
  database,
  files: files.open(process),
  openHost: (links) => openHostWith(database, links),
  url: () => url,
});

/** Restores the backup folder as `runAdminCommand` does when no server runs. Call it in an event of the process. */
export async function restoreOffline(
  process: SimProcess,
  disk: LevelDisk,
  files: MemoryFiles,
  plan: ServerPlan,
): Promise<RestoreResult> {
  const database = await openDatabase(process, disk);
  const settings = {
    ...plan,
    data: 'data',
    maxGroups: 10,
    backups: null,
    forgetAfterMs: null,
    advise: () => undefined,
  };
  try {
    const core = await ServerCore.open(platformOf(process, database, files), settings, files.folder);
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
  core: ServerCore | null = null;
  servingSince: number = Number.POSITIVE_INFINITY;
  isClosing = false;
  readonly #report: Report;
  readonly #connections = new Set<Connection>();
  #database: LevelDatabase | null = null;

  constructor(process: SimProcess, disk: LevelDisk, files: MemoryFiles, plan: ServerPlan, report: Report) {
    this.process = process;
    this.#report = report;
    process.later(() => {
      this.#start(disk, files, plan).catch((error: unknown) => {
        report.tell(`the server cannot start: ${String(error)}`);
        process.exit();
      });
    });
  }

  async #start(disk: LevelDisk, files: MemoryFiles, plan: ServerPlan): Promise<void> {
    const { process } = this;
    const database = await openDatabase(process, disk);
    this.#database = database;
    const backups = { directory: files.folder, everyMs: plan.backupEveryMs, kept: plan.backupsKept };
    this.core = await ServerCore.open(platformOf(process, database, files), {
      ...plan,
      data: 'data',
      maxGroups: 10,
      backups,
      advise: (subject, advice) => this.#log(subject, advice),
    });
    this.servingSince = process.trueNow;
    process.every(1000, () => {
      for (const connection of this.#connections) connection.check(process.now());
    });
  }

  #log(subject: string, advice: string | null): void {
    if ((this.advice.get(subject) ?? null) === advice) return;
    if (advice === null) this.advice.delete(subject);
    else this.advice.set(subject, advice);
    this.#report.tell(`server log: ${subject}: ${advice ?? 'resolved'}`);
  }

  /** What applications pass as `server`. */
  get address(): string {
    return `${url}#${this.core?.key.publicKey ?? ''}`;
  }

  describe(): string {
    const groups = this.core?.groups.map((group) => {
      const { role, term, commit, lastIndex, members } = group.status().member;
      const peers = members.map(({ id, kind, connected }) => `${id.slice(0, 4)} ${kind}${connected ? '' : ' away'}`);
      return { role, term, commit, lastIndex, members: peers.join(', ') };
    });
    return JSON.stringify({ readyz: this.core?.readiness(), log: [...this.advice.values()], groups });
  }

  /** SIGTERM. */
  terminate(): void {
    const { process, core } = this;
    if (this.isClosing) return;
    this.isClosing = true;
    process.after(core === null ? 0 : gracePeriodMs, () => process.exit());
    const close = async (): Promise<void> => {
      await core?.close();
      for (const connection of this.#connections) connection.end('draining', 'the server is closing');
      await this.#database?.close();
      process.later(() => process.exit());
    };
    if (core !== null) process.later(() => void close());
  }

  /** Returns what takes a WebSocket to this address; null refuses it. */
  accept({ pathname }: URL): ((socket: SimSocket) => void) | null {
    const { core } = this;
    const [, ticket] = /^\/link\/(.+)$/.exec(pathname) ?? [];
    if (core === null) return null;
    if (ticket !== undefined)
      return core.acceptor.isExpected(ticket) ? (socket) => core.acceptor.accept(ticket, socket) : null;
    return (socket) => {
      const connection = new Connection(socket as unknown as WebSocket, '', core.topics, defaultSignalingServerOptions);
      this.#connections.add(connection);
      socket.once('close', () => this.#connections.delete(connection));
    };
  }

  /** `POST /keep`. Resolves with null if the request ends without an answer. */
  async keep(body: Uint8Array): Promise<Response | null> {
    const { core } = this;
    if (core === null) return null;
    try {
      const invite = decodeInvite(new TextDecoder().decode(await openFromPage(core.key, body)));
      const refusal = await core.keep(invite, null);
      return { ok: refusal === null, status: refusal ? 400 : 204, json: () => Promise.resolve(refusal) } as Response;
    } catch (error) {
      this.#report.tell(`the server fails a request: ${String(error)}`);
      return null;
    }
  }

  /** Runs a command of the operator. Resolves with its error if it fails, or if the process exits first. */
  command<Result>(action: (core: ServerCore) => Promise<Result>): Promise<Result | Error> {
    return new Promise((resolve) => {
      const { core, process } = this;
      if (core === null) throw new Error('the server has not started');
      process.atExit(() => resolve(new Error('the server has exited')));
      process.later(() => void action(core).then(resolve, resolve));
    });
  }
}
