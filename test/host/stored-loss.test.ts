/** Whether a store may be deleted at a sign-out, in virtual time. */
import { expect, test, vi } from 'vitest';
import { StoredCopy } from '../../src/host/stored-copy.ts';
import { storedLoss } from '../../src/host/stored-loss.ts';
import { corruptGroupError, RecordDatabase } from '../../src/storage/record-storage.ts';
import { otherGroup } from '../storage/fixtures.ts';
import { hostId, list, type List, Tabs } from './tabs.ts';

async function lossOf(tabs: Tabs, number: number): Promise<string | undefined> {
  const database = tabs.databases[number] ?? expect.unreachable();
  const [record = expect.unreachable()] = await database.groups();
  const loss = await tabs.outcome(storedLoss(database, record));
  return loss?.vote === undefined ? loss?.code : 'the vote';
}

async function pair(durability: Tabs['durability'] = 'strict') {
  const tabs = Object.assign(new Tabs(), { durability });
  const [leader, follower] = (await tabs.gather(2, { autopilot: false, outbox: true })).groups as [List, List];
  await tabs.outcome(leader.propose('shared'));
  await tabs.pass(500);
  return { tabs, leader, follower };
}

test('a leader has the only copy of what it has committed alone', async () => {
  const { tabs, leader, follower } = await pair();
  await tabs.outcome(follower.propose('last').then(() => follower.close()));
  await tabs.pass(500);
  expect([await lossOf(tabs, 0), await lossOf(tabs, 1)]).toEqual(['the vote', undefined]);
  await tabs.outcome(leader.propose('alone'));
  await tabs.pass(500);
  expect(await lossOf(tabs, 0)).toBe('ONLY_COPY');
});

test('the only voter that has closed beside a current member loses no data', async () => {
  const { tabs, leader } = await pair();
  leader.close();
  await tabs.pass(500);
  expect(await lossOf(tabs, 0)).toBe('the vote');
});

test('a member in memory is no copy', async () => {
  const { tabs, follower } = await pair('memory');
  follower.close();
  await tabs.pass(500);
  expect([await lossOf(tabs, 0), await lossOf(tabs, 1)]).toEqual(['ONLY_COPY', 'ONLY_COPY']);
});

test('a member that has not joined can lose only its outbox', async () => {
  const tabs = new Tabs();
  const { group } = await tabs.waitToJoin(list, { outbox: true });
  expect(await lossOf(tabs, 1)).toBeUndefined();
  void group.propose('unsent');
  await tabs.pass(500);
  expect(await lossOf(tabs, 1)).toBe('UNSENT_COMMANDS');
});

test('a command that was sent but has not committed is unsent', async () => {
  const { tabs, follower } = await pair();
  await tabs.outcome(follower.propose('committed'));
  await tabs.pass(500);
  tabs.delayMs = 5000;
  void follower.propose('in flight');
  await tabs.pass(100);
  expect(await lossOf(tabs, 1)).toBe('UNSENT_COMMANDS');
});

test('a command that was queued offline is unsent, although the last sent one has committed', async () => {
  const { tabs, follower } = await pair();
  await tabs.outcome(follower.propose('committed'));
  await tabs.pass(500);
  tabs.network.disconnect(hostId(0), hostId(1));
  await tabs.until(() => follower.status().member.leader === null, 'the loss of the leader');
  void follower.propose('queued');
  await tabs.pass(500);
  expect(await lossOf(tabs, 1)).toBe('UNSENT_COMMANDS');
});

test('a group with a corrupt record may be of any server, and is deleted only with `discard`', async () => {
  const { tabs, follower } = await pair();
  follower.close();
  await tabs.pass(500);
  const database = tabs.databases[1] ?? expect.unreachable();
  const error = corruptGroupError(follower.id);
  if (!(database instanceof RecordDatabase)) throw new Error('the database has no records');
  const listed = vi.spyOn(database, 'listed').mockResolvedValue(new Map([[follower.id, error]]));
  vi.spyOn(database, 'group').mockRejectedValue(error);
  expect(await StoredCopy.find(database, { group: otherGroup, rooms: [], serverKey: null })).toEqual([]);
  const [copy = expect.unreachable()] = await StoredCopy.find(database, { group: null, rooms: [], serverKey: 'any' });
  listed.mockRestore();
  expect(await tabs.outcome(copy.delete(false))).toMatchObject({ code: 'ONLY_COPY' });
  await tabs.outcome(copy.delete(true));
  expect(await database.groups()).toEqual([]);
});

test('a retained log belongs to the server of its origin, and is deleted only with `discard`', async () => {
  const { tabs, follower } = await pair();
  follower.close();
  await tabs.pass(500);
  const database = tabs.databases[1] ?? expect.unreachable();
  await database.updateGroup(follower.id, { origin: { group: otherGroup, serverKey: 'ours' } });
  const find = (serverKey: string) => StoredCopy.find(database, { group: null, rooms: [], serverKey });
  expect(await find('another')).toEqual([]);
  const [copy = expect.unreachable()] = await find('ours');
  expect(await tabs.outcome(copy.delete(false))).toMatchObject({ code: 'ONLY_COPY' });
  expect(await database.groups()).toHaveLength(1);
  await tabs.outcome(copy.delete(true));
  expect(await database.groups()).toEqual([]);
});
