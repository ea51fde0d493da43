/** Tests `openDatabase` with real groups in Node: persistence, encryption, ownership and failing stores. */
import { createGroup, importStore, openRoom } from 'flotilla/node';
import { createMemoryStore, type Database, type KeyValueStore, openDatabase } from 'flotilla/storage';
import { createTransport } from 'flotilla/transport';
import { expect, onTestFinished, test, vi } from 'vitest';
import { encryptedStore, WrongPassphraseError } from '../../../examples/encrypted-storage/encrypted-store.ts';
import { openNodeHost } from '../../../src/node/index.ts';
import { list, type List } from '../../host/tabs.ts';

let names = 0;

async function open(store: KeyValueStore, name = `store ${++names}`): ReturnType<typeof openDatabase> {
  const database = await openDatabase({ name, store });
  onTestFinished(() => database.close());
  return database;
}

async function create(database: Database): Promise<List> {
  const group = await createGroup({ machine: list, database, transport: createTransport() });
  onTestFinished(() => group.close());
  return group;
}

async function reopen(database: Database): Promise<List> {
  const host = await openNodeHost({ database });
  onTestFinished(() => host.close());
  const [record] = await host.groups();
  if (record === undefined) throw new Error('no group is stored');
  return host.open(list, record);
}

async function dump(store: KeyValueStore): Promise<string> {
  const keys = [...(await store.keys('', '~'))].sort();
  const lines = keys.map(async (key) => `${key} ${Buffer.from((await store.get(key)) ?? []).toString('latin1')}`);
  return (await Promise.all(lines)).join('\n');
}

test('a group, its member and the host key survive closing the database, which closes the store once', async () => {
  const store = { ...createMemoryStore(), close: vi.fn() };
  const database = await open(store, 'again');
  const group = await create(database);
  await group.propose('one');
  group.close();
  await Promise.all([database.close(), database.close()]);
  expect(store.close).toHaveBeenCalledOnce();
  await expect(database.groups()).rejects.toMatchObject({ code: 'CLOSED' });
  const later = await open(store, 'again');
  const again = await reopen(later);
  expect([later.host, again.memberId, again.state]).toEqual([database.host, group.memberId, ['one']]);
  expect(await later.inspect()).toMatchObject([{ problems: [] }]);

  const parts: BlobPart[] = [];
  for await (const part of later.export(group.id)) parts.push(new Uint8Array(part));
  const [mapped] = [group.id].map(later.export.bind(later));
  expect(await mapped?.next()).toMatchObject({ done: false });
  await mapped?.return(undefined);
  const other = await open(createMemoryStore());
  await importStore(other, new Blob(parts), 'group');
  expect(await (await reopen(other)).propose('two')).toBe(2);
});

/** Stores a command, a snapshot and an outbox entry. Returns the texts that must not be readable in the raw store. */
async function fill(store: KeyValueStore): Promise<readonly string[]> {
  const database = await open(store);
  const host = await openNodeHost({ database, transport: createTransport() });
  const group = await host.create(list, null);
  await group.propose('a secret command');
  const { invite } = await create(await open(createMemoryStore()));
  const offline = await host.join(list, invite, { outbox: true });
  const waiting = offline.propose('a secret in the outbox').catch(() => undefined);
  await vi.waitUntil(async () => (await database.waiting(offline.id, offline.id)) === 1, { timeout: 30_000 });
  host.close();
  await waiting;
  const storage = database.storage(group.id);
  await new Promise((done) => storage.load(done));
  const part = { snapshot: { index: 9, id: 'a' }, offset: 0, data: Buffer.from('a secret state'.repeat(10_000)) };
  expect(await new Promise((done) => storage.stage(part, done))).toBeNull();
  const record = await database.group(group.id);
  await database.close();
  // The last text starts every Ed25519 private key in PKCS #8.
  const privateKey = Buffer.from('302e020100300506032b6570', 'hex').toString('latin1');
  return ['a secret command', 'a secret in the outbox', 'a secret state', record?.access ?? '', privateKey];
}

test('the encrypted store reveals no command, state, outbox entry, group secret or host key', async () => {
  const plain = createMemoryStore();
  const raw = createMemoryStore();
  for (const secret of await fill(plain)) expect((await dump(plain)).includes(secret), secret).toBe(true);
  for (const secret of await fill(encryptedStore(raw, 'right'))) {
    expect((await dump(raw)).includes(secret), secret).toBe(false);
  }
});

