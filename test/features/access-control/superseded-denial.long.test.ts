/** The only voter returns with data from before a recovery, just as a newcomer arrives whom only the others know. */
import { expect, test } from 'vitest';
import type { Platform } from './link-recovery-club.ts';
import { gather, recoverAlone } from './refused-club.ts';

async function recoverWithoutAnn(platform: Platform) {
  const { club, ann, ben, cy, di } = await gather();
  await club.leave(ben, cy, di, ann);
  ann.platform = platform;
  await recoverAlone(club, ben, 'recovered');
  club.delayMs = 20;
  return { club, ann, ben };
}

test.each(['browser', 'previous'] as const)('P14 her denial does not end a personal link (%s)', async (platform) => {
  const { club, ann, ben } = await recoverWithoutAnn(platform);
  const { link } = await ben.createLink();
  const phone = await club.device('Ben');
  await club.outcome(Promise.all([ann.start(), phone.start(link)]), 20);
  await phone.sees('recovered');
  expect(phone.user).toBe(ben.user);
});

test('P14 her denial does not end an invite', async () => {
  const { club, ann, ben } = await recoverWithoutAnn('browser');
  const invite = await club.outcome(ben.group.invites.create({ role: 'editor' }));
  const eve = await club.device('Eve');
  await club.outcome(Promise.all([ann.start(), eve.start(invite)]), 20);
  await eve.sees('recovered');
  await eve.say('by Eve');
  await ben.sees('by Eve');
});

test('P14 a newcomer whom neither generation knows is still refused', async () => {
  const { club, ann, ben } = await recoverWithoutAnn('browser');
  const invite = await club.outcome(ben.group.invites.create({ role: 'editor' }));
  for (const { id } of ben.group.invites.list) await club.outcome(ben.group.invites.revoke(id));
  const eve = await club.device('Eve');
  await club.outcome(Promise.all([ann.start(), eve.start(invite)]), 20);
  await club.pass(3000);
  expect(eve.group.status().stopped?.code).toBe('INVITE_ENDED');
});
