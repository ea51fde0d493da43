/** Long lists of notices: their summary, its actions, and what they cost. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import {
  listed,
  noticesOf,
  press,
  secondRules,
  type TabOptions,
  type TrackedTab,
  TrackedTabs,
} from './tracked-tabs.ts';

let world: TrackedTabs;
beforeEach(async () => {
  world = await TrackedTabs.start();
});

const guests = Array.from({ length: 40 }, (_, i) => `Guest ${i}`);
const names = (): readonly string[] => world.organizer.state.names;
const summaryOf = (tab: TrackedTab) => noticesOf(tab, 'summary')[0];
const pressAll = (tab: TrackedTab, label: string) => world.time.outcome(press(summaryOf(tab), label));

/** Opens a tab in which all guests were refused. The list is open again. */
async function withRefusals(options: TabOptions = {}): Promise<TrackedTab> {
  const tab = await world.open(options);
  world.submitTooLate(tab, ...guests);
  await world.untilListed(tab, ...guests);
  await world.organize('open');
  return tab;
}

describe('Try all again', () => {
  test.each([
    { hasLocks: true, outbox: true },
    { hasLocks: false, outbox: true },
    { hasLocks: false, outbox: false },
  ])('sends each change once and in order, from two tabs: %o', async ({ hasLocks, outbox }) => {
    world.pages.hasLocks = hasLocks;
    const first = await withRefusals({ outbox });
    const second = await world.open({ outbox });
    await world.untilListed(second, ...guests);
    await world.time.outcome(Promise.all([first, second, first].map((tab) => press(summaryOf(tab), 'Try all again'))));
    await world.time.pass(3000);
    expect([names(), await world.storedRows()]).toEqual([guests, []]);
  });

  test.each(['beforeCommit', 'afterCommit'] as const)('lists or sends all after a crash in %s', async (moment) => {
    const crashed = await withRefusals();
    world.database[moment] = () => {
      world.database[moment] = null;
      world.crash(crashed);
      throw new RaftError('STORAGE_FAILED', 'the tab has crashed');
    };
    void press(summaryOf(crashed), 'Try all again');
    await world.time.pass(100);
    const tab = await world.open();
    await world.time.pass(3000);
    expect([listed(tab).length, names()]).toEqual(moment === 'beforeCommit' ? [guests.length, []] : [0, guests]);
  });

  test('judges each change after the earlier ones, and leaves those that are refused again', async () => {
    const tab = await withRefusals({
      retry({ text }, state) {
        if (text === 'Guest 1' && state.names.includes('Guest 0')) return null;
        return state.names.length === 2 && state.isOpen ? 'close' : text;
      },
    });
    expect(await pressAll(tab, 'Try all again')).toEqual(expect.any(String));
    await world.time.pass(3000);
    expect(names()).toEqual(['Guest 0', 'Guest 2']);
    expect(listed(tab).map(({ quote }) => quote)).toEqual(guests.slice(4));
  });

  test('leaves a change whose outcome is unknown', async () => {
    const closed = await withRefusals({ outbox: false });
    closed.sync.submit('Ann');
    await world.time.until(() => closed.group.pending[0]?.phase === 'sent', 'sending', 1);
    closed.group.close();
    const tab = await world.reopen(closed);
    await world.untilListed(tab, ...guests, 'Ann');
    await pressAll(tab, 'Try all again');
    expect(listed(tab)).toMatchObject([{ quote: 'Ann' }]);
  });

  test('keeps every change if the disk is full', async () => {
    const tab = await withRefusals();
    world.database.beforeCommit = () => {
      throw new RaftError('QUOTA_EXCEEDED', 'the disk is full');
    };
    await pressAll(tab, 'Try all again');
    world.database.beforeCommit = null;
    await world.time.pass(3000);
    expect([names(), listed(tab).map(({ quote }) => quote)]).toEqual([[], guests]);
  });

  test.each([true, false])('keeps a change that only unstored changes make needless; outbox: %s', async (outbox) => {
    const tab = await withRefusals({
      outbox,
      retry: ({ text }, state) => (text === 'Guest 1' && state.names.includes('Guest 0') ? null : text),
    });
    // A write that only deletes the needless change would succeed.
    const needed = (await world.storedRows()).find(({ review }) => review?.text === 'Guest 0') ?? expect.fail();
    world.database.beforeCommit = (writes) => {
      if (writes.some((write) => 'take' in write && write.take === needed.id)) {
        throw new RaftError('QUOTA_EXCEEDED', 'the disk is full');
      }
    };
    await pressAll(tab, 'Try all again');
    world.database.beforeCommit = null;
    await world.time.pass(3000);
    expect(names()).not.toContain('Guest 0');
    const kept = (await world.storedRows()).map(({ review }) => review?.text);
    expect(new Set([...names(), ...kept])).toEqual(new Set(guests));
  });
});

