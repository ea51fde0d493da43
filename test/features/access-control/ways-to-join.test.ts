/** Joining an access-controlled group from several tabs of one browser, through a room, and as a server. */
import { expect, test } from 'vitest';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { resolveRoom } from '../../../src/features/rooms/resolve-room.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { RoomKey } from '../../../src/identity/group-room.ts';
import type { GroupId, PersonId } from '../../../src/ids.ts';
import { TestBrowser } from '../../host/browser.ts';
import { signalingUrl } from '../../host/tabs.ts';
import { Browsers, stopReasonOf, isRunning, sayings, type Sayings } from './browsers.ts';
import { tableOf } from '../../../src/features/access-control/member/access-policy.ts';

test('two tabs of a browser join with one invite as one user, and keep that identity when one tab closes', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const browser = new TestBrowser(browsers, 1);
  const database = new MemoryDatabase(await makeIdentity());
  const hosts = [browser.openOn(database, 0), browser.openOn(database, 1)] as const;
  const tabs = (await browsers.outcome(Promise.all(hosts.map((host) => host.join(sayings, first.invite))))) as [
    Sayings,
    Sayings,
  ];
  await browsers.until(() => tabs.every(isRunning), 'both to be in');
  expect(tableOf(browsers.memberOf(0))?.users.map(({ role }) => role)).toEqual(['owner', 'editor']);
  for (const [i, tab] of tabs.entries()) expect(await browsers.outcome(tab.propose(`tab ${i}`))).toBe(i + 1);
  hosts[0].close();
  expect(await browsers.outcome(tabs[1].propose('alone'))).toBe(3);
  await browsers.until(() => first.state.length === 3, 'the other browser to hear it');
  expect(new Set(first.state.map(({ by }) => by))).toEqual(new Set([database.host]));
});

test('a browser that was removed while offline rejoins with a new invite, while another tab opens the old invite', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const browser = new TestBrowser(browsers, 1);
  const database = new MemoryDatabase(await makeIdentity());
  const before = await browsers.outcome(browser.openOn(database, 0).join(sayings, first.invite));
  await browsers.until(() => isRunning(before), 'it to be in');
  before.close();
  await browsers.outcome(first.users.remove(database.host as string as PersonId));
  const invite = await browsers.outcome(first.invites.create());
  const old = browser.openOn(database, 1).join(sayings, before.invite);
  const opened = await browsers.outcome(
    Promise.allSettled([old, browser.openOn(database, 2).join(sayings, invite)] as Promise<Sayings>[]),
  );
  const [, { value: back = expect.fail() } = expect.fail()] = opened as { value?: Sayings }[];
  await browsers.until(() => stopReasonOf(back) !== null || first.users.list.length === 2, 'an answer');
  const isBack = (): boolean => back.me?.id === first.users.list[1]?.id && isRunning(back);
  await browsers.until(() => stopReasonOf(back) !== null || isBack(), 'it to be back');
  expect(stopReasonOf(back)).toBeNull();
  expect(await browsers.outcome(back.propose('here again'))).toBe(1);
  await browsers.until(() => first.state.length === 1, 'the other to hear it');
});

test('a room name admits users until a user is removed, and again after an owner calls setFindable(true)', async () => {
  const browsers = new Browsers();
  const key: RoomKey = { id: 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId, access: fullAccess(new Uint8Array(32).fill(5)) };
  const enter = async (number: number): Promise<Sayings> => {
    const host = await browsers.browser(number);
    return resolveRoom(host, sayings, key, { signaling: signalingUrl, wanted: null });
  };
  const first = await browsers.outcome(enter(0));
  const second = await browsers.outcome(enter(1));
  expect(second.id).toBe(first.id);
  expect(await browsers.outcome(second.propose('hello'))).toBe(1);
  await browsers.outcome(first.users.remove(browsers.user(1)));
  await expect(browsers.outcome(enter(2))).rejects.toMatchObject({ code: 'INVITE_ENDED' });
  await browsers.outcome(first.setFindable(true));
  const third = await browsers.outcome(enter(3));
  expect(await browsers.outcome(third.propose('hello again'))).toBe(2);
});

test('a log-only server votes, and admits new members while it is the only member online', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const invite = await browsers.outcome(first.invites.create({ role: 'server', uses: 1 }));
  const server = await browsers.opened((await browsers.browser(1)).join(statelessMachine, invite));
  await browsers.until(() => server.status().phase === 'running', 'the server to be in');
  expect(first.users.list.map(({ role }) => role)).toEqual(['owner', 'server']);
  await browsers.until(() => first.members.list.every(({ kind }) => kind === 'voter'), 'both to vote');
  await browsers.outcome(server.members.transferLeadership(server.memberId));
  const { invite: forEditors } = first;
  first.close();
  await browsers.until(() => server.status().quorum.reached, 'the server to go on alone');
  const late = await browsers.join(2, forEditors);
  await browsers.until(() => isRunning(late), 'the newcomer to be in');
  expect(late.users.list.map(({ role }) => role)).toEqual(['owner', 'server', 'editor']);
});
