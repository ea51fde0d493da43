/** Runs `flotilla backup` and `restore` in this process, against the backup routes of a real server. */
import { cpSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { backUpSite, type BackupOptions } from '../../src/cli/backup/back-up-site.ts';
import { type RestoreOptions, restoreSite } from '../../src/cli/backup/restore-site.ts';
import { WorkerClient } from '../../src/cli/backup/worker-client.ts';
import type { GroupId } from '../../src/ids.ts';
import { answerBackup, type BackupTarget } from '../../src/server/edge/hosting/backup-routes.ts';
import { answerOperator, isBackupRequest } from '../../src/server/edge/hosting/operator-routes.ts';
import { messageOf } from '../../src/server/hosting/catalog/server-settings.ts';
import type { ServerCore } from '../../src/server/hosting/server-core.ts';
import { diskFiles } from '../../src/server/node/disk-files.ts';
import { list } from '../host/tabs.ts';
import { addGroup, openCore, openDatabase, startDate, temporaryFolder, withHost } from '../server/hosting/fixture.ts';

interface Run {
  readonly status: number;
  readonly output: string;
  /** The groups that the output calls missing or outdated. */
  readonly named: readonly string[];
}

const client = new WorkerClient('http://localhost', 'token');

async function run(command: (print: (line: string) => void) => Promise<boolean>): Promise<Run> {
  const lines: string[] = [];
  let status = 2;
  vi.setSystemTime(Date.now() + 1000);
  try {
    status = (await command((line) => lines.push(line))) ? 0 : 1;
  } catch (error) {
    lines.push(messageOf(error));
  }
  const named = lines.flatMap((line) => /^(\S+): (missing|outdated|possibly outdated):/.exec(line)?.[1] ?? []);
  return { status, output: lines.join('\n'), named: named.sort() };
}

export class BackupSite {
  core: ServerCore;
  /** Sorted, like the Worker's list. */
  readonly ids: readonly [GroupId, GroupId];
  folder: string = join(temporaryFolder(), 'backup');
  /** May replace an answer of the Worker. */
  intercept: (request: Request, answer: Response) => Response | Promise<Response> = (_, answer) => answer;
  #uses = 0;

  private constructor(core: ServerCore, ids: readonly [GroupId, GroupId]) {
    this.core = core;
    this.ids = ids;
  }

  /** Starts a server with two groups, and lets the test set the date. */
  static async start(): Promise<BackupSite> {
    const database = await openDatabase();
    const ids: [GroupId, GroupId] = [await addGroup(database), await addGroup(database)];
    const site = new BackupSite(await openCore(database), ids.sort());
    const { key } = site.core.deps;
    const target = {
      server: { use: (use: (opened: BackupSite) => unknown) => use(site) },
      key: { all: () => [key], adopt: () => undefined },
    } as unknown as BackupTarget;
    vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init) => {
      const headers = { 'content-length': String(init?.body instanceof Blob ? init.body.size : 0) };
      const request = new Request(url, { ...init, headers });
      const answer = isBackupRequest(request) ? answerBackup(target, request) : answerOperator(site.core, request);
      return site.intercept(request, await answer);
    });
    vi.spyOn(diskFiles, 'sync').mockResolvedValue();
    vi.setSystemTime(startDate);
    onTestFinished(() => void vi.restoreAllMocks().useRealTimers());
    return site;
  }

  async write(id: GroupId, item: string): Promise<void> {
    const { database } = this.core.deps;
    const record = (await database.group(id)) ?? expect.unreachable();
    await this.core.close();
    await withHost(database, async (host) => (await host.open(list, record)).propose(item));
    this.core = await openCore(database);
    await this.core.deps.index.update(id, { usedAt: ++this.#uses });
  }

  /** Answers the requests for a group with a status. */
  refuse(id: GroupId, status: number): void {
    this.intercept = ({ url }, answer) => (url.endsWith(id) ? new Response(null, { status }) : answer);
  }

  heal(): void {
    this.intercept = (_, answer) => answer;
  }

  backUp(options: BackupOptions = {}): Promise<Run> {
    return run((print) => backUpSite(client, this.folder, options, print));
  }

  restore(folder: string = this.folder, options: RestoreOptions = {}): Promise<Run> {
    return run((print) => restoreSite(client, folder, options, print));
  }

  /** Copies the folder, without the files whose names start with one of the prefixes. */
  copy(...omitted: readonly string[]): string {
    const copy = temporaryFolder();
    cpSync(this.folder, copy, { recursive: true });
    for (const name of readdirSync(copy))
      if (omitted.some((prefix) => name.startsWith(prefix))) rmSync(join(copy, name));
    return copy;
  }
}
