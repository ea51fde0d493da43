/** Today's hosting Worker opens the storage that the hosting Worker of release 0.7.0 has written, in workerd. */
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import type { GroupId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { LevelDatabase, openRoom } from '../../src/node/index.ts';
import { openHostWith } from '../../src/node/node-host.ts';
import { socketConnect } from '../../src/transport/socket/socket-connection.ts';
import { startWorker, workerEntry } from '../server/edge/hosting.ts';
import { listedBy, withOperator } from '../server/edge/operator.ts';
import { dial, open } from '../server/edge/pages.ts';
import type { Workerd } from '../server/edge/workerd.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { extract, madeBy } from './archives.ts';
import { notesBy } from './server-groups.ts';

interface Made {
  readonly address: string;
  /** The time of the Worker's last sweep and of its daily counts, in Unix milliseconds. */
  readonly madeAt: number;
  readonly groups: Readonly<Record<'notes' | 'room' | 'empty' | 'deleted', GroupId>>;
  /** The invite of `notes`. */
  readonly invite: string;
}

const made = madeBy('fece9267') as Made;
const notes = notesBy(defineMachine);
const storedNotes = [...Array.from({ length: 72 }, (_, i) => String(i)), 'last'];
const dayMs = 86_400_000;
const realFetch = fetch;

/** Starts today's Worker on the stored objects. Its clock continues from `madeAt`, whatever today's date is. */
async function start({ options = '', afterMs = 60_000 } = {}): Promise<{ worker: Workerd; folder: string }> {
  const folder = temporaryFolder();
  extract('fece9267', 'objects.br', folder);
  const entry = workerEntry(options);
  appendFileSync(entry, `\nconst { now } = Date; Date.now = () => now() + ${made.madeAt + afterMs - Date.now()};`);
  const prepare = (data: string): void => cpSync(join(folder, 'data'), data, { recursive: true });
  // The Worker's name is a part of the path of its objects.
  return { worker: await startWorker(entry, { ...withOperator, prepare, config: { name: 'counter' } }), folder };
}

/** Opens a browser that reaches the Worker at the stored address, although its port has changed. */
async function browserOn(worker: Workerd, directory: string) {
  const redirect = (url: string): string => url.replace(new URL(made.address).host, `127.0.0.1:${worker.port}`);
  const redirected: typeof open = (url, protocols) => open(redirect(url), protocols);
  vi.stubGlobal('fetch', (url: string | URL, init?: RequestInit) => realFetch(redirect(String(url)), init));
  const links = {
    openWebSocket: redirected,
    connect: socketConnect({ open: redirected, webRtc: null }),
    configuration: {},
  };
  const database = await LevelDatabase.open(directory);
  const host = await openHostWith(database, links);
  onTestFinished(() => {
    host.close();
    return database.close();
  });
  const reopen = async (id: GroupId) => {
    const record = await database.group(id);
    assert(record);
    return host.open(notes, record, { earlyCommit: true });
  };
  return { host, reopen };
}

const listedIds = async (worker: Workerd): Promise<Set<string>> =>
  new Set((await listedBy(worker)).map(({ id }) => id));

test('keeps the key, and serves a group to a newcomer and then to its creator', async () => {
  const { worker, folder } = await start();
  expect(new URL(await worker.address('/signaling')).hash).toBe(new URL(made.address).hash);
  const { host } = await browserOn(worker, temporaryFolder());
  const newcomer = await host.join(notes, made.invite);
  await newcomer.propose('today');
  expect(newcomer.state).toEqual([...storedNotes, 'today']);

  const ann = await (await browserOn(worker, join(folder, 'ann'))).reopen(made.groups.notes);
  await ann.propose('back');
  expect(ann.state).toEqual([...storedNotes, 'today', 'back']);
});

test('finds a room by its name', async () => {
  const { worker } = await start();
  const name = { name: 'kitchen', password: 'a long password for the kitchen' };
  const server = await worker.address('/signaling');
  const room = await openRoom({ ...name, machine: notes, server, storage: 'memory', iceServers: [] });
  onTestFinished(() => room.close());
  await room.propose('bread');
  expect([room.id, room.state]).toEqual([made.groups.room, ['soup', 'bread']]);
});

test('still refuses the group that the operator has deleted', async () => {
  const { worker, folder } = await start();
  const ben = await (await browserOn(worker, join(folder, 'ben'))).reopen(made.groups.deleted);
  await expect.poll(() => ben.status().server?.problem, { timeout: 30_000 }).toMatch('its operator has deleted');
  expect(await listedIds(worker)).toEqual(new Set([made.groups.notes, made.groups.room, made.groups.empty]));
});

test('lets only the empty group expire', async () => {
  const { worker } = await start({ afterMs: 8 * dayMs });
  const kept = new Set([made.groups.notes, made.groups.room]);
  await expect.poll(() => listedIds(worker), { timeout: 30_000 }).toEqual(kept);
});

test('still refuses the address that has used up its daily share', async () => {
  const { worker } = await start({ options: '{ limits: { maxDailyRequestsPerAddress: 20 } }' });
  const answerTo = async (address: string): Promise<string> =>
    (await dial(worker.at('/signaling'), { headers: { 'cf-connecting-ip': address } }, ['flotilla'])).answer;
  expect(await answerTo('192.0.2.1')).toBe('address-full');
  expect(await answerTo('192.0.2.2')).toBe('welcome');
});
