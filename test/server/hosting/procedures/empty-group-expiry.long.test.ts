/** Which groups `forgetEmptyAfterMs` deletes, and which events trigger that. */
import { expect, test } from 'vitest';
import type { Group } from '../../../../src/group/group.ts';
import { fullAccess } from '../../../../src/identity/derived-keys.ts';
import { type GroupId, memberId } from '../../../../src/ids.ts';
import { defaultMemberOptions } from '../../../../src/member/member-options.ts';
import { mayBeCommand } from '../../../../src/server/hosting/groups/empty-group.ts';
import { readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import type { LevelDatabase } from '../../../../src/storage/key-value/leveldb.ts';
import { storeNewMember } from '../../../../src/storage/new-member.ts';
import { list, signedList } from '../../edge/machines.ts';
import {
  addEmptyGroup,
  groupId,
  hourMs,
  inviteOf,
  ManualClock,
  openCore,
  openDatabase,
  openIndex,
  polling,
  startDate,
  withHost,
} from '../fixture.ts';

const forgetEmptyAfterMs = 24 * hourMs;
const expired = startDate - forgetEmptyAfterMs;
const compacting = { snapshots: { entries: 1, bytes: 1 }, raft: { ...defaultMemberOptions.raft, trailingEntries: 0 } };

type Use = (group: Group<readonly string[], string, number>) => Promise<unknown>;
const read: Use = (group) => group.read();
const write: Use = (group) => group.propose('milk');
const invite: Use = (group) => group.invites.create({ label: 'For the cook' });

function store(database: LevelDatabase, machine = list, use = read, isCompacted = false): Promise<GroupId> {
  return withHost(database, async (host) => {
    const group = await host.create(machine, null, isCompacted ? { settings: compacting } : {});
    await use(group);
    const record = (await database.group(group.id)) ?? expect.unreachable();
    if (isCompacted) await expect.poll(async () => (await readStore(database, record))?.state.entries).toEqual([]);
    return group.id;
  });
}

test.each<[string, typeof list, Use, boolean, boolean]>([
  ['deletes a group without a command', list, read, false, false],
  ['deletes a compacted group without a command', list, read, true, false],
  ['deletes a group that has only users and invites', signedList, invite, false, false],
  ['retains a group with a command', list, write, false, true],
  ['retains a group whose command is only in its snapshot', list, write, true, true],
  ['retains a group with a signed command', signedList, write, false, true],
  ['retains a group whose signed command is only in its snapshot', signedList, write, true, true],
])('%s', async (_, machine, use, isCompacted, isRetained) => {
  const database = await openDatabase();
  const group = await store(database, machine, use, isCompacted);
  const index = await openIndex(database, expired);
  await (await openCore(database, { forgetEmptyAfterMs })).maintain();
  expect((await database.group(group)) !== null).toBe(isRetained);
  expect(await index.entry(group)).toEqual(isRetained ? expect.objectContaining({ isPermanent: true }) : null);
});

test.each<[string, voters: number, learners: number, mayLeadAlone: boolean, isRetained: boolean]>([
  ['deletes a group whose only voter is the server', 1, 2, false, false],
  ['deletes a pair that the server has led last', 2, 1, true, false],
  ['deletes a group that only one browser has', 2, 0, false, false],
  ['retains a pair in which one of several browsers may have committed alone', 2, 1, false, true],
  ['retains a group whose browsers are a majority', 3, 0, true, true],
])('%s', async (_, voters, learners, mayLeadAlone, isRetained) => {
  const database = await openDatabase();
  const record = (await database.group(await store(database))) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  const members = [record.member, ...['A', 'B'].map((letter) => memberId(database.host, letter.repeat(11)))];
  const configuration = {
    ...state.start.configuration,
    voters: members.slice(0, voters).sort(),
    learners: members.slice(voters, voters + learners),
  };
  await storeNewMember(database, record, {
    start: { index: 0, term: 0, configuration },
    hardState: { term: 1, vote: record.member, commit: 1, mayLeadAlone },
    entries: [{ index: 1, term: 1, kind: 'empty', data: new Uint8Array(0) }],
  });
  const index = await openIndex(database, expired);
  await (await openCore(database, { forgetEmptyAfterMs })).maintain();
  expect(await index.entry(record.group)).toEqual(isRetained ? expect.objectContaining({ isPermanent: true }) : null);
});

test('retains a group whose command is beyond the stored commit index, which may lag behind', async () => {
  const database = await openDatabase();
  const record = (await database.group(await store(database, list, write))) ?? expect.unreachable();
  const { state } = (await readStore(database, record)) ?? expect.unreachable();
  const command = state.entries.find(mayBeCommand) ?? expect.unreachable();
  await storeNewMember(database, record, { ...state, hardState: { ...state.hardState, commit: command.index - 1 } });
  await openIndex(database, expired);
  await (await openCore(database, { forgetEmptyAfterMs })).maintain();
  expect(await database.groupIds()).toEqual([record.group]);
});

test('retains a rolled-back store, which may have lost its commands', async () => {
  const database = await openDatabase();
  const group = await store(database);
  await database.updateGroup(group, { isCopy: true });
  await openIndex(database, expired);
  await (await openCore(database, { forgetEmptyAfterMs })).maintain();
  expect(await database.groupIds()).toEqual([group]);
});

test('sweeps once an hour, however often the server is opened', async () => {
  const database = await openDatabase();
  await store(database);
  await openIndex(database, expired + 1);
  const remaining: number[] = [];
  for (const elapsedMs of [0, hourMs - 1, hourMs]) {
    const clock = new ManualClock();
    clock.date += elapsedMs;
    const core = await openCore(database, { forgetEmptyAfterMs }, clock);
    await core.maintain();
    remaining.push(core.readiness().groups);
    await core.close();
  }
  expect(remaining).toEqual([1, 1, 0]);
});

test('continues a long sweep after an hour, or when a place is needed', async () => {
  const database = await openDatabase();
  for (let i = 0; i < 201; i++) await addEmptyGroup(database, String(i).padStart(22, 'a') as GroupId);
  await openIndex(database, expired);
  const clock = new ManualClock();
  const core = await openCore(database, { forgetEmptyAfterMs, maxGroups: 101 }, clock);
  await core.maintain();
  await core.maintain();
  expect(core.readiness().groups).toBe(101);
  expect(await core.keep({ group: groupId('n'), access: fullAccess(), signaling: null }, null)).toBeNull();
  expect(core.readiness().groups).toBe(2);
  clock.date += hourMs;
  clock.tick(5000);
  await expect.poll(() => core.readiness().groups, polling).toBe(1);
});

test('a full server frees a place for a new group, but not that of a group which has just returned', async () => {
  const database = await openDatabase();
  await store(database);
  const returning = await store(database);
  const { member } = (await database.group(returning)) ?? expect.unreachable();
  await openIndex(database, expired);
  const core = await openCore(database, { forgetEmptyAfterMs, maxGroups: 2 });
  expect(await core.keep(await inviteOf(database, returning), null)).toBeNull();
  expect(await core.keep({ group: groupId('n'), access: fullAccess(), signaling: null }, null)).toBeNull();
  expect(await database.group(returning)).toMatchObject({ member });
  expect(core.readiness().groups).toBe(2);
});
