/** Forced recovery of an access-controlled group that has permanently lost its quorum. */
import { describe, expect, test } from 'vitest';
import { randomBytes as random } from '../../../src/identity/crypto.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId, PersonId } from '../../../src/ids.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { forceNewGeneration, replaceClonedMember } from '../../../src/features/recovery/new-generation.ts';
import { BackupFile } from '../../../src/storage/read-backup.ts';
import { verifiedStateIn, restoreStore } from '../../../src/storage/restore-backup.ts';
import { exportGroup } from '../../../src/storage/write-backup.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import { Browsers, stopReasonOf, isRunning, sayings, type Sayings } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

async function exported(database: MemoryDatabase, group: GroupId): Promise<BackupFile> {
  const pieces: BlobPart[] = [];
  for await (const piece of exportGroup(database, group)) pieces.push(piece as Uint8Array<ArrayBuffer>);
  return BackupFile.open(new Blob(pieces));
}

/** Disables the autopilot, so that the voters do not change. */
const fixed: OpeningOptions<unknown> = { autopilot: false };

test('P10 P14 only an owner can force-recover; authors are preserved, the secret rotates and other members rejoin', async () => {
  const browsers = new Browsers();
  const open = async (number: number, invite: string): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, invite, fixed));
  const first = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const second = await open(1, first.invite);
  const third = await open(2, first.invite);
  await browsers.until(() => [second, third].every(isRunning) && browsers.sharePrivateTopic(0, 1, 2), 'all to be in');
  for (const { memberId } of [second, third]) await browsers.outcome(first.members.promote(memberId));
  await browsers.outcome(third.propose('before'));
  const before = browsers.topicOf(1);
  await browsers.until(() => second.state.length === 1, 'all to have it');
  first.close();
  third.close();
  await browsers.until(() => !second.status().quorum.reached, 'the majority to be missed');

  await expect(browsers.outcome(second.recover({ acceptDataLoss: true }))).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
  });
  const owner = await open(0, first.invite);
  await browsers.outcome(owner.users.setRole(browsers.user(1), 'owner'));
  await browsers.until(() => second.me?.role === 'owner', 'the second owner');
  owner.close();
  await browsers.until(() => !second.status().quorum.reached, 'the majority to be missed');
  await browsers.outcome(second.recover({ acceptDataLoss: true }));
  expect(stopReasonOf(second)).toMatchObject({ code: 'RECOVERED' });

  const restarted = await open(1, first.invite);
  expect(await browsers.outcome(restarted.propose('recovered'))).toBe(2);
  expect(restarted.state.map(({ by }) => by)).toEqual([browsers.user(2), browsers.user(1)]);
  await browsers.until(() => browsers.topicOf(1) !== before && browsers.sharePrivateTopic(1), 'another secret');
  const back = await open(2, third.invite);
  await browsers.until(() => stopReasonOf(back) !== null, 'the other to hear of it');
  const follower = await open(2, third.invite);
  await browsers.until(() => follower.state.length === 2, 'the other to follow');
  expect(await browsers.outcome(follower.propose('together'))).toBe(3);
  const newcomer = await open(3, first.invite);
  await browsers.until(() => newcomer.me?.role === 'editor', 'a newcomer to be let in');
});

