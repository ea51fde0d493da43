import { expect, test } from 'vitest';
import { settledState } from '../../../../src/server/namespaces/hibernation/settled-groups.ts';
import { NodeServer } from '../../../../src/server/node/node-server.ts';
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
