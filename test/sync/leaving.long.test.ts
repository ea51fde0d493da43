/** What a user reads after she has left a group, or has tried to. */
import { beforeEach, expect, test } from 'vitest';
import { fullTier } from '../cases.ts';
import { collectWarnings } from '../warnings.ts';
import { LinkClub, type Tab } from './link-club.ts';

const left = 'You have left. To return, ask for an invite link.';
const removed = 'Your access has been removed.';

const reads = (tab: Tab): string | undefined => tab.group.status().stopped?.userMessage;

async function remove(club: LinkClub, by: Tab, user: string): Promise<void> {
  // The stop of a user who leaves can overtake her result.
  await club.cluster.wait(Promise.allSettled([by.group.users.remove(user)]));
  await club.settle();
}

beforeEach(() => void collectWarnings());

async function leaveAndRemove(hosted: boolean): Promise<void> {
  const club = await LinkClub.open({ hosted, members: 6, tabs: 2 });
  await remove(club, club.tab(3), club.tab(3).user);
  await remove(club, club.tab(0), club.tab(4).user);
  expect([2, 3, 4, 5].map((place) => reads(club.tab(place)))).toEqual([left, left, removed, removed]);
}

test('a user who leaves reads so in each tab, unlike a removed one', () => leaveAndRemove(false));
test('she does so in a hosted group too', fullTier, () => leaveAndRemove(true));

test('a removed user reads so again if she opens the group while nobody is online', async () => {
  const club = await LinkClub.open();
  const [ann, ben] = [club.tab(0), club.tab(1)];
  await remove(club, ann, ben.user);
  for (const member of club.cluster.members) await member.close();
  await ben.load();
  await club.cluster.advance(4000);
  // The line has these words in place of the button for a recovery.
  expect(ben.line).toContain('ask an owner');
  await club.settle();
  expect(reads(ben)).toBe(removed);
});

test('a user who has left and returned is told of her later removal', fullTier, async () => {
  const club = await LinkClub.open();
  const [ann, ben] = [club.tab(0), club.tab(1)];
  await remove(club, ben, ben.user);
  await ben.member.close();
  await ben.load(await club.cluster.wait(ann.group.invites.create({ role: 'editor' })));
  await club.settle();
  await remove(club, ann, ben.user);
  expect(reads(ben)).toBe(removed);
});

test('the only owner is told to appoint another, and her refused attempt is forgotten', async () => {
  const club = await LinkClub.open();
  const [ann, ben] = [club.tab(0), club.tab(1)];
  const { users } = ann.group;
  for (const call of [() => users.setRole(ann.user, 'editor'), () => users.remove(ann.user)]) {
    await expect(club.cluster.wait(call())).rejects.toMatchObject({
      code: 'NOT_ALLOWED',
      userMessage: 'You are the only owner. Make somebody else an owner first.',
    });
  }
  await club.cluster.wait(users.setRole(ben.user, 'owner'));
  await remove(club, ben, ann.user);
  expect(reads(ann)).toBe(removed);
});