describe('P14 a former owner with a stale store', () => {
  const inGroup = async (browsers: Browsers, number: number, { invite }: Sayings): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, invite, fixed));
  const isTold = (group: Sayings) => (): boolean => group.status().conflicts.includes(group.id);

  test.each<[string, (owner: Sayings, former: PersonId) => Promise<unknown>]>([
    ['was removed', ({ users }, former) => users.remove(former)],
    ['is an editor now', ({ users }, former) => users.setRole(former, 'editor')],
  ])(
    'who %s cannot take over the group by forced recovery, even with members who missed the change',
    async (_, end) => {
      const browsers = new Browsers();
      const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
      const former = await inGroup(browsers, 1, owner);
      const away = await inGroup(browsers, 2, owner);
      const there = await inGroup(browsers, 3, owner);
      await browsers.until(
        () => [former, away, there].every(isRunning) && browsers.sharePrivateTopic(0, 1, 2, 3),
        'all to be in',
      );
      await browsers.outcome(owner.users.setRole(browsers.user(1), 'owner'));
      await browsers.until(
        () => [former, away].every(({ users }) => users.list[1]?.role === 'owner'),
        'the second owner',
      );
      former.close();
      away.close();
      await browsers.outcome(end(owner, browsers.user(1)));
      await browsers.outcome(there.propose('we go on'));
      owner.close();
      there.close();

      const back = await inGroup(browsers, 1, owner);
      await browsers.until(() => !back.status().quorum.reached, 'the majority to be missed');
      await browsers.outcome(back.recover({ acceptDataLoss: true }));
      const taken = await inGroup(browsers, 1, owner);
      await browsers.outcome(taken.propose('mine again'));
      // The member that was offline missed the change, and accepts the recovery.
      const deceived = await inGroup(browsers, 2, owner);
      await browsers.until(() => stopReasonOf(deceived) !== null, 'it to hear of the recovery');
      expect(stopReasonOf(deceived)?.code).toBe('RECOVERED');
      const follower = await inGroup(browsers, 2, owner);
      await browsers.until(() => follower.state.length === 1, 'it to follow');
      // Voters subscribe to the public topic, where the two generations discover each other.
      await browsers.outcome(taken.members.promote(follower.memberId));

      const knows = await inGroup(browsers, 3, owner);
      const first = await inGroup(browsers, 0, owner);
      for (const group of [knows, first, follower, taken]) await browsers.until(isTold(group), 'the report');
      expect(await browsers.outcome(knows.propose('and on'))).toBe(2);
      expect([first, knows].map(({ state }) => state.map(({ text }) => text))).toEqual([
        ['we go on', 'and on'],
        ['we go on', 'and on'],
      ]);
      expect([first, knows, follower, taken].map(stopReasonOf)).toEqual([null, null, null, null]);
    },
  );

  test('cannot force-recover if the last log entry is their own removal, even if it may be uncommitted', async () => {
    const browsers = new Browsers();
    const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
    const others = [await inGroup(browsers, 1, owner), await inGroup(browsers, 2, owner)] as const;
    const [former, third] = others;
    await browsers.until(() => others.every(isRunning) && browsers.sharePrivateTopic(0, 1, 2), 'all to be in');
    await browsers.outcome(owner.users.setRole(browsers.user(1), 'owner'));
    for (const { memberId } of others) await browsers.outcome(owner.members.promote(memberId));
    third.close();
    await browsers.until(() => former.me?.role === 'owner' && former.status().quorum.reached, 'the second owner');
    browsers.delayMs = 50;
    const before = browsers.memberOf(1).status().lastIndex;
    owner.users.remove(browsers.user(1)).catch(() => undefined);
    await browsers.until(() => browsers.memberOf(1).status().lastIndex > before, 'the removal to arrive');
    owner.close();
    await browsers.until(() => !former.status().quorum.reached, 'the majority to be missed');
    expect(former.me?.role).toBe('owner');
    await expect(browsers.outcome(former.recover({ acceptDataLoss: true }))).rejects.toMatchObject({
      code: 'NOT_ALLOWED',
    });
  });
});

test('P14 the RECOVERED error of a returning member first names the removals that the recovery lost', async () => {
  const browsers = new Browsers();
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const open = async (number: number): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, owner.invite, fixed));
  const second = await open(1);
  const guest = await open(2);
  guest.presence.set({ name: 'Gil' });
  const isNamed = ({ users }: Sayings): boolean => users.list.some(({ name }) => name === 'Gil');
  await browsers.until(() => isNamed(second) && browsers.sharePrivateTopic(0, 1, 2), 'all to be in');
  await browsers.outcome(owner.users.setRole(browsers.user(1), 'owner'));
  await browsers.until(() => second.me?.role === 'owner', 'the second owner');
  second.close();
  await browsers.outcome(owner.users.remove(browsers.user(2)));
  await browsers.until(() => stopReasonOf(guest) !== null, 'the removal');
  await browsers.outcome(owner.propose('lost'));
  owner.close();
  const left = await open(1);
  await browsers.until(() => !left.status().quorum.reached, 'the majority to be missed');
  await browsers.outcome(left.recover({ acceptDataLoss: true }));
  const restarted = await open(1);
  await browsers.outcome(restarted.propose('recovered'));
  const back = await open(0);
  await browsers.until(() => stopReasonOf(back) !== null, 'the end');
  expect(stopReasonOf(back)).toMatchObject({
    code: 'RECOVERED',
    message: expect.stringMatching(/\(the removal or demotion of Gil was lost; \d+ commands/) as string,
  });
});

