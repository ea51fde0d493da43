/** Groups in which some tabs have missed an upgrade, through the public API and in virtual time. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { memberId } from '../../../src/ids.ts';
import { trackSync } from '../../../src/sync/track-sync.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import { openCluster, type VirtualCluster, type VirtualMember } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';
import { hostId } from '../../host/tabs.ts';
import { fork, type ListMachine, plain, release } from './lists.ts';

type Cluster = VirtualCluster<string[], string, string>;
type Page = VirtualMember<string[], string, string>;
type Options = Parameters<typeof openCluster<string[], string, string>>[0];

const patiently = { timeoutMs: 40_000 };
const haltOf = ({ group }: Page): string | undefined => group.status().member.halted?.code;

async function open(options: Options) {
  const cluster = await openCluster(options);
  onTestFinished(() => cluster.close());
  const [ann = expect.fail(), bo = ann, cy = ann, di = ann] = cluster.members;
  await ann.propose('old');
  return { cluster, ann, bo, cy, di };
}

async function upgrade(cluster: Cluster, pages: readonly [Page, ...Page[]], machine: ListMachine): Promise<void> {
  for (const page of pages) {
    await page.reload({ machine });
    await cluster.advance(3000);
  }
  await cluster.advance(15_000);
  await cluster.wait(pages[0].group.upgrade());
  await cluster.advance(2000);
}

/** Ann leads, and only Cy's tab lacks the group's release. */
async function afterUpgrade(may?: 'editor', options: Partial<Options> = {}) {
  const { root, a: next } = fork(may && { may });
  const team = await open({ machine: root, ...options });
  const { cluster, ann, bo, cy } = team;
  await upgrade(cluster, [ann, bo, ...cluster.members.slice(3)], next);
  await ann.transferLeadership(ann);
  await cluster.advance(1000);
  expect(haltOf(cy)).toBe('UPGRADE_REQUIRED');
  return { ...team, root, next };
}

async function leave(cluster: Cluster, ...pages: readonly Page[]): Promise<void> {
  for (const page of pages) {
    await page.close();
    await cluster.advance(2000);
  }
}

async function unlink(cluster: Cluster, one: Page, other: Page): Promise<void> {
  await cluster.cut(one, other);
  await cluster.cut(other, one);
  await cluster.advance(20_000);
}

function expectNoLeader({ member, quorum, cause }: GroupStatus): void {
  expect(member.leader).toBeNull();
  expect([member.role, ...member.members.map(({ connected, report }) => connected && report?.role)]).not.toContain(
    'leader',
  );
  expect(quorum.reached).toBe(false);
  expect(['electing', 'no-quorum']).toContain(cause?.kind);
}

describe.each(someOf(['editor', undefined] as const))('with `may`: %s', (may) => {
  test('C28 a halted voter that alone has the last entry passes it on with the leadership', async () => {
    const { cluster, ann, bo, cy } = await afterUpgrade(may);
    await cluster.cut(ann, bo);
    await cluster.cut(cy, ann);
    ann.group.propose('last').catch(() => undefined);
    await cluster.advance(100);
    await ann.crash();
    await cluster.heal();
    expect(cy.group.status().member.lastIndex).toBeGreaterThan(bo.group.status().member.lastIndex);
    const leaders = new Set<string | null>();
    for (const page of [bo, cy]) page.group.on('status', ({ member }) => leaders.add(member.leader));
    expect(await cluster.untilLeader()).toBe(bo);
    await bo.propose('x');
    expect(bo.group.state.slice(-2)).toEqual(['a:last', 'a:x']);
    expect(leaders).not.toContain(cy.group.memberId);
  });

  test("C28 a halted voter keeps a departing leader's vote for a learner that returns", async () => {
    const { cluster, ann, bo, cy } = await afterUpgrade(may);
    await leave(cluster, bo, ann);
    expectNoLeader(cy.group.status());
    await bo.reopen();
    expect(await cluster.untilLeader()).toBe(bo);
    expect(await bo.propose('x')).toBe('a:x');
  });

  test("C28 a halted voter keeps a departing leader's vote across its own reload", async () => {
    const { cluster, ann, bo, cy, next } = await afterUpgrade(may);
    await leave(cluster, bo, ann);
    await cy.reload({ machine: next });
    expect(await cy.propose('x')).toBe('a:x');
  });

  test('C30 a halted member relays commands, and the count of disks that was required after its halt', async () => {
    const { cluster, ann, bo } = await afterUpgrade(may);
    await cluster.wait(ann.group.setMinDurableCopies(2));
    await unlink(cluster, ann, bo);
    expect(await bo.propose('x', patiently)).toBe('a:x');
  });
});

