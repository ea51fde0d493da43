/** A server that has moved: the same key at a new address. The servers and their sockets are real. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import type { Host } from '../../../src/host/host.ts';
import { joinByInvite } from '../../../src/host/public-api.ts';
import { decodeInvite, encodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { joinGroup } from '../../../src/node/index.ts';
import { type RunningServer, startServer } from '../../../src/cli/standalone-server.ts';
import { DirectoryStore } from '../../../src/server/stores/directory-store.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import { defaultSettings, temporaryFolder } from '../../server/hosting/fixture.ts';
import { visitor } from '../../cli/server-process.ts';

const list = {
  name: 'list',
  initial: [] as string[],
  apply: (all: string[], one: string) => ({ state: [...all, one], result: 0 }),
};
const machine = defineMachine(list);
const guarded = defineMachine({ ...list, may: () => true });
const slow = { timeout: 60_000 };
const untilDone = { timeoutMs: Infinity };

async function serve(
  data = temporaryFolder(),
): Promise<RunningServer & { readonly move: () => Promise<RunningServer> }> {
  const database = await LevelDatabase.open(data, { durability: 'relaxed' });
  const signaling = { host: '127.0.0.1', port: 0 };
  const server = await startServer(await DirectoryStore.open(database), {
    log: () => undefined,
    ...defaultSettings,
    data,
    url: undefined,
    files: undefined,
    signaling,
  });
  const stop = server.close.bind(server);
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => (closing ??= stop());
  onTestFinished(close);
  return Object.assign(server, { move: () => close().then(() => serve(data)) });
}

function warnings(): readonly (readonly unknown[])[] {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  return warn.mock.calls;
}

const addressOf = ({ invite }: { readonly invite: string }): string | null => decodeInvite(invite).signaling;
const join = (host: Host, invite: string, server?: string, used = machine) =>
  joinByInvite({ machine: used, invite, ...(server !== undefined && { server }) }, (action) => action(host));
const room = (host: Host, server: string, used = machine) =>
  enterRoom({ machine: used, name: 'choir', server }, (action) => action(host));

async function hosted(used = machine) {
  const server = await serve();
  const ann = await visitor();
  const group = await room(ann, server.address, used);
  await expect.poll(() => group.status().server?.isHosted, slow).toBe(true);
  await group.propose('first', untilDone);
  return { server, ann, group, invite: group.invite };
}

test.each([
  ['without', machine],
  ['with', guarded],
])('an old invite leads to the new address, %s access control', slow, async (_, used) => {
  const { server, ann, group, invite } = await hosted(used);
  group.close();
  const { address } = await server.move();
  for (const host of [ann, await visitor()]) {
    const moved = await join(host, invite, address, used);
    await moved.propose('moved', untilDone);
    expect(addressOf(moved)).toBe(signalingOf(address));
    moved.close();
    const bookmarked = await join(host, invite, undefined, used);
    await bookmarked.propose('remembered', untilDone);
    expect(addressOf(bookmarked)).toBe(signalingOf(address));
  }
});

test('an open group, a stored group and a room follow the server', slow, async () => {
  const { server, ann, group, invite } = await hosted();
  const ben = await visitor();
  const cy = await visitor();
  for (const host of [ben, cy]) (await join(host, invite)).close();
  const { address } = await server.move();
  expect(await join(ann, invite, address)).toBe(group);
  const stored = await Promise.all(
    (await ben.groups()).map((record) => ben.open(machine, record, { server: address })),
  );
  for (const moved of [group, ...stored, await room(cy, address)]) {
    await moved.propose('moved', untilDone);
    expect(addressOf(moved)).toBe(signalingOf(address));
  }
  expect((await room(await visitor(), address)).id).toBe(group.id);
});

test('a Node member remembers the new address on disk, and follows the server back', slow, async () => {
  const { server, invite } = await hosted();
  const options = { machine, invite, directory: temporaryFolder(), immediate: true };
  const elsewhere = server.address.replace('#', '/elsewhere#');
  const addresses = [];
  for (const more of [{ server: elsewhere }, {}, { server: server.address }, {}]) {
    const group = await joinGroup({ ...options, ...more });
    addresses.push(addressOf(group));
    group.close();
  }
  expect(addresses).toEqual([elsewhere, elsewhere, server.address, server.address].map(signalingOf));
});

test('a server with another key gets no group, and a warning says so', slow, async () => {
  const { server, ann, group, invite } = await hosted();
  const { readOnlyInvite } = group;
  group.close();
  const other = await serve();
  const warned = warnings();
  const forged = encodeInvite({ ...decodeInvite(readOnlyInvite), signaling: signalingOf(other.address) });
  const calls = [
    async () => join(await visitor(), invite, other.address),
    () => join(ann, invite, other.address),
    () => room(ann, other.address),
    () => join(ann, forged),
  ];
  for (const open of calls) {
    const opened = await open();
    await opened.propose('stays', untilDone);
    expect(addressOf(opened)).toBe(signalingOf(server.address));
    opened.close();
  }
  expect(other.members.groups).toEqual([]);
  expect(warned).toEqual(Array(3).fill([expect.stringContaining('is not used for this group')]));
});