test('a wrong passphrase or a missing one gives a clear error and changes nothing', async () => {
  const raw = createMemoryStore();
  const database = await open(encryptedStore(raw, 'right'));
  const group = await create(database);
  await group.propose('one');
  group.close();
  await database.close();
  const before = await dump(raw);
  await expect(open(encryptedStore(raw, 'wrong'), 'diary')).rejects.toMatchObject({
    code: 'STORAGE_FAILED',
    message: 'opening the database diary failed: wrong passphrase',
    cause: expect.any(WrongPassphraseError) as Error,
  });
  await expect(open(raw, 'diary')).rejects.toThrow('this is not a Flotilla database');
  expect(await dump(raw)).toBe(before);
  expect((await reopen(await open(encryptedStore(raw, 'right'), 'diary'))).state).toEqual(['one']);
});

test('the encrypted store rejects a value that was moved to another key', async () => {
  const raw = createMemoryStore();
  const store = encryptedStore(raw, 'right');
  await store.write([{ key: 'a', value: Uint8Array.of(1) }]);
  await raw.write([{ key: 'data/b', value: (await raw.get('data/a')) ?? null }]);
  await expect(store.get('b')).rejects.toThrow('the record b was modified or damaged');
});

test('a name can be open only once', async () => {
  const store = createMemoryStore();
  const group = await create(await open(store, 'once'));
  await expect(open(store, 'once')).rejects.toMatchObject({ code: 'STORAGE_IN_USE' });
  expect(await group.propose('still mine')).toBe(1);
});

test('an owner that no lock has kept out fences the previous one, which writes nothing more', async () => {
  const store = createMemoryStore();
  const first = await create(await open(store));
  await first.propose('one');
  const second = await open(store);
  const before = await dump(store);
  await expect(first.propose('late')).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(await dump(store)).toBe(before);
  expect(await (await reopen(second)).propose('two')).toBe(2);
});

test('a write is not acknowledged if another owner has opened the store meanwhile', async () => {
  const inner = createMemoryStore();
  let beforeWrite: (() => Promise<unknown>) | null = null;
  const write: KeyValueStore['write'] = async (changes) => {
    await beforeWrite?.();
    await inner.write(changes);
  };
  const database = await open({ ...inner, write });
  const group = await create(database);
  await database.flush?.();
  beforeWrite = () => open(inner);
  await expect(group.propose('late')).rejects.toMatchObject({ code: 'STORAGE_LOST', outcome: 'unknown' });
});

test('a store that throws stops the group with its error, and loses nothing acknowledged', async () => {
  const inner = createMemoryStore();
  let failure: Error | null = null;
  const write: KeyValueStore['write'] = (changes) => {
    if (failure !== null) throw failure;
    return inner.write(changes);
  };
  const group = await create(await open({ ...inner, write }));
  await group.propose('one');
  failure = new Error('the disk is on fire');
  await expect(group.propose('two')).rejects.toMatchObject({ code: 'STORAGE_FAILED', outcome: 'unknown' });
  expect(group.status().cause).toMatchObject({ kind: 'stopped', code: 'STORAGE_FAILED' });
  expect(group.status().stopped?.message).toContain('the disk is on fire');
  expect((await reopen(await open(inner))).state).toEqual(['one']);
});

test('a full store delays commands until it has space', async () => {
  const inner = createMemoryStore();
  let isFull = false;
  const write: KeyValueStore['write'] = (changes) => {
    if (isFull) throw new DOMException('', 'QuotaExceededError');
    return inner.write(changes);
  };
  const group = await create(await open({ ...inner, write }));
  isFull = true;
  const proposed = group.propose('one');
  await vi.waitUntil(() => group.status().storageProblem?.includes('full'), { timeout: 30_000 });
  expect(group.status().problem).toBe(group.status().storageProblem);
  isFull = false;
  expect(await proposed).toBe(1);
});

test('a store that returns keys outside the range loses no other group', async () => {
  const inner = createMemoryStore();
  const database = await open({ ...inner, keys: () => inner.keys('', '~') });
  const kept = await create(database);
  await database.removeGroup('G'.repeat(22) as typeof kept.id);
  expect(await kept.propose('one')).toBe(1);
});

test('invalid options and stores are rejected with the reason', async () => {
  const store = createMemoryStore();
  await expect(openDatabase({ store } as never)).rejects.toThrow('name must be a string');
  await expect(open(Promise.resolve(store) as never)).rejects.toThrow('the methods get, keys and write');
  await expect(open({ ...store, get: () => 'text' as never })).rejects.toThrow('must return a Uint8Array');
  await expect(open({ ...store, write: () => undefined })).rejects.toThrow('has lost data');
  const room = { machine: list, name: 'room', transport: createTransport() };
  await expect(openRoom({ ...room, database: store as never })).rejects.toThrow('database must be an open database');
});