test('C28 a learner takes over from a halted leader with a higher version', async () => {
  const { a, b } = fork();
  const { cluster, ann, bo, cy } = await open({ machine: b });
  await leave(cluster, bo, ann);
  await cy.reload({ machine: release('a2', 1003, [a]) });
  await bo.reopen();
  expect(await cluster.untilLeader()).toBe(bo);
});

test('C28 a halted leader promotes no halted learner, and comes to rest', async () => {
  const { cluster, ann, bo, cy } = await afterUpgrade();
  await leave(cluster, bo, ann);
  await bo.reopen({ machine: fork().b });
  await cluster.advance(20_000);
  const { term, lastIndex, members } = cy.group.status().member;
  expect(members.find(({ id }) => id === bo.group.memberId)?.kind).toBe('learner');
  await cluster.advance(60_000);
  expect(cy.group.status().member).toMatchObject({ term, lastIndex });
});

describe('after a rollback of all voters', () => {
  async function rollBack(options: { readonly guest: boolean }) {
    const { root, a } = fork();
    const team = await open({ machine: a });
    const { cluster, ann, bo, cy } = team;
    const di = await cluster.join(options);
    await leave(cluster, di);
    for (const page of [ann, bo, cy]) await page.crash();
    for (const page of [ann, bo, cy]) await page.reopen({ machine: root });
    await cluster.advance(15_000);
    const leader = [ann, bo, cy].find(({ group }) => group.control.replica().member.role === 'leader');
    return { ...team, di, leader: leader ?? expect.fail() };
  }

  test.each([true, false])('C31 a guest sees no leader, and sends no command (linked: %s)', async (isLinked) => {
    const { cluster, di, leader } = await rollBack({ guest: true });
    if (!isLinked) await unlink(cluster, di, leader);
    await di.reopen();
    await cluster.advance(10_000);
    await expect(di.propose('x', { timeoutMs: 8000 })).rejects.toMatchObject({ outcome: 'not-done' });
    for (const page of cluster.members) expectNoLeader(page.group.status());
    expect(di.group.status().problem).toMatch(/update the app/);
    await expect(cluster.untilLeader(cluster.members, { timeoutMs: 2000 })).rejects.toThrow(/follow one leader/);
  });

  test('C28 a learner without a link to the halted leader takes over through another voter', async () => {
    const { cluster, di, leader } = await rollBack({ guest: false });
    await unlink(cluster, di, leader);
    await di.reopen();
    expect(await di.propose('x', patiently)).toBe('a:x');
  });

  test('the sync status offers a recovery under a halted leader', async () => {
    const { cluster, di } = await rollBack({ guest: true });
    await di.reopen();
    const sync = trackSync(di.group);
    await cluster.advance(10_000);
    const [action = expect.fail()] = sync.getSnapshot().notices[0]?.actions ?? [];
    expect(action.label).toBe('Continue without them');
    expect(await cluster.wait(action.run())).toBeUndefined();
    expect(di.group.status().stopped?.code).toBe('RECOVERED');
  });

  test('C31 the halted leader can force a recovery', async () => {
    const { cluster, leader } = await rollBack({ guest: true });
    await cluster.wait(leader.group.recover({ acceptDataLoss: true }));
    await leader.reload({ machine: fork().a });
    await leader.propose('x', patiently);
    expect(leader.group.state).toEqual(['a', 'a:old', 'a:x']);
  });
});

