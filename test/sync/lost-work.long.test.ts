/** The offer of the changes that a recovery has dropped, and when their copy may be deleted. */
import { expect, test, vi } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SyncOptions } from '../../src/sync/types.ts';
import { SplitWorld, type User, type WorldOptions } from '../features/recovery/split-world.ts';
import { TestBrowser } from '../host/browser.ts';
import { KeptDatabase } from './kept-database.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

type Options = SyncOptions<string[], string, number>;

const rules = {
  name: 'list',
  initial: [] as string[],
  apply(state: string[], item: string) {
    if (state.includes(`no ${item}`)) throw new Error('Not wanted.');
    return { state: [...state, item], result: 0 };
  },
};
const machine = defineMachine(rules);
const retry: Options['retry'] = ({ text }, state) => (state.includes(text) ? null : text);
const lostChanges: Options['lostChanges'] = (state, lost) =>
  lost.filter((item) => !state.includes(item)).map((item) => ({ command: item, label: item, isDoubtful: false }));
const add = 'Add to the list';

/** The creator writes `last` and does `alone`. Ann continues without that, and the creator learns of it. */
async function dropped(alone?: (creator: User, world: SplitWorld) => Promise<unknown>, options?: WorldOptions) {
  const world = new SplitWorld({ machine, ...options });
  const { tabs } = world;
  const [creator = expect.fail(), ann = expect.fail()] = await world.meet(['ann'], async ([owner, user]) => {
    if (owner && user?.group.me) await tabs.outcome(owner.group.users.setRole(user.group.me.id, 'owner'));
    await tabs.pass(1000);
  });
  await creator.open();
  await alone?.(creator, world);
  await tabs.pass(1000);
  creator.leave();
  await ann.continueAlone();
  await creator.open();
  await ann.open();
  await tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
  const pages = new VirtualPages();
  const visit = async (given: Options = {}, code = world.machine): Promise<TrackedView> =>
    new TrackedView(tabs, await creator.open(code), given, pages);
  /** The offer appears once the creator has the group's state, and so before it is a member again. */
  const rejoin = async (): Promise<void> => {
    await (await visit()).shows(add);
    const isMember = (): boolean => creator.group.members.list.some(({ id }) => id === creator.group.memberId);
    await tabs.until(() => isMember() && creator.group.status().phase === 'running', 'the admission', 1);
  };
  const copies = async (): Promise<number> => {
    await tabs.pass(3000);
    return creator.disk.groups.size - 1;
  };
  return { tabs, creator, ann, pages, visit, rejoin, copies };
}

test.each([
  ['a browser', {}],
  ['a process', { platform: 'process' }],
  ['a group with roles', { machine: defineMachine({ ...rules, may: 'editor' }) }],
] as const)('sends only the ticked commands, and then deletes the copy, in %s', async (_, options) => {
  const { ann, visit, copies } = await dropped((user) => user.write('other').then(() => user.write('last')), options);
  const view = await visit();
  await view.shows(add);
  expect(view.choices.filter(({ doubt }) => doubt).map(({ label }) => label)).toEqual(['last', 'other', 'last']);
  expect(await view.press(add)).toContain('Tick');
  expect([await copies(), ann.group.state]).toEqual([1, ['shared', 'ann']]);
  expect(view.states).not.toContain('saved');
  await Promise.all([view.press(add, 'last'), view.press(add, 'last')]);
  expect([await copies(), ann.group.state, view.state]).toEqual([0, ['shared', 'ann', 'last', 'last'], 'saved']);
});

test.each(['the same', 'its own'])(
  'two tabs that add at once send a change once, each with %s command',
  async (which) => {
    const { tabs, creator, ann, pages, copies } = await dropped();
    const database = new KeptDatabase(creator.database, creator.disk);
    creator.leave();
    const browser = new TestBrowser(tabs, 20);
    const views: TrackedView[] = [];
    for (const tab of [0, 1]) {
      const group = await tabs.outcome(browser.openOn(database, tab).join(machine, ann.group.invite, { outbox: true }));
      const change = { command: which === 'the same' ? 'last 0' : `last ${tab}`, label: 'last', isDoubtful: false };
      views.push(new TrackedView(tabs, group, { lostChanges: () => [change] }, pages));
    }
    for (const view of views) await view.shows(add);
    for (const view of views) expect(view.states).not.toContain('saved');
    await Promise.all(views.map((view) => view.press(add, 'last')));
    expect([await copies(), ann.group.state]).toEqual([0, ['shared', 'ann', 'last 0']]);
    for (const view of views) await view.shows('All changes are saved');
  },
);

