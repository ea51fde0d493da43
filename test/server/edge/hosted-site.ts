/** A hosting Worker with its operator's commands, and browsers that keep their data between visits. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { createGroup, joinGroup } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { compileCommand } from '../../compiled-command.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { startWorker, workerEntry } from './hosting.ts';
import type { list } from './machines.ts';
import { operatorToken, withOperator } from './operator.ts';
import type { List } from './pages.ts';
import type { Workerd } from './workerd.ts';

const cli = await compileCommand('toolkit/bin/cli.ts');

export const patiently = { timeout: 90_000, interval: 100 } as const;

export interface Run {
  readonly status: number;
  readonly output: string;
}

export async function flotilla(args: readonly string[], token: string = operatorToken, cwd?: string): Promise<Run> {
  const env = { ...process.env, FLOTILLA_OPERATOR_TOKEN: token };
  const command = spawn(process.execPath, [resolve(cli), ...args], { env, cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  const exit = once(command, 'exit') as Promise<[number]>;
  const [output, errors, [status]] = await Promise.all([text(command.stdout), text(command.stderr), exit]);
  return { status, output: output + errors };
}

/** Matches a `Run` by its status and a part of its output. */
export const ended = (status: number, part: string): object => ({
  status,
  output: expect.stringContaining(part) as unknown,
});

export const contentOf = (folder: string): Record<string, string> =>
  Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'base64')]));

export class HostedSite {
  readonly worker: Workerd;
  readonly folder: string = join(temporaryFolder(), 'backup');

  private constructor(worker: Workerd) {
    this.worker = worker;
  }

  /** @param options the Worker's options, as source text */
  static async start(options?: string): Promise<HostedSite> {
    return new HostedSite(await startWorker(workerEntry(options), withOperator));
  }

  address(): Promise<string> {
    return this.worker.address('/signaling');
  }

  backUp(folder: string = this.folder): Promise<Run> {
    return flotilla(['backup', this.worker.at('/'), folder]);
  }

  restore(folder: string = this.folder, ...flags: readonly string[]): Promise<Run> {
    return flotilla(['restore', this.worker.at('/'), folder, ...flags]);
  }
}

export class Browser {
  /** The commands that `COPIED` conflicts have reported as lost. */
  readonly reported: unknown[] = [];
  readonly #machine: typeof list;
  readonly #database = makeIdentity().then((identity) => new MemoryDatabase(identity));
  #group: List | null = null;
  #invite = '';

  constructor(machine: typeof list) {
    this.#machine = machine;
    onTestFinished(() => this.leave());
  }

  get group(): List {
    if (this.#group === null) throw new Error('the browser has no page open');
    return this.#group;
  }

  /** The items of the list, without their authors. */
  get items(): readonly string[] {
    return this.group.state.map((item) => item.replace(/^.*: /, ''));
  }

  async create(server: string): Promise<this> {
    this.#group = await createGroup({ machine: this.#machine, server, iceServers: [], database: await this.#database });
    this.#invite = this.#group.invite;
    return this;
  }

  /** @param server the address that a page with `server: '/signaling'` would get; by default, the stored one */
  async open(invite: string = this.#invite, server?: string): Promise<this> {
    this.leave();
    this.#invite = invite;
    const options = { machine: this.#machine, invite, iceServers: [], database: await this.#database, immediate: true };
    this.#group = await joinGroup({ ...options, ...(server !== undefined && { server }) });
    this.#group.on('conflict', ({ code, cause }) => {
      if (code === 'COPIED') this.reported.push(...(cause as { command: unknown }[]).map(({ command }) => command));
    });
    return this;
  }

  /** Waits until the server leads the group, and opens it again after each recovery, as the starter's button does. */
  async untilHosted(): Promise<void> {
    const isLedByServer = async (): Promise<boolean> => {
      if (this.group.status().stopped?.code === 'RECOVERED') await this.open();
      const { quorum, server, member } = this.group.status();
      const leader = member.members.find(({ id }) => id === member.leader);
      return quorum.reached && server?.isHosted === true && leader?.isSelf === false;
    };
    await expect.poll(isLedByServer, patiently).toBe(true);
  }

  async write(item: string): Promise<void> {
    await this.untilHosted();
    await this.group.propose(item, { timeoutMs: patiently.timeout });
  }

  leave(): void {
    this.#group?.close();
    this.#group = null;
  }
}
