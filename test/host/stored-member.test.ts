/** What `loadMember` records when it opens a store, and what a secondary tab reads from that store. */
import { expect, test, vi } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import type { Entry, NodeId } from '../../src/core/types.ts';
import { watermarkRules } from '../../src/features/recovery/clone-detection.ts';
import { deleteStored } from '../../src/host/delete-stored.ts';
import type { OpeningGroup } from '../../src/host/feature.ts';
import type { Platform } from '../../src/host/platform.ts';
import { loadMember, newSecondaryReplica, storeEmptyMember } from '../../src/host/stored-member.ts';
import type { GroupId } from '../../src/ids.ts';
import { anyVersion } from '../../src/machine/log/log-command.ts';
import type { GroupRecord } from '../../src/storage/database.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { type Batch, type Durability, loadFrom, resultOf } from '../../src/storage/storage.ts';
import { hostId, keys } from './tabs.ts';

const record = { group: 'group', store: 'store', member: 'a' } as GroupRecord;
const entry = (index: number, term = 1): Entry => ({ index, term, kind: 'empty', data: new Uint8Array(0) });

async function newStore(voters: readonly NodeId[] = [record.member]) {
  const database = new MemoryDatabase({ host: hostId(0), keys });
  const clock = { wallTime: () => 1000 };
  const shared = { database, durability: 'strict' as Durability };
  const platform = { database, clock, shared, fillRandom: () => undefined } as unknown as Platform;
  const stored = async () => (await database.group(record.group)) ?? record;
  const write = async (batch: Partial<Batch>): Promise<void> => {
    const storage = database.storage('store' as GroupId);
    await loadFrom(storage);
    await resultOf((done) => storage.write({ hardState: null, truncateFrom: null, entries: [], ...batch }, done));
    storage.close();
  };
  const load = async ({ version = 1, holdsLock = true } = {}) => {
    const group = { platform, machine: { version }, options: {} } as OpeningGroup;
    const replica = await loadMember(group, await stored(), () => holdsLock);
    replica.storage.close();
    return replica;
  };
  await database.addGroup(record);
  await write(emptyState(voters));
  return { platform, clock, shared, stored, write, load };
}

const threeEntries = { hardState: { term: 2, vote: null, commit: 1 }, entries: [entry(1), entry(2), entry(3)] };

test('I1 I2 persists an incarnation that starts at the end of the log, beyond the stored commit index', async () => {
  const { write, load, stored } = await newStore();
  await write(threeEntries);
  const { openings } = await load();
  expect(openings).toMatchObject([{ commit: 3 }]);
  expect((await stored()).openings).toEqual(openings);
});

test('I2 a store is not taken for a clone after a leader has truncated its log', async () => {
  const { write, load } = await newStore();
  await write(threeEntries);
  const [knownToPeers = expect.fail()] = (await load()).openings;
  await write({ truncateFrom: 2, entries: [entry(2, 2)] });
  const { openings } = await load();
  expect(watermarkRules.isPast(openings, 2, knownToPeers)).toBe(true);
  expect(watermarkRules.isPast(openings, 2, { ...knownToPeers, commit: 4 })).toBe(false);
});

test('I1 the incarnation id increases although the wall clock was set back', async () => {
  const { clock, load } = await newStore();
  await load();
  clock.wallTime = () => 0;
  const [first = expect.fail(), second = expect.fail()] = (await load()).openings;
  expect(second.mark).toBeGreaterThan(first.mark);
});

test('I1 keeps the incarnations that another tab has added since the record was read', async () => {
  const { platform, load } = await newStore();
  const [first] = (await load()).openings;
  const { openings } = await loadMember({ platform, machine: { version: 1 }, options: {} } as OpeningGroup, record);
  expect(openings).toEqual([first, expect.anything()]);
});

test('I1 a tab that has lost the lock does not overwrite the incarnation of the primary tab', async () => {
  const { load, stored } = await newStore();
  const { openings } = await load();
  await load({ holdsLock: false });
  expect((await stored()).openings).toEqual(openings);
});

test('I1 a new member runs under the incarnation that was stored with it, unless another tab was first', async () => {
  const { platform, stored } = await newStore();
  const opening = { platform, machine: { version: 1 }, options: {} } as OpeningGroup;
  const added = { group: record.group, member: record.member } as GroupRecord;
  const unused = await storeEmptyMember(platform, opening.machine, added, []);
  const update = vi.spyOn(platform.database, 'updateGroup');
  expect((await loadMember({ unused, ...opening }, added)).openings).toEqual([unused]);
  expect(await stored()).toMatchObject({ openings: [unused], isIncomplete: true });
  expect(update).not.toHaveBeenCalled();

  const overtaken = await storeEmptyMember(platform, opening.machine, added, []);
  await loadMember(opening, added);
  await loadMember({ unused: overtaken, ...opening }, added);
  expect((await stored()).openings).toHaveLength(3);
});

test('D9 a deleted member cannot be loaded', async () => {
  const { platform, load } = await newStore();
  await deleteStored(platform, 'forget', record.group);
  await expect(load()).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
});

test('a joining page stays incomplete if it reloads during its download', async () => {
  const { write, load } = await newStore([]);
  expect((await load()).record.isIncomplete).toBe(true);
  await write(threeEntries);
  expect((await load()).record.isIncomplete).toBe(true);
});

test('a creator, a log-only member and a member with committed entries start no download', async () => {
  const creator = await newStore();
  const server = await newStore([]);
  const joined = await newStore([]);
  await joined.write(threeEntries);
  const replicas = [await creator.load(), await server.load({ version: anyVersion }), await joined.load()];
  expect(replicas.map((replica) => replica.record.isIncomplete)).toEqual([false, false, false]);
});

test.each([
  ['relaxed', 'strict', 'relaxed'],
  ['strict', 'relaxed', 'strict'],
  ['strict', 'unknown', 'unknown'],
  ['strict', 'memory', 'memory'],
] as const)(
  'D12 with durability %s, a secondary tab whose own is %s reports %s',
  async (primary, secondary, reported) => {
    const { platform, shared, load } = await newStore();
    shared.durability = primary;
    await load();
    shared.durability = secondary;
    expect((await newSecondaryReplica(platform, record)).storage.durability).toBe(reported);
  },
);