test('an offer stays on the page while the member waits for its vote', async () => {
  const { tabs, creator, visit, rejoin } = await dropped();
  tabs.delayMs = 50;
  await rejoin();
  const view = await visit();
  await view.shows(add);
  const seen = new Set<string>();
  for (let step = 0; step < 200; step++) {
    await tabs.pass(10);
    seen.add(`${creator.group.status().phase}, ${view.buttons.includes(add)}`);
  }
  expect([...seen].sort()).toEqual(['joining, true', 'running, true']);
});

test('an offer is withdrawn while the page shows a stale state', async () => {
  const { tabs, creator, visit } = await dropped();
  const view = await visit();
  await view.shows(add);
  const { control } = creator.group;
  Object.assign(control.replica(), { isCopy: true });
  control.changed();
  await tabs.pass(10);
  expect(view.buttons).not.toContain(add);
});

test('a refused change stays on offer, without those that were sent', async () => {
  const { ann, visit, copies } = await dropped((user) => user.write('other'));
  await ann.write('no last');
  const view = await visit();
  await view.shows(add);
  expect(await view.press(add, 'last', 'other')).toBe('Not wanted.');
  expect([await copies(), ann.group.state.at(-1), view.choices]).toMatchObject([1, 'other', [{ label: 'last' }]]);
  await view.press('Discard');
  expect([await copies(), view.state]).toEqual([0, 'saved']);
});

test('without an outbox, the copy outlasts an added change that is only in memory', async () => {
  const { tabs, ann, creator, visit, rejoin, copies } = await dropped(undefined, { options: { outbox: false } });
  await rejoin();
  creator.leave();
  await tabs.pass(15_000);
  ann.leave();
  const view = await visit();
  await view.shows(add);
  const adding = view.press(add, 'last');
  expect(await copies()).toBe(1);
  await ann.open();
  await adding;
  await view.shows('All changes are saved');
  expect([await copies(), ann.group.state.at(-1)]).toEqual([0, 'last']);
});

test('an empty comparison deletes nothing, but `retry` can prove that the group has every command', async () => {
  const { ann, visit, copies } = await dropped();
  const view = await visit({ retry, lostChanges: () => [] });
  await view.shows('nothing in it to add');
  expect([await copies(), view.buttons]).toEqual([1, ['Discard']]);
  await ann.write('last');
  expect([await copies(), view.text]).toEqual([0, 'All changes are saved']);
});

test.each([
  ['is incomplete', false],
  ['release 0.8.0 has wrongly called complete', true],
])('a copy whose list %s stays, until the states are compared', async (_, isComplete) => {
  const { creator, ann, visit, copies } = await dropped((user) => user.write('unlisted'));
  await (await visit()).shows(add);
  await copies();
  for (const [id, record] of creator.disk.groups) {
    if (record.lost)
      creator.disk.groups.set(id, { ...record, lost: { indexes: record.lost.indexes.slice(0, 1), isComplete } });
  }
  const view = await visit({ retry });
  await view.shows('cannot be listed');
  await view.press(add, 'last');
  expect([await copies(), view.state, view.buttons]).toEqual([1, 'unsaved', ['Discard']]);
  const comparing = await visit({ retry, lostChanges });
  await comparing.shows(add);
  await comparing.press(add, 'unlisted');
  expect([await copies(), ann.group.state]).toEqual([0, ['shared', 'ann', 'last', 'unlisted']]);
});

test('a copy that halts after a rollback is not compared, and is offered after the next deployment', async () => {
  const next = defineMachine({ ...rules, version: 2, previous: machine, migrate: (state) => state });
  const { visit, copies } = await dropped(async (user, { tabs }) => {
    await tabs.outcome((await user.open(next)).upgrade());
    await user.write('upgraded');
  });
  const view = await visit({ lostChanges, retry: () => null });
  await view.shows('cannot read');
  expect([await copies(), view.state, view.buttons]).toEqual([1, 'unsaved', ['Discard']]);
  const deployed = await visit({ lostChanges }, next);
  await deployed.shows(add);
  expect(deployed.choices.map(({ label }) => label)).toEqual(['last', 'upgraded']);
});

