/** Runs `flotilla/edge` in workerd: pages, backends, change feeds and crashes. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { decode } from '@msgpack/msgpack';
import { expect, onTestFinished, test } from 'vitest';
import { encryptForServer } from '../../../src/features/server-client/server-public-key.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { decodeInvite, encodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { openRoom } from '../../../src/node/index.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { fullTier } from '../../cases.ts';
import { temporaryFolder } from '../hosting/fixture.ts';
import { released } from '../../released/released-code.ts';
import { requestOverSocket } from '../node/http/socket-requests.ts';
import { list, listBy, signedList } from './machines.ts';
import { browser, createHosted, type List, open } from './pages.ts';
import type { Mirrored } from './test-worker.ts';
import { Workerd } from './workerd.ts';

interface Rendered {
  readonly id: string;
  readonly state: readonly string[];
  readonly invite: string;
  readonly address: string;
}

const example = 'examples/edge/worker.ts';

test('loses no acknowledged command when workerd is killed under writes', async () => {
  const workerd = await Workerd.start({ entry: example });
  const ann = await createHosted(await workerd.address('/g/board'));
  const ben = await (await browser()).join(list, ann.invite);
  const acknowledged: string[] = [];
  const write = async (group: List, writer: number): Promise<void> => {
    for (let i = 0; ; i++) {
      await group.propose(`${writer}.${i}`, { timeoutMs: 50_000 });
      acknowledged.push(`${writer}.${i}`);
    }
  };
  const { invite } = ann;
  const writing = Promise.allSettled([ann, ann, ben, ben].map(write));
  for (const isLast of [false, false, true]) {
    const enough = acknowledged.length + 100;
    await expect.poll(() => acknowledged.length).toBeGreaterThan(enough);
    await workerd.kill();
    // Without the pages, only the object's storage has the commands.
    if (isLast) for (const group of [ann, ben]) group.close();
    await workerd.run();
  }
  for (const ended of await writing) expect(ended).toMatchObject({ reason: { code: 'CLOSED' } });

  const newcomer = await (await browser()).join(list, invite);
  await newcomer.propose('last');
  expect(acknowledged.filter((item) => !newcomer.state.includes(item))).toEqual([]);
  expect(new Set(newcomer.state).size).toBe(newcomer.state.length);
});

test(
  'a Worker renders a rolled-back group, and its write completes after the recovery',
  { ...fullTier, timeout: 90_000 },
  async () => {
    const workerd = await Workerd.start();
    const { id, invite } = await workerd.act<Rendered>('propose', 'board', 'before');
    const page = await (await browser()).join(list, invite);
    await page.barrier();
    await workerd.restartWithCopy('data', 'older');
    await page.propose('in the page', { timeoutMs: 30_000 });
    await workerd.restartWithCopy('older', 'data');

    await expect.poll(() => workerd.act('cause', 'board'), { interval: 1000 }).toEqual({ kind: 'awaits-recovery' });
    expect(await workerd.act('open', 'board')).toMatchObject({ state: ['before'] });
    const written = workerd.act('propose', 'board', 'afterwards');
    await workerd.act('recover', 'board', id);
    expect(await written).toMatchObject({ state: ['before', 'in the page', 'afterwards'] });
  },
);

test("a recovery stores the acknowledged command that only an account's page has", async () => {
  const workerd = await Workerd.start();
  const { id, address: server } = await workerd.act<Rendered>('open', 'signed');
  const database = new MemoryDatabase(await makeIdentity());
  const page = await openRoom({
    name: 'signed',
    machine: signedList,
    server,
    database,
    iceServers: [],
    token: () => 'editor.ann',
  });
  onTestFinished(() => page.close());
  await page.propose('before');
  await workerd.restartWithCopy('data', 'older');
  await page.propose('in the page', { timeoutMs: 30_000 });
  await workerd.restartWithCopy('older', 'data');
  await expect.poll(() => workerd.act('cause', 'signed'), { interval: 1000 }).toEqual({ kind: 'awaits-recovery' });

  expect(await workerd.act('recover', 'signed', id)).toContain('was recovered');
  page.close();
  await workerd.kill();
  await workerd.run();
  expect(await workerd.act('open', 'signed')).toMatchObject({ state: ['ann: before', 'ann: in the page'] });
}, 90_000);

test('a Worker creates, renders, feeds from and deletes a group', async () => {
  const workerd = await Workerd.start();
  expect(await workerd.act('find', 'board')).toMatchObject({ code: 'NO_SUCH_GROUP' });
  expect(await workerd.act('open', '')).toMatchObject({ code: 'INVALID_ARGUMENT' });
  const opened = await Promise.all(['a', 'b', 'c'].map((item) => workerd.act<Rendered>('propose', 'board', item)));
  const { id, invite, address } = await workerd.act<Rendered>('open', 'board');
  expect(opened).toMatchObject([{ id }, { id }, { id }]);
  expect(address).toBe(await workerd.address('/sync/g/board'));

  const page = await (await browser()).join(list, invite);
  const changes = workerd.act('changes', 'board', '4');
  expect(await page.propose('by a page')).toBe(4);
  expect(await workerd.act('open', 'board')).toMatchObject({ state: page.state });
  expect(await changes).toEqual(page.state);
  expect(await workerd.act('remove-feed', 'board')).toBe(true);
  expect(await workerd.act('recover', 'board', 'x')).toMatchObject({ code: 'INVALID_ARGUMENT' });
  expect(await workerd.act('recover', 'board', id)).toMatchObject({ code: 'NOT_RECOVERABLE' });

  expect(await workerd.act('delete', 'board')).toEqual([id]);
  expect(await workerd.act('delete', 'board')).toMatchObject({ code: 'NO_SUCH_GROUP' });

  // O1: the object stays the backend's.
  await workerd.kill();
  await workerd.run();
  const other = await (await browser()).create(list, signalingOf(address));
  await expect.poll(() => other.status().server?.problem).toMatch(/only group/);
});

test('admits accounts with their roles, until the backend removes or erases them', async () => {
  const workerd = await Workerd.start();
  const { address: server } = await workerd.act<Rendered>('open', 'signed');
  const signIn = async (token: string): Promise<List> => {
    const database = new MemoryDatabase(await makeIdentity());
    const group = await openRoom({
      name: 'signed',
      machine: signedList,
      server,
      database,
      iceServers: [],
      token: () => token,
    });
    onTestFinished(() => group.close());
    return group;
  };
  await expect(signIn('nobody')).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  const ann = await signIn('editor.ann');
  await ann.propose('hello');
  await expect((await signIn('reader.ben')).propose('refused')).rejects.toMatchObject({ outcome: 'not-done' });
  expect(await workerd.act('remove', 'signed', 'ann')).toMatchObject({ state: ['ann: hello'] });
  await expect.poll(() => ann.status().stopped?.code).toBe('REMOVED');
  await workerd.act('erase', 'signed', 'ann');
  await expect(signIn('editor.ann')).rejects.toMatchObject({ code: 'REMOVED' });
  const newcomer = await signIn('editor.cat');
  await expect(newcomer.commands({ from: 1 }).next()).rejects.toMatchObject({ code: 'COMPACTED' });
});

test('onOpen resumes after a crash without a visitor, and an idle object keeps no timer', async () => {
  const workerd = await Workerd.start();
  const mirrored = (): Promise<Mirrored> => workerd.act('mirror');
  const address = await workerd.address('/sync/g/fed');
  const page = await createHosted(address);
  await page.propose('before');
  await expect.poll(mirrored).toMatchObject({ commands: ['before'] });
  await workerd.act('mirror', 'pause');
  await page.propose('pending');
  page.close();
  await workerd.kill();

  await workerd.run();
  await workerd.act('mirror', 'continue');
  await expect.poll(mirrored).toMatchObject({ commands: ['before', 'pending'], address });
  await expect.poll(() => workerd.act('timers')).toBe(0);
  expect(await workerd.act('propose', 'fed', 'after')).toMatchObject({ state: ['before', 'pending', 'after'] });
  await expect.poll(mirrored).toMatchObject({ commands: ['before', 'pending', 'after'] });
});

test(
  'Z6 Z7 an object whose onOpen keeps throwing has no timer, and its alarm delivers the backlog',
  fullTier,
  async () => {
    const workerd = await Workerd.start();
    await workerd.act('mirror', 'pause');
    await workerd.act('propose', 'fed', 'pending');
    await expect.poll(() => workerd.log).toContain('the mirror is paused');
    await expect.poll(() => workerd.act('timers')).toBe(0);
    expect(workerd.log).not.toContain('"problem":null');
    await workerd.kill();
    await workerd.run();
    await workerd.act('mirror', 'continue');
    await expect.poll(() => workerd.act('mirror')).toMatchObject({ commands: ['pending'] });
    await expect.poll(() => workerd.act('timers')).toBe(0);
  },
);

test(
  'stores the largest commands, and a snapshot above the size limit of a value',
  { ...fullTier, timeout: 120_000 },
  async () => {
    const workerd = await Workerd.start();
    const page = await createHosted(await workerd.address('/sync/g/large'));
    const items = Array.from({ length: 10 }, (_, i) => String(i).repeat(1_040_000));
    for (const item of items) await page.propose(item);
    const { invite } = page;
    /** Joins in a new browser, which reaches only the server, and returns how many snapshots it has needed. */
    const snapshotsOfNewcomer = async (): Promise<number> => {
      const host = await browser();
      const newcomer = await host.join(list, invite);
      await newcomer.barrier({ timeoutMs: 30_000 });
      expect(newcomer.state.join() === items.join()).toBe(true);
      const { snapshotsInstalled } = newcomer.metrics().counters;
      host.close();
      return snapshotsInstalled;
    };
    // A newcomer that downloads the log meanwhile would slow the copy of the snapshot down, and delay compaction (K8).
    await expect.poll(() => workerd.act('logged')).toContain('info storage.snapshot-taken');
    expect(await snapshotsOfNewcomer()).toBe(1);
    await workerd.kill();
    page.close();
    await workerd.run();
    expect(await snapshotsOfNewcomer()).toBe(1);
    expect(workerd.log).toBe('');
  },
);

