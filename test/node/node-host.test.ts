/** Hosts of a Node process and their databases. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterAll, describe, expect, test } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { importStore, joinGroup, LevelDatabase, openNodeHost } from '../../src/node/index.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { signalingUrl, list } from '../host/tabs.ts';

test('invalid ICE servers are refused at once', async () => {
  const secret = { username: 'u', credential: 'c' };
  const invalid = [
    { urls: 'turn:turn.example' },
    { urls: 'http://turn.example', ...secret },
    { urls: ['stun:one.example', 'stun:'] },
    { urls: 'turn:turn.example:70000', ...secret },
    { urls: 'stun://one.example' },
    { urls: 'turn:turn.example/', ...secret },
    { urls: 'turn:user@turn.example', ...secret },
    { urls: 'turn:turn.example', username: 'u', credential: 12_345 as never },
    // libdatachannel supports TURN only over UDP.
    { urls: ['stun:one.example', 'turn:turn.example?transport=tcp', 'turns:turn.example'], ...secret },
  ];
  for (const server of invalid) {
    await expect(openNodeHost({ storage: 'memory', iceServers: [server] })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining('turn:HOST:PORT') as string,
    });
  }
  const valid = [
    'turn:turn.example',
    'turn:192.0.2.1:3478?transport=udp',
    'turns:[2001:db8::1]:443',
    'stun:one.example',
  ];
  const host = await openNodeHost({ storage: 'memory', iceServers: [{ urls: valid, ...secret }] });
  host.close();
});

test('an aborted import is not-done before it starts, and unknown afterwards', async () => {
  const database = new MemoryDatabase(await makeIdentity());
  const restore = (signal: AbortSignal) => importStore(database, new Blob(['no store']), 'member', { signal });
  await expect(restore(AbortSignal.abort())).rejects.toMatchObject({ code: 'ABORTED', outcome: 'not-done' });
  const controller = new AbortController();
  const meanwhile = restore(controller.signal);
  controller.abort();
  await expect(meanwhile).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
  await expect(restore(new AbortController().signal)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(await database.groups()).toEqual([]);
});

describe('one database', () => {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-node-'));
  afterAll(() => {
    rmSync(root, { recursive: true });
  });

  /** Creates a database with `count` groups, and returns it with their invites. */
  async function withGroups(name: string, count: number): Promise<{ database: LevelDatabase; invites: string[] }> {
    const database = await LevelDatabase.open(join(root, name));
    const host = await openNodeHost({ database });
    const invites: string[] = [];
    for (let i = 0; i < count; i++) invites.push((await host.create(list, signalingUrl)).invite);
    host.close();
    return { database, invites };
  }

  test('persists the name and last use of a group, and forgets it only if it is unused and has another copy', async () => {
    const { database } = await withGroups('unused', 1);
    const host = await openNodeHost({ database });
    const before = Date.now();
    const group = await host.create(list, signalingUrl);
    await group.rename('Groceries');
    await database.updateGroup(group.id, { seen: { other: { name: null, at: 1, isSameBrowser: false } } });
    expect(await host.forgetUnused(Date.now() + 1000)).toEqual([]);
    host.close();
    await database.close();

    await using reopened = await LevelDatabase.open(join(root, 'unused'));
    const later = await openNodeHost({ database: reopened });
    expect(await later.forgetUnused(before)).toEqual([]);
    expect(await later.forgetUnused(Date.now() + 1000)).toMatchObject([{ group: group.id, name: 'Groceries' }]);
    expect(await later.groups()).toHaveLength(1);
    later.close();
  });

  test('can have several groups open, and each continues when another is closed', async () => {
    const { database, invites } = await withGroups('several', 2);
    const [one, other] = await Promise.all(invites.map((invite) => joinGroup({ database, machine: list, invite })));
    expect(await Promise.all([one?.propose('x'), other?.propose('x')])).toEqual([1, 1]);
    one?.close();
    expect(await other?.propose('y')).toBe(2);
    other?.close();
    // The database stays open until the caller that opened it closes it.
    const again = await joinGroup({ database, machine: list, invite: invites[0] ?? '' });
    expect(await again.propose('y')).toBe(2);
    again.close();
    await database.close();
  });

  test('opens a group once, even if it is joined several times at once', async () => {
    const { database, invites } = await withGroups('same', 1);
    const joining = [1, 2, 3].map(() => joinGroup({ database, machine: list, invite: invites[0] ?? '' }));
    const [group, ...same] = await Promise.all(joining);
    if (group === undefined) throw new Error('nothing was opened');
    expect(same).toEqual([group, group]);
    expect(await group.propose('x')).toBe(1);
    for (let i = 0; i < 3; i++) group.close();
    await database.close();
  });

  test('can be used by only one host at a time', async () => {
    const { database, invites } = await withGroups('host', 1);
    const host = await openNodeHost({ database });
    const inUse = { code: 'STORAGE_IN_USE' };
    await expect(openNodeHost({ database })).rejects.toMatchObject(inUse);
    await expect(joinGroup({ database, machine: list, invite: invites[0] ?? '' })).rejects.toMatchObject(inUse);
    host.close();
    (await joinGroup({ database, machine: list, invite: invites[0] ?? '' })).close();
    await database.close();
    await expect(openNodeHost({ database }).then((closed) => closed.groups())).rejects.toMatchObject({
      code: 'CLOSED',
    });
  });

  test('stores nothing for an invalid invite, and a damaged record does not hide other groups', async () => {
    const { database, invites } = await withGroups('damaged', 2);
    const host = await openNodeHost({ database });
    const [known = '', damaged = ''] = invites;
    for (const bad of ['no invite', known.slice(0, -3), known.replace(/.$/, 'B')]) {
      await expect(host.join(list, bad)).rejects.toMatchObject({ code: 'INVALID_INVITE' });
    }
    await expect(host.join(list, {} as never)).rejects.toMatchObject({ code: 'INVALID_INVITE' });
    expect(await host.groups()).toHaveLength(2);
    host.close();
    await database.close();

    const lost = damaged.split('.')[1] ?? '';
    const raw = new ClassicLevel<string, Uint8Array>(join(root, 'damaged'), { valueEncoding: 'view' });
    await raw.put(`groups!${lost}`, new Uint8Array(10));
    await raw.close();
    const again = await LevelDatabase.open(join(root, 'damaged'));
    const group = await joinGroup({ database: again, machine: list, invite: known });
    expect(await group.propose('x')).toBe(1);
    group.close();
    const corrupt = { code: 'STORAGE_CORRUPT', message: expect.stringContaining(lost) as string };
    await expect(joinGroup({ database: again, machine: list, invite: damaged })).rejects.toMatchObject(corrupt);
    const reports = await again.inspect();
    expect(reports.find(({ record }) => record.group === lost)?.problems).toHaveLength(1);
    const next = await openNodeHost({ database: again });
    await next.forget(lost as never);
    (await next.join(list, damaged)).close();
    expect(await next.groups()).toHaveLength(2);
    next.close();
    await again.close();
  });
});
