/** Tests the `database` and `transport` options of a page, also with the calls that manage stored groups. */
import { openPage } from './page.ts';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import * as flotilla from '../../src/index.ts';
import {
  createMemoryStore,
  type Database,
  type DatabaseOptions,
  openDatabase,
} from '../../src/storage/key-value/index.ts';
import { connect, linkKinds, newTransport } from '../transport/custom/wires.ts';
import { judgeCall } from './hostile.ts';
import { list, type List } from '../host/tabs.ts';

beforeEach(openPage);

const common = { machine: list, iceServers: [], webrtc: 'bare', tabLinks: false } as const;
let names = 0;

async function open(store = createMemoryStore()): ReturnType<typeof openDatabase> {
  const database = await openDatabase({ name: `store ${++names}`, store });
  onTestFinished(() => database.close());
  return database;
}

async function create(more: flotilla.TabOptions): Promise<List> {
  const group = await flotilla.createGroup({ ...common, ...more });
  onTestFinished(() => group.close());
  await group.propose('one');
  return group;
}

const listed = async (options: flotilla.TabOptions): Promise<readonly string[]> =>
  (await flotilla.listGroups(options)).map(({ id }) => id);

/** A database without Flotilla's classes, as an application would write it. */
const handWritten = (inner: Database): Database => ({
  host: inner.host,
  keys: inner.keys,
  groups: () => inner.groups(),
  group: (id) => inner.group(id),
  addGroup: (record) => inner.addGroup(record),
  updateGroup: (id, change) => inner.updateGroup(id, change),
  removeGroup: (id) => inner.removeGroup(id),
  waiting: (id, store) => inner.waiting(id, store),
  storage: (store) => inner.storage(store),
  close: () => inner.close(),
});

test('groups in a custom database can be listed, inspected, exported, imported, reopened and forgotten', async () => {
  const database = await open();
  const other = await open();
  const group = await create({ database });
  expect(group.status().durability).toBe('memory');
  expect([await listed({ database }), await listed({ database: other })]).toEqual([[group.id], []]);
  expect(await listed({ storage: 'indexeddb' })).toEqual([]);
  expect(await flotilla.inspectStorage({ database })).toMatchObject([{ record: { group: group.id }, problems: [] }]);
  const { id } = await flotilla.importStore(await flotilla.exportStore(database, group.id), {
    database: other,
    as: 'group',
  });
  const restored = await flotilla.openGroup({ ...common, database: other, id });
  expect(await restored.propose('two')).toBe(2);
  restored.close();
  group.close();
  const again = await flotilla.openGroup({ ...common, database });
  expect(again.state).toEqual(['one']);
  again.close();
  await flotilla.forgetGroup(group.id, { database });
  // The database is still open, although its host has closed several times.
  expect(await database.groups()).toEqual([]);
});

test('a second host on the same database is refused, whatever its implementation', async () => {
  const database = await open();
  const group = await create({ database });
  await expect(flotilla.openGroup({ ...common, database: handWritten(database) })).rejects.toMatchObject({
    code: 'STORAGE_IN_USE',
    message: expect.stringContaining('another tab is using this database') as string,
  });
  expect(await group.propose('two')).toBe(2);
});

test('whatever a hand-written database throws becomes STORAGE_FAILED', async () => {
  const inner = await open();
  const cause = new TypeError('out of order');
  const fail = (): never => {
    throw cause;
  };
  const failure = { name: 'RaftError', code: 'STORAGE_FAILED', cause };
  await expect(listed({ database: { ...handWritten(inner), groups: fail } })).rejects.toMatchObject(failure);
  const storage: Database['storage'] = (store) => Object.assign(inner.storage(store), { write: fail });
  await expect(create({ database: { ...handWritten(inner), storage } })).rejects.toMatchObject(failure);
  await expect(flotilla.inspectStorage({ database: handWritten(inner) })).rejects.toMatchObject({
    code: 'NOT_SUPPORTED',
  });
});

test('calls with different transports are different hosts, and join over them without WebRTC', async () => {
  vi.stubGlobal('RTCPeerConnection', undefined);
  const one = newTransport();
  const other = newTransport();
  connect(one, other);
  const first = await create({ storage: 'memory', transport: one });
  const second = await flotilla.joinGroup({ ...common, storage: 'memory', transport: other, invite: first.invite });
  onTestFinished(() => second.close());
  expect(await second.propose('two')).toBe(2);
  expect(await linkKinds(first)).toEqual(['custom']);
});

test('beside a transport, the tabs of a browser still link directly and share a room', async () => {
  const room = { ...common, name: 'of tabs', storage: 'memory', tabLinks: true } as const;
  const near = newTransport();
  const far = newTransport();
  connect(near, far);
  const first = await flotilla.openRoom({ ...room, transport: near, create: true });
  const tab = await flotilla.openRoom({ ...room, transport: newTransport() });
  const remote = await flotilla.openRoom({ ...room, tabLinks: false, transport: far });
  for (const group of [first, tab, remote]) onTestFinished(() => group.close());
  expect([tab.id, remote.id]).toEqual([first.id, first.id]);
  expect(await linkKinds(first)).toEqual(['broadcast-channel', 'custom']);
});

test('invalid `database` and `transport` options are rejected', async () => {
  const database = await open();
  await expect(create({ database, storage: 'memory' })).rejects.toThrow('pass either `database` or `storage`');
  for (const wrong of [createMemoryStore(), Promise.resolve(database), 'indexeddb', null]) {
    await expect(create({ database: wrong as never })).rejects.toThrow('database must be an');
  }
  await expect(create({ transport: {} as never })).rejects.toThrow('transport must be the result of createTransport');
});

test('the calls of the adapters return a result or throw a RaftError, with any arguments', async () => {
  const options = { name: 'fuzzed', store: createMemoryStore(), durability: 'relaxed' };
  const openAndClose = async (given: DatabaseOptions): Promise<void> => (await openDatabase(given)).close();
  await judgeCall({ openAndClose }, 'openAndClose', { right: [options], isAsync: true }, 50);
  const transport = newTransport();
  const send = (): void => undefined;
  await judgeCall(transport, 'addChannel', { right: [{ send, maxMessageBytes: 100 }] }, 50);
  await judgeCall(transport.addChannel({ send }), 'receive', { right: [Uint8Array.of(1)] }, 50);
});

// This test is last, because it replaces the modules that later tests would import dynamically.
test('adapters from another copy of the library work, and their errors are instances of its RaftError', async () => {
  vi.resetModules();
  const copy = await import('../../src/index.ts');
  expect(copy.RaftError).not.toBe(flotilla.RaftError);
  const machine = copy.defineMachine({ name: 'sum', initial: 0, apply: (n) => ({ state: n + 1, result: n + 1 }) });
  const store = createMemoryStore();
  const database = await open(store);
  const one = newTransport();
  const other = newTransport();
  connect(one, other);
  const group = await copy.createGroup({ ...common, machine, database, transport: one });
  const guest = await copy.joinGroup({ ...common, machine, storage: 'memory', transport: other, invite: group.invite });
  onTestFinished(() => guest.close());
  expect(await guest.propose(null)).toBe(1);
  await expect(copy.exportStore(database, 'G'.repeat(22) as flotilla.GroupId)).rejects.toBeInstanceOf(copy.RaftError);
  await open(store);
  await expect(group.propose(null)).rejects.toMatchObject({ code: 'STORAGE_LOST' });
  expect(group.status().stopped).toBeInstanceOf(copy.RaftError);
  await database.close();
  await expect(copy.listGroups({ database })).rejects.toBeInstanceOf(copy.RaftError);
});
