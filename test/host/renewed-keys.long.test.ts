/** What the other members make of a browser whose sign-out has given it a new key. */
import { expect, test } from 'vitest';
import { ownerLosses } from '../../src/browser/owner-losses.ts';
import { peopleOf, personalLinks } from '../../src/group/personal-links.ts';
import { stopGroups } from '../../src/host/signing-out.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Team } from './team.ts';

const club = defineMachine<unknown, string, number>({
  name: 'club',
  initial: 0,
  may: 'editor',
  apply: (state) => ({ state, result: 0 }),
});

const meIn = (team: Team, browser: number) => team.page(browser).group.me ?? expect.unreachable();
const withoutKey = (team: Team, browser: number) => peopleOf(team.page(browser).group)?.ownerFacts()?.withoutKey;

async function signOut(team: Team, browser: number): Promise<void> {
  await team.outcome(stopGroups(team.page(browser).host, { ...team.target, renewsKeys: true }));
  await team.pass(4000);
}

async function addDevice(team: Team, browser: number): Promise<void> {
  await team.visit(browser, await team.outcome(team.page(0).group.users.linkDevice()), 4000);
}

async function verdict(team: Team, browser: number): Promise<string> {
  await team.pass(2000);
  const target = { ...team.target, renewsKeys: true, startedAt: Math.floor(team.clock.wallTime()) } as const;
  await team.losses(browser);
  const [loss] = await ownerLosses([team.databases[browser] ?? expect.unreachable()], target);
  return loss?.owner ?? 'none';
}

test('each visitor is a new user, who writes, reloads, and can be an only owner', async () => {
  const team = await Team.meet(3, {}, club);
  await addDevice(team, 3);
  const users = [meIn(team, 3).id];
  expect(users).toEqual([meIn(team, 0).id]);
  for (let i = 0; i < 3; i++) {
    await signOut(team, 3);
    await team.visit(3, undefined, 4000);
    expect(meIn(team, 3).role).toBe('editor');
    users.push(meIn(team, 3).id);
    await team.write(3);
  }
  expect(new Set(users).size).toBe(4);
  await team.visit(3, undefined, 4000);
  expect(meIn(team, 3).id).toBe(users.at(-1));

  await team.outcome(team.page(0).group.users.setRole(meIn(team, 3).id, 'owner'));
  await team.outcome(team.page(3).group.users.setRole(meIn(team, 0).id, 'editor'));
  expect(await verdict(team, 3)).toBe('lost');
  await team.outcome(personalLinks(team.page(3).group).create());
  expect(await verdict(team, 3)).toBe('none');
});

test("the only owner's other browser is a way back only while it is connected", async () => {
  const team = await Team.meet(3, {}, club);
  await addDevice(team, 3);
  expect(await verdict(team, 0)).toBe('none');
  await team.leave(3);
  expect(await verdict(team, 0)).toBe('lost');
});

test.each([
  ['given up its key', 'lost', signOut],
  ['only deleted its copy', 'none', (team: Team, browser: number) => team.discard(browser)],
])('if the browser of a second owner has %s, the verdict is %s', async (_, expected, leave) => {
  const team = await Team.meet(4, {}, club);
  await team.outcome(team.page(0).group.users.setRole(meIn(team, 3).id, 'owner'));
  await leave(team, 3);
  expect(await verdict(team, 0)).toBe(expected);
});

test('a browser that joins later learns which devices have no key, also of removed members', async () => {
  const team = await Team.meet(5, {}, club);
  const { device } = meIn(team, 3);
  const { member } = team.page(3).group.status();
  await signOut(team, 3);
  await team.discard(4);
  await team.outcome(team.page(0).group.members.remove(member.id));
  await team.visit(5, undefined, 4000);
  expect(withoutKey(team, 5)).toEqual([device]);
});
