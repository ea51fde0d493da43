/** A recovery by personal link continues only the log that its question has named, and only if none is newer. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { pause } from '../../../src/clock.ts';
import { GroupGenerations } from '../../../src/features/recovery/group-generations.ts';
import { type Device, openClub, type Scene } from './link-recovery-club.ts';

const lastIndexAt = ({ group }: Device): number => group.status().member.lastIndex;

/** Opens the link beside Di, and confirms the first question after `meanwhile`. */
async function confirmAfter({ club, di, phone, link }: Scene, meanwhile: () => Promise<void>): Promise<void> {
  await di.open();
  const { promise: confirmed, resolve: confirm } = Promise.withResolvers<boolean>();
  phone.answer = () => phone.questions.length > 1 || confirmed;
  const opening = phone.start(link);
  await club.until(() => phone.questions.length > 0, 'the question', 20);
  await meanwhile();
  confirm(true);
  await club.outcome(opening, 20);
}

describe('P48 the recovery asks again', () => {
  test('if a log of the same length and a later term arrives', async () => {
    const scene = await openClub();
    const { club, ann, ben, di, phone } = scene;
    // Of four voters, three can replace Di's entries, and Di and Ben have no quorum.
    const cy = await club.device('Cy');
    await cy.open(ann.group.invite);
    await cy.sees('first');
    for (const { group } of [ben, cy, di]) await club.outcome(ann.group.members.promote(group.memberId));
    await club.outcome(ann.group.members.transferLeadership(di.group.memberId));
    await di.say('shared');
    await club.leave(ann, ben, cy);
    for (let count = 0; count < 6; count++) {
      di.group.propose('uncommitted').catch(() => undefined);
      await club.pass(10);
    }
    const end = lastIndexAt(di);
    di.close();
    for (const device of [ann, ben, cy]) await device.open();
    // Ben's receipt becomes the last entry.
    do await ben.say('committed');
    while (lastIndexAt(ben) < end - 1);
    await club.leave(ann, ben, cy);
    expect(lastIndexAt(ben)).toBe(end);

    await confirmAfter(scene, () => ben.open().then(() => club.pass(3000)));
    expect(phone.questions).toHaveLength(2);
    await phone.sees('committed');
  });

  test('if the visit applies newer data while it fetches the confirmed log', async () => {
    const scene = await openClub();
    const { club, ann, ben, di, phone } = scene;
    await club.leave(di);
    await ann.say('later');
    await club.leave(ben, ann);

    await confirmAfter(scene, () => {
      const bestLog = vi.spyOn(GroupGenerations.prototype, 'bestLog');
      onTestFinished(() => bestLog.mockRestore());
      bestLog.mockImplementationOnce(async function (this: GroupGenerations) {
        const log = await this.bestLog();
        await ben.start();
        await pause(club.clock, 3000);
        return log;
      });
      return Promise.resolve();
    });
    expect(phone.questions).toHaveLength(2);
    await phone.sees('later');
  });
});
