/** V11: how sign-out notices are confirmed, trusted and corrected. `deleted-stores.long.test.ts` has whole meetings. */
import { expect, test, vi } from 'vitest';
import { pause } from '../../src/clock.ts';
import { lossesInMemory, resignVotes } from '../../src/host/signing-out.ts';
import { maxNotices, type SignOutNotice } from '../../src/identity/sign-out-notice.ts';
import type { NodeId } from '../../src/ids.ts';
import { TestBrowser } from './browser.ts';
import { hostId, intruder, list } from './tabs.ts';
import { Team } from './team.ts';

const replicaOf = (team: Team, number: number) =>
  team.page(number).host.internals().groups.get(team.page(number).group.id)?.replicas.networked ?? expect.fail();

/** Sends notices from a browser to the leader. */
async function send(team: Team, number: number, notices: readonly SignOutNotice[]): Promise<void> {
  const { member, connections } = replicaOf(team, number);
  const to = team.page(0).group.memberId;
  const { link } = connections.links.newestTo(to) ?? expect.fail();
  connections.links.sendOver(link, { kind: 'SignOuts', from: member.id, to, notices }, 'control');
  await team.pass(20);
}

const hostsOf = (team: Team, one: number, other: number) =>
  [team.databases[one]?.host ?? expect.fail(), team.databases[other]?.host ?? expect.fail()] as const;

test('V11 a voter forwards a sign-out to a member without a link to it, which is no confirmation', async () => {
  const team = await Team.meet(3, false);
  team.network.disconnect(...hostsOf(team, 1, 2));
  await team.pass(100);
  team.delayMs = 100;
  replicaOf(team, 1).signOuts.complete();
  await team.pass(150);
  const { signOuts } = replicaOf(team, 2);
  signOuts.start();
  await team.pass(100);
  expect(signOuts.phaseOf(team.page(1).group.memberId)).toBe('completed');
  expect(signOuts.start()).toBe(false);
});

test('V11 a notice about another member confirms no sign-out', async () => {
  const team = await Team.meet(3, false);
  team.delayMs = 100;
  await team.leave(2);
  await send(team, 1, [{ member: team.page(2).group.memberId, incarnation: 2 ** 52, sequence: 1, phase: 'started' }]);
  const { signOuts } = replicaOf(team, 0);
  signOuts.start();
  await team.pass(150);
  expect(signOuts.start()).toBe(false);
});

test('V11 a sign-out stays started when its browser reconnects, and when it closes right after resigning', async () => {
  const team = await Team.meet(2, true);
  const { host, group } = team.page(1);
  const { signOuts, member } = replicaOf(team, 0);
  replicaOf(team, 1).signOuts.start();
  await team.pass(20);
  team.network.disconnect(...hostsOf(team, 0, 1));
  await team.pass(20);
  team.network.connect(...hostsOf(team, 0, 1));
  await team.pass(1000);
  expect(signOuts.phaseOf(group.memberId)).toBe('started');
  resignVotes(host, team.target);
  await team.leave(1);
  expect(member.components.peerServices.autopilot.resignations.has(group.memberId)).toBe(true);
  expect(signOuts.phaseOf(group.memberId)).toBe('started');
});

test('V11 a learner waits until its peer has stored the notice of this attempt', async () => {
  const team = await Team.meet(2, false);
  const resign = () => resignVotes(team.page(1).host, team.target);
  team.delayMs = 100;
  resign();
  await team.pass(150);
  replicaOf(team, 1).signOuts.cancel();
  resign();
  await team.pass(100);
  expect(resign()).toMatchObject([{ vote: 'spare' }]);
  await team.pass(150);
  expect(resign()).toEqual([]);
  expect(await team.databases[0]?.groups()).toMatchObject([{ signOuts: [{ phase: 'started', sequence: 3 }] }]);
});

test('V11 a peer that connects during a sign-out learns of it', async () => {
  const team = await Team.meet(2, false);
  await team.leave(0);
  resignVotes(team.page(1).host, team.target);
  await team.visit(0);
  expect(await team.losses(0)).toEqual([{ code: 'ONLY_COPY', group: team.target.group }]);
});

