/** A host's part in a sign-out, in virtual time. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { signOutName } from '../../src/browser/recent-sign-outs.ts';
import { isOnlyHost, SignOutListener } from '../../src/browser/sign-out-listener.ts';
import { resolveRoom } from '../../src/features/rooms/resolve-room.ts';
import { covers, lossesInMemory, resignVotes, stopGroups, stopHost } from '../../src/host/signing-out.ts';
import { fullAccess } from '../../src/identity/derived-keys.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { GroupId } from '../../src/ids.ts';
import { rootOf } from '../../src/transport/signaling/access-token.ts';
import { group as someGroup, otherGroup } from '../storage/fixtures.ts';
import { TestBrowser } from './browser.ts';
import { hostId, list, signalingUrl, Tabs } from './tabs.ts';

const only = (group: GroupId) => ({ group, rooms: [], serverKey: null });

test('a sign-out covers the retained logs of its group, and the searches in its rooms', () => {
  expect(covers(only(someGroup), { group: otherGroup, origin: { group: someGroup, serverKey: 'ours' } })).toBe(true);
  expect(covers({ ...only(someGroup), rooms: [otherGroup] }, { room: otherGroup })).toBe(true);
  expect(covers(only(someGroup), { room: otherGroup })).toBe(false);
});

test('a sign-out from a relative server covers only its groups, and `forgetUser` covers all', () => {
  const target = { group: null, rooms: [], serverKey: null };
  const records = ['wss://ours.example/sync', 'wss://other.example/sync', null].map((signaling) => ({
    group: someGroup,
    signaling,
  }));
  const serverRoot = rootOf('wss://ours.example/sync');
  expect(records.map((record) => covers({ ...target, serverRoot }, record))).toEqual([true, false, false]);
  expect(records.map((record) => covers({ ...target, isEverything: true }, record))).toEqual([true, true, true]);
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

test.each([
  { clients: { [`${signOutName}.1`]: 'own', 'flotilla.store.1': 'own', other: 'other' }, isOnly: true },
  { clients: { [`${signOutName}.1`]: 'own', [`${signOutName}.2`]: 'own' }, isOnly: false },
  { clients: { [`${signOutName}.1`]: 'own', 'flotilla.store.1': 'other' }, isOnly: false },
])('a host is the only one if no other listens or holds a lock: %j', async ({ clients, isOnly }) => {
  const held = Object.entries(clients).map(([name, clientId]) => ({ name, clientId }));
  expect(await isOnlyHost({ query: () => Promise.resolve({ held }) } as LockManager)).toBe(isOnly);
});

test('a sign-out stops a group that is still opening', async () => {
  const tabs = new Tabs();
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  const host = tabs.open(1);
  const database = tabs.databases[1] ?? expect.unreachable();
  const joining = host.join(list, decodeInvite(created.invite));
  await tabs.outcome(stopGroups(host, only(created.id)));
  expect((await tabs.outcome(joining)).status().stopped?.code).toBe('SIGNED_OUT');
  expect(await database.groups()).toEqual([]);
});

test('a sign-out deletes a group only after its last write', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const { id } = await tabs.opened(host.create(list, signalingUrl));
  const database = tabs.databases[0] ?? expect.unreachable();
  const { promise: written, resolve: finishWrite } = Promise.withResolvers<void>();
  Object.assign(database, { flush: () => written });
  const stopped = stopGroups(host, only(id));
  await tabs.pass(1000);
  expect(await database.groups()).toHaveLength(1);
  finishWrite();
  await tabs.outcome(stopped);
  expect(await database.groups()).toEqual([]);
});

test.each(['a sign-out', 'forgetUser'])('V11 %s tells the peers that the store is gone', async (call) => {
  const tabs = Object.assign(new Tabs(), { durability: 'strict' });
  const { hosts, groups } = await tabs.gather(2, { autopilot: false });
  const { id } = groups[0] ?? expect.unreachable();
  const host = hosts[1] ?? expect.unreachable();
  if (call === 'forgetUser') stopHost(host, only(id));
  else await tabs.outcome(stopGroups(host, only(id)));
  await tabs.pass(500);
  expect((await tabs.databases[0]?.group(id))?.signOuts).toMatchObject([{ phase: 'completed' }]);
});

test('a sign-out ends the search in a room of its group', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const key = { id: 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId, access: fullAccess(new Uint8Array(32)) };
  const search = resolveRoom(host, list, key, { signaling: signalingUrl, wanted: someGroup });
  const outcome = search.catch((error: unknown) => error);
  await tabs.pass(10);
  await tabs.outcome(stopGroups(host, { ...only(someGroup), rooms: [key.id] }));
  expect(await tabs.outcome(outcome)).toMatchObject({ code: 'SIGNED_OUT' });
});

test('V10 a voter does not resign from a group with a server', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, `${signalingUrl}/?server=ours`));
  await tabs.outcome(group.propose('first'));
  expect(resignVotes(host, only(group.id))).toEqual([]);
});

test.each([
  [2, [{ vote: 'needed' }]],
  [3, [{ vote: 'spare' }]],
])('V10 a follower among %d voters that has lost its links reports %j', async (count, losses) => {
  const tabs = new Tabs();
  const options = { autopilot: { minVoters: 3 } };
  const { invite } = await tabs.opened(tabs.open(0).create(list, signalingUrl, options));
  const host = tabs.open(1);
  const follower = await tabs.opened(host.join(list, invite, options));
  if (count === 3) await tabs.opened(tabs.open(2).join(list, invite, options));
  await tabs.until(() => follower.members.list.filter(({ kind }) => kind === 'voter').length === count, 'the voters');
  await tabs.pass(100);
  for (const other of [0, 2]) tabs.network.disconnect(hostId(1), hostId(other));
  await tabs.until(() => !follower.status().quorum.reached, 'the loss of the quorum');
  expect(resignVotes(host, only(follower.id))).toMatchObject(losses);
});

test('V10 the only voter is needed until its successor has stored the whole handover', async () => {
  const tabs = Object.assign(new Tabs(), { durability: 'strict' });
  const { hosts, groups } = await tabs.gather(2, { autopilot: false });
  const [host = expect.unreachable()] = hosts;
  const [leaver = expect.unreachable()] = groups;
  tabs.delayMs = 20;
  const votes = new Set<string | undefined>();
  await tabs.until(() => {
    const [loss] = resignVotes(host, only(leaver.id));
    votes.add(loss?.vote);
    return loss === undefined;
  }, 'the handover');
  expect([...votes]).toEqual(['needed', undefined]);
});
