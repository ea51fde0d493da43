/** Every `Database` implementation persists the host identity and the list of groups. */
import 'fake-indexeddb/auto';
import { openDB } from 'idb';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { fullAccess } from '../../src/identity/derived-keys.ts';
import { hostIdOf, makeIdentity } from '../../src/identity/host-keys.ts';
import { isHostId } from '../../src/ids.ts';
import type { Database } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { codeOf, founding, range, Store } from '../../toolkit/testing/acceptance.ts';
import { group, otherGroup, record } from './fixtures.ts';
import { resetIndexedDb } from './reset-indexeddb.ts';

beforeEach(resetIndexedDb);

let databases = 0;

describe.each<[string, () => Promise<() => Promise<Database>>]>([
  [
    'the memory database',
    async () => {
      const database = new MemoryDatabase(await makeIdentity());
      return () => Promise.resolve(database);
    },
  ],
  [
    'the IndexedDB database',
    () => {
      databases++;
      const name = `database-${databases}`;
      return Promise.resolve(() => IndexedDbDatabase.open(name));
    },
  ],
])('%s', (_, fresh) => {
  test('persists its host id and group records, and rejects a duplicate group', async () => {
    const open = await fresh();
    const database = await open();
    expect(await database.groups()).toEqual([]);
    await database.addGroup(record(group));
    await expect(database.addGroup(record(group))).rejects.toMatchObject({ code: 'STORAGE_FAILED' });

    const again = await open();
    expect(again.host).toBe(database.host);
    expect(await again.groups()).toEqual([record(group)]);
    await again.updateGroup(group, { signaling: 'ws://127.0.0.1:2' });
    await again.updateGroup(otherGroup, { signaling: 'ws://127.0.0.1:2' });
    expect(await again.groups()).toEqual([{ ...record(group), signaling: 'ws://127.0.0.1:2' }]);
    const rooms = [{ id: otherGroup, access: fullAccess(new Uint8Array(32)), changes: 1 }];
    const change = { signaling: null, room: otherGroup, rooms };
    await again.updateGroup(group, change);
    expect(await (await open()).groups()).toEqual([{ ...record(group), ...change }]);
    await again.removeGroup(group);
    expect(await again.groups()).toEqual([]);
  });

  test('persists the keys of a group, including the access restrictions lost in a forced recovery', async () => {
    const open = await fresh();
    const database = await open();
    await database.addGroup(record(group));
    const lost = { recoveredAt: 7, operations: [Uint8Array.of(1, 2), Uint8Array.of(3)] };
    const keys = { cameBy: null, made: [], secrets: [], isOut: true, lost };
    await database.updateGroup(group, { keys });
    expect(await (await open()).group(group)).toEqual({ ...record(group), keys });
  });

  test('fences all earlier owners of a store once its group is removed, even after the group is created again', async () => {
    const database = await (await fresh())();
    const load = () => Store.open(() => Promise.resolve(database.storage(group)));
    const asleep: Store[] = [];
    for (let i = 0; i < 6; i++) {
      const owner = await load();
      if (i === 0) await owner.write(founding);
      else if (i % 2 === 0) await owner.write({ entries: range(i / 2, i / 2, 1) });
      asleep.push(owner);
    }
    await database.removeGroup(group);
    for (const owner of asleep.slice(0, 3)) expect(await codeOf(owner.write(founding))).toBe('STORAGE_LOST');
    const next = await load();
    expect(next.state).toBeNull();
    await next.write({ ...founding, entries: range(1, 2, 9) });
    for (const owner of asleep.slice(3)) expect(await codeOf(owner.write(founding))).toBe('STORAGE_LOST');
    expect((await next.reopen())?.entries).toEqual(range(1, 2, 9));
  });

  test('persists a non-exportable signing key whose fingerprint is the host id', async () => {
    const open = await fresh();
    const { host, keys } = await open();
    const raw = new Uint8Array(await crypto.subtle.exportKey('raw', keys.publicKey));
    expect(isHostId(host)).toBe(true);
    expect(host).toBe(await hostIdOf(raw));
    await expect(crypto.subtle.exportKey('pkcs8', keys.privateKey)).rejects.toThrow();

    const again = await open();
    const message = new TextEncoder().encode('it is me');
    const signature = await crypto.subtle.sign('Ed25519', again.keys.privateKey, message);
    expect(await crypto.subtle.verify('Ed25519', keys.publicKey, signature, message)).toBe(true);
  });
});

describe('the IndexedDB database', () => {
  test('creates a single host identity when several tabs open it concurrently', async () => {
    const opened = await Promise.all([1, 2, 3].map(() => IndexedDbDatabase.open('at-once')));
    expect(new Set(opened.map(({ host }) => host)).size).toBe(1);
  });

  test('refuses keys that do not match its host id', async () => {
    await IndexedDbDatabase.open('exchanged');
    const raw = await openDB('exchanged');
    await raw.put('host', (await makeIdentity()).keys, 'keys');
    await expect(IndexedDbDatabase.open('exchanged')).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });

  /**
   * Runs `action` with `structuredClone` replaced by `copy`. The fake IndexedDB clones every value that it stores or
   * reads.
   */
  const whileCopying = async <Value>(
    copy: (value: unknown) => unknown,
    action: () => Promise<Value>,
  ): Promise<Value> => {
    vi.stubGlobal('structuredClone', copy);
    try {
      return await action();
    } finally {
      vi.unstubAllGlobals();
    }
  };

  test('has a stable host id after a first attempt to store its keys has failed', async () => {
    const { structuredClone } = globalThis;
    const refuseKeys = (value: unknown): unknown => {
      if (typeof value !== 'string') throw new DOMException('keys cannot be copied', 'DataCloneError');
      return structuredClone(value);
    };
    const open = (): Promise<Database> => IndexedDbDatabase.open('without-keys');
    await expect(whileCopying(refuseKeys, open)).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
    const { host } = await open();
    expect((await open()).host).toBe(host);
  });

  test('reports a read failure to the caller without an unhandled rejection', async () => {
    const database = await IndexedDbDatabase.open('unreadable');
    await database.addGroup(record(group));
    const unhandled = vi.fn();
    process.on('unhandledRejection', unhandled);
    const refuse = (): never => {
      throw new DOMException('the disk is broken', 'DataError');
    };
    await expect(whileCopying(refuse, () => database.listed())).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
    await new Promise(setImmediate);
    process.off('unhandledRejection', unhandled);
    expect(unhandled).not.toHaveBeenCalled();
  });
});
