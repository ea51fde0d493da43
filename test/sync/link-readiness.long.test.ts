/** A personal link is called ready only while it works, and its user is told when it has ended. */
import { beforeEach, describe, expect, test } from 'vitest';
import { remindersKey } from '../../src/browser/kept-text.ts';
import { personalLinks } from '../../src/group/personal-links.ts';
import { SplitWorld } from '../features/recovery/split-world.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, machine, type Tab } from './link-club.ts';

const ready = 'Your personal link is ready';
const unreplicated = 'cannot get you back in yet';
const unchecked = 'will check your personal link';
const ended = 'Your personal link no longer works';

beforeEach(() => void collectWarnings());

/** Returns a club in which only Ben holds Ann's link. Cy has left before she saved it. */
async function heldByBen() {
  const club = await LinkClub.open();
  const [ann, ben, cy] = [club.tab(0), club.tab(1), club.tab(2)];
  await cy.member.close();
  await club.settle();
  const link = await ann.saveLink();
  expect([ann.isReplicated, ann.words]).toEqual([true, '']);
  expect(ann.panel).toContain(ready);
  return { club, ann, ben, cy, link };
}

describe("a link's readiness", () => {
  const losses: Record<string, (ann: Tab, ben: Tab) => Promise<unknown>> = {
    'is removed': (ann, ben) => ann.group.users.remove(ben.user),
    'becomes a reader': (ann, ben) => ann.group.users.setRole(ben.user, 'reader'),
    'signs out': (_, ben) => Promise.resolve().then(() => ben.local.replicas.networked.signOuts.complete()),
  };

  test.each(Object.entries(losses))('ends when its only holder %s, also for later pages', async (_, lose) => {
    const { club, ann, ben, cy } = await heldByBen();
    await club.cluster.wait(lose(ann, ben));
    await club.cluster.advance(500);
    await ben.member.close();
    for (const page of ['same', 'reloaded']) {
      await club.settle();
      expect(ann.isReplicated, page).toBe(false);
      expect(ann.words, page).toContain(unreplicated);
      expect(ann.panel, page).toContain(unreplicated);
      await ann.load();
    }
    await cy.load();
    await club.settle();
    expect([ann.isReplicated, ann.words]).toEqual([true, '']);
  });

  test('ends when a holder without a disk leaves', async () => {
    const world = new SplitWorld({ machine });
    const [ann, ben] = [await world.user('Ann'), await world.user('Ben')];
    const links = personalLinks(await ann.open());
    await ben.open();
    await world.tabs.outcome(links.create());
    await world.tabs.until(() => links.list[0]?.isReplicated === true, 'a holder');
    ben.leave();
    await world.tabs.pass(1000);
    expect(links.list[0]?.isReplicated).toBe(false);
  });

  test('ends when the server has deleted the group', async () => {
    const club = await LinkClub.open({ members: 1, hosted: true });
    const ann = club.tab(0);
    await ann.saveLink();
    expect(ann.panel).toContain(ready);
    await club.cluster.server.run((flotilla) => flotilla.delete({ name: 'test' }));
    await club.cluster.advance(30_000);
    expect([ann.group.serverLoss, ann.isReplicated]).toEqual(['deleted', false]);
  });

  test('outlasts a reload while its holder is away', async () => {
    const { club, ann, ben } = await heldByBen();
    await ben.member.close();
    await club.settle();
    ann.said.clear();
    await ann.load();
    await club.settle();
    expect([ann.isReplicated, [...ann.said]]).toEqual([true, []]);
    expect(ann.panel).toContain(ready);
  });

  test('outlasts the crash of a page that did not lead', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    await ben.saveLink();
    await club.cluster.advance(500);
    for (const { member } of [ben, club.tab(0)]) await member.crash();
    await ben.load();
    await club.settle();
    expect(ben.isReplicated).toBe(true);
    expect(ben.panel).toContain(unchecked);
  });

  test.each([
    ['follows', 0, 2],
    ['leads', 1, 3],
  ])('outlasts an immediate crash of its holder, which %s', async (_, place, members) => {
    const club = await LinkClub.open({ members });
    const [owner, holder] = [club.tab(place), club.tab(1 - place)];
    const { user } = owner;
    await club.cluster.wait(club.tab(0).group.users.setRole(club.tab(1).user, 'owner'));
    await club.settle();
    await owner.press('Create my link');
    await owner.press('I have saved it');
    for (let step = 0; step < 500 && !owner.panel.includes(ready); step++) await club.cluster.advance(10);
    expect(owner.panel).toContain(ready);
    await Promise.all(club.cluster.members.map((member) => member.crash()));
    await holder.load();
    await club.settle();
    await owner.returnBy(owner.seen.at(-1) ?? expect.fail());
    expect(owner.user).toBe(user);
  });

  test('is the same in a second tab, to which nobody reports', async () => {
    const club = await LinkClub.open({ members: 4, tabs: 2 });
    const second = club.tab(1);
    await club.tab(0).saveLink();
    for (const place of [3, 2]) await club.tab(place).member.close();
    await club.settle();
    expect([second.isReplicated, second.words]).toEqual([true, '']);
    expect([...second.said].join()).not.toContain(unreplicated);
  });

  test.each([false, true])('is not claimed by a page that is cut off (hosted: %s)', async (hosted) => {
    const club = await LinkClub.open({ hosted });
    const [ann, ben] = [club.tab(0), club.tab(1)];
    await ben.saveLink();
    const fault = await ben.member.offline();
    await club.settle();
    expect(ben.panel).toContain(unchecked);
    await club.cluster.wait(ann.group.users.removeDevice(personalLinks(ann.group).list[0]?.device ?? expect.fail()));
    await ben.load();
    await club.settle();
    expect(ben.panel).toContain(unchecked);
    expect(ben.words).toBe('');

    const panels = new Set<string>();
    const stop = ben.group.on('status', () => panels.add(ben.panel));
    await fault.undo();
    await club.settle();
    stop();
    expect([...panels].join()).not.toContain(ready);
    expect(ben.words).toContain(ended);
  });

  test('ends with a recovery, until a holder has joined the recovered group', async () => {
    const { club, ann, ben } = await heldByBen();
    for (const { member } of [ann, ben]) await member.crash();
    await ann.load();
    await club.settle();
    await club.cluster.wait(ann.group.recover({ acceptDataLoss: true }));
    await ann.load();
    await club.settle();
    expect(ann.words).toContain(unreplicated);
    for (let openings = 0; openings < 2; openings++) {
      await ben.load();
      await club.settle();
    }
    expect(ann.panel).toContain(ready);
  });

  test('is not claimed on a side that has to yield in a split', async () => {
    const club = await LinkClub.open({ members: 4 });
    const [ann, ben] = [club.tab(0), club.tab(1)];
    await club.cluster.wait(ann.group.users.setRole(ben.user, 'owner'));
    for (const owner of [ann, ben]) await owner.saveLink();
    for (const member of club.cluster.members) await member.crash();
    for (const [owner, follower] of [
      [ann, club.tab(2)],
      [ben, club.tab(3)],
    ] as const) {
      await owner.load();
      await club.settle();
      await club.cluster.wait(owner.group.recover({ acceptDataLoss: true }));
      for (const tab of [owner, follower, follower]) {
        await tab.load();
        await club.settle();
      }
      expect(owner.panel).toContain(ready);
      for (const { member } of [follower, owner]) await member.close();
    }
    for (const place of [0, 1, 2, 3]) await club.tab(place).load();
    await club.settle();
    const sides = [ann, ben].map(({ group, panel }) => `${group.split?.isSurvivor} ${panel.includes(ready)}`);
    expect(sides.toSorted()).toEqual(['false false', 'true true']);
  });

  test('ignores the mark of 1.0.0-rc.1, but reads and keeps the rest of its item', async () => {
    const club = await LinkClub.open({ members: 2 });
    const [ann, ben] = [club.tab(0), club.tab(1)];
    await ben.member.close();
    await club.settle();
    const { device } = await club.cluster.wait(personalLinks(ann.group).create());
    const item = { saved: device, replicated: `${device} 0`, postponedAt: null, user: ann.user };
    const key = remindersKey(ann.group.id);
    ann.browser.stored.set(key, JSON.stringify(item));
    await ann.load();
    await club.settle();
    expect(ann.words).toContain(unreplicated);
    await ann.press('Later');
    expect(JSON.parse(ann.browser.stored.get(key) ?? '')).toEqual({
      ...item,
      ownLinks: [device],
      postponedAt: expect.any(Number) as number,
    });
  });
});

