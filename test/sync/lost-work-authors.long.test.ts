/** The offers of a copy in a group with roles, and of a copy that replays differently than it did. */
import { expect, test, vi } from 'vitest';
import type { HostIdentity } from '../../src/identity/host-keys.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { GroupRecord } from '../../src/storage/database.ts';
import type { MemoryStores } from '../../src/storage/memory.ts';
import type { SyncNotice, SyncOptions } from '../../src/sync/types.ts';
import { SplitWorld, type User } from '../features/recovery/split-world.ts';
import { KeptDatabase } from './kept-database.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

type Options = SyncOptions<string[], string, number>;

class DiskDatabase extends KeptDatabase {
  constructor(identity: HostIdentity, stores?: MemoryStores) {
    super(identity, stores);
    this.durability = 'strict';
  }
}

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], item: string) => ({ state: [...state, item], result: 0 }),
};
const plain = defineMachine(rules);
const withRoles = defineMachine({ ...rules, may: 'editor' });
const lostChanges: Options['lostChanges'] = (state, lost) =>
  lost.filter((item) => !state.includes(item)).map((item) => ({ command: item, label: item, isDoubtful: false }));
const add = 'Add to the list';
const addAsMine = 'Add to the list as mine';
const cysName = '<b>Cy</b>';

type Preparation = (creator: User, cy: User, world: SplitWorld) => Promise<void>;

/** A threshold turns checkpoints off, so that a copy's state comes from a replay. */
const replaying = { snapshots: { threshold: 10_000 } };

/** The creator writes `mine` and `last`, and Cy `hers`. Ann continues without these, and the creator steps down. */
async function dropped(machine = withRoles, prepare?: Preparation, options = {}) {
  const world = new SplitWorld({ machine, Database: DiskDatabase, options });
  const { tabs } = world;
  const [creator = expect.fail(), ann = expect.fail()] = await world.meet(['ann'], async ([owner, user]) => {
    if (owner && user?.group.me) await tabs.outcome(owner.group.users.setRole(user.group.me.id, 'owner'));
    await tabs.pass(1000);
  });
  await creator.open();
  await creator.write('mine');
  const cy = await world.user('cy');
  await prepare?.(creator, cy, world);
  await cy.open();
  await cy.write('hers');
  cy.group.presence.set({ name: cysName });
  await tabs.pass(4000);
  cy.leave();
  await tabs.pass(15_000);
  creator.leave();
  await ann.continueAlone();
  await creator.open();
  await ann.open();
  await tabs.until(() => creator.group.status().stopped !== null, 'the creator to step down');
  const pages = new VirtualPages();
  const visit = async (given: Options = {}, code = machine): Promise<TrackedView> => {
    const view = new TrackedView(tabs, await creator.open(code), given, pages);
    await view.shows('Discard');
    await tabs.until(() => !creator.group.status().problem, 'the link to Ann', 50);
    await tabs.pass(100);
    return view;
  };
  const copies = async (): Promise<GroupRecord[]> => {
    await tabs.pass(3000);
    return [...creator.disk.groups.values()].filter(({ origin }) => origin !== undefined);
  };
  const edit = async (change: (copy: GroupRecord) => GroupRecord): Promise<void> => {
    for (const copy of await copies()) creator.disk.groups.set(copy.group, change(copy));
  };
  return { tabs, creator, ann, pages, visit, copies, edit };
}

const offersOf = (view: TrackedView): SyncNotice[] =>
  view.sync.getSnapshot().notices.filter(({ kind }) => kind === 'lost');
const labelsOf = (view: TrackedView): string[][] =>
  offersOf(view).map(({ choices = [] }) => choices.map(({ label }) => label));
const asReleased = ({ replaced: _replaced, ...copy }: GroupRecord): GroupRecord => copy;

test("does not offer a command that reached the log after its author's removal", async () => {
  const { visit } = await dropped(withRoles, async (creator, cy, world) => {
    // The removal revokes the invite.
    await cy.open();
    await cy.write('first');
    const di = await world.user('di');
    await di.open();
    await di.write('early');
    const removal = creator.group.users.remove(di.group.me?.id ?? expect.fail());
    const late = di.group.propose('late').catch(() => undefined);
    await world.tabs.outcome(Promise.all([removal, late]));
    await world.tabs.pass(3000);
    di.leave();
    cy.leave();
    expect(creator.group.state).not.toContain('late');
    expect(JSON.stringify(creator.group.control.replica().member.logTail(100))).toContain('late');
  });
  expect(labelsOf(await visit())).toEqual([
    ['last', 'mine'],
    ['first', 'early', 'hers'],
  ]);
});

test('keeps the offers apart between the removal of their user and the stop of her group', async () => {
  const { tabs, creator, ann, visit } = await dropped();
  const view = await visit();
  // A real removal leaves this state for only a few milliseconds.
  vi.spyOn(creator.group, 'me', 'get').mockReturnValue(null);
  await ann.write('later');
  await tabs.until(() => creator.group.state.includes('later'), 'the next entry');
  await tabs.pass(100);
  expect(labelsOf(view)).toEqual([['last', 'mine'], ['hers']]);
});

