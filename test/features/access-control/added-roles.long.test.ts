/** P58: adding roles makes the group's creator its only owner, and no link gives more than its terms say. */
import { expect, test } from 'vitest';
import type { Group } from '../../../src/group/group.ts';
import { decodeInvite } from '../../../src/identity/invite.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { signalingUrl } from '../../host/tabs.ts';
import { TrackedView } from '../../sync/tracked-view.ts';
import { Browsers } from './browsers.ts';

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (list: string[], text: string) => ({ state: [...list, text], result: list.length + 1 }),
};
const open = defineMachine(rules);
const withRoles = defineMachine({ ...rules, version: 2, may: 'editor', previous: open });
/** Makes the upgrade, and then does not enable access control, like a page that closes at once. */
const interrupted = defineMachine({ ...rules, version: 2, previous: open });

type List = Group<string[], string, number>;

const [ann, vic, rita, server] = [0, 1, 2, 3];

/** Ann has created a list. Vic has opened its link, and Rita its read-only link. All tabs are closed. */
async function sharedList(first: readonly string[] = ['first']) {
  const browsers = new Browsers();
  const created = await browsers.opened((await browsers.browser(ann)).create(open, signalingUrl));
  const { id, invite, readOnlyInvite } = created;
  for (const text of first) await browsers.outcome(created.propose(text));
  const visit = async (number: number, machine: typeof open | typeof withRoles = withRoles): Promise<List> =>
    browsers.opened((await browsers.browser(number)).join(machine, number === rita ? readOnlyInvite : invite));
  const visitors = [await visit(vic, open), await visit(rita, open)];
  await browsers.pass(10_000);
  const rolesIn = ({ users }: List) =>
    Object.fromEntries(users.list.map(({ id: user, role }) => [user, role])) as Record<string, string>;
  const roles = (...all: readonly string[]) => Object.fromEntries(all.map((role, i) => [browsers.user(i), role]));
  const leave = async (groups: readonly List[]): Promise<void> => {
    for (const group of groups) {
      group.close();
      await browsers.pass(10_000);
    }
  };
  return { browsers, id, invite, created, visitors, visit, rolesIn, roles, leave };
}

async function upgradedList() {
  const list = await sharedList();
  await list.leave([...list.visitors, list.created]);
  const owner = await list.visit(ann);
  await list.browsers.outcome(owner.upgrade());
  await list.browsers.until(() => owner.me !== null, 'the roles');
  return { ...list, owner };
}

test("P58 a visitor's page keeps the old rules, says why and offers a copy, until the creator's page adds roles", async () => {
  const { browsers, created, visitors, visit, rolesIn, roles, leave } = await sharedList();
  await leave([created, ...visitors.toReversed()]);
  const visitor = await visit(vic);
  const copies: string[][] = [];
  const view = new TrackedView(browsers, visitor, { copy: (state) => copies.push(state) });
  await view.shows('opened in the browser that created it. Until then, the list keeps its earlier rules');
  await expect(browsers.outcome(visitor.upgrade())).rejects.toMatchObject({ code: 'NOT_ALLOWED', outcome: 'not-done' });
  expect(await browsers.outcome(visitor.propose('second'))).toBe(2);
  await browsers.pass(60_000);
  expect([visitor.me, visitor.versions.pendingUpgrade]).toMatchObject([null, { from: 1, awaitsCreator: true }]);
  await view.press('Copy to a new list');
  expect(copies).toEqual([['first', 'second']]);

  const creator = await visit(ann);
  await new TrackedView(browsers, creator, { people: true }).shows('Create my link');
  expect(rolesIn(creator)).toEqual(roles('owner', 'editor', 'reader'));
  expect(await browsers.outcome(visitor.propose('third'))).toBe(3);
  expect(view.text).not.toContain('adds roles');
  await expect(browsers.outcome(visitor.users.remove(browsers.user(ann)))).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
  });
});

test('a visitor who returns after the roles were added is not refused an upgrade that changes nothing', async () => {
  const { browsers, owner, invite } = await upgradedList();
  await browsers.outcome(owner.users.setRole(browsers.user(vic), 'owner'));
  const visitor = await browsers.outcome((await browsers.browser(vic)).join(withRoles, invite));
  await browsers.outcome(visitor.upgrade({ timeoutMs: 60_000 }));
  expect(visitor.me?.role).toBe('owner');
});

