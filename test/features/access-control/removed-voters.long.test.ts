/** P16, P17: a removed browser receives nothing further, and a voter that loses its rights never strands the group. */
import { describe, expect, test } from 'vitest';
import { encodeCommand } from '../../../src/machine/log/log-command.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { Browsers, stopReasonOf, isRunning, type Sayings, sayings } from './browsers.ts';

const voters = ({ members }: Sayings): number => members.list.filter(({ kind }) => kind === 'voter').length;

/** Creates a group and waits until all browsers vote, or all but one if `count` is even and above two. */
async function settled(browsers: Browsers, count: number): Promise<readonly [Sayings, Sayings, ...Sayings[]]> {
  const groups = (await browsers.users(count)) as [Sayings, Sayings];
  const wanted = count === 2 ? 2 : count - 1 + (count % 2);
  await browsers.until(() => groups.every((group) => voters(group) === wanted), 'the voters to be settled');
  return groups;
}

/** Removes a user, then immediately sends commands and presence. Returns those that reached the removed browser. */
async function leaked(browsers: Browsers, owner: Sayings, removed: Sayings, number: number): Promise<unknown[]> {
  await browsers.outcome(owner.users.remove(browsers.user(number)));
  owner.presence.set({ note: 'secret' });
  let presence = '';
  removed.on('status', () => (presence += JSON.stringify(removed.presence.others)));
  for (let i = 0; i < 5; i++) await browsers.outcome(owner.propose('secret'));
  await browsers.until(() => stopReasonOf(removed) !== null, 'the removed browser to be told');
  expect(stopReasonOf(removed)).toMatchObject({ code: 'REMOVED' });
  const log = browsers.memberOf(number).logTail(100);
  return [...log.filter(({ command }) => String(command) === 'secret'), ...(/secret/.exec(presence) ?? [])];
}

test('P16 the leader admits no command of a browser that it has removed', async () => {
  const browsers = new Browsers();
  const [owner, removed] = await settled(browsers, 2);
  const { signing } = browsers.memberOf(0).policy;
  const commands = [encodeCommand(sayings, 'late')];
  expect(signing.admit(removed.memberId, commands)).toBe(0);
  await browsers.outcome(owner.users.remove(browsers.user(1)));
  await browsers.until(() => signing.admit(owner.memberId, commands) === 0, 'the removed browser to lose its vote');
  expect(signing.admit(removed.memberId, commands)).toBeNull();
});

describe('P16 a removed browser receives no later command or presence', () => {
  test.each([2, 3])('as one of %i voters', async (count) => {
    const browsers = new Browsers();
    const [owner, removed] = await settled(browsers, count);
    expect(await leaked(browsers, owner, removed, 1)).toEqual([]);
  });

  test.each([2, 3])('as the leader of %i voters', async (count) => {
    const browsers = new Browsers();
    const [owner, removed] = await settled(browsers, count);
    await browsers.outcome(removed.members.transferLeadership(removed.memberId));
    expect(await leaked(browsers, owner, removed, 1)).toEqual([]);
  });

  test('as a reader that could pull entries from other members', async () => {
    const browsers = new Browsers();
    const [owner] = await settled(browsers, 3);
    const reader = await browsers.join(3, owner.readOnlyInvite);
    await browsers.until(() => isRunning(reader), 'the reader to be in');
    expect(await leaked(browsers, owner, reader, 3)).toEqual([]);
  });

  test('as the second voter beside a server', async () => {
    const browsers = new Browsers();
    const [owner, removed] = await settled(browsers, 2);
    const link = await browsers.outcome(owner.invites.create({ role: 'server' }));
    const server = await browsers.opened((await browsers.browser(2)).join(statelessMachine, link));
    const isVoter = (id: string): boolean => owner.members.list.some((one) => one.id === id && one.kind === 'voter');
    await browsers.until(() => isVoter(server.memberId), 'the server to vote');
    await browsers.outcome(server.members.transferLeadership(server.memberId));
    owner.close();
    await browsers.until(
      () => removed.members.list.find(({ id }) => id === removed.memberId)?.kind === 'voter',
      'the vote',
    );
    const back = await browsers.join(0, owner.invite);
    await browsers.until(() => isRunning(back), 'the owner to be back');
    expect(await leaked(browsers, back, removed, 1)).toEqual([]);
  });

  test('when the quorum needs its vote, because the third voter has just vanished', async () => {
    const cluster = await openCluster({ machine: sayings, members: 3 });
    const [owner, removed, third] = cluster.members;
    if (!owner || !removed || !third) throw new Error('the cluster is incomplete');
    await third.freeze();
    const removal = owner.group.users.remove(removed.group.me?.id ?? '');
    await cluster.advance(100);
    await removal;
    expect(await owner.propose('secret')).toBe(1);
    await cluster.advance(10_000);
    expect(removed.group.state).toEqual([]);
  });
});

describe('P17 a sole voter without write access transfers its vote to the owner', () => {
  test.each(['reader', 'removed'] as const)('when its new status is %s and both pages were closed', async (change) => {
    const browsers = new Browsers();
    const [owner, other] = await settled(browsers, 2);
    const { invite } = owner;
    await browsers.outcome(other.members.transferLeadership(other.memberId));
    const user = browsers.user(1);
    await browsers.outcome(change === 'reader' ? owner.users.setRole(user, 'reader') : owner.users.remove(user));
    await browsers.outcome(new Promise<void>((saved) => browsers.memberOf(0).saveCommit(saved)), 0);
    owner.close();
    await browsers.until(() => voters(other) === 1, 'one voter to be left');
    expect(other.members.list.find(({ kind }) => kind === 'voter')?.id).toBe(other.memberId);
    other.close();

    const again = await browsers.join(1, invite);
    const back = await browsers.join(0, invite);
    expect(await browsers.outcome(back.propose('hello', { timeoutMs: 30_000 }))).toBe(1);
    const isOwnerAlone = (): boolean =>
      back.members.list.every(({ kind, id }) => (kind === 'voter') === (id === back.memberId));
    await browsers.until(isOwnerAlone, 'the owner to be the only voter');
    await browsers.until(
      () => (change === 'reader' ? again.state.length === 1 : stopReasonOf(again) !== null),
      'the end',
    );
    expect(again.state).toHaveLength(change === 'reader' ? 1 : 0);
  });
});

test('an owner that demotes the other voter to reader and reloads becomes leader without an election timeout', async () => {
  const cluster = await openCluster({ machine: sayings, members: 2 });
  const [owner, other] = cluster.members;
  if (!owner || !other?.group.me) throw new Error('the cluster is incomplete');
  await other.propose('one');
  const changed = owner.group.users.setRole(other.group.me.id, 'reader');
  await cluster.advance(1000);
  await changed;
  // Virtual time stands still while a member opens.
  await owner.reload();
  expect(await owner.propose('two')).toBe(2);
});
