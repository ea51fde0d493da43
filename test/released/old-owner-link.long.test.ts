/** When 1.0.0-rc.2 adds roles to a group, its old link admits owners. Today's owner is told, and can end it. */
import { expect, test } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { TrackedView } from '../sync/tracked-view.ts';
import { previous } from './archives.ts';
import { builds, openHost } from './virtual-hosts.ts';

const apply = (state: number, by: number) => ({ state: state + by, result: null });

function machinesOf({ defineMachine }: (typeof builds)['today']) {
  const open = defineMachine({ name: 'counter', initial: 0, apply });
  const withRoles = defineMachine({ name: 'counter', initial: 0, apply, version: 2, may: 'editor', previous: open });
  return { open, withRoles };
}

test('an owner ends the old link with one button, and gets one for editors', async () => {
  const tabs = new Tabs();
  for (const number of [0, 1, 2]) tabs.databases[number] = new MemoryDatabase(await makeIdentity());
  const old = machinesOf(builds[previous]);
  const creator = openHost(tabs, 0, builds[previous]);
  const created = await tabs.outcome(creator.create(old.open, signalingUrl));
  const oldLink = created.invite;
  await tabs.outcome(created.propose(1));
  creator.close();
  const upgrader = openHost(tabs, 0, builds[previous]);
  const upgraded = await tabs.outcome(upgrader.join(old.withRoles, oldLink));
  await tabs.outcome(upgraded.upgrade());
  await tabs.until(() => upgraded.me !== null, 'access control to begin');
  upgrader.close();

  const join = (number: number, link: string) =>
    tabs.outcome(openHost(tabs, number, builds.today).join(machinesOf(builds.today).withRoles, link));
  const owner = await join(0, oldLink);
  const view = new TrackedView(tabs, owner, { people: true });
  await view.shows('Anyone who opens the old link to this list becomes an owner');
  await expect(tabs.outcome(owner.invites.create())).rejects.toMatchObject({ code: 'NOT_ALLOWED' });

  expect(await view.press('End the old link')).toBeUndefined();
  await view.shows('Share this new link');
  expect(view.text).not.toContain('becomes an owner');

  const editor = await join(1, owner.invite);
  const late = await join(2, oldLink);
  await tabs.until(() => editor.me !== null && late.status().stopped !== null, 'both answers');
  expect([editor.me?.role, late.status().stopped?.code]).toEqual(['editor', 'INVITE_ENDED']);
});
