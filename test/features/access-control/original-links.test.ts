/** A browser with the original full link that a recovery has dropped before access control was enabled. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Browsers } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

const apply = (state: number, by: number) => ({ state: state + by, result: null });
const open = defineMachine({ name: 'counter', initial: 0, apply });
const controlled = defineMachine({ name: 'counter', initial: 0, apply, version: 2, may: 'editor', previous: open });
const fixed = { autopilot: false };

/** Enables access control without browser 1, revokes the links of the roles `revoked`, and reopens that browser. */
async function returnBy(link: 'invite' | 'readOnlyInvite', revoked: readonly string[]) {
  const browsers = new Browsers();
  const created = await browsers.opened((await browsers.browser(0)).create(open, signalingUrl, fixed));
  const links = { invite: created.invite, readOnlyInvite: created.readOnlyInvite };
  await browsers.outcome(created.propose(1));
  const absent = await browsers.opened((await browsers.browser(1)).join(open, links.invite, fixed));
  await browsers.until(() => absent.status().phase === 'running' && absent.state === 1, 'the join');
  await browsers.outcome(created.members.promote(absent.memberId));
  created.close();
  absent.close();
  const alone = await browsers.outcome((await browsers.browser(0)).join(open, links.invite, fixed));
  await browsers.until(() => !alone.status().quorum.reached, 'the loss of the quorum');
  const reopen = async (number: number, invite: string) =>
    browsers.outcome((await browsers.browser(number)).join(controlled, invite, fixed));
  await browsers.outcome(alone.recover({ acceptDataLoss: true }));
  const owner = await reopen(0, links.invite);
  await browsers.outcome(owner.upgrade());
  await browsers.until(() => owner.me !== null, 'access control to begin');
  for (const { id, role } of owner.invites.list) {
    if (revoked.includes(role)) await browsers.outcome(owner.invites.revoke(id));
  }
  const back = await reopen(1, links[link]);
  await browsers.until(() => back.status().stopped !== null, 'the old member to stop');
  const role = owner.users.list.find(({ id }) => id === browsers.user(1))?.role ?? null;
  return { code: back.status().stopped?.code, role };
}

test('the read-only link admits a browser as a reader if its stored full link was revoked', async () => {
  expect(await returnBy('readOnlyInvite', ['editor'])).toEqual({ code: 'RECOVERED', role: 'reader' });
});

test('the read-only link does not downgrade a browser whose stored full link is valid', async () => {
  expect(await returnBy('readOnlyInvite', [])).toEqual({ code: 'RECOVERED', role: 'editor' });
});

test('a revoked full link does not admit a browser as a reader', async () => {
  expect(await returnBy('invite', ['editor'])).toEqual({ code: 'REMOVED', role: null });
});

test('a browser is not admitted if both original links were revoked', async () => {
  expect(await returnBy('readOnlyInvite', ['editor', 'reader'])).toEqual({ code: 'REMOVED', role: null });
});
