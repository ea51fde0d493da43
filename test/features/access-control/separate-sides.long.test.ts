/** Sides that stay apart after a recovery, and whose tables no longer list each other's devices. */
import { expect, test } from 'vitest';
import { expectLines, gather, informed, lineOf, lostBy, recoverAlone, saved, unresolved } from './refused-club.ts';

test.each(['demoted', 'removed'])(
  'P55 a %s owner is told by a device that has joined the others since',
  async (how) => {
    const { club, ann, ben, cy, di } = await gather();
    await club.leave(ben, cy, di);
    const { users } = ann.group;
    await club.outcome(how === 'removed' ? users.remove(ben.user) : users.setRole(ben.user, 'editor'));
    const phone = await club.device('Ann');
    await phone.open(await club.outcome(ann.group.users.linkDevice()));
    await phone.sees('first');
    await club.outcome(ann.group.members.promote(phone.group.memberId));
    await club.outcome(ann.group.members.demote(ann.group.memberId));
    await club.leave(ann, phone);
    await recoverAlone(club, ben, 'apart');
    await phone.open();
    await expectLines(club, 3000, [ben, unresolved], [phone, how === 'removed' ? saved : informed]);
    await expect(ben.group.yieldToSurvivor()).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
    await club.leave(phone);
    await expectLines(club, 0, [ben, unresolved]);
  },
);

test('P44 a voter who writes alone, and whom a recovered side has removed, rejoins by a new invite', async () => {
  const { club, ann, ben, cy, di } = await gather();
  await club.leave(ben, cy, di);
  await ann.say('alone');
  await club.leave(ann);
  await recoverAlone(club, ben, 'recovered');
  await club.outcome(ben.group.users.remove(ann.user));
  await ann.open();
  await club.pass(15_000);
  expect(lineOf(ann.group).text).toContain('ask them to create a new invite link');
  expect(ben.group.users.list).toHaveLength(3);
  await club.leave(ann);
  await ann.open(await club.outcome(ben.group.invites.create({ role: 'editor' })));
  await ann.sees('recovered');
  expect([await lostBy(club, ann), ann.group.me?.role]).toEqual([['alone'], 'editor']);
  await expectLines(club, 15_000, [ben, saved]);
});

test.each(['browser', 'previous'] as const)(
  'P55 a side is told of a split whose other voter it has made a reader (%s)',
  async (platform) => {
    const { club, ann, ben, cy, di } = await gather('browser', platform);
    await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
    await club.leave(cy);
    // Cy misses this promotion and several terms, so Di's recovery is one that he can neither reject nor confirm.
    await club.outcome(ann.group.users.setRole(di.user, 'owner'));
    for (const text of ['one', 'two', 'three', 'four']) {
      await club.leave(ann);
      await ann.open();
      await ann.say(text);
    }
    await di.sees('four');
    const { user } = ben;
    await club.leave(ben, di, ann);
    await recoverAlone(club, di, 'apart');
    await ben.open();
    await ben.sees('apart');
    await club.until(() => di.group.members.list.some(({ id }) => id === ben.group.memberId), 'Ben as a member');
    await club.outcome(di.group.members.promote(ben.group.memberId));
    await club.outcome(di.group.members.demote(di.group.memberId));
    await club.leave(di, ben);
    await recoverAlone(club, cy, 'here');
    await club.outcome(cy.group.users.setRole(user, 'reader'));
    await ben.open();
    await expectLines(club, 15_000, [cy, unresolved]);
    expect(cy.group.split).toBeNull();
    await club.leave(ben);
    await expectLines(club, 1000, [cy, unresolved]);
  },
);
