/** 1.0.0-rc.2 has added roles to a group, so its old link admits owners. Today's owner is told, and can end it. */
import { expect, test } from 'vitest';
import { makeIdentity } from '../../src/identity/host-keys.ts';
import { defineMachine } from '../../src/index.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { Tabs } from '../host/tabs.ts';
import { TrackedView } from '../sync/tracked-view.ts';
import { filesOf } from './archives.ts';
import { openKeyValues } from './key-value-stores.ts';
import { builds, openHost } from './virtual-hosts.ts';

const apply = (state: number, by: number) => ({ state: state + by, result: null });

const open = defineMachine({ name: 'counter', initial: 0, apply });
const withRoles = defineMachine({ name: 'counter', initial: 0, apply, version: 2, may: 'editor', previous: open });

test('an owner ends the old link with one button, and gets one for editors', async () => {
  const tabs = new Tabs();
  tabs.databases[0] = await openKeyValues('fbf8df9a', 'owner-link.br', '0');
  for (const number of [1, 2]) tabs.databases[number] = new MemoryDatabase(await makeIdentity());
  const oldLink = new TextDecoder().decode(filesOf('fbf8df9a', 'owner-link.br').invite);

  const join = (number: number, link: string) =>
    tabs.outcome(openHost(tabs, number, builds.today).join(withRoles, link));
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