test('V11 a store whose deletion has failed counts and votes again once it is opened', async () => {
  const team = await Team.meet(2, true);
  const { group } = team.page(0);
  replicaOf(team, 1).signOuts.complete();
  await team.leave(1);
  expect(group.status().copies).toBe(1);
  await team.visit(1);
  expect(group.status().copies).toBe(2);
  expect(group.members.list).toMatchObject([{ kind: 'voter' }, { kind: 'voter' }]);
});

test('V11 a reader can announce only its own sign-out', async () => {
  const team = await Team.meet(2, false);
  const { group } = team.page(0);
  await team.visit(2, group.readOnlyInvite);
  await send(team, 2, [{ member: team.page(1).group.memberId, incarnation: 2 ** 52, sequence: 1, phase: 'completed' }]);
  expect(group.status().copies).toBe(3);
  expect(await team.signOut(2)).toEqual(['done']);
  expect(group.status().copies).toBe(2);
});

test('V11 notices about non-members displace none about a member', async () => {
  const team = await Team.meet(3, false);
  await team.discard(2);
  const strangers = Array.from(
    { length: maxNotices },
    (_, i) => `${hostId(9)}.${String(i).padStart(11, 'A')}` as NodeId,
  );
  await send(
    team,
    1,
    strangers.map((member) => ({ member, incarnation: 1, sequence: 1, phase: 'completed' })),
  );
  expect(replicaOf(team, 0).signOuts.all).toHaveLength(maxNotices - 1);
  expect(team.page(0).group.status().copies).toBe(2);
});

test('V11 a secondary tab learns of a sign-out, announces none, and retains the notice when it takes over', async () => {
  const team = await Team.meet(2, false);
  const { group } = team.page(0);
  const browser = new TestBrowser(team, 5);
  const primary = await team.outcome(browser.open(0).join(list, group.invite));
  await team.pass(300);
  const host = browser.open(1);
  const secondary = await team.outcome(host.join(list, group.invite));
  await team.pass(300);
  expect(resignVotes(host, team.target)).toEqual([]);
  expect(await team.signOut(1)).toEqual(['done']);
  await team.leave(0);
  expect(secondary.status().link.missing).toEqual([group.memberId]);
  primary.close();
  await team.pass(500);
  expect(secondary.memberId).toBe(primary.memberId);
  expect(secondary.status().link.missing).toEqual([group.memberId]);
});

test('V10 a resignation expires, unless its voter is offline', async () => {
  const team = await Team.meet(4, { voters: 3, minVoters: 3 });
  const { resignations } = replicaOf(team, 1).member.components.peerServices.autopilot;
  const ids = [0, 2, 3].map((number) => team.page(number).group.memberId);
  await team.leave(3, 2);
  for (const id of ids) resignations.receive(id);
  await team.pass(9000);
  expect(ids.map((id) => resignations.has(id))).toEqual([true, true, true]);
  await team.pass(3000);
  expect(ids.map((id) => resignations.has(id))).toEqual([false, true, false]);
});

test('V11 a tab that takes over passes on its notices, which arrive before it has admitted the peer', async () => {
  const team = await Team.meet(3, false);
  const { invite } = team.page(0).group;
  const browser = new TestBrowser(team, 5);
  const primary = await team.outcome(browser.open(0).join(list, invite));
  await team.outcome(browser.open(1).join(list, invite));
  await team.pass(300);
  await team.leave(0);
  team.network.disconnect(...hostsOf(team, 1, 2));
  await team.pass(100);
  await team.discard(2);
  const absent = () =>
    team
      .page(1)
      .group.status()
      .absent.map(({ id }) => id);
  expect(absent()).toContain(team.page(2).group.memberId);
  primary.close();
  await team.pass(500);
  expect(absent()).toEqual([team.page(0).group.memberId]);
});