test('P19 a returning owner repeats the removal, demotion and revocation that a recovery has lost', async () => {
  const browsers = new Browsers();
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const { invite } = owner;
  const open = async (number: number): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, invite, fixed));
  const [second, ...others] = [await open(1), await open(2), await open(3)];
  await browsers.until(() => [second, ...others].every(isRunning), 'all to be in');
  const removed = browsers.user(2);
  const demoted = browsers.user(3);
  await browsers.outcome(owner.users.setRole(browsers.user(1), 'owner'));
  await browsers.until(() => second.me?.role === 'owner', 'the second owner');
  for (const group of [second, ...others]) group.close();
  await browsers.outcome(owner.users.remove(removed));
  await browsers.outcome(owner.users.setRole(demoted, 'reader'));
  owner.close();
  const outdated = await open(1);
  await browsers.until(() => !outdated.status().quorum.reached, 'the majority to be missed');
  await browsers.outcome(outdated.recover({ acceptDataLoss: true }));
  const recovered = await open(1);
  await browsers.outcome(recovered.propose('recovered'));
  const roleOf = (user: string): unknown => recovered.users.list.find(({ id }) => id === user)?.role;
  expect([roleOf(removed), roleOf(demoted)]).toEqual(['editor', 'editor']);

  const back = await open(0);
  await browsers.until(() => stopReasonOf(back) !== null, 'the end');
  await open(0);
  await browsers.until(() => roleOf(demoted) === 'reader', 'the restrictions');
  expect(roleOf(removed)).toBeUndefined();
  const stranger = await open(4);
  await browsers.until(() => stopReasonOf(stranger) !== null, 'the refusal');
  expect(stopReasonOf(stranger)?.code).toBe('INVITE_ENDED');
});

test('P13 a member that was offline during a recovery rejoins through members who joined afterwards', async () => {
  const browsers = new Browsers();
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const open = async (number: number): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, owner.invite, fixed));
  const others = [await open(1), await open(2)] as const;
  await browsers.until(() => others.every(isRunning) && browsers.sharePrivateTopic(0, 1, 2), 'all to be in');
  for (const { memberId } of others) await browsers.outcome(owner.members.promote(memberId));
  await browsers.outcome(owner.propose('before'));
  for (const group of others) group.close();
  await browsers.until(() => !owner.status().quorum.reached, 'the majority to be missed');
  await browsers.outcome(owner.recover({ acceptDataLoss: true }));

  const restarted = await open(0);
  const newcomers = [await open(3), await open(4)] as const;
  await browsers.until(
    () => newcomers.every(isRunning) && browsers.sharePrivateTopic(0, 3, 4),
    'the newcomers to be in',
  );
  for (const { memberId } of newcomers) await browsers.outcome(restarted.members.promote(memberId));
  restarted.close();
  await browsers.until(() => newcomers.every((group) => group.status().quorum.reached), 'them to go on');
  const back = await open(2);
  await browsers.until(() => stopReasonOf(back) !== null, 'it to hear of the recovery');
  expect(stopReasonOf(back)?.code).toBe('RECOVERED');
  const follower = await open(2);
  await browsers.until(() => isRunning(follower) && browsers.sharePrivateTopic(3, 4, 2), 'it to follow');
  expect(await browsers.outcome(follower.propose('together'))).toBe(2);
});