test('a released page creates a group, and shares it with a current page', async () => {
  const workerd = await Workerd.start();
  const database = await released.LevelDatabase.open(temporaryFolder());
  const connect = released.socketConnect({ open, webRtc: null });
  const host = await released.openHostWith(database, { openWebSocket: open, connect, configuration: {} });
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  const old = await host.create(listBy(released.defineMachine), signalingOf(await workerd.address('/sync/g/board')));
  await old.propose('old');
  await (await (await browser()).join(list, old.invite)).propose('new');
  await expect.poll(() => old.state).toEqual(['old', 'new']);
});

/** The data directory of workerd after it has run the example of a commit, and what its clients have kept. */
interface OldObjects {
  readonly files: Readonly<Record<string, Uint8Array>>;
  /** The addresses of a namespace with a group, and of a namespace without one. */
  readonly board: string;
  readonly unused: string;
  readonly invite: string;
}

test.each(['3c4d2b2', 'c04ba8e1'])('objects of the example of %s keep their data and their keys', async (commit) => {
  const old = decode(brotliDecompressSync(readFileSync(`test/server/edge/old-objects/${commit}.br`))) as OldObjects;
  const prepare = (data: string): void => {
    for (const [path, bytes] of Object.entries(old.files)) {
      mkdirSync(dirname(join(data, path)), { recursive: true });
      writeFileSync(join(data, path), bytes);
    }
  };
  const workerd = await Workerd.start({ prepare });
  const moved = (address: string): string => address.replace(/:\d+\//, `:${workerd.port}/sync/`);
  const register = async (address: string, invite: string): Promise<number> => {
    const [url = '', key = ''] = address.replace(/^ws/, 'http').split('#');
    const body = await encryptForServer(key, new TextEncoder().encode(invite));
    return (await fetch(`${url}/keep`, { method: 'POST', body })).status;
  };
  // A visit that stores no group must not delete the object's key.
  expect(await workerd.act('find', 'unused')).toMatchObject({ code: 'NO_SUCH_GROUP' });
  await expect.poll(() => workerd.act('timers')).toBe(0);
  expect(await register(moved(old.unused), old.invite)).toBe(204);

  const invite = encodeInvite({ ...decodeInvite(old.invite), signaling: signalingOf(moved(old.board)) });
  const page = await (await browser()).join(list, invite);
  expect(await page.propose('wednesday')).toBe(3);
  const { state, address } = await workerd.act<Rendered>('open', 'board');
  expect(state).toEqual(['monday', 'tuesday', 'wednesday']);
  const foreign = moved(old.unused).replace('unused', 'board');
  const statuses = await Promise.all([moved(old.board), address, foreign].map((each) => register(each, invite)));
  expect(statuses).toEqual([204, 204, 400]);
});

test('hosts a group that a page registers over a WebSocket', async () => {
  const workerd = await Workerd.start({ entry: example });
  const address = await workerd.address('/g/board');
  const [url = '', key = ''] = address.split('#');
  const { invite } = await createHosted(address);
  const body = await encryptForServer(key, new TextEncoder().encode(invite));
  expect((await requestOverSocket(`${url}/keep`, body))?.status).toBe(204);
  expect((await requestOverSocket(`${url}/keep`, body.slice(1)))?.status).toBe(400);
});