describe('with roles', () => {
  test.each([false, true])('C29 a tab without `may` gives a newcomer nothing (snapshot: %s)', async (hasSnapshot) => {
    const withoutRoles = release('1', 1001);
    const withRoles = release('a', 1002, [withoutRoles], { may: 'editor' });
    const { cluster, ann } = await open({ machine: withRoles, members: 1 });
    if (hasSnapshot) await cluster.wait(ann.group.snapshot());
    await ann.reload({ machine: withoutRoles });
    cluster.timeoutMs = 5000;
    await expect(cluster.join({ machine: withoutRoles })).rejects.toThrow();
    const newcomer = cluster.members[1] ?? expect.fail();
    expect(newcomer.group.status().member.lastIndex).toBe(0);
    for (const page of [ann, newcomer]) await page.reload({ machine: withRoles });
    expect(await newcomer.propose('x', patiently)).toBe('a:x');
  });

  test.each([
    ['without `may`', false, release('1', 1001)],
    ['without `may`', true, release('1', 1001)],
    ['of another branch', true, fork({ may: 'editor' }).b],
  ])('C28 voters that reload with code %s still vote (snapshot: %s)', async (_, hasSnapshot, wrong) => {
    const { cluster, ann, bo, cy } = await open({ machine: fork({ may: 'editor' }).a });
    await cluster.untilConverged();
    if (hasSnapshot) for (const page of [ann, bo]) await cluster.wait(page.group.snapshot());
    for (const page of [ann, bo]) await page.crash();
    await cluster.advance(5000);
    for (const page of [ann, bo]) await page.reopen({ machine: wrong });
    expect(await cy.propose('x', patiently)).toBe('a:x');
  });

  test('C29 a removed user gets nothing from a halted tab', async () => {
    const { root: first, a: next } = fork({ may: 'editor' });
    const { cluster, ann } = await open({ machine: first, members: 8, tabs: 2 });
    const [, , bo = ann, , cy = ann, , di = ann, secondTab = ann] = cluster.members;
    for (const tab of cluster.members) if (![ann, bo, cy, di].includes(tab)) await tab.close();
    await upgrade(cluster, [ann, bo, di], next);
    const user = di.group.me?.id ?? expect.fail();
    await leave(cluster, di);
    await cluster.wait(ann.group.users.remove(user));
    await cluster.advance(3000);
    const secret = ann.group.status().member.lastIndex + 1;
    await ann.propose('secret');
    await leave(cluster, bo, ann);
    expect(cy.group.status().member.commit).toBeGreaterThanOrEqual(secret);
    // A second tab has a new member id, which the configuration does not list as removed.
    for (const tab of [di, secondTab]) {
      await tab.reopen({ machine: next });
      await cluster.advance(10_000);
      expect(tab.group.status().member.lastIndex).toBeLessThan(secret);
    }
  });

  test('C29 a reader who became an editor after the halt takes over', async () => {
    const { root, a } = fork({ may: 'editor' });
    const { cluster, ann, bo, cy, di } = await open({ machine: root, members: 4 });
    const user = di.group.me?.id ?? expect.fail();
    await cluster.wait(ann.group.users.setRole(user, 'reader'));
    await upgrade(cluster, [ann, bo, di], a);
    await cluster.wait(ann.group.users.setRole(user, 'editor'));
    await cluster.advance(3000);
    await leave(cluster, di, bo, ann);
    expect(haltOf(cy)).toBe('UPGRADE_REQUIRED');
    await di.reopen();
    expect(await di.propose('x', patiently)).toBe('a:x');
  });

  test('C30 a halted owner relays no membership request of a former owner', async () => {
    const { root, a } = fork({ may: 'editor' });
    const { cluster, ann, bo, cy } = await open({ machine: root });
    const userOf = ({ group }: Page) => group.me?.id ?? expect.fail();
    for (const page of [bo, cy]) await cluster.wait(ann.group.users.setRole(userOf(page), 'owner'));
    await upgrade(cluster, [ann, bo], a);
    await ann.transferLeadership(ann);
    await cluster.wait(ann.group.users.setRole(userOf(bo), 'editor'));
    await unlink(cluster, ann, bo);
    const request = { kind: 'remove', id: cy.group.memberId } as const;
    bo.group.control.replica().member.requestChange(request, null, () => undefined);
    await cluster.advance(10_000);
    expect(ann.group.members.list.map(({ id }) => id)).toContain(request.id);
  });
});

