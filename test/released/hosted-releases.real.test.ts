/** Servers of the previous release host a group whose machine has releases, and its backups keep the release. */
import { execFile } from 'node:child_process';
import { openAsBlob, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { freePort } from '../../scripts/shared/free-port.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host } from '../../src/host/host.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { exportStore } from '../../src/index.ts';
import { importStore, LevelDatabase } from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { MemoryDatabase, MemoryStores } from '../../src/storage/memory.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { freshDirectory, ServerProcess, visitor } from '../cli/server-process.ts';
import { compileCommand } from '../compiled-command.ts';
import type { ListMachine } from '../machine/releases/lists.ts';
import { startWorker, workerEntry } from '../server/edge/hosting.ts';
import { type ListProject, listProject } from './release-lists.ts';
import { type Build, released, releasedCli, releasedEntry } from './released-code.ts';

type List = Group<string[], string, string>;

const patient = { timeoutMs: 60_000 };
const polling = { timeout: 60_000 };
const todaysCli = await compileCommand('toolkit/bin/cli.ts');
const run = async (...args: readonly string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, args)).stdout;

/** A browser without WebRTC, which therefore gets everything from the server. */
class Browser {
  readonly #identity = makeIdentity();
  readonly #stores = new MemoryStores();
  #host: Host | null = null;

