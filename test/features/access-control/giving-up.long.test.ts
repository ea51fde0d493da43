/** A user gives up a side that nobody asks to yield, because two owners have restricted each other. */
import { expect, test } from 'vitest';
import type { Device } from './link-recovery-club.ts';
import {
  expectLines,
  gather,
  informed,
  lostBy,
  needsInvite,
  recoverAlone,
  type RefusedScene,
  saved,
  unresolved,
  waiting,
} from './refused-club.ts';

type Restriction = 'editor' | 'reader' | 'removed';

/** Ann and Ben each work alone, restrict the other, and meet. Unless she recovers too, she keeps the quorum. */
async function restrictEachOther(byAnn: Restriction, byBen: Restriction, bothRecover = true): Promise<RefusedScene> {
  const scene = await gather();
  const { club, ann, ben, cy, di } = scene;
  const restrict = ({ group: { users } }: Device, { user }: Device, how: Restriction): Promise<unknown> =>
    club.outcome(how === 'removed' ? users.remove(user) : users.setRole(user, how));
  if (bothRecover) await club.outcome(ann.group.members.promote(ben.group.memberId));
  await club.pass(3000);
  for (const device of [ann, ben, cy, di]) device.crash();
  if (bothRecover) await recoverAlone(club, ann, 'by Ann');
  else await ann.open().then(() => ann.say('by Ann'));
  await restrict(ann, ben, byAnn);
  await club.leave(ann);
  await recoverAlone(club, ben, 'by Ben');
  await restrict(ben, ann, byBen);
  await ann.open();
  await club.pass(3000);
  return scene;
}

async function giveUp({ club }: RefusedScene, ...devices: readonly Device[]): Promise<void> {
  await club.outcome(Promise.all(devices.map(({ group }) => group.yieldSide())));
  await club.pass(1000);
}

test.each([
  ['editor', true],
  ['reader', true],
  ['editor', false],
] as const)('M25 an owner joins the other as %s, and has her work as a copy (both recover: %s)', async (role, both) => {
  const scene = await restrictEachOther('editor', role, both);
  const { club, ann, ben } = scene;
  await expectLines(club, 0, [ben, unresolved]);
  await giveUp(scene, ann);
  await ann.sees('by Ben');
  expect(await lostBy(club, ann)).toEqual(['by Ann']);
  await club.pass(15_000);
  expect([ben.group.status().problem, ben.group.yieldState]).toEqual([undefined, null]);
  expect([ann.group.me?.role, ben.group.me?.role, ann.group.yieldState]).toEqual([role, 'owner', null]);
  await expect(ann.group.cancelYield()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
});

test('P55 a known split outlasts the other side and a reload, and a dismissal outlasts a reload', async () => {
  const { club, ann, ben } = await restrictEachOther('editor', 'editor', false);
  await club.leave(ann, ben);
  await ben.open();
  await expectLines(club, 30_000, [ben, unresolved]);
  await club.leave(ben);
  await ann.open();
  await expectLines(club, 30_000, [ann, informed]);
  ann.group.dismissSplit();
  await club.leave(ann);
  await ann.open();
  await expectLines(club, 3000, [ann, saved]);
});

test.each([true, false])('M25 a user cancels, and continues as the same member (both recover: %s)', async (both) => {
  const scene = await restrictEachOther('editor', 'editor', both);
  const { club, ann, ben } = scene;
  const { memberId } = ann.group;
  await club.leave(ben);
  await giveUp(scene, ann);
  await club.leave(ann);
  await ann.open();
  await club.pass(5000);
  // Only without a recovery does her side have other members.
  expect(ann.group.status().cause?.kind).toBe(both ? 'stale-data' : undefined);
  ann.group.propose('meanwhile', { timeoutMs: Infinity }).catch(() => undefined);
  await club.pass(3000);
  await club.outcome(ann.group.cancelYield());
  await club.pass(1000);
  await ann.sees('meanwhile');
  await ben.open();
  await club.pass(15_000);
  expect([ann.texts, ann.group.memberId, ann.group.yieldState]).toEqual([
    ['first', 'by Ann', 'meanwhile'],
    memberId,
    'possible',
  ]);
});

test('M25 a voter serves her side until the other is online, and her follower then yields too', async () => {
  const scene = await restrictEachOther('editor', 'editor');
  const { club, ann, ben, di } = scene;
  await club.leave(ben);
  await di.open();
  await di.sees('by Ann');
  await expectLines(club, 3000, [di, unresolved]);
  const tab = await ann.openTab(1);
  await giveUp(scene, ann);
  await di.say('still served');
  await expectLines(club, 30_000, [ann, waiting], [tab, waiting]);
  await ben.open();
  await ann.sees('by Ben');
  expect(tab.status().stopped?.code).toBe('RECOVERED');
  await giveUp(scene, di);
  await di.sees('by Ben');
  expect(await lostBy(club, di)).toContain('still served');
});

test.each([
  ['editor', true],
  ['removed', true],
  ['editor', false],
] as const)('M25 one side stays if both yield (%s, both recover: %s)', async (how, both) => {
  const scene = await restrictEachOther(how, how, both);
  const { club, ann, ben } = scene;
  await giveUp(scene, ann, ben);
  await club.pass(30_000);
  const [staying, joining] =
    ann.group.yieldState === 'needs-invite' || ann.texts.includes('by Ben') ? [ben, ann] : [ann, ben];
  if (how === 'removed') await joining.open(await club.outcome(staying.group.invites.create({ role: 'editor' })));
  await staying.say('together');
  await joining.sees('together');
  expect([joining.texts, staying.group.me?.role]).toEqual([staying.texts, 'owner']);
  if (!both) expect(staying).toBe(ann);
});

test.each([true, false])('M25 a removed owner asks for an invite, and joins by it (both recover: %s)', async (both) => {
  const scene = await restrictEachOther(both ? 'removed' : 'editor', 'removed', both);
  const { club, ann, ben } = scene;
  await expectLines(club, 0, [ben, unresolved]);
  await giveUp(scene, ann);
  await expectLines(club, 5000, [ann, needsInvite]);
  await ann.say('not lost');
  await club.leave(ann);
  await ann.open();
  await expectLines(club, 15_000, [ann, needsInvite]);
  await ann.open(await club.outcome(ben.group.invites.create({ role: 'editor' })));
  await ann.sees('by Ben');
  expect([await lostBy(club, ann), ann.group.me?.role]).toEqual([['by Ann', 'not lost'], 'editor']);
  await expectLines(club, 15_000, [ben, saved]);
});
