/** What enabling accounts does to the invites of a backend's group. */
import { expect, test } from 'vitest';
import { list } from '../../host/tabs.ts';
import { guardedAt2 } from '../backend/backend-machines.ts';
import { mount } from '../mounted.ts';
import { withAccounts } from './account-fixture.ts';

test('revokes both links from before access control, because every account can derive them', async () => {
  const before = await mount(withAccounts);
  await (await before.flotilla.open({ name: 'board', machine: list })).propose('a');
  const { flotilla } = await before.restart();
  const group = await flotilla.open({ name: 'board', machine: guardedAt2 });
  await group.upgrade();
  await group.propose('b');
  const validRoles = (): string[] =>
    group.invites.list.filter(({ by, endedBy }) => by === null && endedBy === null).map(({ role }) => role);
  expect(validRoles()).toEqual(['editor', 'reader']);
  await group.users.setRole('ann', 'editor');
  expect(validRoles()).toEqual([]);
});
