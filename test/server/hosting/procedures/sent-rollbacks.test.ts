/** What a server refuses to roll back. `worker-rollback.long.test.ts` has the crashes and the pages. */
import { expect, test } from 'vitest';
import { emptyState } from '../../../../src/core/initial-state.ts';
import { fullAccess } from '../../../../src/identity/derived-keys.ts';
import { type GroupId, memberId } from '../../../../src/ids.ts';
import { markOfLog } from '../../../../src/server/hosting/backup/site-transfer.ts';
import type { ServerDeps } from '../../../../src/server/hosting/groups/server-deps.ts';
import { readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { storeNewMember } from '../../../../src/storage/new-member.ts';
import { addGroup, groupId, hourMs, ManualClock, openCore, openDatabase } from '../fixture.ts';

async function blobOf(file: AsyncIterable<Uint8Array>): Promise<Blob> {
  const chunks = [];
  for await (const chunk of file) chunks.push(new Uint8Array(chunk));
  return new Blob(chunks);
}

async function prepared() {
  const database = await openDatabase();
  const group = await addGroup(database);
  const record = (await database.group(group)) ?? expect.unreachable();
  const log = (await readStore(database, record)) ?? expect.unreachable();
  const store = await blobOf(database.export(group));
  const clock = new ManualClock();
  const core = await openCore(database, {}, clock);
  return { core, clock, group, request: { id: groupId('r'), saved: markOfLog(record, log), store } };
}

test('changes the time of the last use, so that the next backup saves an idle group', async () => {
  const { core, clock, group, request } = await prepared();
  clock.date += hourMs;
  expect(await core.rollbacks.rollBack(group, request)).toMatchObject({ outcome: 'rolled-back' });
  expect(await core.deps.index.entry(group)).toMatchObject({ usedAt: clock.date });
});

test.each<[string, string, (deps: ServerDeps, group: GroupId) => Promise<unknown>]>([
  ['is too large', 'maxGroupBytes', ({ index }, group) => index.update(group, { handedOverBytes: 2e9 })],
  ['is only imported', 'outdated', ({ index }, group) => index.update(group, { restore: 'imported' })],
  ['has a rolled-back store', 'outdated', ({ database }, group) => database.updateGroup(group, { isCopy: true })],
  [
    'has other voters',
    'outdated',
    ({ database }, group) => database.updateGroup(group, { member: memberId(database.host, 'I'.repeat(11)) }),
  ],
  [
    'has another secret',
    'another group',
    async ({ database }, group) => {
      const record = (await database.group(group)) ?? expect.unreachable();
      await database.removeGroup(group);
      await database.addGroup({ ...record, access: fullAccess() });
    },
  ],
  ['is gone', 'has no group', ({ host }, group) => host.forget(group)],
])('refuses a group that %s, and does not pause it', async (_, reason, change) => {
  const { core, group, request } = await prepared();
  await change(core.deps, group);
  const before = await core.deps.database.group(group);
  await expect(core.rollbacks.rollBack(group, request)).rejects.toThrow(reason);
  expect(await core.deps.database.group(group)).toEqual(before);
  await expect.poll(() => core.deps.groups.isAnyLocked).toBe(false);
});

test('refuses the file of a member that has not received the group yet, and keeps the log', async () => {
  const { core, group, request } = await prepared();
  const { database } = core.deps;
  const record = (await database.group(group)) ?? expect.unreachable();
  const newcomer = await openDatabase();
  await storeNewMember(newcomer, { ...record, member: memberId(newcomer.host, 'I'.repeat(11)) }, emptyState([]));
  const store = await blobOf(newcomer.export(group));
  await expect(core.rollbacks.rollBack(group, { ...request, store })).rejects.toThrow('has no data');
  expect(await database.group(group)).toEqual(record);
  expect(markOfLog(record, (await readStore(database, record)) ?? expect.unreachable())).toBe(request.saved);
});

test('a closing server does not wait for the end of a pause', async () => {
  const { core, group, request } = await prepared();
  expect(await core.rollbacks.rollBack(group, { ...request, saved: 'another log' })).toEqual({ outcome: 'changed' });
  expect(core.deps.groups.isAnyLocked).toBe(true);
  await core.close();
  expect(core.deps.groups.isAnyLocked).toBe(false);
});

test('a request that arrives twice at once is reported as done both times, so that no third one follows', async () => {
  const { core, group, request } = await prepared();
  const results = await Promise.all([request, request].map((each) => core.rollbacks.rollBack(group, each)));
  expect(results).toMatchObject([{ outcome: 'rolled-back' }, { outcome: 'rolled-back' }]);
  expect((await core.deps.database.group(group))?.generation).toHaveLength(1);
});