describe('a user whose link has ended', () => {
  test('is told once after a recovery, and gets a new one', async () => {
    const club = await LinkClub.open();
    const [ann, ben, cy] = [club.tab(0), club.tab(1), club.tab(2)];
    await ann.member.close();
    await club.settle();
    await ben.saveLink();
    for (const { member } of [cy, ben]) await member.close();
    await ann.load();
    await club.settle();
    await club.cluster.wait(ann.group.recover({ acceptDataLoss: true }));
    for (const tab of [ann, ben, ben]) {
      await tab.load();
      await club.settle();
    }
    expect(ben.words).toMatch(/no longer works.*\[Create my link\] \[Dismiss\]$/);
    await ben.press('Dismiss');
    await ben.load();
    await club.settle();
    expect(ben.words).toBe('');
    expect(ben.panel).toContain(ended);
    await cy.load().catch(() => undefined);
    expect(await club.admits(await ben.saveLink(), ben, cy)).toBe(true);
  });

  test('is told although she has pressed "Later", and an only owner is then reminded again', async () => {
    const club = await LinkClub.open({ members: 1 });
    const ann = club.tab(0);
    await ann.saveLink();
    await ann.press('Later');
    await club.cluster.wait(ann.group.users.removeDevice(personalLinks(ann.group).list[0]?.device ?? expect.fail()));
    await club.settle();
    expect(ann.words).toContain(ended);
    await ann.press('Dismiss');
    expect(ann.words).toBe('');
    await ann.member.jumpClock(8 * 24 * 60 * 60 * 1000);
    await ann.member.propose('second');
    await club.settle();
    expect(ann.words).toContain(ended);
  });

  test('can confirm the link of another browser only by opening it', async () => {
    const club = await LinkClub.open();
    const [laptop, phone] = [club.tab(0), club.tab(1)];
    await phone.returnBy(await laptop.saveLink());
    await club.settle();
    const newer = await phone.saveLink('Replace my link');
    expect(laptop.words).toContain('Your earlier personal link no longer works');
    expect(laptop.action('I still have it')).toBeUndefined();
    await laptop.press('Dismiss');
    await laptop.member.jumpClock(8 * 24 * 60 * 60 * 1000);
    await laptop.member.propose('second');
    expect(laptop.words).not.toContain('personal link');
    await laptop.load(newer);
    await club.settle();
    await laptop.load();
    await club.settle();
    expect(laptop.panel).toContain(ready);
  });

  test.each([
    ['replaced', 0, 'Your earlier personal link no longer works'],
    ['removed', 1, ended],
  ])('is told by a browser in which she has never confirmed it, if it is %s', async (how, place, words) => {
    const club = await LinkClub.open();
    const [phone, laptop] = [club.tab(place), club.tab(2)];
    await laptop.returnBy(await club.cluster.wait(phone.group.users.linkDevice()));
    await phone.saveLink();
    expect(laptop.panel).toContain('[I still have it]');
    await laptop.member.close();
    await club.settle();
    const links = personalLinks(phone.group);
    const device = links.list[0]?.device ?? expect.fail();
    await club.cluster.wait<unknown>(how === 'replaced' ? links.create() : phone.group.users.removeDevice(device));
    await laptop.load();
    await club.settle();
    expect(laptop.words).toContain(words);
    expect(laptop.action('I still have it')).toBeUndefined();
  });

  test('is not told so by a tab that only lags behind', async () => {
    const club = await LinkClub.open({ members: 4, tabs: 2 });
    const second = club.tab(1);
    const fault = await second.member.freeze();
    await club.tab(0).saveLink();
    const panels = [second.panel];
    await fault.undo();
    await club.settle();
    expect([...panels, ...second.said].join()).not.toContain('no longer works');
    expect(second.panel).toContain(ready);
  });

  test('is not told so after a switch by device link, which 1.0.0-rc.1 records as saved', async () => {
    const club = await LinkClub.open({ members: 2 });
    const ben = club.tab(1);
    const item = { user: ben.user, saved: ben.group.invites.list[0]?.id };
    ben.browser.stored.set(remindersKey(ben.group.id), JSON.stringify(item));
    await ben.load();
    await club.settle();
    expect(ben.words).toBe('');
  });
});

