/** The problems that a tracker reports, and the steps that it offers against them. */
import { expect, test, vi } from 'vitest';
import { makeServerKey } from '../../src/features/server-client/server-public-key.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import type { PersonId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { trackSync } from '../../src/sync/track-sync.ts';
import { splitInTwo, SplitWorld, type User } from '../features/recovery/split-world.ts';
import { TestBrowser } from '../host/browser.ts';
import { list, Tabs } from '../host/tabs.ts';
import { unsealed } from '../released/unsealed.ts';
import { collectWarnings } from '../warnings.ts';
import { TrackedView } from './tracked-view.ts';
import { VirtualPages } from './virtual-page.ts';

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], item: string) => ({ state: [...state, item], result: 0 }),
};

test('continues without a browser that does not return, with the pending change', async () => {
  const world = new SplitWorld();
  const [, ann = expect.fail()] = await world.meet(['ann']);
  const view = new TrackedView(world.tabs, await ann.open());
  view.sync.submit('mine');
  await view.shows('Continue without them');
  const action = { tone: 'danger', confirm: { label: 'Continue, and accept the loss' } };
  expect(view.sync.getSnapshot()).toMatchObject({ state: 'problem', notices: [{ actions: [action] }] });
  expect(await view.press('Continue without them')).toBeUndefined();
  expect([view.state, view.reopenings]).toEqual(['blocked', 1]);
  await new TrackedView(world.tabs, await ann.open()).shows('All changes are saved');
  expect(ann.group.state).toEqual(['shared', 'mine']);
});

test.each(['owner', 'editor', 'reader'] as const)(
  'with roles, only an owner is offered a recovery: %s',
  async (role) => {
    const world = new SplitWorld({ machine: defineMachine({ ...rules, may: 'editor' }) });
    const [, ann = expect.fail()] = await world.meet(
      ['ann'],
      async ([creator = expect.fail(), user = expect.fail()]) => {
        await world.tabs.outcome(creator.group.users.setRole(user.group.me?.id ?? expect.fail(), role));
        await world.tabs.pass(2000);
      },
    );
    const view = new TrackedView(world.tabs, await ann.open());
    await view.shows(role === 'owner' ? 'Continue without' : 'ask an owner');
    expect(view.buttons).toHaveLength(role === 'owner' ? 1 : 0);
  },
);

test.each([
  ['the last leader is a voter', true],
  ['all known voters are online', false],
])('an owner who has missed the demotion of a connected voter is offered a recovery: %s', async (_, isVoter) => {
  const world = new SplitWorld({ machine: defineMachine({ ...rules, may: 'editor' }) });
  const { tabs } = world;
  const [ann, ben, cat] = [await world.user('ann'), await world.user('ben'), await world.user('cat')];
  const idOf = ({ group }: User): PersonId => group.me?.id ?? expect.fail();
  const hasVoters = ({ group }: User, count: number): boolean =>
    group.members.list.filter(({ kind }) => kind === 'voter').length === count;
  const present = isVoter ? [ben, cat, ann] : [ben, cat];
  for (const user of present) await user.open();
  await tabs.until(() => present.every((user) => hasVoters(user, present.length)), 'the voters', 50);
  await world.converge(present);
  await tabs.outcome(ben.group.users.setRole(idOf(cat), 'owner'));
  await tabs.pass(2000);
  ben.leave();
  if (!isVoter) await ann.open();
  await world.converge([ann, cat]);
  await tabs.outcome(cat.group.users.setRole(idOf(ann), 'owner'));
  await tabs.outcome(ann.group.users.setRole(idOf(cat), 'reader'));
  const isReader = ({ group }: User): boolean =>
    group.members.list.some(({ id, kind }) => id === group.memberId && kind === 'reader');
  await tabs.until(() => isReader(cat), 'the demotion', 50);
  ann.leave();

  const view = new TrackedView(tabs, await ben.open());
  view.sync.submit('mine');
  await tabs.until(() => ben.group.status().cause?.kind === 'electing', 'the election');
  await view.shows('Continue without them');
  expect(ben.group.status().cause).toMatchObject({ kind: 'no-quorum', needed: 1 });
  expect(await view.press('Continue without them')).toBeUndefined();
  await new TrackedView(tabs, await ben.open()).shows('All changes are saved');
  await tabs.until(() => cat.group.status().stopped?.code === 'RECOVERED', 'the reader to learn of the recovery');
  await cat.open();
  expect(await world.converge([ben, cat])).toEqual(['mine']);
});

test('a split is a problem on both sides, until one dismisses it and the other joins', async () => {
  const { tabs, survivor, other } = await splitInTwo();
  const staying = new TrackedView(tabs, survivor.group);
  const joining = new TrackedView(tabs, other.group);
  await tabs.pass(1000);
  expect(new Set([...staying.states, ...joining.states])).toEqual(new Set(['problem']));
  expect([staying.buttons, joining.buttons]).toEqual([['Dismiss', 'Join their version'], ['Join the shared list']]);
  await staying.press('Dismiss');
  await staying.shows('All changes are saved');
  await joining.press('Join the shared list');
  expect(joining.reopenings).toBe(1);
  const joined = new TrackedView(tabs, await other.open());
  await joined.shows('Add to the list');
  expect(joined.choices).toMatchObject([{ label: other.name }]);
  expect(joined.states).not.toContain('saved');
});

