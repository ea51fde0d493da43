/** Tests that each further group in a page or process either uses the options of its own call or rejects them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import * as flotilla from '../../src/index.ts';
import * as node from '../../src/node/index.ts';
import { list } from '../host/tabs.ts';
import { openPage } from './page.ts';

beforeEach(openPage);
afterEach(() => void vi.restoreAllMocks());

const common = { machine: list, iceServers: [], webrtc: 'bare', tabLinks: false } as const;
type Options = Partial<flotilla.CreateOptions<string[], string, number>>;

async function create(more: Options = {}): Promise<flotilla.Group<string[], string, number>> {
  const group = await flotilla.createGroup({ ...common, ...more });
  onTestFinished(() => group.close());
  await group.propose('x');
  return group;
}

const stored = async (): Promise<readonly string[]> =>
  (await flotilla.inspectStorage()).map(({ record }) => record.group);

test('an in-memory group is not written to disk, regardless of which group was opened first', async () => {
  const kept = await create();
  const secret = await create({ storage: 'memory' });
  expect([kept, secret].map((group) => group.status().durability)).not.toContain('unknown');
  expect(secret.status().durability).toBe('memory');
  expect(await stored()).toContain(kept.id);
  expect(await stored()).not.toContain(secret.id);
  const listed = async (storage: 'indexeddb' | 'memory'): Promise<readonly string[]> =>
    (await flotilla.listGroups({ storage })).map(({ id }) => id);
  expect([await listed('memory'), (await listed('indexeddb')).includes(kept.id)]).toEqual([[secret.id], true]);

  // An omitted option defaults to that of the earliest group that is still open.
  kept.close();
  await vi.waitFor(async () => expect((await flotilla.listGroups()).map(({ id }) => id)).toEqual([secret.id]), {
    timeout: 30_000,
  });
  expect((await create()).status().durability).toBe('memory');
  const { id } = await create({ storage: 'indexeddb' });
  expect(await stored()).toContain(id);
});

test('groups opened with different ICE or durability options get separate hosts that use those options', async () => {
  const connections: RTCConfiguration[] = [];
  vi.stubGlobal('RTCPeerConnection', function record(configuration: RTCConfiguration) {
    connections.push(configuration);
    return { close: () => undefined };
  });
  const servers = [{ urls: 'stun:one.example' }];
  const first = await create();
  const others: readonly Options[] = [
    { iceServers: servers },
    { iceServers: servers, iceTransportPolicy: 'relay' },
    { durability: 'relaxed' },
  ];
  for (const more of others) expect((await create(more)).memberId).not.toBe(first.memberId);
  // Each host checks its configuration with a connection.
  expect(connections).toEqual([
    { iceServers: [], iceTransportPolicy: 'all' },
    { iceServers: servers, iceTransportPolicy: 'all' },
    { iceServers: servers, iceTransportPolicy: 'relay' },
    { iceServers: [], iceTransportPolicy: 'all' },
  ]);
  // An equal server list, or a function with the same source text, reuses the existing host.
  const ask = (): flotilla.IceServers => () => [{ urls: 'stun:two.example' }];
  await create({ iceServers: [{ urls: 'stun:one.example' }] });
  await create({ iceServers: ask() });
  await create({ iceServers: ask() });
  expect(connections.length).toBe(5);
});

test("with `member: 'tab'`, a second group on the same store is rejected if its options differ", async () => {
  await create({ member: 'tab' });
  await expect(create({ member: 'tab', durability: 'relaxed' })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: 'open groups that share this store use a different value for durability: pass the same value',
  });
  await create({ member: 'tab', storage: 'memory' });
  await create({ member: 'browser' });
});

const signaling = 'ws://127.0.0.1:9';
const invite = `#flotilla=2.${'G'.repeat(22)}.${Buffer.from(signaling).toString('base64url')}.f${'A'.repeat(43)}`;

test('in Node, joinGroup resolves with a warning after 10 s without peers, unless a `waiting` callback is given', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const options = { machine: list, invite, storage: 'memory' } as const;
  const ending = new AbortController();
  const told = vi.fn();
  const patient = node.joinGroup({ ...options, waiting: told, signal: ending.signal });
  const opening = node.joinGroup(options);
  let isOpen = false;
  void opening.then(() => (isOpen = true));
  await vi.waitUntil(
    () => {
      vi.advanceTimersByTime(1000);
      return isOpen;
    },
    { timeout: 30_000 },
  );
  const group = await opening;
  expect(group.status().phase).toBe('joining');
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('within 10 s'), {
    code: 'FLOTILLA_NOBODY_THERE',
  });
  group.close();
  expect(told).toHaveBeenCalled();
  ending.abort();
  await expect(patient).rejects.toMatchObject({ code: 'ABORTED' });
});

test('in Node, `directory` persists a group, and a call without any storage option is refused', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-options-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const options = { machine: list, invite, immediate: true };
  const first = await node.joinGroup({ ...options, directory });
  const { memberId } = first;
  const elsewhere = node.joinGroup({ ...options, directory, iceServers: [{ urls: 'stun:one.example' }] });
  await expect(elsewhere).rejects.toThrow('a different value for iceServers');
  first.close();
  const again = await node.joinGroup({ ...options, directory });
  expect(again.memberId).toBe(memberId);
  again.close();
  for (const twice of [
    { storage: 'memory' } as const,
    { database: await node.LevelDatabase.open(`${directory}/other`) },
  ]) {
    await expect(node.joinGroup({ ...options, ...twice, directory })).rejects.toThrow('pass only one of `directory`');
    if ('database' in twice) await twice.database.close();
  }
  (await node.joinGroup({ ...options, storage: 'memory' })).close();
  const signaling = 'wss://signaling.example';
  for (const open of [
    () => node.joinGroup(options),
    () => node.createGroup({ machine: list, signaling }),
    () => node.openRoom({ machine: list, signaling, name: 'a long name for a room' }),
    () => node.openNodeHost({}),
  ]) {
    await expect(open()).rejects.toThrow('pass a `directory` or a `database`');
  }
  // The database is closed with the last group.
  await vi.waitFor(async () => (await node.LevelDatabase.open(directory)).close(), { timeout: 30_000 });
});
