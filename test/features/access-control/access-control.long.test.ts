/** Admission to access-controlled groups, tested with complete hosts in virtual time. */
import { afterEach, describe, expect, test, vi } from 'vitest';
import { decodeInvite, encodeInvite } from '../../../src/identity/invite.ts';
import type { InviteId } from '../../../src/ids.ts';
import { Browsers, stopReasonOf, isRunning, type Sayings } from './browsers.ts';
import { proposeOperation, tableOf } from '../../../src/features/access-control/member/access-policy.ts';

const openInvites = ({ invites }: Sayings): readonly InviteId[] =>
  invites.list.filter(({ endedBy }) => endedBy === null).map(({ id }) => id);

test('a new member joins with the invite of the creator, and is recorded as the author of its commands', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  expect(first.invite).toMatch(/^#flotilla=3\./);
  const second = await browsers.join(1, first.invite);
  await browsers.until(() => isRunning(second), 'the newcomer to be in');
  expect(await browsers.outcome(second.propose('hello'))).toBe(1);
  await browsers.until(() => first.state.length === 1, 'the other to hear it');
  expect(first.state).toEqual([{ by: browsers.host(1), text: 'hello' }]);
});

test('a member that joins with the read-only invite receives the state and cannot propose', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const reader = await browsers.join(1, first.readOnlyInvite);
  await browsers.until(() => isRunning(reader), 'the reader to be in');
  await browsers.outcome(first.propose('hello'));
  await browsers.until(() => reader.state.length === 1, 'the reader to hear it');
  await expect(browsers.outcome(reader.propose('no'))).rejects.toMatchObject({ code: 'READ_ONLY' });
  expect(first.members.list.find(({ id }) => id === reader.memberId)?.kind).toBe('reader');
});

test('a revoked invite fails with INVITE_ENDED and reveals no group data', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const { invite } = first;
  for (const id of openInvites(first)) await browsers.outcome(first.invites.revoke(id));
  const late = await browsers.join(1, invite);
  await browsers.until(() => stopReasonOf(late) !== null, 'the refusal');
  expect(stopReasonOf(late)).toMatchObject({
    code: 'INVITE_ENDED',
    message: expect.stringContaining('for a new one') as string,
  });
  expect([late.state, late.members.list, late.presence.others]).toEqual([[], [], []]);
  await browsers.until(async () => (await (await browsers.browser(1)).groups()).length === 0, 'it to be forgotten');
});

test('a link without an invite key fails with INVITE_ENDED', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const { key: _key, ...door } = decodeInvite(first.invite);
  const late = await browsers.join(1, encodeInvite(door));
  await browsers.until(() => stopReasonOf(late) !== null, 'the refusal');
  expect(stopReasonOf(late)).toMatchObject({ code: 'INVITE_ENDED' });
});

test('P11 a removed user stops with REMOVED, and does not learn the new private topic', async () => {
  const browsers = new Browsers();
  const [first, second, third] = (await browsers.users(3)) as [Sayings, Sayings, Sayings];
  const before = browsers.topicOf(2);
  await browsers.outcome(first.users.remove(browsers.user(2)));
  await browsers.until(() => stopReasonOf(third) !== null, 'the end');
  expect(stopReasonOf(third)).toMatchObject({ code: 'REMOVED' });
  await browsers.until(() => browsers.sharePrivateTopic(0, 1) && browsers.topicOf(0) !== before, 'the new place');
  expect(browsers.topicOf(2)).toBe(before);
  expect(await browsers.outcome(second.propose('on we go'))).toBe(1);
  await browsers.until(() => first.state.length === 1, 'the others to go on');
});

test('a removed user rejoins with a new invite, under a new member id', async () => {
  const browsers = new Browsers();
  const [first, second] = (await browsers.users(2)) as [Sayings, Sayings];
  await browsers.outcome(second.propose('before'));
  await browsers.outcome(first.users.remove(browsers.user(1)));
  await browsers.until(() => stopReasonOf(second) !== null, 'the end');
  const back = await browsers.join(1, await browsers.outcome(first.invites.create()));
  expect(back.memberId).not.toBe(second.memberId);
  await browsers.until(() => isRunning(back), 'it to be back');
  expect(await browsers.outcome(back.propose('after'))).toBe(2);
  await browsers.until(() => first.state.length === 2, 'the other to hear it');
});

describe('P2 when Web Crypto throws while verifying a command, the member', () => {
  const group = async (failures: number) => {
    const browsers = new Browsers();
    const [first, second] = (await browsers.users(2)) as [Sayings, Sayings];
    // The greetings on the private topic are verified too.
    await browsers.pass(1000);
    const check = vi.spyOn(crypto.subtle, 'verify');
    const fail = vi.fn(() => Promise.reject(new DOMException('gone', 'OperationError')));
    for (let i = 0; i < failures; i++) check.mockImplementationOnce(fail);
    const proposed = first.propose('hello');
    proposed.catch(() => undefined);
    return { browsers, first, second, fail, check };
  };
  afterEach(() => vi.restoreAllMocks());

  test('retries, and does not treat the command as unsigned', async () => {
    const { browsers, first, second, fail } = await group(2);
    await browsers.until(() => second.state.length === 1, 'the command');
    expect(fail).toHaveBeenCalledTimes(2);
    expect(second.state).toEqual(first.state);
  });

  test('stops with advice to reload if the failure persists, and applies the command after reopening', async () => {
    const { browsers, first, second, check } = await group(100);
    await browsers.until(() => stopReasonOf(second) !== null, 'the end');
    expect(stopReasonOf(second)).toMatchObject({
      code: 'NOT_SUPPORTED',
      message: expect.stringContaining('reload the page') as string,
    });
    expect(second.state).toEqual([]);
    check.mockRestore();
    const again = await browsers.join(1, first.invite);
    await browsers.until(() => again.state.length === 1, 'the command');
  });
});

