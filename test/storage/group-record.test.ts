/** Every `Database` implementation persists every field of a `GroupRecord`. */
import { hostOf, type PersonId } from '../../src/ids.ts';
import 'fake-indexeddb/auto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { fullAccess } from '../../src/identity/derived-keys.ts';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import type { GroupKeys, GroupSecret, InviteKey } from '../../src/identity/stored-keys.ts';
import { sessionId } from '../../src/machine/log/log-command.ts';
import type { Database, GroupRecord, Sighting } from '../../src/storage/database.ts';
import { IndexedDbDatabase } from '../../src/storage/indexeddb/indexeddb.ts';
import { LevelDatabase } from '../../src/storage/key-value/leveldb.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { group, otherGroup, record } from './fixtures.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-record-'));
afterAll(() => {
  rmSync(root, { recursive: true });
});

// `Required` makes a new field a type error here until the test covers it.
const sighting: Required<Sighting> = {
  name: 'a',
  at: 1,
  isSameBrowser: true,
  isServer: true,
  ledTerm: 77,
  electedIn: 78,
  kept: 2,
  point: { mark: 3, commit: 4 },
};
const key = 'K'.repeat(22) as InviteKey;
const keys: Required<GroupKeys> = {
  lost: { recoveredAt: 5, operations: [Uint8Array.of(6)] },
  cameBy: key,
  made: [{ id: 'invite' as GroupKeys['made'][number]['id'], key }],
  secrets: ['S'.repeat(43) as GroupSecret],
  isOut: true,
  isUnlisted: true,
  isLeaving: true,
  isSpare: true,
};
// Only a database with kept rows needs `keepsFailures` and `reportsResults`: see test/sync/failure-keeper.long.test.ts.
// Only one that tabs share needs `overtakenThrough`: see test/features/tabs/tab-order.long.test.ts.
const full: Required<Omit<GroupRecord, 'keepsFailures' | 'reportsResults' | 'overtakenThrough'>> = {
  ...record(group),
  spareStores: [otherGroup],
  erasure: {
    seen: { recoveries: 2, indexes: [30, 11], users: ['erased:hash'] },
    cutoff: { recoveries: 1, index: 20 },
    spared: [otherGroup],
  },
  hasErasedWork: true,
  divergentState: '33:34',
  lastDivergence: { key: '35:36', at: 1_800_000_000_001 },
  lastReplayDifference: { key: '37:38:39', at: 1_800_000_000_002 },
  dismissedReplacements: ['35:36@1800000000001'],
  unreceivedLinks: [hostOf(record(group).member)],
  sides: [
    {
      host: hostOf(record(group).member),
      generation: [{ id: otherGroup, index: 40, term: 41 }],
      isRejected: true,
      seenFrom: group,
      version: 46,
      members: [record(group).member],
      isDismissed: false,
    },
  ],
  yielding: {
    member: record(group).member,
    step: 'switched',
    to: [{ id: otherGroup, index: 42, term: 43 }],
    hosts: [hostOf(record(group).member)],
    from: [{ id: group, index: 44, term: 45 }],
    wasStale: false,
    keepsRestrictions: true,
    invite: 'B'.repeat(22) as InviteKey,
    refusedInvites: ['C'.repeat(22) as InviteKey],
  },
  account: 'auth0|zoë' as PersonId,
  staleLog: { member: record(group).member, recoveries: 1 },
  yielded: { member: record(group).member, generation: [{ id: otherGroup, index: 24, term: 25 }] },
  rivals: [
    {
      host: hostOf(record(group).member),
      isFixed: true,
      rejected: group,
      isOutsider: true,
      generation: [{ id: group, index: 26, term: 27 }],
    },
  ],
  lost: { indexes: [28, 30], isComplete: true },
  replaced: {
    account: 'auth0|zoë' as PersonId,
    digest: { index: 30, time: 31, form: 1, substitute: 0, digest: 32 },
    isLateDigest: true,
    cause: 'contradicted',
  },
  decided: ['own', 'others'],
  isIncomplete: true,
  replayedThrough: 35,
  isCreator: true,
  origin: { group: otherGroup, serverKey: 'K'.repeat(43) },
  timeOffset: -90_000_000_000,
  idleTime: { index: 23, lastTime: 1_800_000_000_000, elapsedMs: 45_000 },
  memberSince: { ['H'.repeat(22)]: 1_800_000_000_000 },
  reportedRecoveries: 1,
  signOuts: [{ member: record(group).member, incarnation: 2 ** 48, sequence: 2, phase: 'completed' }],
  formerAddresses: [0, 2 ** 32 - 1],
  room: otherGroup,
  rooms: [{ id: otherGroup, access: fullAccess(new Uint8Array(32)), changes: 1 }],
  generation: [{ id: otherGroup, index: 7, term: 8, proof: new Uint8Array(96).fill(9) }],
  keys,
  times: {
    lastCommand: { time: 10, wallTime: 11 },
    lastOwnerCommand: { time: 12, wallTime: 13 },
    inviteDeadlines: [['invite', 14]],
  },
  store: otherGroup,
  openings: [{ mark: 15, commit: 16 }],
  isCopy: true,
  isRelaxed: true,
  retainedLogs: [{ group: otherGroup, applied: 19, commit: 20, sessions: [[sessionId('session', 21), 22]] }],
  seen: {
    older: { name: null, at: 17, isSameBrowser: false },
    complete: sighting,
    inMemory: { name: null, at: 18, isSameBrowser: false, kept: -1 },
  },
  name: 'Groceries 🛒',
  usedAt: 1_800_000_000_000,
};

const memory = new MemoryDatabase(await makeIdentity());

describe.each<[string, () => Promise<Database>]>([
  ['the memory database', () => Promise.resolve(memory)],
  ['the IndexedDB database', () => IndexedDbDatabase.open('records')],
  ['the LevelDB database', () => LevelDatabase.open(root, { durability: 'relaxed' })],
])('%s', (_, open) => {
  /** Stores a record and a change, and returns the record that is read after reopening the database. */
  async function roundTrip(added: GroupRecord, change: Partial<GroupRecord>): Promise<GroupRecord | null> {
    const database = await open();
    await database.addGroup(added);
    await database.updateGroup(group, change);
    await database.close();
    const again = await open();
    const read = await again.group(group);
    await again.removeGroup(group);
    await again.close();
    // Cloning turns LevelDB's `Buffer`s into plain byte arrays.
    return structuredClone(read);
  }

  test('persists a record with every field, also across an update', async () => {
    expect(await roundTrip(full, { machine: 'other' })).toEqual({ ...full, machine: 'other' });
  });

  test('lists and persists a time of use whose write was not awaited', async () => {
    const database = await open();
    await database.addGroup({ ...record(group), usedAt: 1 });
    const writes = [database.updateGroup(group, { usedAt: 2 })];
    expect(await database.groups()).toMatchObject([{ usedAt: 2 }]);
    writes.push(database.updateGroup(group, { usedAt: 3 }));
    await Promise.all([...writes, database.close()]);
    const again = await open();
    expect(await again.groups()).toMatchObject([{ usedAt: 3 }]);
    await again.removeGroup(group);
    await again.close();
  });

  test.each(Object.entries(full).filter(([field]) => field !== 'group'))(
    'persists an update that changes only the field %s',
    async (field, value) => {
      expect(await roundTrip(record(group), { [field]: value })).toEqual({ ...record(group), [field]: value });
    },
  );
});