describe.each([true, false])('a change that the state has, behind refused ones; outbox: %s', (outbox) => {
  /** "Not Ann" stands for the removal of Ann, which is needless while she is missing. */
  async function withRemoval(): Promise<TrackedTab> {
    const tab = await world.open({
      outbox,
      retry: ({ text }, state) => (text === 'Not Ann' && !state.names.includes('Ann') ? null : text),
    });
    world.submitTooLate(tab, ...guests, 'Ann', 'Not Ann');
    await world.untilListed(tab, ...guests, 'Ann');
    return tab;
  }

  test('is sent once "Try all again" would undo it, even after a first try has failed', async () => {
    const tab = await withRemoval();
    await pressAll(tab, 'Try all again');
    await world.untilListed(tab, ...guests, 'Ann');
    await world.organize('open');
    await pressAll(tab, 'Try all again');
    await world.time.pass(3000);
    expect([names(), await world.storedRows()]).toEqual([[...guests, 'Ann', 'Not Ann'], []]);
  });

  test("does not undo another user's later change", async () => {
    const tab = await withRemoval();
    await world.organize('open');
    await world.organize('Ann');
    await pressAll(tab, 'Try all again');
    await world.time.pass(3000);
    expect([names(), await world.storedRows()]).toEqual([['Ann', ...guests, 'Ann'], []]);
  });

  test('is deleted with them', async () => {
    await pressAll(await withRemoval(), 'Discard all');
    await world.time.pass(3000);
    expect(await world.storedRows()).toEqual([]);
  });
});

test('Discard all asks first, and deletes only the changes that it has asked about', async () => {
  const tab = await withRefusals();
  const asked = summaryOf(tab);
  expect(asked?.actions.at(-1)?.confirm?.label).toContain('40');
  await world.time.outcome(press(listed(tab)[0], 'Discard'));
  world.submitTooLate(tab, 'Ann');
  await world.untilListed(tab, ...guests.slice(1), 'Ann');
  await world.time.outcome(press(asked, 'Discard all'));
  expect(await world.storedRows()).toMatchObject([{ review: { text: 'Ann' } }]);
  expect(summaryOf(tab)).toBeUndefined();
});

test('many results are dismissed at once', async () => {
  const tab = await world.open({ onResult: (place) => `Place ${place}` });
  for (const guest of guests) tab.sync.submit(guest);
  await world.time.until(() => noticesOf(tab, 'result').length === guests.length, 'the results');
  await pressAll(tab, 'Dismiss all');
  expect([noticesOf(tab, 'result'), await world.storedRows()]).toEqual([[], []]);
});

test('many waiting changes offer no retry, and are sent in order after the upgrade', async () => {
  const dogs = guests.map((guest) => `dog of ${guest}`);
  const tab = await world.open({ rules: secondRules });
  for (const dog of dogs) tab.sync.submit(dog);
  await world.untilListed(tab, ...dogs);
  expect(summaryOf(tab)).toMatchObject({ list: { kind: 'waiting' }, actions: [{ label: 'Discard all' }] });
  await world.reloadOrganizer(secondRules);
  await world.untilSaved(tab);
  expect(names()).toEqual(dogs);
});

test('a list that grows by one change does not build its other notices again', async () => {
  const retry = vi.fn((_command: unknown) => 'Try again');
  const tab = await withRefusals({ texts: { retry }, onResult: () => 'Welcome' });
  tab.sync.getSnapshot();
  retry.mockClear();
  tab.sync.submit('Ann');
  await world.time.until(() => noticesOf(tab, 'result').length === 1, 'the result');
  expect(retry).not.toHaveBeenCalledWith(guests.at(-1));
});

test('a keystroke builds only the first notices again, unless the language has changed', async () => {
  const refused = vi.fn(() => 'Not saved');
  const tab = await withRefusals({ texts: { refused }, drafts: { command: ({ text }) => text } });
  tab.sync.getSnapshot();
  refused.mockClear();
  tab.sync.draft('guest').type('A');
  tab.sync.getSnapshot();
  expect(refused).toHaveBeenCalledTimes(5);
  refused.mockReturnValue('Nicht gespeichert');
  tab.sync.draft('guest').type('An');
  expect(listed(tab).at(-1)?.text).toBe('Nicht gespeichert');
});