  async database(): Promise<MemoryDatabase> {
    return new MemoryDatabase(await this.#identity, this.#stores);
  }

  async reload(): Promise<Host> {
    this.close();
    return (this.#host = await visitor(await this.database()));
  }

  async join(machine: ListMachine, invite: string): Promise<List> {
    return (await this.reload()).join(machine, invite);
  }

  close(): void {
    this.#host?.close();
  }
}

type HostBuild = Pick<Build, 'LevelDatabase' | 'openHostWith' | 'socketConnect'>;
const today: HostBuild = { LevelDatabase, openHostWith, socketConnect };

/** The browser of a group's owner, whose store passes from the previous release to today's code. */
class Owner {
  readonly #directory = freshDirectory();
  #opened: { readonly host: Host; readonly database: LevelDatabase } | null = null;

  constructor() {
    onTestFinished(() => this.close());
  }

  async reload(build: HostBuild): Promise<Host> {
    await this.close();
    const open = (url: string, protocols?: string[]) => new NodeSocket(url, protocols) as unknown as WebSocket;
    const database = await build.LevelDatabase.open(this.#directory);
    const connect = build.socketConnect({ open, webRtc: null });
    const host = await build.openHostWith(database, { openWebSocket: open, connect, configuration: {} });
    this.#opened = { host, database };
    return host;
  }

  async join(machine: ListMachine, invite: string, build = today): Promise<List> {
    return (await this.reload(build)).join(machine, invite);
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    this.#opened = null;
    opened?.host.close();
    await opened?.database.close();
  }
}

async function expectHalt(group: List, { fingerprint = '' }: ListMachine): Promise<void> {
  await expect.poll(() => group.status().member.halted?.message, polling).toContain(fingerprint);
  await expect(group.propose('wrong')).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED', outcome: 'not-done' });
  group.close();
}

const isLedByServer = (group: List): boolean => ![null, group.memberId].includes(group.status().member.leader);

/** Enough bytes for a server to copy a snapshot from a page, and to compact its log. */
const padded = Array.from({ length: 150 }, () => 'padded'.padEnd(60_000));
const upgraded = ['0', '0:before', '0:adopted', '0>a', ...padded.map(() => 'a:padded')];

/**
 * Creates a group without fingerprints, adopts its machine, upgrades it, and lets the server compact its log. The pages
 * run the previous release, whose store today's code then continues.
 */
async function adoptAndUpgrade({ deployedBy, firstBy }: ListProject, owner: Owner, server: string): Promise<string> {
  const created = await (await owner.reload(released)).create(deployedBy(released.defineMachine), signalingOf(server));
  await expect.poll(() => isLedByServer(created), polling).toBe(true);
  await created.propose('before', patient);
  const { invite } = created;
  const page = await owner.join(firstBy(released.defineMachine), invite, released);
  expect(await page.propose('adopted', patient)).toBe('0');
  await page.upgrade(patient);
  for (const item of padded) await page.propose(item, patient);
  return invite;
}

/** Newcomers get the server's snapshot. Another branch halts at it, and a merge continues it. */
async function expectHosted({ first, rival, merged }: ListProject, invite: string): Promise<void> {
  const newcomer = new Browser();
  const halted = await newcomer.join(rival, invite);
  await expectHalt(halted, first);
  // From a log, it would have applied the commands before the upgrade.
  expect(halted.state).toEqual(rival.initial);
  const page = await newcomer.join(merged, invite);
  await page.barrier(patient);
  expect(page.state).toEqual([...upgraded, 'a>f']);
  newcomer.close();
}

/** Today's page upgrades the group under the released server (C45), and continues after `updateServer`. */
async function upgradeToMerge(
  { merged }: ListProject,
  owner: Owner,
  invite: string,
  updateServer: () => Promise<unknown>,
): Promise<void> {
  const early = await owner.join(merged, invite);
  await expect.poll(() => isLedByServer(early), polling).toBe(true);
  await early.upgrade(patient);
  await early.propose('merged', patient);
  await owner.close();
  await updateServer();
  const page = await owner.join(merged, invite);
  await page.propose('updated', patient);
  expect(page.state).toEqual([...upgraded, 'a>f', 'f:merged', 'f:updated']);
}

describe.each([undefined, 'editor'] as const)('with `may`: %s', (may) => {
  const project = listProject(may && { may });

  test('C20 the released `flotilla serve` upgrades, compacts, restarts, backs up and restores a group', async () => {
    const [data = '', backups = '', newData = ''] = Array.from({ length: 3 }, freshDirectory);
    const listening = ['--host', '127.0.0.1', '--port', String(await freePort())];
    const backupsOf = (id: string): string[] =>
      readdirSync(backups).filter((name) => name.startsWith(id) && name.endsWith('.flotilla'));
    const owner = new Owner();
    const server = await ServerProcess.startWith(releasedCli, data, ...listening);
    const invite = await adoptAndUpgrade(project, owner, server.address);
    await server.end('SIGKILL');
    await owner.close();

    // A server backs up a group that has no backup when it first opens it.
    const restarted = await ServerProcess.startWith(releasedCli, data, ...listening, '--backup', backups);
    const { id } = await owner.join(project.first, invite);
    await expectHosted(project, invite);
    await expect.poll(() => backupsOf(id), polling).not.toEqual([]);
    await restarted.end('SIGKILL');
    await owner.close();

    const restored = await ServerProcess.startWith(releasedCli, newData, ...listening, '--backup', backups);
    await run(releasedCli, 'serve', '--data', newData, '--restore', backups);
    const waiting = await owner.join(project.merged, invite);
    await expect.poll(() => waiting.status().member.stopped?.code, polling).toBe('RECOVERED');
    await upgradeToMerge(project, owner, invite, async () => {
      await restored.end('SIGKILL');
      await ServerProcess.start(newData, ...listening);
    });
  }, 240_000);

  test('C20 the released hosting Worker upgrades, compacts and restarts a group', async () => {
    const entry = workerEntry('', 'hostingWorker', releasedEntry('server/edge/index.js'));
    const workerd = await startWorker(entry);
    const owner = new Owner();
    const invite = await adoptAndUpgrade(project, owner, await workerd.address('/signaling'));
    await workerd.deploy(entry);
    await expectHosted(project, invite);
    await upgradeToMerge(project, owner, invite, () => workerd.deploy(workerEntry()));
  }, 240_000);
});

describe.each([false, true])('an export (with a snapshot: %s)', (hasSnapshot) => {
  const { first, rival, merged } = listProject();

  /** Returns the file of a group that runs the first release. */
  async function exported(): Promise<Blob> {
    const browser = new Browser();
    const group = await (await browser.reload()).create(first, null);
    await group.propose('x');
    if (hasSnapshot) await group.snapshot();
    await group.propose('y');
    browser.close();
    return exportStore(await browser.database(), group.id);
  }

  async function expectImport(file: Blob): Promise<void> {
    const browser = new Browser();
    const record = await importStore(await browser.database(), file, 'group');
    await expectHalt(await (await browser.reload()).open(rival, record), first);
    const group = await (await browser.reload()).open(merged, record);
    await group.upgrade(patient);
    await group.propose('z', patient);
    expect(group.state).toEqual(['a', 'a:x', 'a:y', 'a>f', 'f:z']);
  }

  test('C21 halts another branch after `importStore`, and opens in a merge', async () => {
    await expectImport(await exported());
  });

  test.each([
    ['today', todaysCli],
    ['the previous release', releasedCli],
  ])('C20 keeps its release when `flotilla inspect` of %s imports and exports it', async (_, cli) => {
    const [file, again, directory] = ['file', 'again', 'store'].map((name) => join(freshDirectory(), name)) as [
      string,
      string,
      string,
    ];
    writeFileSync(file, new Uint8Array(await (await exported()).arrayBuffer()));
    expect(JSON.parse(await run(cli, 'inspect', file, '--json'))).toMatchObject({ record: { machine: 'list' } });
    await run(cli, 'inspect', directory, '--import', file, '--as', 'group');
    await run(cli, 'inspect', directory, '--export', again);
    await expectImport(await openAsBlob(again));
  });
});