test("P58 if the creator's page closes right after its upgrade, a visitor's page names her as the owner", async () => {
  const { browsers, created, visitors, visit, rolesIn, roles, leave } = await sharedList();
  await leave([...visitors, created]);
  const pages = [await visit(ann, interrupted), await visit(vic, interrupted)];
  await browsers.pass(10_000);
  await browsers.outcome(pages[0]?.upgrade() ?? expect.fail());
  await leave(pages);
  const visitor = await visit(vic);
  expect(await browsers.outcome(visitor.propose('second'))).toBe(2);
  expect(rolesIn(visitor)).toEqual(roles('owner', 'editor', 'reader'));
});

test('the first visitor of an empty list does not become its owner', async () => {
  const { browsers, created, visitors, visit, rolesIn, roles, leave } = await sharedList([]);
  await leave([created, ...visitors.toReversed()]);
  const visitor = await visit(vic);
  const view = new TrackedView(browsers, visitor, { copy: () => undefined });
  view.sync.submit('waiting');
  await view.shows('new changes wait until this list is opened in the browser that created it');
  expect([view.buttons, visitor.me]).toEqual([expect.arrayContaining(['Copy to a new list']), null]);
  const creator = await visit(ann);
  await browsers.until(() => creator.state.length === 1, 'the waiting change');
  expect(rolesIn(creator)).toEqual(roles('owner', 'editor', 'reader'));
});

test('a newcomer to a list with roles is never told to wait for its creator', async () => {
  const { browsers, invite } = await upgradedList();
  browsers.delayMs = 100;
  const newcomer = await browsers.outcome((await browsers.browser(4)).join(withRoles, invite));
  const view = new TrackedView(browsers, newcomer);
  const texts = new Set<string>();
  await browsers.until(
    () => {
      texts.add(view.text);
      return newcomer.me !== null && newcomer.state.length === 1;
    },
    'the join',
    1,
  );
  expect([...texts].join()).not.toContain('adds roles');
});

test('a server that the creator has never met does not become an owner', async () => {
  const { browsers, invite, created, visitors, visit, rolesIn, leave } = await sharedList();
  await leave([created]);
  const fixed = { guest: true };
  const hosted = await browsers.opened((await browsers.browser(server)).join(statelessMachine, invite, fixed));
  await browsers.pass(10_000);
  hosted.close();
  const creator = await visit(ann);
  await browsers.pass(10_000);
  await leave(visitors);
  await browsers.outcome(creator.upgrade({ timeoutMs: 60_000 }));
  await browsers.until(() => creator.me !== null, 'the roles');
  expect(rolesIn(creator)[browsers.user(server)]).toBe('editor');
});

test('a limited link is refused while it would contain an old link that is valid', async () => {
  const { browsers, owner } = await upgradedList();
  const until = Math.floor(browsers.clock.wallTime()) + 3_600_000;
  const attempts = [
    () => owner.invites.create({ role: 'reader', uses: 1 }),
    () => owner.invites.create({ role: 'reader', until }),
    () => owner.invites.create({ role: 'editor', uses: 1 }),
    () => owner.users.linkDevice(),
  ];
  const outcomes = async (): Promise<unknown[]> => {
    const settled = await browsers.outcome(Promise.allSettled(attempts.map((attempt) => attempt())));
    return settled.map((one) => (one.status === 'rejected' ? (one.reason as { code: string }).code : 'created'));
  };
  const revoke = (wanted: string): Promise<void> => {
    const { id } = owner.invites.list.find(({ role, by }) => role === wanted && by === null) ?? expect.fail();
    return browsers.outcome(owner.invites.revoke(id));
  };
  const refused = attempts.map(() => 'NOT_ALLOWED');
  expect(await outcomes()).toEqual(refused);
  expect(owner.invites.list).toHaveLength(2);
  // The full secret, which an editor's link contains, yields the read-only link.
  await revoke('editor');
  expect(await outcomes()).toEqual(refused);
  await revoke('reader');
  expect(await outcomes()).toEqual(attempts.map(() => 'created'));
});

test("only a reader's limited link can be created while the old full link alone is valid", async () => {
  const { browsers, owner, invite } = await upgradedList();
  const { id } = owner.invites.list.find(({ role }) => role === 'reader') ?? expect.fail();
  await browsers.outcome(owner.invites.revoke(id));
  const link = await browsers.outcome(owner.invites.create({ role: 'reader', uses: 1 }));
  expect(decodeInvite(link).access).not.toBe(decodeInvite(invite).access);
  await expect(browsers.outcome(owner.users.linkDevice())).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
});