test('V11 the notices of several early messages all take effect once their link is connected', async () => {
  const team = await Team.meet(4, false);
  await team.leave(2, 3);
  const { connections, signOuts } = replicaOf(team, 0);
  const { link } = connections.links.newestTo(team.page(1).group.memberId) ?? expect.fail();
  const notices = [2, 3].map(
    (number) =>
      ({ member: team.page(number).group.memberId, incarnation: 2 ** 52, sequence: 1, phase: 'completed' }) as const,
  );
  connections.disconnected(link);
  for (const notice of notices) await send(team, 1, [notice]);
  team.page(1).group.presence.set('early');
  await team.pass(200);
  expect(signOuts.all).toEqual([]);
  connections.connected(link);
  expect(signOuts.all).toEqual(notices);
});

test('V11 a page that has just opened looks for absent members, but not for long', async () => {
  const team = await Team.meet(2, false);
  await team.leave(0);
  await team.visit(1);
  const { signOuts } = replicaOf(team, 1);
  expect(signOuts.start()).toBe(false);
  await team.pass(3000);
  expect(signOuts.start()).toBe(true);
});

test.each([
  ['it is the only member', 1, []],
  ['one member has confirmed', 3, [2]],
])('V11 a page that has just opened looks no further if %s', async (_, count, absent) => {
  const team = await Team.meet(count, false);
  await team.leave(...absent);
  await team.visit(0);
  const { signOuts } = replicaOf(team, 0);
  signOuts.start();
  await team.pass(20);
  expect(signOuts.start()).toBe(true);
});

test('V11 a sign-out does not wait for a silent peer that is no member', async () => {
  const team = await Team.meet(1, false);
  await intruder(team, team.page(0).group.invite);
  await team.pass(20);
  const { connections, signOuts } = replicaOf(team, 0);
  expect([...connections.links]).toHaveLength(1);
  expect(signOuts.start()).toBe(true);
});

test('V11 a peer with a slow disk confirms a sign-out after its write, and only once', async () => {
  const team = await Team.meet(2, false);
  const database = team.databases[0] ?? expect.fail();
  const update = database.updateGroup.bind(database);
  vi.spyOn(database, 'updateGroup').mockImplementation(async (...given) => {
    await pause(team.clock, 200);
    return update(...given);
  });
  const { signOuts } = replicaOf(team, 1);
  const receive = vi.spyOn(signOuts, 'receive');
  signOuts.start();
  await team.pass(100);
  expect(signOuts.start()).toBe(false);
  await team.pass(200);
  expect(signOuts.start()).toBe(true);
  expect(receive).toHaveBeenCalledOnce();
});

test('V11 a member stores neither a repeated notice nor one about itself', async () => {
  const team = await Team.meet(3, false);
  await team.discard(2);
  const { member, signOuts } = replicaOf(team, 0);
  const update = vi.spyOn(team.databases[0] ?? expect.fail(), 'updateGroup');
  await send(team, 1, [...signOuts.all, { member: member.id, incarnation: 2 ** 52, sequence: 1, phase: 'completed' }]);
  expect(update).not.toHaveBeenCalled();
  expect(await team.write(1)).toBe(2);
});

test.each(['learner', 'reader'])('V11 a %s forwards a sign-out to the other tabs of its browser', async (kind) => {
  const team = await Team.meet(2, false);
  const { group } = team.page(0);
  const invite = kind === 'reader' ? group.readOnlyInvite : group.invite;
  const browser = new TestBrowser(team, 5);
  const host = browser.open(0);
  await team.outcome(host.join(list, invite));
  const secondary = await team.outcome(browser.open(1).join(list, invite));
  await team.pass(300);
  // The simulated network has only links of the kind that connects two browsers.
  const { links } = host.internals().groups.get(secondary.id)?.replicas.networked.connections ?? expect.fail();
  for (const { link } of links) vi.spyOn(link, 'isSameBrowser', 'get').mockReturnValue(link.peer === browser.linkId(1));
  await team.leave(0);
  team.network.disconnect(browser.linkId(1), team.databases[1]?.host ?? expect.fail());
  await team.pass(100);
  await team.discard(1);
  expect(secondary.status().link.missing).toEqual([group.memberId]);
});

