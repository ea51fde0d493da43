/** Groups in which a former owner has recovered from older data, so that the others reject that recovery. */
import { expect } from 'vitest';
import { trackSync } from '../../../src/sync/track-sync.ts';
import type { Sayings } from './browsers.ts';
import { Club, type Device, type Platform } from './link-recovery-club.ts';

export interface RefusedScene extends Readonly<Record<'ann' | 'ben' | 'cy' | 'di', Device>> {
  readonly club: Club;
}

export type Restriction = 'editor' | 'reader' | 'removed' | 'device removed';

/** Ann and Ben are owners, and Cy and Di editors. Only Ann votes. Ann and Cy run on `ofAnn`, the others on `ofBen`. */
export async function gather(ofAnn: Platform = 'browser', ofBen: Platform = 'browser'): Promise<RefusedScene> {
  const club = new Club();
  const ann = await club.device('Ann', ofAnn);
  const ben = await club.device('Ben', ofBen);
  const cy = await club.device('Cy', ofAnn);
  const di = await club.device('Di', ofBen);
  for (const device of [ann, ben, cy, di]) device.hasOutbox = true;
  await ann.open();
  await ann.say('first');
  for (const editor of [ben, cy, di]) {
    await editor.open(ann.group.invite);
    await editor.sees('first');
  }
  await club.outcome(ann.group.users.setRole(ben.user, 'owner'));
  return { club, ann, ben, cy, di };
}

/** Opens the group while its voters are away, recovers it, and writes `text`. */
export async function recoverAlone(club: Club, device: Device, text: string): Promise<void> {
  await device.open();
  await club.pass(3000);
  await device.recover();
  await device.say(text);
}

/** Ben and Di miss Ann's restriction of Ben, and Ben then recovers. Only he stays online. */
export async function recoverAsFormerOwner(scene: RefusedScene, restriction: Restriction): Promise<RefusedScene> {
  const { club, ann, ben, cy, di } = scene;
  const { user } = ben;
  const { users } = ann.group;
  if (restriction === 'device removed') {
    const tablet = await club.device('Ben');
    await tablet.open(await club.outcome(ben.group.users.linkDevice()));
    await tablet.sees('first');
    await club.leave(tablet);
  }
  await club.leave(ben, di);
  if (restriction === 'removed') await club.outcome(users.remove(user));
  else if (restriction === 'device removed') await club.outcome(users.removeDevice(ben.database.host));
  else await club.outcome(users.setRole(user, restriction));
  await ann.say('shared');
  await club.leave(cy, ann);
  await recoverAlone(club, ben, 'apart');
  return scene;
}

/** The state of a tab's sync status, its sentence, and its buttons. */
type Line = Readonly<Record<'state' | 'text' | 'buttons', unknown>>;

export function lineOf(group: Sayings): Line {
  const { state, notices } = trackSync(group).getSnapshot();
  return { state, text: notices[0]?.text, buttons: notices[0]?.actions.map(({ label }) => label) };
}

export const saved: Line = { state: 'saved', text: 'All changes are saved', buttons: [] };
export const informed: Line = {
  state: 'saved',
  text: expect.stringContaining('may not know of this one'),
  buttons: ['Dismiss', 'Join their version'],
};
export const unresolved: Line = {
  state: 'problem',
  text: expect.stringContaining('do not reach it'),
  buttons: ['Dismiss', 'Join their version'],
};
export const refused: Line = {
  state: 'problem',
  text: expect.stringContaining('separate from the shared one'),
  buttons: [expect.stringContaining('Join the shared')],
};
export const waiting: Line = {
  state: 'problem',
  text: expect.stringContaining('Waiting to join'),
  buttons: ['Cancel joining'],
};
export const needsInvite: Line = { ...waiting, text: expect.stringContaining('for a new invite link') };

/** Lets `ms` pass, and checks the status line of each tab. */
export async function expectLines(
  club: Club,
  ms: number,
  ...rows: readonly (readonly [Device | Sayings, Line])[]
): Promise<void> {
  await club.pass(ms);
  const groups = rows.map(([tab]) => ('group' in tab ? tab.group : tab));
  for (const group of groups) trackSync(group);
  await club.pass(100);
  expect(groups.map(lineOf)).toEqual(rows.map(([, line]) => line));
}

/** Yields, and waits until the device has opened the group again. */
export async function goBack(club: Club, device: Device): Promise<void> {
  await club.outcome(device.group.yieldToSurvivor());
  await club.pass(1000);
}

export async function lostBy(club: Club, { group }: Device): Promise<readonly string[]> {
  await club.until(async () => (await group.listCopies()).length > 0, 'the copy', 20);
  return (await club.outcome(group.listCopies())).flatMap(({ commands }) => commands);
}
