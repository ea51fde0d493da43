/** What a page says about a personal link while it knows less than the group, or while the link is being made. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { remindersKey } from '../../src/browser/kept-text.ts';
import { pause } from '../../src/clock.ts';
import { RaftError } from '../../src/errors.ts';
import { tableOf } from '../../src/features/access-control/member/access-policy.ts';
import { personalLinks } from '../../src/group/personal-links.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { linkPanelOf } from '../../src/sync/tracker.ts';
import { SplitWorld, type User } from '../features/recovery/split-world.ts';
import { collectWarnings } from '../warnings.ts';
import { firstRules, idOf } from './changed-user.ts';
import { KeptDatabase } from './kept-database.ts';
import { LinkClub, type Tab, wordsOf } from './link-club.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

const ready = 'Your personal link is ready';
const unlistedLink = `L${'A'.repeat(21)}`;

beforeEach(() => void collectWarnings());

const devicesOfLinks = ({ group }: Tab) => personalLinks(group).list.map(({ device }) => device);
const blocksReload = ({ browser }: Tab): boolean =>
  [...(browser.pages.at(-1)?.memory.reloadGuards ?? [])].some((holds) => holds());

function remember({ browser, group, user }: Tab, answers: object): void {
  browser.stored.set(remindersKey(group.id), JSON.stringify({ user, ...answers }));
}

describe('a link is not called ready', () => {
  test('in any tab, because an absent member holds an earlier link', async () => {
    const club = await LinkClub.open({ members: 4, tabs: 2 });
    const [first, second, ben] = [club.tab(0), club.tab(1), club.tab(2)];
    await club.cluster.wait(personalLinks(ben.group).create());
    await club.settle();
    for (const place of [3, 2]) await club.tab(place).member.close();
    await club.settle();
    await first.saveLink();
    for (const tab of [first, second]) {
      expect(personalLinks(tab.group).list.map(({ isReplicated }) => isReplicated)).toEqual([true, false]);
      expect(tab.panel).toContain('cannot get you back in yet');
    }
  });

  test('until the page has caught up after losing its quorum', async () => {
    const club = await LinkClub.open();
    const ben = club.tab(1);
    await ben.saveLink();
    const fault = await ben.member.offline();
    await club.settle();
    const barrier = vi.spyOn(ben.group, 'barrier').mockRejectedValue(new RaftError('TIMEOUT', 'no answer'));
    await fault.undo();
    await club.settle();
    expect([ben.group.status().quorum.reached, ben.isReplicated]).toEqual([true, true]);
    expect(ben.panel).toContain('will check your personal link');
    barrier.mockRestore();
    await club.settle();
    expect(ben.panel).toContain(ready);
  });

  test('by the data of an outdated store', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    await club.cluster.wait(personalLinks(ben.group).create());
    expect(ben.isReplicated).toBe(true);
    ben.local.replicas.visible.isCopy = true;
    expect(ben.isReplicated).toBe(false);
  });

  test('while a later link that this browser has shown is missing from the group', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    await ben.saveLink();
    remember(ben, { saved: devicesOfLinks(ben)[0], shown: unlistedLink });
    for (const page of ['first', 'second']) {
      await ben.load();
      await club.settle();
      expect(ben.words, page).toContain('no longer works');
    }
  });

  test('because another user of this browser has saved one', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    await ben.saveLink();
    remember(ben, { user: club.tab(0).user, saved: devicesOfLinks(ben)[0] });
    await ben.load();
    await club.settle();
    expect(ben.panel).toContain('[I still have it]');
  });
});

describe('a new link', () => {
  test('keeps the page from reloading until it is saved and the earlier one has ended', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ann = club.tab(0);
    await ann.saveLink();
    const { users, control } = ann.group;
    const removeDevice = users.removeDevice.bind(users);
    vi.spyOn(users, 'removeDevice').mockImplementation(async (...given) => {
      await pause(control.clock, 7000);
      return removeDevice(...given);
    });
    const blocked = [blocksReload(ann)];
    const replacing = ann.action('Replace my link')?.run() ?? expect.fail(ann.panel);
    blocked.push(blocksReload(ann));
    await club.cluster.wait(replacing);
    await ann.press('I have saved it');
    blocked.push(blocksReload(ann));
    expect(ann.panel).not.toContain(ready);
    await club.settle();
    expect([...blocked, blocksReload(ann)]).toEqual([false, true, true, false]);
  });

  test('is made once for a double click, and no longer shown when it has ended', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ann = club.tab(0);
    const create = ann.action('Create my link') ?? expect.fail(ann.panel);
    await club.cluster.wait(Promise.all([create.run(), create.run()]));
    await club.settle();
    const [device = expect.fail('no link')] = devicesOfLinks(ann);
    expect(tableOf(ann.group.control.replica().member)?.removedDevices.size).toBe(0);
    await club.cluster.wait(ann.group.users.removeDevice(device));
    await club.settle();
    expect(ann.action('I have saved it')).toBeUndefined();
    expect(ann.words).toContain('no longer works');
  });

  test('counts as received only once a notice has shown it', async () => {
    const club = await LinkClub.open({ members: 2, sync: { people: false } });
    const ann = club.tab(0);
    const unreceived = async () =>
      (await club.cluster.wait(ann.local.platform.database.group(ann.group.id)))?.unreceivedLinks;
    await ann.press('Create my link');
    await club.settle();
    expect(await unreceived()).toEqual([devicesOfLinks(ann)[0]]);
    expect(ann.panel).toContain('[I have saved it]');
    await club.settle();
    expect(await unreceived()).toEqual([]);
  });

  test('is not added later by a call that has failed offline', async () => {
    const club = await LinkClub.open();
    const ben = club.tab(1);
    const fault = await ben.member.offline();
    await club.settle();
    const creating = club.cluster.wait(personalLinks(ben.group).create({ timeoutMs: 5000 }));
    await expect(creating).rejects.toMatchObject({ code: 'TIMEOUT' });
    await fault.undo();
    await club.settle();
    expect(devicesOfLinks(ben)).toEqual([]);
  });

  test('that another tab has saved is not replaced by the one that a lagging tab has opened', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    await ben.returnBy(await ben.saveLink());
    await club.settle();
    remember(ben, { saved: unlistedLink });
    await ben.member.propose('second');
    await club.settle();
    expect(JSON.parse(ben.browser.stored.get(remindersKey(ben.group.id)) ?? '')).toMatchObject({ saved: unlistedLink });
  });
});

test.each([
  ['an only owner, who has another', 0, 'listed', true],
  ['a user who has no other', 1, 'listed', false],
  ['a user who has saved it here, and has another', 1, 'saved', true],
  ['a user who has seen it here, and has another', 1, 'shown', true],
])('the end of a link is reported even after "Later" to %s', async (_, place, knowledge, hasOther) => {
  const club = await LinkClub.open({ members: 2 });
  const tab = club.tab(place);
  if (hasOther) await club.cluster.wait(personalLinks(tab.group).create());
  remember(tab, { [knowledge]: unlistedLink, postponedAt: tab.group.control.clock.wallTime() });
  await tab.load();
  await club.settle();
  expect(tab.words).toContain('no longer works');
});

test('only the surviving side of a split reports the end of a link that it does not list', async () => {
  const world = new SplitWorld({ machine: firstRules, Database: KeptDatabase });
  const { tabs } = world;
  const [, ...users] = await world.meet(['ann', 'ben'], async ([creator = expect.fail(), ...others]) => {
    for (const other of others) await tabs.outcome(creator.group.users.setRole(idOf(other), 'owner'));
    await tabs.pass(1000);
  });
  for (const user of users) await user.continueAlone();
  const [survivor, other] = await world.confront(...users);

  async function panelOf({ group }: User): Promise<string> {
    const pages = new VirtualPages();
    pages.stored.set(remindersKey(group.id), JSON.stringify({ user: idOf({ group }), saved: unlistedLink }));
    const { page } = new TrackedView(tabs, group, { people: true }, pages);
    await tabs.pass(5000);
    return wordsOf(linkPanelOf(group as unknown as SomeGroup, page)?.getSnapshot().notices ?? []);
  }
  expect(await panelOf(survivor)).toContain('no longer works');
  expect(await panelOf(other)).toContain('will check your personal link');
});
