/** P58: a backend's group gains roles. The backend is its creator. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { openCluster, type VirtualServerOptions } from '../../../toolkit/testing/index.ts';

const rules = { name: 'counter', initial: 0, apply: (count: number, by: number) => ({ state: count + by, result: 0 }) };
const open = defineMachine(rules);
const withRoles = defineMachine({ ...rules, version: 2, may: 'editor', previous: open });

const authorize: VirtualServerOptions['authorize'] = (request) => ({
  user: request.headers.get('authorization')?.slice('Bearer '.length) ?? '',
  role: 'editor',
});

test.each(['the backend', "an account's page"] as const)('%s adds roles, and no page becomes an owner', async (who) => {
  const cluster = await openCluster({ machine: open, users: ['ann', 'bob'], server: { name: 'board', authorize } });
  const [ann = expect.fail(), bob = expect.fail()] = cluster.members;
  await ann.propose(1);
  for (const member of [ann, bob]) await member.reload({ machine: withRoles });
  if (who === "an account's page") await cluster.wait(bob.group.upgrade());
  const owners = await cluster.server.run(async (flotilla) => {
    const group = await flotilla.open({ name: 'board', machine: withRoles });
    if (who === 'the backend') await group.upgrade();
    await group.propose(2);
    return group.users.list.filter(({ role }) => role === 'owner').map(({ id }) => id === group.me?.id);
  });
  expect(owners).toEqual([true]);
  await bob.propose(3);
  await ann.propose(4);
  expect([ann.group.state, ann.group.me?.role, bob.group.me?.role]).toEqual([10, 'editor', 'editor']);
  await cluster.close();
});
