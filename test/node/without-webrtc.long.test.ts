/** `flotilla/node` in a process that cannot load node-datachannel. The server and its sockets are real. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { decodeInvite, encodeInvite } from '../../src/identity/invite.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { createGroup, joinGroup, LevelDatabase, openNodeHost, openRoom } from '../../src/node/index.ts';
import { startServer } from '../../src/cli/standalone-server.ts';
import { DirectoryStore } from '../../src/server/stores/directory-store.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { fullTier } from '../cases.ts';
import { defaultSettings, temporaryFolder } from '../server/hosting/fixture.ts';

vi.mock('node-datachannel', () => Promise.reject(new Error('not installed')));

const list = {
  name: 'list',
  initial: [] as string[],
  apply: (all: string[], one: string) => ({ state: [...all, one], result: 0 }),
};
const machine = defineMachine(list);
const inMemory = { machine, storage: 'memory' } as const;
const signaling = 'ws://127.0.0.1:9';
const missing = {
  code: 'NOT_SUPPORTED',
  message: 'the optional package node-datachannel is required: npm install node-datachannel',
};

async function serve(
  maxGroups = defaultSettings.maxGroups,
): Promise<{ readonly server: string; readonly stop: () => Promise<void> }> {
  const data = temporaryFolder();
  const database = await LevelDatabase.open(data, { durability: 'relaxed' });
  const settings = { data, url: undefined, files: undefined, signaling: { host: '127.0.0.1', port: 0 } };
  const running = await startServer(await DirectoryStore.open(database), {
    log: () => undefined,
    ...defaultSettings,
    ...settings,
    maxGroups,
  });
  let closing: Promise<void> | null = null;
  const stop = (): Promise<void> => (closing ??= running.close());
  onTestFinished(stop);
  return { server: running.address, stop };
}

function closedLater<Open extends { close(): void }>(open: Open): Open {
  onTestFinished(() => open.close());
  return open;
}

test.each([
  ['without', machine],
  ['with', defineMachine({ ...list, may: () => true })],
])('a group %s access control survives a creator that proposes and closes at once', async (_, used) => {
  const { server } = await serve();
  const created = await createGroup({ ...inMemory, machine: used, server });
  expect(created.status().server).toEqual({ isHosted: true, problem: null });
  await created.propose('first');
  const { invite } = created;
  created.close();

  const joined = closedLater(await joinGroup({ ...inMemory, machine: used, invite }));
  await joined.propose('second');
  expect(joined.state).toEqual(['first', 'second']);
});

test('members of a room connect only to the server, and report no problem', async () => {
  const room = { ...inMemory, name: 'choir', server: (await serve()).server };
  const first = closedLater(await openRoom(room));
  await expect.poll(() => first.status().server?.isHosted, { timeout: 30_000 }).toBe(true);
  const second = closedLater(await openRoom(room));
  await second.propose('hello');
  expect((await first.read()).value).toEqual(['hello']);
  const peers = async (): Promise<string[]> =>
    (await first.diagnose()).peers.map(({ state, failures }) => `${state} ${failures}`).sort();
  await expect.poll(peers).toEqual(['connected 0', 'no-webrtc 0']);
  expect(first.status().cause).toBeUndefined();
});

test('a visitor reports an unreachable member of a room that the server does not host', fullTier, async () => {
  const room = { ...inMemory, name: 'choir', server: (await serve(0)).server };
  closedLater(await openRoom(room));
  const ending = new AbortController();
  const entering = openRoom({
    ...room,
    signal: ending.signal,
    waiting: (_, cause) => {
      if (cause.kind === 'peers-unreachable') ending.abort();
    },
  });
  await expect(entering).rejects.toMatchObject({ code: 'ABORTED' });
});

test('a host finds the server in the stored record', async () => {
  const database = new MemoryDatabase(await makeIdentity());
  (await createGroup({ machine, database, server: (await serve()).server })).close();
  // The shared host closes in a microtask.
  const host = closedLater(await vi.waitFor(() => openNodeHost({ database })));
  const records = await host.groups();
  expect(records).toHaveLength(1);
  for (const record of records) await (await host.open(machine, record)).propose('again');
});

test('every way to open a group with plain signaling names the missing package, and stores nothing', async () => {
  const database = new MemoryDatabase(await makeIdentity());
  const local = await closedLater(await openNodeHost({ storage: 'memory' })).create(machine, null);
  const invite = encodeInvite({ ...decodeInvite(local.invite), signaling });
  const options = { machine, database, signaling };
  await expect(createGroup(options)).rejects.toMatchObject(missing);
  await expect(openRoom({ ...options, name: 'choir', id: local.id })).rejects.toMatchObject(missing);
  await expect(joinGroup({ machine, database, invite })).rejects.toMatchObject(missing);
  const host = closedLater(await vi.waitFor(() => openNodeHost({ database })));
  await expect(host.create(machine, signaling)).rejects.toMatchObject(missing);
  expect(await host.groups()).toEqual([]);

  (await host.create(machine, null)).close();
  for (const record of await host.groups())
    await expect(host.open(machine, { ...record, signaling })).rejects.toMatchObject(missing);
});

test('createGroup fails and stores nothing if the server does not host the group', async () => {
  const { server, stop } = await serve();
  await stop();
  const database = new MemoryDatabase(await makeIdentity());
  const options = { machine, database, server };
  await expect(createGroup({ ...options, timeoutMs: 50 })).rejects.toMatchObject({
    code: 'TIMEOUT',
    outcome: 'not-done',
    message: expect.stringMatching(/^no group was created: .*reach/) as string,
  });
  expect(await database.groups()).toEqual([]);

  const controller = new AbortController();
  const waiting = createGroup({ ...options, timeoutMs: Infinity, signal: controller.signal });
  await expect.poll(() => database.groups()).toHaveLength(1);
  controller.abort();
  await expect(waiting).rejects.toMatchObject({ code: 'ABORTED' });
  await expect.poll(() => database.groups()).toEqual([]);

  const offline = closedLater(await createGroup({ ...options, immediate: true }));
  expect(offline.status().server?.isHosted).toBe(false);
});

test('createGroup requires exactly one of `server` and `signaling`', async () => {
  const invalid = { code: 'INVALID_ARGUMENT' };
  // @ts-expect-error -- neither option
  await expect(createGroup(inMemory)).rejects.toMatchObject(invalid);
  const { server } = await serve();
  await expect(createGroup({ ...inMemory, server, signaling })).rejects.toMatchObject(invalid);
});
