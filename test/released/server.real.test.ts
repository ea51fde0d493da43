/**
 * Today's `flotilla serve` opens the data directory and the backups of release 0.2.0, and serves current pages and
 * those of the previous release. README.md in this folder describes the groups.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket as NodeSocket } from 'ws';
import { freePort } from '../../scripts/shared/free-port.ts';
import { hasPostgres, TemporaryPostgres } from '../../scripts/shared/postgres.ts';
import type { Host } from '../../src/host/host.ts';
import { enterRoom } from '../../src/features/rooms/enter-room.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import type { GroupId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import * as node from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { freshDirectory, runToEnd, ServerProcess } from '../cli/server-process.ts';
import { extract } from './archives.ts';
import { type Build, released, releasedCli } from './released-code.ts';
import { made, notesBy, type SignedNote, signedNotesBy, teamNotes } from './server-groups.ts';

const today: Build = { ...node, defineMachine, openHostWith, socketConnect };
const notes = notesBy(defineMachine);
const signedNotes = signedNotesBy(defineMachine);
const patiently = { timeout: 30_000 };

/** The files of the release in a temporary directory, with a server and browsers that use them. */
class Deployment {
  readonly #directory = freshDirectory();
  #port = 0;

  constructor() {
    extract('3c4d2b2', 'server.br', this.#directory);
    const realFetch = fetch;
    const proxy = vi.spyOn(globalThis, 'fetch');
    proxy.mockImplementation((url, init) => realFetch(url instanceof Request ? url : this.#proxied(url), init));
    onTestFinished(() => proxy.mockRestore());
  }

  /** Maps the server's public address, which the stored groups use, to the test's port, like a reverse proxy. */
  #proxied(url: string | URL): URL {
    return Object.assign(new URL(url), { port: String(this.#port) });
  }

  path(...names: readonly string[]): string {
    return join(this.#directory, ...names);
  }

  /** @param postgres the URL of a database to use instead of the data directory */
  async serve(postgres?: string): Promise<ServerProcess> {
    this.#port = await freePort();
    const [url = ''] = made.address.split('#');
    const listening = ['--host', '127.0.0.1', '--port', String(this.#port), '--url', url];
    const args = [...listening, '--backup', this.path('backups')];
    return postgres === undefined
      ? ServerProcess.start(this.path('data'), ...args)
      : ServerProcess.startOn(postgres, ...args);
  }

  /** Returns the path of a group's backup file from the release. Call it before a server adds files. */
  backupOf(group: GroupId, folder: 'backups' | 'earlier' = 'backups'): string {
    return this.path(folder, readdirSync(this.path(folder)).find((name) => name.startsWith(group)) ?? '');
  }

  async command(...args: readonly string[]): Promise<void> {
    const { status, output } = await runToEnd('--data', this.path('data'), ...args);
    expect(status, output).toBe(0);
  }

  /** Opens one of the stored browsers, or a new one for any other name. */
  async browser(name: string, build: Build = today): Promise<Host> {
    const database = await build.LevelDatabase.open(this.path('browsers', name));
    const open = (url: string): WebSocket => new NodeSocket(this.#proxied(url)) as unknown as WebSocket;
    const connect = build.socketConnect({ open, webRtc: null });
    const host = await build.openHostWith(database, { openWebSocket: open, connect, configuration: {} });
    onTestFinished(() => {
      host.close();
      return database.close();
    });
    return host;
  }

  async reopenTeam(name: keyof typeof made.people, build: Build = today) {
    const host = await this.browser(name, build);
    const record = (await host.groups()).find(({ group }) => group === made.groups.team);
    if (record === undefined) throw new Error(`the browser ${name} has not stored the group`);
    return host.open(signedNotesBy(build.defineMachine), record);
  }

  /** Opens the owner's browser after a restore: the group stops once with `RECOVERED`, and is then reopened. */
  async ownerAfterRestore() {
    const host = await this.browser('owner');
    const open = async () => {
      const record = (await host.groups()).find(({ group }) => group === made.groups.team);
      if (record === undefined) throw new Error('the owner has not stored the group');
      return host.open(signedNotes, record);
    };
    const before = await open();
    await expect.poll(() => before.status().stopped?.code, patiently).toBe('RECOVERED');
    return open();
  }
}

const textsOf = (state: readonly SignedNote[]): string[] => state.map(({ text }) => text);

/** Checks with new browsers that valid invites grant their role, and that revoked invites grant nothing. */
async function expectRights(deployment: Deployment, texts: readonly string[]): Promise<void> {
  const { editor: editorInvite, reader: readerInvite, ...ended } = made.teamInvites;
  const editor = await (await deployment.browser('new editor')).join(signedNotes, editorInvite);
  expect(await editor.propose('today')).toBe(texts.length + 1);
  expect(textsOf(editor.state)).toEqual([...texts, 'today']);

  const reader = await (await deployment.browser('new reader')).join(signedNotes, readerInvite);
  await expect.poll(() => reader.me?.role, patiently).toBe('reader');
  await expect(reader.propose('no')).rejects.toMatchObject({ outcome: 'not-done' });

  for (const [name, invite] of Object.entries(ended)) {
    const refused = await (await deployment.browser(name)).join(signedNotes, invite);
    await expect.poll(() => refused.status().stopped?.code, patiently).toBe('INVITE_ENDED');
    expect(refused.state).toEqual([]);
  }
  const roles = new Map(editor.users.list.map(({ id, role }) => [id, role]));
  expect(Object.values(made.people).map((id) => roles.get(id))).toEqual(['owner', 'editor', 'reader', undefined]);
}

async function expectPlainGroup(deployment: Deployment): Promise<void> {
  const host = await deployment.browser('visitor');
  const plain = await host.join(notes, made.invite);
  expect(await plain.propose('three')).toBe(3);
  expect(plain.state).toEqual(['one', 'two', 'three']);
}

describe('the data directory of release 3c4d2b2', () => {
  test('keeps the address, the plain group and the room', async () => {
    const deployment = new Deployment();
    rmSync(deployment.path('backups'), { recursive: true });
    expect((await deployment.serve()).address).toBe(made.address);
    await expectPlainGroup(deployment);

    const host = await deployment.browser('cook');
    const options = { machine: notes, name: 'kitchen', password: 'salt', server: made.address };
    const room = await enterRoom(options, (action) => action(host));
    expect(room.id).toBe(made.groups.room);
    expect(await room.propose('bread')).toBe(2);
    expect(room.state).toEqual(['soup', 'bread']);
  });

  test.skipIf(!hasPostgres)('moves to PostgreSQL with its address and invites, and never starts again', async () => {
    const cluster = await TemporaryPostgres.create();
    onTestFinished(() => cluster.remove());
    const deployment = new Deployment();
    await deployment.command('--move-to', cluster.url());
    expect((await deployment.serve(cluster.url())).address).toBe(made.address);
    await expectPlainGroup(deployment);
    await expectRights(deployment, teamNotes);

    const args = [releasedCli, 'serve', '--port', '0', '--data', deployment.path('data')];
    const refused = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: patiently.timeout });
    expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('has been moved') as string });
  });

  test('keeps roles, removals and revoked invites', async () => {
    const deployment = new Deployment();
    await deployment.serve();
    await expectRights(deployment, teamNotes);
  });

  test.each([
    ['new', 'new', today, today],
    ['old', 'new', released, today],
    ['new', 'old', today, released],
  ])('serves a returning owner with %s code and an editor with %s code', async (_, __, ownerBuild, editorBuild) => {
    const deployment = new Deployment();
    await deployment.serve();
    // An owner with new code seals the group unless a tab with old code is connected.
    const editor = await deployment.reopenTeam('editor', editorBuild);
    await editor.barrier();
    const owner = await deployment.reopenTeam('owner', ownerBuild);
    const reader = await deployment.reopenTeam('reader');
    expect(await owner.propose('owner again')).toBe(teamNotes.length + 1);
    expect(await editor.propose('editor again')).toBe(teamNotes.length + 2);
    await expect(reader.propose('no')).rejects.toMatchObject({ outcome: 'not-done' });
    await owner.users.setRole(made.people.editor, 'reader');
    await expect(editor.propose('no')).rejects.toMatchObject({ outcome: 'not-done' });
    for (const group of [owner, editor, reader]) {
      await expect.poll(() => textsOf(group.state), patiently).toEqual([...teamNotes, 'owner again', 'editor again']);
      expect(group.state).toEqual(owner.state);
    }
    expect(owner.state.slice(0, 3).map(({ by }) => by)).toEqual([
      made.people.owner,
      made.people.editor,
      made.people.removed,
    ]);
  });
});

test('no reducer gets a command of another version while a released page writes through an upgrade', async () => {
  const deployment = new Deployment();
  await deployment.serve();
  const signaling = signalingOf(made.address);
  const version = (number: number) => ({
    name: 'score',
    version: number,
    initial: [] as readonly string[],
    apply: (state: readonly string[], command: unknown) => ({
      state: [...state, `${number}:${typeof command}`],
      result: null,
    }),
  });
  const second = defineMachine({
    ...version(2),
    previous: defineMachine(version(1)),
    migrateCommand: (add) => ({ add }),
    revertCommand: (command) => (command as { add: number }).add,
  });
  const oldHost = await deployment.browser('old', released);
  const first = released.defineMachine(version(1));
  const creator = await oldHost.create(first, signaling);
  await creator.propose(0);
  await expect.poll(() => creator.status().member.role, patiently).toBe('follower');
  // This page never votes. While it is connected, only the upgrade can seal the group.
  const old = await (await deployment.browser('old guest', released)).join(first, creator.invite, { guest: true });
  const page = await (await deployment.browser('new')).join(second, creator.invite);
  await page.propose({ add: 1 }, { timeoutMs: patiently.timeout });
  await expect.poll(() => creator.state, patiently).toEqual(['1:number', '1:number']);

  // An upgrade needs a majority of the voters, so the old creator gives up its vote.
  creator.close();
  await expect.poll(() => page.members.list.find(({ id }) => id === page.memberId)?.kind, patiently).toBe('voter');
  await old.propose(1);
  const writeUntilRefused = async (): Promise<void> => {
    for (;;) await old.propose(1);
  };
  const writers = Array.from({ length: 4 }, () => writeUntilRefused().catch((error: unknown) => error));
  await page.upgrade({ timeoutMs: patiently.timeout });
  for (const error of await Promise.all(writers)) expect(error).toMatchObject({ code: 'UPGRADE_REQUIRED' });
  await page.propose({ add: 1 });
  expect(new Set(page.state)).toEqual(new Set(['1:number', '2:object']));
});

describe('the backups of release 3c4d2b2', () => {
  test('restore a plain group at the same address after the disk was lost', async () => {
    const deployment = new Deployment();
    const file = deployment.backupOf(made.groups.notes);
    rmSync(deployment.path('data'), { recursive: true });
    expect((await deployment.serve()).address).toBe(made.address);
    await deployment.command('--restore', file);
    await deployment.command('--recover', made.groups.notes);
    await expectPlainGroup(deployment);
  });

  test('restore the whole server with one command after the disk was lost', async () => {
    const deployment = new Deployment();
    rmSync(deployment.path('data'), { recursive: true });
    await deployment.command('--restore', deployment.path('backups'));
    expect((await deployment.serve()).address).toBe(made.address);
    // The first visit makes the server recover the group.
    const first = await (await deployment.browser('first visitor')).join(notes, made.invite);
    await expect.poll(() => first.status().stopped?.code, patiently).toBe('RECOVERED');
    await expectPlainGroup(deployment);

    // These backups have no host key, so a group with access control needs `--recover`.
    const owner = await deployment.reopenTeam('owner');
    await expect.poll(() => owner.status().server?.problem, patiently).toMatch(/operator has to recover the group/);
    await deployment.command('--recover', made.groups.team);
    await expectRights(deployment, teamNotes);
  });

  test('do not undo removals and revocations when a file from before them is restored', async () => {
    const deployment = new Deployment();
    const file = deployment.backupOf(made.groups.team, 'earlier');
    await deployment.serve();
    await deployment.command('--restore', file);
    const owner = await deployment.ownerAfterRestore();
    await owner.propose('restored');
    expect(owner.state.length).toBeLessThanOrEqual(teamNotes.length);
    await expectRights(deployment, textsOf(owner.state));
  });

  test('restore a group with access control into the running server', async () => {
    const deployment = new Deployment();
    const file = deployment.backupOf(made.groups.team);
    await deployment.serve();
    await deployment.command('--restore', file);
    await expectRights(deployment, teamNotes);
  });
});