describe('in one browser', () => {
  async function freeze(cluster: Cluster, page: Page): Promise<void> {
    const frozen = await page.freeze();
    await cluster.advance(4000);
    await frozen.undo();
    await cluster.advance(3000);
  }

  test('C27 a working tab gets the store back from a halted tab of another branch after every freeze', async () => {
    const { a, b } = fork();
    const { cluster, ann: working, bo: halted } = await open({ machine: a, members: 2, tabs: 2 });
    await halted.reload({ machine: b });
    for (let i = 0; i < 4; i++) {
      await freeze(cluster, working);
      expect(await working.propose('x')).toBe('a:x');
    }
  });

  test.each([
    ['a release', fork().root, fork().a],
    ['a handwritten version above 1000', plain('0'), plain('a', { version: 2027, previous: plain('0') })],
  ])('C27 a tab with %s upgrades after a freeze', async (_, older, newer) => {
    const { cluster, bo: tab } = await open({ machine: older, members: 2, tabs: 2 });
    await tab.reload({ machine: newer });
    await cluster.advance(5000);
    await freeze(cluster, tab);
    await cluster.wait(tab.group.upgrade());
    expect(await tab.propose('x')).toBe('a:x');
  });

  test('C27 a halted tab without `may` gives the store to a tab of a group that was created with roles', async () => {
    const withoutRoles = release('1', 1001);
    const machine = release('a', 1002, [withoutRoles], { may: 'editor' });
    const { ann: halted, bo: working } = await open({ machine, members: 2, tabs: 2 });
    await working.close();
    await halted.reload({ machine: withoutRoles });
    await working.reopen();
    expect(await working.propose('x')).toBe('a:x');
  });

  test('C31 a tab reports the halt of a replica that never catches up, and keeps its state', async () => {
    const { root, a } = fork();
    const snapshots = { threshold: 4, trailingEntries: 0 };
    const { cluster, ann: old, bo: fresh } = await open({ machine: root, members: 2, tabs: 2, snapshots });
    const halts: string[] = [];
    old.group.on('halted', ({ code }) => halts.push(code));
    const frozen = await old.freeze();
    await upgrade(cluster, [fresh], a);
    await cluster.wait(fresh.group.snapshot());
    await frozen.undo();
    await cluster.advance(20_000);
    expect(halts).toEqual(['UPGRADE_REQUIRED']);
    expect(old.group.state).toEqual(['1', '1:old']);
    await expect(old.propose('x')).rejects.toMatchObject({ code: 'UPGRADE_REQUIRED', outcome: 'not-done' });
  });
});

test('C29 a halted member treats an editor who was demoted after the halt as a reader', async () => {
  const { cluster, ann, bo, cy } = await afterUpgrade('editor');
  const { links } = cy.group.control.replica().member.policy;
  await cluster.wait(ann.group.users.setRole(bo.group.me?.id ?? expect.fail(), 'reader'));
  await cluster.advance(5000);
  const stranger = memberId(hostId(9), 'A'.repeat(11));
  const ids = [ann.group.memberId, bo.group.memberId, stranger];
  expect(ids.map((id) => links.accessOf(id))).toEqual(['full', 'read-only', undefined]);
});

test('C29 a halted leader changes the membership for nobody, because it cannot check the right to ask', async () => {
  const { cluster, ann, bo, cy } = await afterUpgrade();
  const { memberId: id } = bo.group;
  await leave(cluster, bo, ann);
  const { raft, peerServices } = cy.group.control.replica().member.components;
  const { autopilot, membership } = peerServices;
  const { configuration } = raft;
  expect(membership.proposeAsLeader({ kind: 'remove', id }, null, id)).toBe('not-leader');
  const stranger = memberId(hostId(9), 'A'.repeat(11));
  autopilot.requestAdmission(stranger, 'learner');
  await cluster.advance(3000);
  expect([raft.role, raft.configuration]).toEqual(['leader', configuration]);
});
