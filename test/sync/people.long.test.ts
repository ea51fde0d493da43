/** The option `people`: saving a personal link, switching users, and the ways out when owners are absent. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { deleteDrafts } from '../../src/browser/kept-text.ts';
import { personalLinks } from '../../src/group/personal-links.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { linkPanelOf } from '../../src/sync/tracker.ts';
import type { SyncNotice, SyncOptions } from '../../src/sync/types.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { trackSync } from '../../src/sync/track-sync.ts';
import { SplitWorld, type User } from '../features/recovery/split-world.ts';
import { collectWarnings } from '../warnings.ts';
import { KeptDatabase } from './kept-database.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

const dayMs = 24 * 60 * 60 * 1000;
const rules = {
  name: 'courts',
  initial: [] as string[],
  may: 'editor' as const,
  apply(state: string[], court: string, { author }: { readonly author: { readonly id: string } }) {
    if (state.some((booking) => booking.startsWith(`${court} `))) throw new Error('taken');
    return { state: [...state, `${court} ${author.id}`], result: 0 };
  },
};
const machine = defineMachine(rules);

const idOf = ({ group }: Pick<User, 'group'>): string => group.me?.id ?? expect.fail();
const noticesOf = ({ sync }: { readonly sync: Pick<TrackedView['sync'], 'getSnapshot'> }): SyncNotice[] =>
  sync.getSnapshot().notices.filter(({ kind }) => kind === 'people');
const questionOf = (view: TrackedView): string => JSON.stringify(noticesOf(view)[0]?.actions[0]?.confirm);

async function club() {
  const options = { outbox: true, confirmLink: () => true };
  const world = new SplitWorld({ machine, options, Database: KeptDatabase });
  const { tabs } = world;
  async function join(name: string, link?: string): Promise<User> {
    const user = await world.user(name);
    user.link = link;
    (await user.open()).presence.set({ name });
    await tabs.pass(5000);
    return user;
  }
  const track = (
    { group }: Pick<User, 'group'>,
    more: SyncOptions<string[], string, number> = {},
    pages?: VirtualPages,
  ) => new TrackedView(tabs, group, more, pages);
  const linkOf = async ({ group }: User, kind: 'personal' | 'device'): Promise<string> =>
    kind === 'device'
      ? tabs.outcome(group.users.linkDevice())
      : (await tabs.outcome(personalLinks(group).create())).link;
  return { world, tabs, join, track, linkOf, ann: await join('Ann') };
}

beforeEach(() => void collectWarnings());

describe('an only owner', () => {
  test('is asked once the group holds something, until another member has her saved link', async () => {
    const { tabs, join, track, ann } = await club();
    const pages = new VirtualPages();
    const view = track(ann, {}, pages);
    await view.shows('All changes are saved');
    expect(noticesOf(view)).toEqual([]);
    await ann.write('one');
    await view.shows('You are the only owner');
    expect(view.state).toBe('saved');
    await view.press('Create my link');
    const link = noticesOf(view)[0]?.quote ?? expect.fail();
    expect([...view.page.memory.reloadGuards].some((holds) => holds())).toBe(true);
    await view.press('I have saved it');
    await view.shows('only this browser knows');
    expect(JSON.stringify([...pages.stored, view.sync.getSnapshot()])).not.toContain(link);

    const phone = await join('Ann', link);
    expect([idOf(phone), noticesOf(view)]).toEqual([idOf(ann), []]);
    phone.leave();
    await ann.open();
    const reloaded = track(ann, {}, pages);
    await tabs.pass(2000);
    expect(noticesOf(reloaded)).toEqual([]);
    deleteDrafts(reloaded.page, ann.group.id, 'signOut');
    expect([...pages.stored]).toEqual([]);
  });

  test('can postpone for a week in all tabs, and is left alone once there is another owner', async () => {
    const { tabs, join, track, ann } = await club();
    const ben = await join('Ben');
    await ben.write('one');
    const pages = new VirtualPages();
    const view = track(ann, {}, pages);
    const tab = track({ group: await ann.openTab(1) }, {}, pages);
    await tab.shows('Later');
    await view.press('Later');
    await tabs.pass(100);
    expect([view, tab, track(ben)].flatMap(noticesOf)).toEqual([]);
    const nextWeek = view.page.clock.wallTime() + 7 * dayMs;
    vi.spyOn(view.page.clock, 'wallTime').mockReturnValue(nextWeek);
    await ben.write('two');
    await view.shows('You are the only owner');
    await tabs.outcome(ann.group.users.setRole(idOf(ben), 'owner'));
    expect(noticesOf(view)).toEqual([]);
  });

  test('replaces a link that a crash has kept her from saving, and then gets the new invites', async () => {
    const { join, track, ann } = await club();
    await ann.write('one');
    await track(ann).press('Create my link');
    await ann.open();
    const view = track(ann);
    await view.shows('Do you still have');
    await view.press('Replace my link');
    expect(noticesOf(view)).toHaveLength(1);
    await view.press('I have saved it');
    const invite = noticesOf(view).find(({ text }) => text.includes('who can make changes'))?.quote ?? expect.fail();
    expect((await join('Ben', invite)).group.me?.role).toBe('editor');
  });

  test('is reminded again once no other writer has her link', async () => {
    const { tabs, join, track, ann } = await club();
    const ben = await join('Ben');
    await ben.write('one');
    const view = track(ann);
    await view.shows('Create my link');
    for (const button of ['Create my link', 'I have saved it']) await view.press(button);
    await tabs.pass(2000);
    expect(noticesOf(view)).toEqual([]);
    await tabs.outcome(ann.group.users.remove(idOf(ben)));
    await view.shows('Later');
  });

  test('is not asked for the link by which she has returned, even after a reload', async () => {
    const { tabs, join, track, linkOf, ann } = await club();
    await ann.write('one');
    const phone = await join('Ann', await linkOf(ann, 'personal'));
    const pages = new VirtualPages();
    for (const load of ['first', 'second']) {
      const view = track(phone, {}, pages);
      await tabs.pass(2000);
      expect(view.buttons, load).toEqual(['Create a link to share', 'Dismiss']);
      phone.link = phone.group.invite;
      await phone.open();
    }
  });

  test('is offered a link to share after the limit on devices has ended her invites', async () => {
    const { world, tabs, join, track, linkOf, ann } = await club();
    const link = await linkOf(ann, 'personal');
    while (ann.group.invites.linkFor('editor') !== null) {
      const phone = await world.user('Ann');
      phone.link = link;
      await phone.open();
      phone.leave();
      await tabs.pass(100);
    }
    const view = track(ann);
    await view.press('Create a link to share');
    expect((await join('Ben', noticesOf(view)[0]?.quote ?? expect.fail())).group.me?.role).toBe('editor');
  });

  test('is offered a link to share in the browser in which she has returned', async () => {
    const { join, track, linkOf, ann } = await club();
    const view = track(await join('Ann', await linkOf(ann, 'personal')));
    await view.press('Create a link to share');
    expect((await join('Ben', noticesOf(view)[0]?.quote ?? expect.fail())).group.me?.role).toBe('editor');
    await view.press('OK');
    expect(noticesOf(view)).toEqual([]);
  });
});

test('a member who replaces her link in the panel is told of the ended invites, and so is the owner', async () => {
  const { tabs, join, track, ann } = await club();
  const ben = await join('Ben');
  const panel = linkPanelOf(ben.group as SomeGroup, track(ben).page) ?? expect.fail();
  for (const label of ['Create my link', 'I have saved it', 'Replace my link', 'I have saved it']) {
    const action = panel.getSnapshot().notices[0]?.actions.find((one) => one.label === label) ?? expect.fail(label);
    expect(await tabs.outcome(action.run())).toBeUndefined();
  }
  expect(Object.keys(panel.getSnapshot().labels)).toEqual(['close']);
  expect(panel.getSnapshot().notices[1]?.text).toContain('Ask an owner');
  await track(ann).shows('Create a link to share');
});

describe("another user's link", () => {
  const useAsBen = 'Use this browser as Ben';
  const drafts = { command: ({ text }: { readonly text: string }) => text };

  async function opened(kind: 'personal' | 'device', more: SyncOptions<string[], string, number> = {}) {
    const all = await club();
    const ben = await all.join('Ben');
    const cy = await all.join('Cy');
    cy.link = await all.linkOf(ben, kind);
    await cy.open();
    const pages = new VirtualPages();
    const view = all.track(cy, more, pages);
    await view.shows('not used');
    return { ...all, ben, cy, view, pages };
  }

  test('is only reported without the option', async () => {
    const { view } = await opened('personal', { people: false });
    expect(view.buttons).toEqual(['Dismiss']);
    await view.press('Dismiss');
    expect(noticesOf(view)).toEqual([]);
  });

  test.each([
    ['personal', 'primary'],
    ['personal', 'secondary'],
    ['device', 'primary'],
    ['device', 'secondary'],
  ] as const)('switches after saving her changes as hers: a %s link in the %s tab', async (kind, where) => {
    const { tabs, track, ann, ben, cy, view, pages } = await opened(kind);
    const before = idOf(cy);
    const second = await cy.openTab(1);
    const tab = track({ group: second }, {}, pages);
    await tab.shows(useAsBen);
    expect(questionOf(view)).toContain('last device as Cy');
    view.sync.submit('one');
    tab.sync.submit('two');
    const acting = where === 'primary' ? view : tab;
    const switched = acting.press(useAsBen);
    expect(acting.sync.submit('late').error?.code).toBe('CLOSED');
    expect(await switched).toBeUndefined();
    await tabs.pass(5000);
    expect([acting.reopenings, acting.state, view.state]).toEqual([1, 'blocked', 'blocked']);
    // A secondary tab that takes over before it has learned of the removal joins by the new link.
    if (tab.state !== 'blocked') expect(second.me?.id).toBe(idOf(ben));
    await cy.open();
    await cy.write('three');
    expect(new Set(cy.group.state)).toEqual(new Set([`one ${before}`, `two ${before}`, `three ${idOf(ben)}`]));
    expect(ann.group.users.list.map(({ name }) => name)).toEqual(['Ann', 'Ben']);
    await track(cy, {}, pages).shows('All changes are saved');
  });

  test('saves or refuses each change that another tab submits during the switch', async () => {
    const { tabs, track, ann, cy, view, pages } = await opened('personal');
    const before = idOf(cy);
    const tab = track({ group: await cy.openTab(1) }, { drafts }, pages);
    await tab.shows(useAsBen);
    const accepted: string[] = [];
    const submit = (court: string): void => {
      if (tab.sync.submit(court).error === undefined) accepted.push(`${court} ${before}`);
    };
    // The last moment: the switch has checked everything, and the removal is on its way.
    const { users } = cy.group;
    const remove = users.removeDevice.bind(users);
    vi.spyOn(users, 'removeDevice').mockImplementation((...given) => {
      const removed = remove(...given);
      submit('late');
      tab.sync.draft('court').type('late');
      return removed;
    });
    tab.page.clock.after(1, () => submit('early'));
    expect(await view.press(useAsBen)).toBeUndefined();
    await tabs.pass(2000);
    expect([ann.group.state, accepted]).toEqual([[`early ${before}`], [`early ${before}`]]);
    tab.sync.draft('court').type('later');
    expect(tab.sync.draft('court').getSnapshot()).toBeUndefined();
  });

  test.each(['has an edited field', 'has an unstored draft', 'does not answer'])(
    'does not switch while another tab %s',
    async (problem) => {
      const { track, cy, view, pages } = await opened('personal');
      const tab = track({ group: await cy.openTab(1) }, { drafts }, pages);
      const idle = track({ group: await cy.openTab(2) }, {}, pages);
      await idle.shows(useAsBen);
      pages.losesBroadcasts = problem === 'does not answer';
      pages.isStorageFull = problem === 'has an unstored draft';
      if (pages.isStorageFull) tab.sync.draft('court').type('half typed');
      if (problem === 'has an edited field') tab.page.setEditedFields(1);
      expect(await view.press(useAsBen)).toContain('another tab');
      await idle.shows('All changes are saved');
      expect([view, tab, idle].map(({ sync }, i) => sync.submit(`court${i}`).error)).toEqual([
        undefined,
        undefined,
        undefined,
      ]);
    },
  );

  describe.each(['personal', 'device'] as const)('a crash in a switch by %s link', (kind) => {
    test.each(['begun', 'discarded', 'proposed', 'removed', 'stopped', 'enrolled'] as const)(
      'leaves none of her work to him: %s',
      async (step) => {
        const { tabs, track, ann, ben, cy, view, pages } = await opened(kind, { drafts });
        const { group } = cy;
        const { id, device } = group.me ?? expect.fail();
        void ann.group.propose('one');
        view.sync.submit('one');
        view.sync.submit('two');
        await tabs.pass(2000);
        view.sync.draft('court').type('half typed');
        const hasDraft = (): boolean => JSON.stringify([...pages.stored]).includes('half typed');
        const listedAs = () => ann.group.users.list.find(({ devices }) => JSON.stringify(devices).includes(device))?.id;
        const removal = vi.spyOn(group.users, 'removeDevice');
        const isReached = {
          begun: () => true,
          discarded: () => !hasDraft(),
          proposed: () => removal.mock.calls.length > 0,
          removed: () => listedAs() !== id,
          stopped: () => group.status().stopped !== null,
          enrolled: () => listedAs() === idOf(ben),
        };
        void noticesOf(view)[0]?.actions[0]?.run();
        await tabs.until(isReached[step], step, 0.5);
        view.page.crash();
        cy.leave();

        // A browser that has missed its removal learns of it at the first opening.
        for (let openings = 0; openings < 2; openings++) {
          await cy.open();
          await tabs.pass(5000);
        }
        if (idOf(cy) === id) {
          const again = track(cy, { drafts }, pages);
          await tabs.pass(2000);
          expect(await again.press(useAsBen)).toBeUndefined();
          await cy.open();
        }
        await track(cy, { drafts }, pages).shows('All changes are saved');
        await cy.write('three');
        expect(hasDraft()).toBe(false);
        expect(cy.group.state).toEqual([`one ${idOf(ann)}`, `two ${id}`, `three ${idOf(ben)}`]);
      },
    );
  });

  test('switches in a hosted group while only the server is online', async () => {
    const cluster = await openCluster({ machine, hosted: true });
    const [ann = expect.fail(), ben = expect.fail(), cy = expect.fail()] = cluster.members;
    const [his, hers] = [idOf(ben), idOf(cy)];
    const link = ben.group.users.linkDevice();
    await cluster.advance(2000);
    for (const member of [ann, ben]) await member.close();
    await cy.join(await link);
    await cluster.advance(5000);
    const reopen = vi.fn();
    const sync = trackSync(cy.group, { reopen });
    sync.submit('one');
    const switched = noticesOf({ sync })[0]?.actions[0]?.run();
    await cluster.advance(20_000);
    expect([await switched, reopen.mock.calls.length]).toEqual([undefined, 1]);
    await cy.join(await link);
    await cy.propose('two');
    expect(cy.group.state).toEqual([`one ${hers}`, `two ${his}`]);
    await cluster.close();
  });

  test('asks again if a change is refused meanwhile, and then discards it with her drafts', async () => {
    const { ann, ben, cy, view, pages, track } = await opened('device', { drafts });
    void ann.group.propose('one');
    view.sync.submit('one');
    expect(await view.press(useAsBen)).toContain('not saved yet');
    view.sync.draft('court').type('half typed');
    expect(questionOf(view)).toContain('Discard and switch');
    expect(await view.press(useAsBen)).toBeUndefined();
    expect(JSON.stringify([...pages.stored])).not.toContain('half typed');
    await cy.open();
    await track(cy, { drafts }, pages).shows('All changes are saved');
    expect(idOf(cy)).toBe(idOf(ben));
  });

  test.each(['personal', 'device'] as const)('keeps her identity if the %s link ends while she reads', async (kind) => {
    const { tabs, linkOf, ben, cy, view } = await opened(kind);
    const before = idOf(cy);
    const action = noticesOf(view)[0]?.actions[0] ?? expect.fail();
    await linkOf(ben, kind);
    expect(await tabs.outcome(action.run())).toContain('nothing was switched');
    expect([idOf(cy), view.buttons]).toEqual([before, ['Dismiss']]);
  });

  test('keeps her identity if nobody could admit the browser again', async () => {
    const { tabs, ann, ben, cy, view } = await opened('personal');
    await tabs.pass(15_000);
    for (const user of [ben, ann]) {
      user.leave();
      await tabs.pass(15_000);
    }
    expect(await view.press(useAsBen)).toContain('must have this page open');
    await cy.write('one');
  });

  test('never removes an only owner', async () => {
    const { join, linkOf, track, ann } = await club();
    const ben = await join('Ben');
    await linkOf(ann, 'personal');
    ann.link = await linkOf(ben, 'personal');
    await ann.open();
    const view = track(ann);
    await view.shows('make somebody else an owner first');
    expect(view.buttons).toEqual(['Dismiss']);
  });

  test('asks for a new device link if her leaving ends the first', async () => {
    const { tabs, linkOf, ben, cy, view } = await opened('device');
    await linkOf(cy, 'personal');
    expect(questionOf(view)).toContain('stops working too');
    await view.press(useAsBen);
    await view.shows('create a new link');
    await tabs.pass(2000);
    cy.link = await linkOf(ben, 'device');
    await cy.open();
    await cy.write('one');
    expect(idOf(cy)).toBe(idOf(ben));
  });
});

test.each([
  { people: true, hasLink: false, buttons: ['Copy to a new list'] },
  { people: true, hasLink: true, buttons: [] },
  { people: false, hasLink: false, buttons: [] },
])('members who wait for a lost owner: %o', async ({ people, hasLink, buttons }) => {
  const { tabs, join, track, linkOf, ann } = await club();
  const ben = await join('Ben');
  if (hasLink) await linkOf(ann, 'personal');
  await ben.write('one');
  ben.leave();
  await tabs.pass(15_000);
  ann.leave();
  await ben.open();
  const copy = vi.fn();
  const view = track(ben, { people, copy });
  await view.shows('ask an owner');
  expect(view.buttons).toEqual(buttons);
  for (const button of buttons) await view.press(button);
  expect(copy.mock.calls).toEqual(buttons.map(() => [ben.group.state]));
});

test.each([{ hosted: false }, { hosted: true }])(
  'a writer can take over only while something waits for an owner who has been absent for 30 days: %o',
  async ({ hosted }) => {
    const cluster = await openCluster({ machine, hosted });
    const [ann = expect.fail(), ben = expect.fail(), cy = expect.fail()] = cluster.members;
    const next = defineMachine({ ...rules, version: 2, previous: machine, migrate: (state) => state });
    await ann.propose('one');
    await ann.close();
    async function offerAfter(days: number, code: typeof machine) {
      await cluster.advance(5000);
      for (const member of [ben, cy]) await member.close();
      for (const member of [ben, cy]) await member.reopen({ machine: code });
      await ben.jumpClock(days * dayMs);
      await cluster.advance(10_000);
      const { notices } = trackSync(ben.group).getSnapshot();
      return notices.find(({ id }) => id === 'take-over')?.actions[0];
    }
    expect(await offerAfter(29, next)).toBeUndefined();
    expect(await offerAfter(2, machine)).toBeUndefined();
    const offer = (await offerAfter(0, next)) ?? expect.fail();
    const alone = offer.run();
    await cluster.advance(2000);
    expect(await alone).toContain('could not be confirmed');
    if (hosted) await cluster.server.jumpClock(31 * dayMs);
    await cy.jumpClock(31 * dayMs);
    await cluster.advance(10_000);
    void offer.run();
    await cluster.advance(10_000);
    expect([ben.group.me?.role, ben.group.versions.pendingUpgrade]).toEqual(['owner', null]);
    await cluster.close();
  },
);
