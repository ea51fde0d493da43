import { expect, test } from 'vitest';
import { memberId } from '../../../../src/ids.ts';
import { stuckMs } from '../../../../src/server/hosting/groups/hosted-group.ts';
import { readStore } from '../../../../src/server/hosting/recovery/store-replay.ts';
import { settledState } from '../../../../src/server/namespaces/hibernation/settled-groups.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
import { storeNewMember } from '../../../../src/storage/new-member.ts';
import { addGroup, ManualClock, openCore, openDatabase, openIndex } from '../../hosting/fixture.ts';
import { createInPage, mount, polling } from '../../mounted.ts';

test('Z2 Z3 a namespace is settled only while the server leads, and each command changes its state', async () => {
  const { flotilla } = await mount();
  const group = await createInPage(flotilla.address('board'));
  const core = flotilla instanceof NodeServer ? flotilla.namespaces.find('board')?.core : undefined;
  const state = (): string | null => (core === undefined ? expect.unreachable() : settledState(core));
  await expect.poll(state, polling).not.toBeNull();
  const before = state();

  await group.propose('one');
  await expect.poll(() => ![null, before].includes(state()), polling).toBe(true);

  await group.members.transferLeadership(group.memberId);
  await group.barrier();
  const server = core?.groups[0];
  const isFollowing = (): boolean => server?.status().member.commit === group.status().member.lastIndex;
  await expect.poll(isFollowing, polling).toBe(true);
  expect([server?.status().member.role, state()]).toEqual(['follower', null]);
});

test.each([
  ['imported', 'no-majority', false],
  ['awaited', 'needs-restore', true],
] as const)(
  'Z2 a group without a quorum is settled only if the server cannot recover it (backup %s)',
  async (restore, cause, isSettled) => {
    const database = await openDatabase();
    const id = await addGroup(database);
    const record = (await database.group(id)) ?? expect.unreachable();
    const { state } = (await readStore(database, record)) ?? expect.unreachable();
    await storeNewMember(database, { ...record, member: memberId(database.host, 'N'.repeat(11)) }, state);
    await (await openIndex(database)).update(id, { restore });
    const clock = new ManualClock();
    const core = await openCore(database, {}, clock);
    const { groups } = core.deps;
    await groups.load(id);
    clock.elapsedMs = stuckMs;
    const problem = (): string | undefined => {
      clock.tick();
      return groups.problemOf(id)?.cause;
    };
    await expect.poll(problem, polling).toBe(cause);
    expect(settledState(core) !== null).toBe(isSettled);
  },
);
