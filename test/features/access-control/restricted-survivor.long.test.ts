/** Two owners have recovered apart and have met. The side that is asked to yield then restricts the other's owner. */
import { expect, test } from 'vitest';
import { gather, recoverAlone, type RefusedScene } from './refused-club.ts';

/** Ben's side survives. Di has joined it and has met Cy's, and then goes away. */
async function splitWithFollower(): Promise<RefusedScene> {
  const scene = await gather();
  const { club, ann, ben, cy, di } = scene;
  await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
  await club.leave(ben, cy, di, ann);
  await recoverAlone(club, ben, 'by Ben');
  await club.leave(ben);
  await recoverAlone(club, cy, 'by Cy');
  await club.leave(cy);
  await ben.open();
  await di.open();
  await di.sees('by Ben');
  await club.pass(3000);
  // Only voters meet another side.
  await club.outcome(ben.group.members.promote(di.group.memberId));
  await cy.open();
  await club.pass(15_000);
  await club.outcome(ben.group.members.demote(di.group.memberId));
  await club.leave(di);
  expect(cy.group.split).toEqual({ isSurvivor: false });
  return scene;
}

test.each(['removed', 'reader'] as const)(
  'P14 a side is no longer asked to join an owner whom it has restricted, and can give itself up (%s)',
  async (restriction) => {
    const { club, ben, cy } = await splitWithFollower();
    const { users } = cy.group;
    await club.outcome(restriction === 'removed' ? users.remove(ben.user) : users.setRole(ben.user, restriction));
    // The outbox would send it again.
    await club.pass(100);
    await expect(club.outcome(cy.group.yieldSide())).rejects.toMatchObject({ code: 'NOT_RECOVERABLE' });
    expect([cy.group.split, cy.group.yieldState]).toEqual([null, 'possible']);

    await club.outcome(cy.group.yieldSide());
    await cy.sees('by Ben');
    await cy.say('together');
    await ben.sees('together');
    expect(ben.group.me?.role).toBe('owner');
  },
);
