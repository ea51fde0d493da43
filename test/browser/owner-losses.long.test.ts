/** Which groups would be left without an owner if a browser lost its key, judged from its stores alone. */
import { expect, test, vi } from 'vitest';
import { ownerLosses } from '../../src/browser/owner-losses.ts';
import { RaftError } from '../../src/errors.ts';
import { pageCode } from '../../src/features/page-features.ts';
import { personalLinks } from '../../src/group/personal-links.ts';
import type { PersonId } from '../../src/ids.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { Team } from '../host/team.ts';

const club = defineMachine<unknown, string, number>({
  name: 'club',
  initial: 0,
  may: 'editor',
  apply: (state) => ({ state, result: 0 }),
});

const databaseOf = (team: Team, browser: number) => team.databases[browser] ?? expect.unreachable();
const userOf = (team: Team, browser: number): PersonId => team.page(browser).group.me?.id ?? expect.unreachable();

async function verdict(team: Team, ...browsers: readonly number[]): Promise<string> {
  await team.pass(2000);
  // As in `signOut`, an open group first saves what the other members have.
  for (const browser of browsers) await team.losses(browser);
  const losses = await ownerLosses(browsers.map((browser) => databaseOf(team, browser)));
  return losses[0]?.owner ?? 'none';
}

const createLink = (team: Team, browser: number) => team.outcome(personalLinks(team.page(browser).group).create());

test('only the only owner needs a link, and only her own, for as long as it lasts', async () => {
  const team = await Team.meet(2, {}, club);
  await createLink(team, 1);
  expect([await verdict(team, 0), await verdict(team, 1)]).toEqual(['lost', 'none']);
  const { device } = await createLink(team, 0);
  expect(await verdict(team, 0)).toBe('none');
  await team.outcome(team.page(0).group.users.removeDevice(device));
  expect(await verdict(team, 0)).toBe('lost');
});

test.each([false, true])('reads the snapshot of a closed group (with a link: %s)', async (hasLink) => {
  const team = await Team.meet(2, {}, club);
  if (hasLink) await createLink(team, 0);
  await team.outcome(team.page(0).group.snapshot());
  await verdict(team, 0);
  await team.leave(0);
  expect(await verdict(team, 0)).toBe(hasLink ? 'none' : 'lost');
});

test('a second owner suffices, unless her key is deleted too', async () => {
  const team = await Team.meet(2, {}, club);
  await team.outcome(team.page(0).group.users.setRole(userOf(team, 1), 'owner'));
  expect([await verdict(team, 0), await verdict(team, 0, 1)]).toEqual(['none', 'lost']);
});

test('a server that has been made an owner does not suffice', async () => {
  const team = await Team.meet(1, {}, club);
  const { invites, users } = team.page(0).group;
  await team.visit(1, await team.outcome(invites.create({ role: 'server' })), 4000);
  await team.outcome(users.setRole(userOf(team, 1), 'owner'));
  expect(await verdict(team, 0)).toBe('lost');
});

test('a link does not count until a writer who stays has it', async () => {
  const team = await Team.meet(2, {}, club);
  await team.visit(2, team.page(0).group.readOnlyInvite);
  await team.leave(1);
  await createLink(team, 0);
  expect(await verdict(team, 0)).toBe('lost');
  await team.visit(1, undefined, 4000);
  expect([await verdict(team, 0), await verdict(team, 0, 1)]).toEqual(['none', 'lost']);
  expect(await team.signOut(1)).toEqual(['done']);
  expect(await verdict(team, 0)).toBe('lost');
});

test('a link that is not known to be committed does not count', async () => {
  const team = await Team.meet(2, {}, club);
  const database = databaseOf(team, 0);
  const before = await database.wholeLog?.(team.page(0).group.id);
  await createLink(team, 0);
  const after = await database.wholeLog?.(team.page(0).group.id);
  if (!before || !after) expect.unreachable();
  const state = { ...after.state, hardState: before.state.hardState };
  vi.spyOn(database, 'wholeLog').mockResolvedValue({ ...after, state });
  expect(await verdict(team, 0)).toBe('lost');
});

test('a link that a failed replacement has never returned does not count', async () => {
  const team = await Team.meet(2, {}, club);
  const { group } = team.page(0);
  const old = await createLink(team, 0);
  const removeDevice = group.users.removeDevice.bind(group.users);
  vi.spyOn(group.users, 'removeDevice').mockImplementationOnce((device) => {
    void removeDevice(device);
    return Promise.reject(new RaftError('ABORTED', 'the caller has given up', { outcome: 'unknown' }));
  });
  await expect(team.outcome(personalLinks(group).create())).rejects.toMatchObject({ code: 'ABORTED' });
  expect(await verdict(team, 0)).toBe('lost');
  expect(personalLinks(group).list.map(({ device }) => device === old.device)).toEqual([false]);
  await createLink(team, 0);
  expect(await verdict(team, 0)).toBe('none');
});

test('an account is exempt', async () => {
  const team = await Team.meet(1, {}, club);
  await databaseOf(team, 0).updateGroup(team.page(0).group.id, { account: userOf(team, 0) });
  expect(await verdict(team, 0)).toBe('none');
});

test('without the code of access control, a group with roles is unchecked, and one without is no loss', async () => {
  const withRoles = await Team.meet(2, {}, club);
  const failure = new RaftError('NOT_SUPPORTED', 'the download has failed');
  const download = vi.spyOn(pageCode, 'accessControl').mockRejectedValue(failure);
  expect(await verdict(withRoles, 1)).toBe('unchecked');
  expect(await verdict(await Team.meet(1, {}), 0)).toBe('none');
  download.mockRestore();
});
