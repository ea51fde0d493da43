/** Members and servers whose stores are damaged, lose writes or are in memory, through the public API. */
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test } from 'vitest';
import { encryptedStore } from '../../examples/encrypted-storage/encrypted-store.ts';
import { exportStore, inspectStoreFile } from '../../src/index.ts';
import { createGroup, importStore, joinGroup } from '../../src/node/index.ts';
import { createMemoryStore, type KeyValueStore, openDatabase } from '../../src/storage/key-value/index.ts';
import { createTransport, type CustomTransport } from '../../src/transport/custom/index.ts';
import { sayings } from '../features/access-control/browsers.ts';
import { bytes, LedgerFile, ledgerOn } from '../features/persistent-machine/ledger.ts';
import { list } from '../host/tabs.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { mount, polling } from '../server/mounted.ts';

const hub = createTransport();
let names = 0;

function connect(): CustomTransport {
  const transport = createTransport();
  const near = transport.addChannel({ send: (message) => far.receive(message) });
  const far = hub.addChannel({ send: (message) => near.receive(message) });
  onTestFinished(() => [near, far].forEach((channel) => channel.close()));
  return transport;
}

async function closing<Open extends { close(): Promise<void> | void }>(opening: Promise<Open>): Promise<Open> {
  const open = await opening;
  onTestFinished(() => open.close());
  return open;
}

async function on(store: KeyValueStore, durability: 'strict' | 'relaxed' | 'memory' = 'strict') {
  return {
    database: await closing(openDatabase({ name: `damaged ${++names}`, store, durability })),
    transport: connect(),
  };
}

const newDisk = (): KeyValueStore => ({ ...createMemoryStore(), isInMemory: false });
const isChunk = (key: string): boolean => key.includes('chunks!');

async function damagedLeader(wrap = (store: KeyValueStore) => store) {
  const disk = newDisk();
  const errors: object[] = [];
  const ignore = (): void => undefined;
  const logger = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => void errors.push(fields) };
  const place = await on(wrap(disk));
  const machine = ledgerOn(new LedgerFile());
  const group = await closing(createGroup({ ...place, machine, logger, snapshots: { trailingEntries: 0 } }));
  await group.propose(bytes('one'));
  await group.snapshot();
  const chunks = (await disk.keys('', '~')).filter(isChunk);
  await disk.write(chunks.map((key) => ({ key, value: new Uint8Array(64) })));
  return { ...place, group, errors };
}

test.each([
  ['STORAGE_CORRUPT', undefined],
  ['STORAGE_FAILED', (store: KeyValueStore) => encryptedStore(store, 'a passphrase')],
])('K11 a persistent machine logs %s, and replaces the snapshot that a newcomer needs', async (code, wrap) => {
  const { group, errors, database } = await damagedLeader(wrap);
  const machine = ledgerOn(new LedgerFile());
  const newcomer = await closing(joinGroup({ ...(await on(newDisk())), machine, invite: group.invite }));
  await expect.poll(() => newcomer.state, polling).toEqual(['one']);
  await expect.poll(() => errors, polling).toMatchObject([{ event: 'storage.snapshot-unreadable', code }]);
  expect(await database.inspect()).toMatchObject([{ problems: [] }]);
});

test('K11 a member replaces the snapshot on which an export has failed', async () => {
  const { group, database } = await damagedLeader();
  await expect(exportStore(database, group.id)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  await expect.poll(() => database.inspect(), polling).toMatchObject([{ problems: [] }]);
  expect((await inspectStoreFile(await exportStore(database, group.id))).problems).toEqual([]);
});

test('K11 a server reports a damaged snapshot in its log and at /readyz, until a page has supplied another', async () => {
  const events: unknown[] = [];
  const note = ({ event }: { readonly event?: unknown }): void => void events.push(event);
  const first = await mount({ logger: { debug: note, info: note, warn: note, error: note } });
  const backend = await first.flotilla.open({ name: 'large', machine: list });
  const options = { machine: list, invite: backend.invite, directory: temporaryFolder(), iceServers: [] };
  const page = await closing(joinGroup(options));
  backend.close();
  for (let i = 0; i < 5; i++) await page.propose('x'.repeat(900_000), { timeoutMs: 30_000 });
  await expect.poll(() => events, polling).toContain('storage.snapshot-taken');
  page.close();
  await first.flotilla.close();

  const level = new ClassicLevel(first.directory);
  await level.put((await level.keys().all()).findLast(isChunk) ?? expect.unreachable(), 'damaged');
  await level.close();
  const { at, log } = await first.restart();
  const readiness = async (): Promise<unknown> => (await fetch(at('/sync/readyz'))).json();
  const newcomer = await closing(joinGroup({ ...options, directory: temporaryFolder(), immediate: true }));
  await expect.poll(readiness, polling).toMatchObject({ status: 'group-failed' });
  expect(log.map(({ problem }) => problem).join()).toContain('cannot be read');

  await closing(joinGroup(options));
  await expect.poll(readiness, polling).toMatchObject({ status: 'ok' });
  await expect.poll(() => newcomer.state.length, polling).toBe(5);
});

test.each([
  ['`createMemoryStore`', () => on(createMemoryStore())],
  ['a wrapped memory store', () => on(encryptedStore(createMemoryStore(), 'a passphrase'))],
  ["`durability: 'memory'`", () => on(newDisk(), 'memory')],
])('a member with %s does not count as a disk', async (_name, inMemory) => {
  const group = await closing(createGroup({ ...(await on(newDisk())), machine: list, minDurableCopies: 2 }));
  const other = await closing(joinGroup({ ...(await inMemory()), machine: list, invite: group.invite }));
  expect(other.status().durability).toBe('memory');
  await expect(group.propose('one', { timeoutMs: 300 })).rejects.toMatchObject({ outcome: 'not-done' });
  expect(group.status().cause).toMatchObject({ kind: 'too-few-copies', available: 1 });
});

test.each(['relaxed', 'strict'] as const)(
  'a persistent machine is rebuilt after a relaxed store has lost writes, and is reopened as %s',
  async (durability) => {
    const disk = newDisk();
    const flushed = newDisk();
    const file = new LedgerFile();
    const machine = ledgerOn(file);
    const place = await on(disk, 'relaxed');
    const group = await createGroup({ ...place, machine });
    await group.propose(bytes('flushed'));
    for (const key of await disk.keys('', '~')) await flushed.write([{ key, value: (await disk.get(key)) ?? null }]);
    await group.propose(bytes('lost'));
    group.close();
    await place.database.close();
    await closing(joinGroup({ ...(await on(flushed, durability)), machine, invite: group.invite }));
    expect(file.contents.items).toEqual(['flushed']);
  },
);

test('a member that is imported from a file rejoins with a new invite over a custom transport', async () => {
  const first = await on(newDisk());
  const owner = await closing(createGroup({ ...first, machine: sayings }));
  await owner.propose('saved');
  const file = await exportStore(first.database, owner.id);
  await owner.propose('later');
  const invite = await owner.invites.create({ role: 'editor' });
  const second = await on(newDisk());
  await importStore(second.database, file, 'member');
  const restored = await closing(joinGroup({ ...second, machine: sayings, invite }));
  await expect.poll(() => restored.status().stopped ?? restored.state.length, polling).toBe(2);
  expect(await restored.propose('again')).toBe(3);
});