test.each([
  ['a sealed', list, 'Continue anyway', 'blocked'],
  ['an unsealed', unsealed(defineMachine(rules)), 'differs from what was saved', 'problem'],
])(
  'a replay that differs in %s group is shown in every tab, also in a later one',
  async (_, original, words, state) => {
    collectWarnings();
    const tabs = new Tabs();
    const browser = new TestBrowser(tabs, 0);
    browser.database.durability = 'strict';
    const first = await tabs.opened(browser.open(0).create(original, null));
    // The page closes before its checkpoint, so the next one replays the command.
    await tabs.outcome(first.propose('milk'));
    first.close();
    const edited = defineMachine({ ...rules, apply: (state, item: string) => rules.apply(state, item.toUpperCase()) });
    const pages = new VirtualPages();
    await tabs.pass(100);
    for (const tab of [1, 2]) {
      const view = new TrackedView(tabs, await tabs.outcome(browser.open(tab).join(edited, first.invite)), {}, pages);
      await view.shows(words);
      await tabs.pass(1000);
      expect(view.state).toBe(state);
      expect(view.states).not.toContain('saved');
    }
  },
);

test("counts an edited field and another tab's change as unsaved", async () => {
  const world = new SplitWorld();
  const [creator = expect.fail(), ann = expect.fail()] = await world.meet(['ann']);
  const view = new TrackedView(world.tabs, await ann.open());
  new TrackedView(world.tabs, await ann.openTab(1)).sync.submit('there');
  await view.shows('1 unsaved change in another tab');
  await creator.open();
  await view.shows('All changes are saved');
  view.page.setEditedFields(1);
  expect([view.state, view.text]).toEqual(['unsaved', 'You have unsaved text in a field']);
});

/** Returns a group whose leader was a server, which now refuses it. */
async function refusedByServer(code: string, message: string) {
  collectWarnings();
  const tabs = new Tabs();
  const fetch = (): Promise<Response> => Promise.resolve(Response.json({ code, message }, { status: 503 }));
  const host = new TestBrowser(tabs, 0).open(0, { fetch });
  const address = signalingOf(`ws://127.0.0.1/sync#${(await makeServerKey()).publicKey}`);
  const group = await tabs.opened(host.create(list, address, { autopilot: false, outbox: true }));
  const server = await tabs.opened(new TestBrowser(tabs, 1).open(0, { fetch }).join(statelessMachine, group.invite));
  await tabs.until(() => group.members.list.length === 2, 'the server to join');
  await tabs.outcome(group.members.promote(server.memberId));
  await tabs.outcome(group.members.transferLeadership(server.memberId));
  for (const each of [group, server]) each.close();
  return { tabs, group: await tabs.outcome(host.join(list, group.invite, { autopilot: false, outbox: true })) };
}

test('continues from this browser after the server has lost the group', async () => {
  const { tabs, group } = await refusedByServer(
    'recovering',
    'it has lost its data or was replaced, and the group needs a recovery',
  );
  const view = new TrackedView(tabs, group, { copy: String });
  await view.shows('Continue from this browser');
  expect(view.buttons).toHaveLength(1);
  await view.press('Continue from this browser');
  expect([group.status().stopped?.code, view.reopenings]).toEqual(['RECOVERED', 1]);
});

test('copies a deleted group with its pending changes, and reports a failure to do so', async () => {
  const { tabs, group } = await refusedByServer('deleted', 'its operator has deleted the group');
  const copy = vi.fn<(state: string[]) => Promise<string>>().mockRejectedValueOnce(new Error()).mockResolvedValue('id');
  const view = new TrackedView(tabs, group, { copy });
  view.sync.submit('pending');
  await view.shows('Copy to a new list');
  expect(view.buttons).toHaveLength(1);
  expect(await view.press('Copy to a new list')).toBe('Something went wrong on this page.');
  expect(await view.press('Copy to a new list')).toBeUndefined();
  expect(copy).toHaveBeenLastCalledWith(['pending']);
});

test('a translation that throws is reported, and falls back to English', async () => {
  const tabs = new Tabs();
  const errors = tabs.catchErrors();
  const group = await tabs.opened(tabs.open(0).create(list, null));
  const sync = trackSync(group, { texts: { status: () => expect.fail('broken') } });
  await tabs.until(() => sync.getSnapshot().notices[0]?.text === 'All changes are saved', 'the status');
  expect(String(errors[0])).toContain('broken');
});

test("warns from 80 % of the server's limit, also while changes never pause", async () => {
  const tabs = new Tabs();
  const fetch = (): Promise<Response> => Promise.resolve(new Response(null, { status: 204 }));
  const address = signalingOf(`ws://127.0.0.1/sync#${(await makeServerKey()).publicKey}`);
  const group = await tabs.opened(new TestBrowser(tabs, 0).open(0, { fetch }).create(list, address));
  // The simulated signaling server announces no limit.
  const measure = group.size.bind(group);
  const size = vi.spyOn(group, 'size').mockImplementation(() => ({ ...measure(), maxBytes: 10_000 }));
  const view = new TrackedView(tabs, group);
  view.sync.submit('x'.repeat(7500));
  await tabs.pass(1000);
  expect(view.text).not.toContain('full');
  view.sync.submit('x'.repeat(600));
  size.mockClear();
  const stop = tabs.clock.every(300, () => view.sync.submit('x'));
  await view.shows('% full');
  expect(size).toHaveBeenCalledOnce();
  stop();
  view.sync.submit('x'.repeat(3000));
  await view.shows('This list is full');
});
