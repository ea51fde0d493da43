/** Members that are offline while an upgrade enables access control. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { Browsers } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const apply = (state: number, by: number) => ({ state: state + by, result: null });
const open = defineMachine({ name: 'counter', initial: 0, apply });
const controlled = defineMachine({ name: 'counter', initial: 0, apply, version: 2, may: 'editor', previous: open });
const fixed = { autopilot: false };

/** Creates a group whose second member leaves, and enables access control after the owner has reloaded. */
async function upgradedWithout(absent: 'browser' | 'server') {
  const browsers = new Browsers();
  const created = await browsers.opened((await browsers.browser(0)).create(open, signalingUrl, fixed));
  await browsers.outcome(created.propose(1));
  const host = await browsers.browser(1);
  const other =
    absent === 'server'
      ? await browsers.opened(host.join(statelessMachine, created.invite, fixed))
      : await browsers.opened(host.join(open, created.invite, fixed));
  await browsers.until(() => other.status().phase === 'running' && other.status().member.applied > 2, 'the join');
  host.close();
  await browsers.until(() => created.status().member.members.some(({ connected }) => !connected), 'the disconnect');
  created.close();
  const owner = await browsers.opened((await browsers.browser(0)).join(controlled, created.invite, fixed));
  await browsers.outcome(owner.upgrade());
  await browsers.until(() => owner.me !== null, 'access control to begin');
  return { browsers, owner };
}

test('a browser that has missed the upgrade reconnects if it opens a new invite', async () => {
  const { browsers, owner } = await upgradedWithout('browser');
  const link = await browsers.outcome(owner.invites.create({ role: 'editor' }));
  const back = await browsers.opened((await browsers.browser(1)).join(controlled, link, fixed));
  await browsers.outcome(back.propose(2));
  expect(back.state).toBe(3);
  expect(back.me?.role).toBe('editor');
});

test('a server that has missed the upgrade reconnects if it is given a new invite', async () => {
  const { browsers, owner } = await upgradedWithout('server');
  const link = await browsers.outcome(owner.invites.create({ role: 'editor' }));
  const server = await browsers.opened((await browsers.browser(1)).join(statelessMachine, link, fixed));
  await browsers.outcome(owner.propose(2));
  const { applied } = owner.status().member;
  await browsers.until(() => server.status().member.applied >= applied, 'the server to catch up');
  expect(server.status().stopped).toBeNull();
});

test.each([
  ['browser', 'editor'],
  ['server', 'server'],
] as const)('a %s that is offline during the upgrade gets the role %s', async (absent, role) => {
  const { browsers, owner } = await upgradedWithout(absent);
  expect(owner.users.list.find(({ id }) => id === browsers.user(1))?.role).toBe(role);
});