test('V11 a sign-out is cancelled unless it is renewed, and the next attempt needs a new confirmation', async () => {
  const team = await Team.meet(2, false);
  const { member, signOuts } = replicaOf(team, 1);
  const phase = () => replicaOf(team, 0).signOuts.phaseOf(member.id);
  signOuts.start();
  await team.pass(6000);
  expect(signOuts.start()).toBe(true);
  await team.pass(6000);
  expect(phase()).toBe('started');
  await team.pass(6000);
  expect(phase()).toBe('cancelled');
  expect(signOuts.start()).toBe(false);
});

test('V11 a cancelled sign-out returns the vote at once, and a completed one takes it despite `minVoters`', async () => {
  const team = await Team.meet(3, { minVoters: 3 });
  const voters = () => team.page(0).group.members.list.filter(({ kind }) => kind === 'voter');
  resignVotes(team.page(2).host, team.target);
  await team.pass(300);
  expect(voters()).toHaveLength(2);
  replicaOf(team, 2).signOuts.cancel();
  await team.pass(500);
  expect(voters()).toHaveLength(3);
  replicaOf(team, 2).signOuts.complete();
  await team.leave(2);
  expect(voters()).toHaveLength(2);
});

const failWrites = (team: Team) =>
  vi.spyOn(team.databases[0] ?? expect.fail(), 'updateGroup').mockRejectedValue(new Error('the disk is full'));

test('V11 a peer retries a failed write, and confirms the sign-out only once it is stored', async () => {
  const team = await Team.meet(2, false);
  const update = failWrites(team);
  const { signOuts } = replicaOf(team, 1);
  signOuts.start();
  await team.pass(500);
  expect(signOuts.start()).toBe(false);
  update.mockRestore();
  await team.pass(1000);
  expect(signOuts.start()).toBe(true);
  expect(await team.databases[0]?.groups()).toMatchObject([{ signOuts: [{ phase: 'started' }] }]);
  expect(replicaOf(team, 0).signOuts.isRetrying).toBe(false);
});

test('V11 a sign-out that its peer cannot store needs `discard`, and that peer keeps the last copy', async () => {
  const team = await Team.meet(2, false);
  await team.losses(0);
  const update = failWrites(team);
  expect(await team.signOut(1)).toEqual(['data']);
  await team.discard(1);
  expect(await team.signOut(0)).toEqual(['data']);
  update.mockRestore();
  await team.pass(15_000);
  expect(await team.databases[0]?.groups()).toMatchObject([{ signOuts: [{ phase: 'completed' }] }]);
  expect(await team.signOut(0)).toEqual(['data']);
});

test('V11 a closed group does not retry a failed write', async () => {
  const team = await Team.meet(2, false);
  const update = failWrites(team);
  await team.discard(1);
  await team.leave(0);
  update.mockClear();
  await team.pass(5000);
  expect(update).not.toHaveBeenCalled();
});

test('V11 a page that has just opened looks for absent members although its secondary tab has confirmed', async () => {
  const team = await Team.meet(1, false);
  const { id, invite } = team.page(0).group;
  const browser = new TestBrowser(team, 5);
  const host = browser.open(0);
  await team.outcome(host.join(list, invite));
  await team.outcome(browser.open(1).join(list, invite));
  await team.pass(300);
  await team.leave(0);
  const { signOuts } = host.internals().groups.get(id)?.replicas.networked ?? expect.fail();
  signOuts.start();
  await team.pass(50);
  expect(signOuts.start()).toBe(false);
});

test('V11 a member that cannot store a notice does not trust the copies in its record', async () => {
  const team = await Team.meet(2, false);
  const losses = () => lossesInMemory(team.page(0).host, team.target);
  expect(losses()).toEqual([]);
  failWrites(team);
  await team.discard(1);
  expect(losses()).toEqual([{ code: 'ONLY_COPY', group: team.target.group }]);
});

test('V11 a vote is needed if another of three voters may have deleted its store', async () => {
  const team = await Team.meet(3, { minVoters: 3 });
  replicaOf(team, 2).signOuts.start();
  await team.pass(20);
  await team.leave(2);
  expect(resignVotes(team.page(1).host, team.target)).toMatchObject([{ vote: 'needed' }]);
});
