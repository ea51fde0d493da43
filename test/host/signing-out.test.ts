/** A host's part in a sign-out, in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { SignOutListener } from '../../src/browser/sign-out-listener.ts';
import { covers, lossesInMemory, stopGroups } from '../../src/host/signing-out.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { GroupId } from '../../src/ids.ts';
import { group as someGroup, otherGroup } from '../storage/fixtures.ts';
import { TestBrowser } from './browser.ts';
import { list, signalingUrl, Tabs } from './tabs.ts';

const only = (group: GroupId) => ({ group, rooms: [], serverKey: null });

test('a sign-out covers the retained logs of its group, and the searches in its rooms', () => {
  expect(covers(only(someGroup), { group: otherGroup, origin: { group: someGroup, serverKey: 'ours' } })).toBe(true);
  expect(covers({ ...only(someGroup), rooms: [otherGroup] }, { room: otherGroup })).toBe(true);
  expect(covers(only(someGroup), { room: otherGroup })).toBe(false);
});

test('a member that has not joined can lose only its pending commands', async () => {
  const tabs = new Tabs();
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  created.close();
  const host = tabs.open(1);
  const group = await tabs.opened(host.join(list, decodeInvite(created.invite)));
  expect(lossesInMemory(host, only(group.id))).toEqual([]);
  const outcome = group.propose('pending').catch((error: unknown) => error);
  expect(lossesInMemory(host, only(group.id))).toEqual([{ code: 'UNSENT_COMMANDS', group: group.id }]);
  await tabs.outcome(stopGroups(host, only(group.id)));
  expect(await tabs.outcome(outcome)).toMatchObject({ code: 'SIGNED_OUT' });
  expect(await tabs.databases[1]?.groups()).toEqual([]);
});

test('a member whose group is on a disk loses nothing with its memory', async () => {
  const tabs = Object.assign(new Tabs(), { durability: 'strict' });
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl));
  await tabs.outcome(group.propose('stored'));
  expect(lossesInMemory(host, only(group.id))).toEqual([]);
});

test('a page that returns from the back-forward cache applies only the sign-outs that it has missed', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const reopened = await tabs.opened(host.create(list, signalingUrl));
  const missed = await tabs.opened(host.create(list, signalingUrl));
  const requests = [{ kind: 'stop', id: 'earlier', target: only(reopened.id) }];
  vi.stubGlobal('localStorage', { getItem: () => JSON.stringify(requests) });
  const listener = new SignOutListener(host, null, null);
  onTestFinished(() => {
    listener.close();
    vi.unstubAllGlobals();
  });
  listener.pause();
  requests.push({ kind: 'stop', id: 'later', target: only(missed.id) });
  listener.resume();
  await tabs.pass(100);
  expect([reopened, missed].map((group) => group.status().stopped?.code)).toEqual([undefined, 'SIGNED_OUT']);
});

test('a page that returns from the back-forward cache stops if its stored group is gone', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const cached = browser.open(0);
  const group = await tabs.opened(cached.create(list, signalingUrl));
  cached.pause();
  await tabs.pass(100);
  await tabs.outcome(browser.open(1).forget(group.id));
  cached.resume();
  await tabs.pass(1000);
  expect(group.status().stopped?.code).toBe('SIGNED_OUT');
  expect(await browser.database.groups()).toEqual([]);
});