describe('the offer of a link', () => {
  test('asks a user once, after the group has accepted a change of hers', async () => {
    const club = await LinkClub.open();
    const [ben, cy] = [club.tab(1), club.tab(2)];
    ben.group.presence.set({ name: 'Ben' });
    await expect(ben.member.propose('first')).rejects.toThrow('taken');
    await club.settle();
    expect(ben.words).toBe('');
    for (const [place, tab] of [ben, cy].entries()) {
      await tab.member.propose(`court ${place}`);
      await tab.load();
      await club.settle();
      expect(tab.words).toMatch(/^Save a personal link.*\[Create my link\] \[Dismiss\]$/);
    }
    await ben.press('Dismiss');
    await cy.saveLink();
    await ben.member.jumpClock(30 * 24 * 60 * 60 * 1000);
    for (const [place, tab] of [ben, cy].entries()) {
      await tab.load();
      await tab.member.propose(`later ${place}`);
      await club.settle();
      expect(tab.words).toBe('');
    }
  });

  test.each([{ offerLinks: false }, { people: false }])('is off with %o', async (sync) => {
    const club = await LinkClub.open({ sync });
    await club.tab(1).member.propose('second');
    await club.settle();
    expect(club.tab(1).words).toBe('');
  });

  test('can be had without `people`, and spares a user who has a link', async () => {
    const club = await LinkClub.open({ sync: { people: false } });
    const [ben, cy] = [club.tab(1), club.tab(2)];
    const deviceLink = await club.cluster.wait(ben.group.users.linkDevice());
    for (const tab of [ben, cy]) tab.options = { people: false, offerLinks: true };
    await ben.load();
    await cy.returnBy(deviceLink);
    await cy.member.propose('third');
    await club.settle();
    expect(cy.words).toContain('Save a personal link');
    await ben.saveLink();
    expect(cy.words).toBe('');
  });
});