test('P2 a backup from before an earlier recovery keeps all commands that it holds, with their authors', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const database = browsers.databases[0];
  if (!(database instanceof MemoryDatabase)) expect.fail();
  for (const text of ['one', 'two', 'three']) await browsers.outcome(first.propose(text));
  const { id, invite, state } = first;
  const file = await exported(database, id);
  const recordOf = async (): Promise<GroupRecord> => (await database.group(id)) ?? expect.fail();
  const again = async (): Promise<Sayings> => browsers.outcome((await browsers.browser(0)).join(sayings, invite));
  first.close();
  // Simulate a recovery from a log that is shorter than the backup.
  const { entries } = (await verifiedStateIn(file)).state;
  const short = { ...(await verifiedStateIn(file)), generation: [] };
  const lost = entries.findIndex(({ kind }, i) => kind === 'command' && i > entries.length - 3);
  expect(lost).toBeGreaterThan(0);
  const begun = { ...short, state: { ...short.state, entries: entries.slice(0, lost) } };
  await forceNewGeneration(database, await recordOf(), random, begun);
  const less = await again();
  expect(less.state.length).toBeLessThan(state.length);
  await browsers.outcome(less.propose('since'));
  const later = await exported(database, id);
  less.close();

  await forceNewGeneration(database, await recordOf(), random, { ...(await verifiedStateIn(file)), generation: [] });
  const restored = await again();
  expect(restored.state).toEqual(state);
  expect(await browsers.outcome(restored.propose('on'))).toBe(state.length + 1);
  restored.close();

  const { generation = [] } = later.record;
  await forceNewGeneration(database, await recordOf(), random, { ...(await verifiedStateIn(later)), generation });
  expect((await again()).state.at(-1)?.text).toBe('since');
});

test('I4 the separate group that is retained from a cloned store has all commands, with their authors', async () => {
  const browsers = new Browsers();
  const [first, second] = (await browsers.users(2)) as [Sayings, Sayings];
  for (const group of [first, second]) await browsers.outcome(group.propose('hello'));
  await browsers.until(() => second.state.length === 2, 'both to have all');
  const { state } = second;
  second.close();
  const database = browsers.databases[1] ?? expect.fail();
  const record = (await database.group(first.id)) ?? expect.fail();
  const kept: GroupId[] = [];
  await replaceClonedMember(database, record, random, () => ({ stored: (group) => void kept.push(group) }));
  const copy = (await database.group(kept[0] ?? first.id)) ?? expect.fail();
  expect(copy.group).not.toBe(first.id);
  const host = await browsers.browser(1);
  const opened = await browsers.opened(host.open(sayings, copy));
  await browsers.until(() => opened.state.length === 2, 'the commands');
  expect(opened.state).toEqual(state);
});

test('a backup of an access-controlled group can be restored as a member, but not as a new group', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  await browsers.outcome(first.propose('hello'));
  await browsers.until(() => browsers.sharePrivateTopic(0), 'the first secret');
  first.close();
  const [database] = browsers.databases;
  if (!(database instanceof MemoryDatabase)) expect.fail();
  const file = await exported(database, first.id);
  const elsewhere = new MemoryDatabase(await makeIdentity());
  await expect(restoreStore(elsewhere, file, 'group', random)).rejects.toMatchObject({ code: 'NOT_SUPPORTED' });
  const restored = await restoreStore(elsewhere, file, 'member', random);
  browsers.databases[1] = elsewhere;
  const shown = await browsers.opened((await browsers.browser(1)).open(sayings, restored));
  await browsers.until(() => shown.state.length === 1, 'the command');
  expect(shown.state).toEqual([{ by: browsers.user(0), text: 'hello' }]);
});

describe('F4 a reader that is not in the configuration pulls the log', () => {
  test('when its store is outdated, as after a recovery', async () => {
    const browsers = new Browsers();
    const owner = await browsers.create();
    const invite = await browsers.outcome(owner.invites.create({ role: 'reader' }));
    const reader = await browsers.join(1, invite);
    await browsers.until(() => isRunning(reader), 'the reader to be admitted');
    reader.close();
    await browsers.outcome(owner.propose('later'));
    await browsers.databases[1]?.updateGroup(owner.id, { isCopy: true });
    const reopened = await browsers.join(1, invite);
    await browsers.until(() => isRunning(reopened) && reopened.state.length === 1, 'the reader to catch up');
    expect(reopened.me?.role).toBe('reader');
  });

  test('when the group has reached its learner limit', async () => {
    const browsers = new Browsers();
    const options = { settings: { maxLearners: 0 } };
    const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, options));
    await browsers.outcome(owner.propose('first'));
    const reader = await browsers.join(1, await browsers.outcome(owner.invites.create({ role: 'reader' })));
    await browsers.until(() => reader.state.length === 1, 'the reader to catch up');
    expect(owner.members.list).toHaveLength(1);
  });
});