test('a user who was removed while offline rejoins with a new invite on the first attempt', async () => {
  const browsers = new Browsers();
  const [first, second] = (await browsers.users(2)) as [Sayings, Sayings];
  await browsers.outcome(second.propose('before'));
  second.close();
  await browsers.outcome(first.users.remove(browsers.user(1)));
  const invite = await browsers.outcome(first.invites.create());
  const back = await browsers.join(1, invite);
  const isAnother = (): boolean => back.me !== null && back.me.id !== browsers.user(1);
  await browsers.until(() => stopReasonOf(back) !== null || (isAnother() && isRunning(back)), 'it to be back');
  expect(stopReasonOf(back)).toBeNull();
  expect(await browsers.outcome(back.propose('after'))).toBe(2);
  expect(back.memberId).not.toBe(second.memberId);
  back.close();
  const again = await browsers.join(1, invite);
  await browsers.until(() => isRunning(again), 'it to be in');
  expect(again.memberId).toBe(back.memberId);
});

test('a reader can set a name, but cannot flood the log with name changes', async () => {
  const browsers = new Browsers();
  const first = await browsers.create();
  const reader = await browsers.join(1, first.readOnlyInvite);
  await browsers.until(() => isRunning(reader), 'the reader to be in');
  reader.presence.set({ name: 'Rea' });
  await browsers.until(() => first.users.list.some(({ name }) => name === 'Rea'), 'the name');
  const before = browsers.memberOf(0).status().lastIndex;
  for (let i = 0; i < 200; i++) proposeOperation(browsers.memberOf(1), { kind: 'name', name: `${i}` }, () => undefined);
  await browsers.pass(5000);
  expect(browsers.memberOf(0).status().lastIndex - before).toBeLessThan(30);
  expect(isRunning(reader)).toBe(true);
});

test('when a join races with the revocation of its invite, all members agree on the result', async () => {
  for (const delay of [0, 3, 6, 12]) {
    const browsers = new Browsers();
    const [first] = (await browsers.users(2)) as [Sayings, Sayings];
    const [invite = '' as InviteId] = openInvites(first);
    const guest = await browsers.join(2, first.invite);
    await browsers.pass(delay);
    await browsers.outcome(first.invites.revoke(invite));
    await browsers.until(() => isRunning(guest) || stopReasonOf(guest) !== null, 'an answer');
    const isListed = [0, 1].map((number) => tableOf(browsers.memberOf(number))?.device(browsers.host(2)) !== null);
    expect(isListed).toEqual([isRunning(guest), isRunning(guest)]);
    if (!isRunning(guest)) expect(stopReasonOf(guest)).toMatchObject({ code: 'INVITE_ENDED' });
  }
});

test('P12 P13 a member that was offline for three secret rotations reconnects to members who all joined later', async () => {
  const browsers = new Browsers();
  const groups = await browsers.users(5);
  const [first, , , , away] = groups as [Sayings, Sayings, Sayings, Sayings, Sayings];
  away.close();
  const others = [await browsers.join(5, first.invite), await browsers.join(6, first.invite)] as [Sayings, Sayings];
  await browsers.until(() => others.every(isRunning), 'the newcomers to be in');
  const seen = new Set([browsers.topicOf(0)]);
  for (const number of [3, 2, 1]) {
    await browsers.outcome(first.users.remove(browsers.user(number)));
    await browsers.until(() => !seen.has(browsers.topicOf(0)) && browsers.sharePrivateTopic(0, 5, 6), 'another secret');
    seen.add(browsers.topicOf(0));
  }
  const present = [0, 5, 6].map((number) => browsers.memberOf(number).id).sort();
  const votersOf = (group: Sayings) => group.members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
  await browsers.until(() => votersOf(first).join() === present.join(), 'the newcomers to vote');
  first.close();
  const back = await browsers.join(4, away.invite);
  await browsers.until(() => isRunning(back) && browsers.sharePrivateTopic(5, 6, 4), 'it to be back');
  expect(await browsers.outcome(back.propose('hello again'))).toBe(1);
});

test('a pending admission check is denied when the checking member closes the group', async () => {
  const browsers = new Browsers();
  const [first, second] = (await browsers.users(2)) as [Sayings, Sayings];
  second.close();
  first.close();
  const alone = await browsers.join(1, first.invite);
  const answer = browsers.admissionGateOf(1).check(browsers.host(2), undefined);
  alone.close();
  expect(await browsers.outcome(answer)).toMatchObject({ reason: 'no-such-group' });
});
