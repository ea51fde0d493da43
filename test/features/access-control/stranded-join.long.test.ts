/** A browser has begun to join one side of a split, which then disappears. Its page has no group, and so no button. */
import { describe, expect, test } from 'vitest';
import type { GroupRecord } from '../../../src/storage/database.ts';
import type { Club, Device } from './link-recovery-club.ts';
import {
  expectLines,
  gather,
  lostBy,
  recoverAlone,
  recoverAsFormerOwner,
  refused,
  type RefusedScene,
  saved,
} from './refused-club.ts';

const recordOf = async ({ database }: Device): Promise<GroupRecord | undefined> =>
  (await database.groups()).find(({ origin }) => origin === undefined);

/** Opens the group in `device`, and closes `source` as soon as the device has stored a new member of its side. */
async function beginToJoin(club: Club, device: Device, source: Device, link?: string): Promise<void> {
  club.delayMs = 50;
  await device.open(link);
  const hasBegun = async (): Promise<boolean> => {
    const record = await recordOf(device);
    return record?.generation?.length === 1 && record.isIncomplete === true;
  };
  await club.until(hasBegun, 'the new member');
  source.close();
  await club.leave(device);
  club.delayMs = 1;
  expect(await hasBegun()).toBe(true);
}

describe('M27 a browser that is still joining a rejected side', () => {
  test('joins the others if it has no data yet', async () => {
    const { club, ann, ben } = await recoverAsFormerOwner(await gather(), 'editor');
    const eve = await club.device('Eve');
    await beginToJoin(club, eve, ben, ann.group.invite);
    await ann.open();
    await eve.open();
    await eve.sees('shared');
    await eve.say('by Eve');
    await expectLines(club, 15_000, [ann, saved], [eve, saved]);
  });

  test.each(['browser', 'process'] as const)('joins the others after its store was replaced (%s)', async (platform) => {
    const { club, ann, ben, di } = await recoverAsFormerOwner(await gather('browser', platform), 'editor');
    await beginToJoin(club, di, ben);
    await ann.open();
    await di.open();
    await di.sees('shared');
    await di.say('by Di');
    expect(ann.texts).toEqual(['first', 'shared', 'by Di']);
    if (platform === 'browser') expect(await lostBy(club, di)).toEqual(['apart']);
  });

  test('joins the others if it has two tabs', async () => {
    const { club, ann, ben, di } = await recoverAsFormerOwner(await gather(), 'editor');
    await beginToJoin(club, di, ben);
    await di.open();
    const second = await di.openTab(2);
    await ann.open();
    await di.sees('shared');
    expect(second.status().stopped?.code).toBe('RECOVERED');
    expect(await lostBy(club, di)).toEqual(['apart']);
  });

  test('stays on its side if that returns within 10 seconds', async () => {
    const { club, ann, ben, di } = await recoverAsFormerOwner(await gather(), 'editor');
    await beginToJoin(club, di, ben);
    await ann.open();
    await di.open();
    await club.pass(7000);
    await ben.open();
    await expectLines(club, 30_000, [di, refused]);
    expect(di.texts).toEqual(['first', 'apart']);
  });

  test('leaves the choice to its user if its page has the group', async () => {
    const { club, ann, ben, di } = await recoverAsFormerOwner(await gather(), 'editor');
    club.delayMs = 50;
    await di.open();
    await club.until(() => di.group.status().stopped !== null, 'the recovery');
    await club.until(() => di.group.status().stopped === null, 'the reopening');
    await club.outcome(di.group.control.whenLoaded(() => undefined));
    await club.until(async () => (await recordOf(di))?.isIncomplete === true, 'the new member');
    ben.close();
    await ann.open();
    await expectLines(club, 30_000, [di, refused]);
  });
});

describe('M27 a browser that is still joining a rejected side, and that the others have removed,', () => {
  /** Ann answers Di's browser with a single denial, and not on a link. */
  async function strandRemoved(): Promise<RefusedScene> {
    const scene = await gather();
    const { user } = scene.di;
    const { club, ann, ben, di } = await recoverAsFormerOwner(scene, 'editor');
    await beginToJoin(club, di, ben);
    await ann.open();
    await club.outcome(ann.group.users.remove(user));
    await di.open();
    return scene;
  }

  test('is told that it needs an invite, and joins with one', async () => {
    const { club, ann, di } = await strandRemoved();
    const messages = new Set<string | undefined>();
    const needsInvite = (): boolean => {
      messages.add(di.group.status().stopped?.userMessage);
      return di.group.yieldState === 'needs-invite' && di.group.status().stopped === null;
    };
    await club.until(needsInvite, 'the refusal', 20);
    expect([...messages].join()).toContain('you need a new invite link');
    const { group } = di;
    await club.pass(30_000);
    expect(group.status().stopped).toBeNull();
    expect(di.texts).not.toContain('shared');

    await club.leave(di);
    await di.open(await club.outcome(ann.group.invites.create({ role: 'editor' })));
    await di.sees('shared');
    await di.say('by Di');
    expect(ann.texts).toEqual(['first', 'shared', 'by Di']);
  });

  test('stays on its side if the sender of the denial leaves within 10 seconds', async () => {
    const { club, ann, di } = await strandRemoved();
    await club.leave(ann);
    await club.pass(30_000);
    expect(di.group.yieldState).toBe('possible');
  });
});

test('M27 a browser that rejects the only side that is left opens, so that its user can decide', async () => {
  const { club, ann, ben, cy, di } = await gather();
  await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
  await club.leave(ben, cy, di, ann);
  const { user } = cy;
  await recoverAlone(club, cy, 'by Cy');
  await club.leave(cy);
  await recoverAlone(club, ben, 'by Ben');
  await club.outcome(ben.group.users.setRole(user, 'editor'));
  await beginToJoin(club, di, ben);
  await cy.open();
  await di.open();
  await club.outcome(
    di.group.control.whenLoaded(() => undefined),
    20,
  );
  expect([di.texts, di.group.yieldState]).toEqual([['first', 'by Ben'], 'possible']);
  await club.outcome(di.group.yieldSide());
  await di.sees('by Cy');
});

test('M27 the visit of a personal link joins the others when its rejected side has left', async () => {
  const scene = await gather();
  const { link } = await scene.di.createLink();
  const { club, ann, ben, di } = await recoverAsFormerOwner(scene, 'editor');
  await di.open();
  await di.sees('apart');
  await club.leave(ben);
  const phone = await club.device('Di');
  const opening = phone.start(link);
  await club.until(() => phone.enrolQuestions.length > 0, 'the question', 20);
  await club.leave(di);
  await ann.open();
  await club.outcome(opening, 20);
  await phone.sees('shared');
});

test.each([0, 1])('M27 a browser that is still joining side %i of two recoveries joins the other', async (place) => {
  const { club, ann, ben, cy, di } = await gather();
  await club.outcome(ann.group.users.setRole(cy.user, 'owner'));
  await club.leave(ben, cy, di, ann);
  await recoverAlone(club, ben, 'by Ben');
  await club.leave(ben);
  await recoverAlone(club, cy, 'by Cy');
  await club.leave(cy);
  // One of the two cases begins to join the survivor.
  const [gone, staying] = place === 0 ? [ben, cy] : [cy, ben];
  await gone.open();
  await beginToJoin(club, di, gone);
  await staying.open();
  await di.open();
  await di.sees(staying.texts.at(-1) ?? expect.fail());
  await di.say('by Di');
  await expectLines(club, 15_000, [staying, saved]);
});