test('callbacks that throw are reported, and lose neither the copy nor the status', async () => {
  const { visit, copies } = await dropped();
  const fail = (): never => expect.fail('broken');
  const view = await visit({ lostChanges: fail, retry: () => null });
  const errors: unknown[] = [];
  const defer = view.page.clock.defer.bind(view.page.clock);
  vi.spyOn(view.page.clock, 'defer').mockImplementation((run) =>
    defer(() => {
      try {
        run();
      } catch (error) {
        errors.push(error);
      }
    }),
  );
  await view.shows('cannot read');
  expect([await copies(), view.state, String(errors[0])]).toEqual([1, 'unsaved', 'AssertionError: broken']);
});

test('a failure to list the copies is shown instead of "saved", and the read is repeated', async () => {
  const world = new SplitWorld();
  const ann = await world.user('ann');
  const group = await ann.open();
  vi.spyOn(ann.database, 'groups').mockRejectedValueOnce(new Error('the disk has failed'));
  const view = new TrackedView(world.tabs, group);
  await view.shows('Something went wrong');
  expect(view.state).toBe('unsaved');
  await view.shows('All changes are saved');
});

test('does not say saved while a replaced log awaits its comparison', async () => {
  const world = new SplitWorld();
  const ann = await world.user('ann');
  const group = await ann.open();
  const { groups } = ann.disk;
  const record = groups.get(group.id) ?? expect.fail();
  const copy = 'c'.repeat(22) as typeof group.id;
  groups.set(copy, { ...record, group: copy, origin: { group: group.id, serverKey: null } });
  groups.set(group.id, { ...record, retainedLogs: [{ group: copy, applied: 0, commit: 0, sessions: [] }] });
  const view = new TrackedView(world.tabs, group);
  await world.tabs.pass(2000);
  expect(view.states).not.toContain('saved');
  groups.delete(copy);
  await view.shows('All changes are saved');
});

test('a copy stays if a ticked change has been replaced since the user saw it', async () => {
  const { tabs, ann, visit, copies } = await dropped((user) => user.write('other'), { Database: KeptDatabase });
  const view = await visit({
    lostChanges: (state) =>
      ['last', state.includes('moved') ? 'moved other' : 'other'].map((command) => ({
        command,
        label: command,
        isDoubtful: false,
      })),
  });
  await view.shows(add);
  const ticked = view.choices.map(({ id }) => id);
  const action = view.sync.getSnapshot().notices.find(({ kind }) => kind === 'lost')?.actions[0] ?? expect.fail();
  await ann.write('moved');
  await tabs.pass(1000);
  await tabs.outcome(action.run(ticked));
  expect([await copies(), view.choices]).toMatchObject([1, [{ label: 'moved other' }]]);
});

test('a copy stays while `lostChanges` finds something in it, whatever `retry` says', async () => {
  const { visit, copies } = await dropped();
  const view = await visit({ lostChanges, retry: () => null });
  await view.shows(add);
  expect(await copies()).toBe(1);
});

test('a copy stays if the disk has no room for its change', async () => {
  const { creator, visit, copies } = await dropped(undefined, { Database: KeptDatabase });
  const view = await visit();
  await view.shows(add);
  // Only the small tombstone still fits.
  let hasFailed = false;
  const database = creator.database instanceof KeptDatabase ? creator.database : expect.fail();
  database.beforeCommit = (writes) => {
    if (hasFailed && writes.every((write) => 'take' in write)) return;
    hasFailed = true;
    throw new RaftError('QUOTA_EXCEEDED', 'the disk is full');
  };
  expect(await view.press(add, 'last')).toBeTypeOf('string');
  expect([await copies(), view.choices]).toMatchObject([1, [{ label: 'last' }]]);
});

test('a copy outlasts an added change that is refused later, and kept only in memory', async () => {
  const { tabs, ann, creator, visit, rejoin, copies } = await dropped(undefined, { options: { outbox: false } });
  await rejoin();
  creator.leave();
  await tabs.pass(15_000);
  await ann.write('no last');
  ann.leave();
  const view = await visit();
  await view.shows(add);
  await view.press(add, 'last');
  await ann.open();
  await view.shows('Not saved: Not wanted.');
  expect(await copies()).toBe(1);
});

test('a copy whose lost commands are only in its snapshot is not taken as redundant', async () => {
  const options = { snapshots: { trailingEntries: 0 } };
  const { visit, copies } = await dropped(
    async (user, { tabs }) => {
      await user.write('other');
      await tabs.outcome(user.group.snapshot());
    },
    { options },
  );
  await (await visit({ retry })).shows('cannot be listed');
  expect(await copies()).toBe(1);
});
