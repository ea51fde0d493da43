/** Sign-outs whose group is closed, or whose links are not what they seem. */
import assert from 'node:assert/strict';
import { hostOf } from '../../../../src/ids.ts';
import type { SignOutOptions } from '../../../../src/index.ts';
import { type Meeting, Person } from './meeting.ts';

/** Signs a browser out of its closed group, and checks that `other` then counts it neither as absent nor as a copy. */
async function expectTold(
  meeting: Meeting,
  leaver: Person,
  other: Person,
  options: SignOutOptions = {},
): Promise<void> {
  const { id, memberId } = leaver.group;
  const isAbsent = (): boolean => other.group.status().absent.some((member) => member.id === memberId);
  assert.ok(isAbsent());
  assert.equal(await leaver.signOut(options.forgetUser ? options : { id, ...options }), 'done');
  await meeting.scheduler.sleep(2000);
  assert.ok(!isAbsent(), 'the other member has not been told');
}

async function closedBesideMember(meeting: Meeting, options: SignOutOptions): Promise<void> {
  const [ann, ben] = await meeting.pair();
  await ben.close();
  await expectTold(meeting, ben, ann, options);
  await ann.run(() => ann.group.propose('afterwards'));
  assert.equal(await ann.signOut({ id: ann.group.id, keepUser: true }), meeting.plan.hasServer ? 'done' : 'ONLY_COPY');
}

async function deletedEarlier(meeting: Meeting, remove: (person: Person) => Promise<unknown>): Promise<void> {
  const [ann, ben] = await meeting.pair();
  const keyAfterReturn = async (): Promise<string> => hostOf((await ben.open(ann.group.invite)).group.memberId);
  const key = hostOf(ben.group.memberId);
  await remove(ben);
  assert.equal(await ben.signOut({ server: meeting.server.address.replace(/#.*|$/, `#${'A'.repeat(43)}`) }), 'done');
  assert.equal(await keyAfterReturn(), key, 'a sign-out from another server has changed the user');
  await remove(ben);
  assert.equal(await ben.signOut({ server: meeting.server.address }), 'done');
  assert.notEqual(await keyAfterReturn(), key);
}

export type Story =
  | 'closed'
  | 'closedWithDiscard'
  | 'closedWithForgetUser'
  | 'justClosed'
  | 'onlyNewcomerOnline'
  | 'peerLacksCommand'
  | 'allClosed'
  | 'deadLinks'
  | 'copyRemoved'
  | 'copyForgotten';

export const stories: Record<Story, (meeting: Meeting) => Promise<void>> = {
  closed: (meeting) => closedBesideMember(meeting, {}),
  closedWithDiscard: (meeting) => closedBesideMember(meeting, { discard: true }),
  closedWithForgetUser: (meeting) => closedBesideMember(meeting, { forgetUser: true }),

  async justClosed(meeting) {
    const [ann, ben] = await meeting.pair();
    await ben.run(({ signOut }) => {
      ben.group.close();
      return signOut({ id: ben.group.id, discard: true });
    });
    await meeting.scheduler.sleep(2000);
    assert.deepEqual(ann.group.status().absent, []);
  },

  async onlyNewcomerOnline(meeting) {
    const [ann, ben] = await meeting.pair();
    await ben.close();
    const cleo = await new Person(meeting, 'cleo').open(ann.group.invite);
    await ann.close();
    await expectTold(meeting, ben, cleo);
  },

  async peerLacksCommand(meeting) {
    const [ann, ben] = await meeting.pair();
    const { invite } = ann.group;
    await ben.close();
    await ann.run(() => ann.group.propose('only here'));
    await ann.close();
    await ben.open(invite);
    assert.equal(await ann.signOut({ id: ann.group.id, keepUser: true }), 'ONLY_COPY');
    await meeting.scheduler.sleep(2000);
    assert.equal(ben.group.status().absent.length, 1);
    await ann.open(invite);
    assert.deepEqual(ben.group.state, ['minutes', 'only here']);
  },

  async allClosed(meeting) {
    const pair = await meeting.pair();
    const leave = (person: Person): Promise<string> => person.signOut({ id: person.group.id, keepUser: true });
    await Promise.all(pair.map((person) => person.close()));
    for (const person of pair) assert.equal(await leave(person), 'ONLY_COPY');
    assert.deepEqual(await Promise.all(pair.map(leave)), ['ONLY_COPY', 'ONLY_COPY']);
  },

  async deadLinks(meeting) {
    const [ann, ben] = await meeting.pair();
    const cleo = await new Person(meeting, 'cleo').open(ann.group.invite);
    await meeting.scheduler.sleep(30_000);
    const people = [ann, ben, cleo];
    for (const { profile } of people) profile.computer.offlineUntil = Infinity;
    const outcomes = await Promise.all(people.map((each) => each.signOut({ id: each.group.id, keepUser: true })));
    assert.deepEqual(outcomes, ['ONLY_COPY', 'ONLY_COPY', 'ONLY_COPY']);
  },

  copyRemoved: (meeting) =>
    deletedEarlier(meeting, (person) => person.signOut({ id: person.group.id, keepUser: true })),
  copyForgotten: (meeting) =>
    deletedEarlier(meeting, async (person) => {
      await person.close();
      await person.run(({ forgetGroup }) => forgetGroup(person.group.id));
    }),
};
