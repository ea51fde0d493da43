/** The documented procedures of `flotilla serve` after data loss, combined with access control, rooms and upgrades. */
import { copyFileSync, cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { describe, expect, test } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import type { Host } from '../../src/host/host.ts';
import { enterRoom } from '../../src/features/rooms/enter-room.ts';
import type { GroupId, PersonId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { groupKey } from '../../src/storage/key-value/leveldb-records.ts';
import { copyBackups } from '../server/backup-copy.ts';
import { type AuthoredText, sayings, type Sayings } from '../features/access-control/browsers.ts';
import { list } from '../host/tabs.ts';
import { freshDirectory, runToEnd, ServerProcess, visitor } from './server-process.ts';

const patiently = { timeout: 60_000 };
const untilDone = { timeoutMs: 60_000 };
const long = { timeout: 180_000 };

/** A server that backs up each group once, when it first hosts it. */
class Deployment {
  readonly data = freshDirectory();
  readonly backups = freshDirectory();
  readonly #port = freePort();

  async start(...args: readonly string[]): Promise<ServerProcess> {
    const port = String(await this.#port);
    return ServerProcess.start(this.data, '--port', port, '--backup', this.backups, ...args);
  }

  /** Waits for the first backup of a group, and returns the path of a copy. */
  async firstBackup({ id }: { readonly id: string }): Promise<string> {
    const find = (): string | undefined =>
      readdirSync(this.backups).find((name) => name.startsWith(id) && name.endsWith('.flotilla'));
    await expect.poll(find, patiently).toBeDefined();
    const copy = join(freshDirectory(), 'backup.flotilla');
    copyFileSync(join(this.backups, find() ?? ''), copy);
    return copy;
  }

  async loseDisk(server: ServerProcess, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await server.end(signal);
    rmSync(this.data, { recursive: true });
  }

  run(...args: readonly string[]): ReturnType<typeof runToEnd> {
    return runToEnd('--data', this.data, ...args);
  }
}

const untilHosted = (group: Pick<Sayings, 'status'>): Promise<void> =>
  expect.poll(() => group.status().server?.isHosted, patiently).toBe(true);

const untilStopped = (group: Pick<Sayings, 'status'>, code: string): Promise<void> =>
  expect.poll(() => group.status().stopped?.code, patiently).toBe(code);

function userOf({ me }: Sayings): PersonId {
  if (me === null) throw new Error('this browser has not been admitted');
  return me.id;
}

const textsOf = ({ state }: Sayings): readonly string[] => state.map(({ text }) => text);

/** Joins and proposes, and reopens the group after a recovery. Returns the group, or the error code. */
async function write(host: Host, invite: string, text: string, machine = sayings): Promise<Sayings | string> {
  for (;;) {
    const group = await host.join(machine, invite);
    const failed = await group.propose(text, untilDone).then(
      () => null,
      (error: unknown) => (error as { code: string }).code,
    );
    if (failed === null) return group;
    group.close();
    if (failed !== 'RECOVERED') return failed;
  }
}

async function written(host: Host, invite: string, text: string, machine = sayings): Promise<Sayings> {
  const outcome = await write(host, invite, text, machine);
  if (typeof outcome === 'string') throw new Error(`the command has failed with ${outcome}`);
  return outcome;
}

describe('--restore FILE', () => {
  test('P18 rolls commands back, and keeps removals, roles, revocations and later members', long, async () => {
    const deployment = new Deployment();
    const server = await deployment.start();
    const ann = await visitor();
    const eve = await visitor();
    const ben = await visitor();
    const owner = await ann.create(sayings, server.signaling);
    await owner.propose('before', untilDone);
    const file = await deployment.firstBackup(owner);
    const firstLink = owner.invite;
    const removed = await written(eve, firstLink, 'damage');
    await owner.users.remove(userOf(removed), untilDone);
    const once = await owner.invites.create({ uses: 1 });
    const later = await written(ben, once, 'later');
    const benId = userOf(later);
    await owner.users.setRole(benId, 'reader', untilDone);
    const current = await owner.invites.create();

    const { status, output } = await deployment.run('--restore', file);
    expect(status, output).toBe(0);
    expect(output).toMatch(/Dropped commands: [23] .*removals and invites were kept/);
    await untilStopped(owner, 'RECOVERED');
    const again = await written(ann, current, 'after');
    expect(textsOf(again).filter((text) => text !== 'before')).toEqual(['after']);
    expect(again.users.list.map(({ role }) => role)).toEqual(['owner', 'server', 'reader']);
    expect(again.users.list.at(-1)?.id).toBe(benId);
    expect(await write(await visitor(), firstLink, 'stranger')).toBe('INVITE_ENDED');
    expect(await write(await visitor(), once, 'stranger')).toBe('INVITE_ENDED');
    expect((await written(await visitor(), current, 'invited')).me?.role).toBe('editor');
  });

  test('P18 keeps access control when the backup is older than it', long, async () => {
    const apply = (state: readonly AuthoredText[], text: string) => ({
      state: [...state, { by: '', text }],
      result: 0,
    });
    const open = defineMachine({ name: 'notes', initial: [] as readonly AuthoredText[], apply });
    const base = { name: 'notes', initial: [] as readonly AuthoredText[], apply, previous: open };
    const guarded = defineMachine({
      ...base,
      version: 2,
      may: 'editor',
      migrate: (state: readonly AuthoredText[]) => state,
    });
    const deployment = new Deployment();
    const server = await deployment.start();
    const ann = await visitor();
    const first = await ann.create(open, server.signaling);
    await first.propose('open', untilDone);
    const { invite: oldLink } = first;
    const file = await deployment.firstBackup(first);
    await untilHosted(first);
    first.close();
    const owner = await ann.join(guarded, oldLink);
    await owner.upgrade(untilDone);
    await owner.propose('guarded', untilDone);
    for (const { id } of owner.invites.list) await owner.invites.revoke(id, untilDone);

    expect(await deployment.run('--restore', file)).toMatchObject({ status: 0 });
    await untilStopped(owner, 'RECOVERED');
    const again = await written(ann, oldLink, 'after', guarded);
    expect(textsOf(again)).not.toContain('guarded');
    expect(again.me?.role).toBe('owner');
    expect(await write(await visitor(), oldLink, 'stranger', guarded)).toBe('INVITE_ENDED');
  });
});

describe('after a lost disk', () => {
  test('--restore keeps the address, a room, and revocations made after the backup', long, async () => {
    const deployment = new Deployment();
    const lost = await deployment.start();
    const room = { machine: sayings, name: 'choir', server: lost.address };
    const ann = await visitor();
    const eve = await visitor();
    const owner = await enterRoom(room, (action) => action(ann));
    await deployment.firstBackup(owner);
    const link = await owner.invites.create();
    const removed = await written(eve, link, 'damage');
    await owner.users.remove(userOf(removed), untilDone);
    // The removal revoked the room's invite. Listing the room again creates a new invite.
    const invites = owner.invites.list.length;
    await owner.setFindable(true);
    await expect.poll(() => owner.invites.list.length, patiently).toBeGreaterThan(invites);
    await owner.propose('last', untilDone);
    await deployment.loseDisk(lost, 'SIGTERM');
    ann.close();
    eve.close();

    const { status, output } = await deployment.run('--restore', deployment.backups);
    expect(status, output).toBe(0);
    expect(output).toContain('restored: 1');
    const server = await deployment.start();
    expect(server.address).toBe(lost.address);
    const host = await visitor();
    const newcomer = await enterRoom(room, (action) => action(host));
    expect(newcomer.id).toBe(owner.id);
    await newcomer.propose('new', untilDone);
    expect(await write(await visitor(), link, 'stranger')).toBe('INVITE_ENDED');
    expect(await server.readiness()).toMatchObject({ status: 'ok' });
  });

  test('a page that connects before the restore reports why it waits, and keeps its newer commands', long, async () => {
    const deployment = new Deployment();
    const lost = await deployment.start();
    const ann = await visitor();
    const group = await ann.create(sayings, lost.signaling);
    await deployment.firstBackup(group);
    await untilHosted(group);
    await group.propose('after the backup', untilDone);
    await deployment.loseDisk(lost);

    const server = await deployment.start();
    expect(await server.readiness()).toMatchObject({ status: 'needs-restore' });
    await server.until(({ subject }) => subject === 'restore');
    await expect.poll(() => group.status().noLeader, patiently).toMatch(/has not restored the backup/);
    expect(group.status().cause).toEqual({ kind: 'not-hosted', message: group.status().server?.problem });
    expect(await deployment.run('--restore', deployment.backups)).toMatchObject({ status: 0 });
    await untilStopped(group, 'RECOVERED');
    expect(textsOf(await written(ann, group.invite, 'next'))).toEqual(['after the backup', 'next']);
  });

  test('a file continues a group whose latest generation is in no backup and no browser', long, async () => {
    const deployment = new Deployment();
    const lost = await deployment.start();
    const ann = await visitor();
    const group = await ann.create(sayings, lost.signaling);
    const { invite } = group;
    const file = await deployment.firstBackup(group);
    await untilHosted(group);
    const offSite = freshDirectory();
    copyBackups(deployment.backups, offSite);
    expect(await deployment.run('--restore', file)).toMatchObject({ status: 0 });
    await untilStopped(group, 'RECOVERED');
    await deployment.loseDisk(lost);
    rmSync(deployment.backups, { recursive: true });
    cpSync(offSite, deployment.backups, { recursive: true });

    expect(await deployment.run('--restore', deployment.backups)).toMatchObject({ status: 0 });
    const server = await deployment.start();
    const writing = written(ann, invite, 'next');
    await server.until(({ advice }) => advice?.includes('--restore BACKUP_FILE') === true);
    const { status, output } = await deployment.run('--restore', file);
    expect(status, output).toBe(0);
    expect(output).toContain('continues from the file');
    const again = await writing;
    expect(textsOf(again).at(-1)).toBe('next');
    expect(again.me?.role).toBe('owner');
  });

  test('a damaged backup is reported, and a folder of another server or without backups is refused', long, async () => {
    const deployment = new Deployment();
    const lost = await deployment.start();
    const group = await (await visitor()).create(list, lost.signaling);
    await group.propose('one', untilDone);
    await deployment.firstBackup(group);
    await deployment.loseDisk(lost);
    writeFileSync(join(deployment.backups, `${group.id}.2999-01-01T00-00-00.000Z.flotilla`), '');

    const empty = await deployment.run('--restore', freshDirectory());
    expect(empty).toEqual({ status: 2, output: expect.stringContaining('has no backups') as string });
    const restored = await deployment.run('--restore', deployment.backups);
    expect(restored).toEqual({ status: 0, output: expect.stringMatching(/skipped .*2999[^]*restored: 1/) as string });
    const other = new Deployment();
    await other.start();
    const foreign = await other.run('--restore', deployment.backups);
    expect(foreign).toEqual({ status: 2, output: expect.stringContaining('another key') as string });
  });
});

test.each([
  ['record', (key: string, group: string) => key === groupKey(group as GroupId)],
  [
    'store',
    (key: string, group: string) =>
      key.includes(group) && !key.startsWith('note') && key !== groupKey(group as GroupId),
  ],
])('--restore replaces a group whose %s is damaged', long, async (_, isDamaged) => {
  const deployment = new Deployment();
  const server = await deployment.start();
  const ann = await visitor();
  const owner = await ann.create(sayings, server.signaling);
  await untilHosted(owner);
  await owner.propose('one', untilDone);
  await deployment.firstBackup(owner);
  await server.end('SIGTERM');
  const level = new ClassicLevel(deployment.data);
  const keys = (await level.keys().all()).filter((key) => isDamaged(key, owner.id));
  expect(keys).not.toEqual([]);
  for (const key of keys) await level.put(key, 'damaged');
  await level.close();

  const restored = await deployment.run('--restore', deployment.backups);
  expect(restored).toEqual({ status: 0, output: expect.stringContaining('restored: 1') as string });
  await deployment.start();
  await untilStopped(owner, 'RECOVERED');
  expect(textsOf(await written(ann, owner.invite, 'two'))).toEqual(['one', 'two']);
});

test('a group that --forget-after has deleted continues from the copy of a returning editor', long, async () => {
  const deployment = new Deployment();
  const server = await deployment.start('--close-after', '0.5', '--forget-after', String(1 / 86_400));
  const ann = await visitor();
  const ben = await visitor();
  const owner = await ann.create(sayings, server.signaling);
  await untilHosted(owner);
  const { invite } = owner;
  (await written(ben, invite, 'one')).close();
  owner.close();
  await expect.poll(() => server.readiness(), patiently).toMatchObject({ groups: 0 });
  expect(textsOf(await written(ben, invite, 'two'))).toEqual(['one', 'two']);
});

test('a page whose code adds access control brings back a deleted group that has none yet', long, async () => {
  const apply = (state: readonly AuthoredText[], text: string) => ({ state: [...state, { by: '', text }], result: 0 });
  const base = { name: 'notes', initial: [] as readonly AuthoredText[], apply };
  const open = defineMachine(base);
  const migrate = (state: readonly AuthoredText[]): readonly AuthoredText[] => state;
  const guarded = defineMachine({ ...base, version: 2, previous: open, may: 'editor', migrate });
  const server = await new Deployment().start('--close-after', '0.5', '--forget-after', String(1 / 86_400));
  const ann = await visitor();
  const first = await ann.create(open, server.signaling);
  await untilHosted(first);
  await first.propose('one', untilDone);
  const { invite } = first;
  first.close();
  await expect.poll(() => server.readiness(), patiently).toMatchObject({ groups: 0 });

  await untilStopped(await ann.join(guarded, invite), 'RECOVERED');
  const owner = await ann.join(guarded, invite);
  await owner.upgrade(untilDone);
  await owner.propose('two', untilDone);
  expect(textsOf(owner)).toEqual(['one', 'two']);
  await untilHosted(owner);
});

test('a data directory that was rolled back loses nothing that a connected browser has', long, async () => {
  const deployment = new Deployment();
  let server = await deployment.start();
  const ann = await visitor();
  const group = await ann.create(sayings, server.signaling);
  await untilHosted(group);
  await server.end('SIGTERM');
  const volume = freshDirectory();
  cpSync(deployment.data, volume, { recursive: true, filter: (path) => !path.endsWith('.sock') });
  server = await deployment.start();
  await group.propose('after the snapshot of the volume', untilDone);
  await deployment.loseDisk(server);
  cpSync(volume, deployment.data, { recursive: true });
  await expect.poll(() => group.status().quorum.reached, patiently).toBe(false);

  server = await deployment.start();
  // Either the group elects a leader by itself, or the log tells the operator to recover it.
  const isAdvised = (): boolean => server.log.some(({ advice }) => advice?.includes('--recover') === true);
  await expect.poll(() => isAdvised() || group.status().quorum.reached, patiently).toBe(true);
  if (isAdvised()) expect(await deployment.run('--recover', group.id)).toMatchObject({ status: 0 });
  expect(textsOf(await written(ann, group.invite, 'next'))).toEqual(['after the snapshot of the volume', 'next']);
});

test('a restart does not wait for the page that was open during the shutdown', long, async () => {
  const deployment = new Deployment();
  const server = await deployment.start();
  const ann = await visitor();
  const group = await ann.create(sayings, server.signaling);
  await untilHosted(group);
  await group.propose('one', untilDone);
  expect(await server.end('SIGTERM')).toBe(0);
  ann.close();
  await deployment.start();
  expect(textsOf(await written(await visitor(), group.invite, 'two'))).toEqual(['one', 'two']);
});