test('P47 offers the commands of others separately, and keeps the copy until both offers are decided', async () => {
  const { tabs, creator, ann, visit, copies } = await dropped();
  const view = await visit();
  expect(labelsOf(view)).toEqual([['last', 'mine'], ['hers']]);
  expect(offersOf(view)[1]?.text).toMatch(
    `changes by ${cysName} that the shared list lacks. If you add them, they become yours`,
  );
  expect(view.choices.at(-1)?.doubt).toContain(`By ${cysName}.`);
  const [listed] = await tabs.outcome(creator.group.listCopies());
  expect(listed).toEqual({ id: listed?.id, commands: ['last', 'mine', 'hers'], isComplete: true });

  await view.press(add, 'mine');
  expect([(await copies()).length, ann.group.state]).toEqual([1, ['shared', 'ann', 'mine']]);
  const reloaded = await visit();
  expect([labelsOf(reloaded), reloaded.state]).toEqual([[['hers']], 'unsaved']);
  await reloaded.press(addAsMine, 'hers');
  expect([await copies(), ann.group.state, reloaded.state]).toEqual([[], ['shared', 'ann', 'mine', 'hers'], 'saved']);
});

test.each([
  ['own', 0, [['hers']]],
  ['foreign', 1, [['last', 'mine']]],
])('discarding the %s commands leaves the other offer, also after a reload', async (_, place, left) => {
  const { tabs, ann, visit, copies } = await dropped();
  const discard = offersOf(await visit())[place]?.actions[1] ?? expect.fail();
  await tabs.outcome(discard.run());
  const view = await visit();
  expect(labelsOf(view)).toEqual(left);
  await view.press('Discard');
  expect([await copies(), ann.group.state, view.state]).toEqual([[], ['shared', 'ann'], 'saved']);
});

test('two tabs that decide at once send nothing twice, and nothing that the other has declined', async () => {
  const { tabs, creator, ann, pages, visit, copies } = await dropped();
  const first = await visit();
  const second = new TrackedView(tabs, await creator.openTab(1), {}, pages);
  await second.shows(addAsMine);
  await Promise.all([first.press(add, 'mine'), second.press(add, 'mine', 'last')]);
  expect([(await copies()).length, labelsOf(first), labelsOf(second)]).toEqual([1, [['hers']], [['hers']]]);
  await Promise.all([first.press(addAsMine, 'hers'), second.press(addAsMine, 'hers')]);
  expect([await copies(), ann.group.state]).toEqual([[], ['shared', 'ann', 'mine', 'hers']]);
});

test("a command from another device of the user is the user's own", async () => {
  const { visit } = await dropped(withRoles, async (creator, device, { tabs }) => {
    device.link = await tabs.outcome(creator.group.users.linkDevice());
  });
  expect(labelsOf(await visit())).toEqual([['last', 'mine', 'hers']]);
});

test.each([
  ['with authors', withRoles, true],
  ['without authors', plain, false],
])('the results of `lostChanges` are one offer in a group %s', async (_, machine, hasAuthors) => {
  const { visit, copies } = await dropped(machine);
  expect(labelsOf(await visit()).length).toBe(hasAuthors ? 2 : 1);
  const view = await visit({ lostChanges });
  expect([labelsOf(view), view.text.includes('become yours')]).toEqual([[['last', 'mine', 'hers']], hasAuthors]);
  await view.press(add, 'hers');
  expect(await copies()).toEqual([]);
});

test('P47 an edited reducer is reported at every visit, and the commands are offered instead of the state', async () => {
  const { tabs, creator, visit, copies } = await dropped(plain, undefined, replaying);
  const edited = defineMachine({
    ...rules,
    apply: (state: string[], item: string) => ({
      state: ['shared', 'ann'].includes(item) ? [...state, item] : state,
      result: 0,
    }),
  });
  expect((await visit({ lostChanges }, edited)).text).toContain('reads differently');
  const copy = await tabs.outcome(creator.host.open(edited, (await copies())[0] ?? expect.fail()));
  await tabs.pass(5000);
  expect(copy.status().member.replayDifference).toBeDefined();
  copy.close();

  const view = await visit({ lostChanges }, edited);
  expect([labelsOf(view), view.state]).toEqual([[['last', 'mine', 'hers']], 'unsaved']);
  await view.press(add, 'last', 'mine', 'hers');
  expect([(await copies()).length, view.buttons]).toEqual([1, ['Discard']]);
  expect(view.text).toContain('reads differently');
});

test('a copy without a digest is never called empty, and stays if the reducer now rejects a command', async () => {
  const { visit, copies, edit } = await dropped(plain, undefined, replaying);
  expect((await visit({ lostChanges: () => [] })).text).toContain('nothing in it to add');
  await edit(asReleased);
  const unchecked = await visit({ lostChanges: () => [] });
  expect([unchecked.text, unchecked.state]).toEqual([expect.stringContaining('cannot check'), 'unsaved']);

  const apply: typeof rules.apply = (state, item) => (item === 'mine' ? expect.fail() : rules.apply(state, item));
  const view = await visit({ lostChanges }, defineMachine({ ...rules, apply }));
  await view.press(add, 'last', 'hers');
  expect([(await copies()).length, view.text]).toEqual([1, expect.stringContaining('cannot check')]);
});

test("signatures that do not verify are reported, and their commands are not taken as the user's own", async () => {
  const { visit, edit } = await dropped(withRoles, undefined, replaying);
  await visit();
  await edit((copy) => ({ ...asReleased(copy), generation: [{ id: copy.group, index: 0, term: 0 }] }));
  const view = await visit({ lostChanges });
  expect(view.text).toMatch(/by an unknown user.*reads differently/);
  expect(view.buttons).toEqual([addAsMine, 'Discard']);
});

test('an owner who recovers from a store that a recovery has outdated keeps its commands', async () => {
  const { tabs, creator, ann } = await dropped();
  ann.leave();
  await creator.continueAlone();
  await creator.open();
  await tabs.pass(1000);
  expect(creator.group.state).toEqual(['shared', 'last', 'mine', 'hers', 'creator']);
});
