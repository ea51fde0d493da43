/** A member that was offline while a reader was promoted cannot tell that user from a reader who forges a log. */
import { expect, test } from 'vitest';
import { Browsers, isRunning, type Sayings } from './browsers.ts';

test('a member that missed the promotion of the leader waits for a browser that it trusts, and says so', async () => {
  const browsers = new Browsers();
  const [owner, absent] = (await browsers.users(2)) as [Sayings, Sayings];
  const { invite } = owner;
  const promoted = await browsers.join(2, owner.readOnlyInvite);
  await browsers.until(() => isRunning(promoted) && absent.users.list.length === 3, 'the reader to be known');
  absent.close();
  await browsers.outcome(owner.users.setRole(browsers.user(2), 'editor'));
  const listsVoter = ({ members }: Sayings): boolean =>
    members.list.some(({ id, kind }) => id === promoted.memberId && kind === 'voter');
  await browsers.until(() => [owner, promoted].every(listsVoter), 'the promoted reader to vote');
  await browsers.outcome(promoted.members.transferLeadership(promoted.memberId));
  owner.close();
  await browsers.outcome(promoted.propose('one'));

  const back = await browsers.join(1, invite);
  await browsers.until(() => back.status().link.connected.includes(promoted.memberId), 'the link to the leader');
  const write = back.propose('two', { timeoutMs: Infinity });
  const end = browsers.clock.now() + 20_000;
  await browsers.until(() => browsers.clock.now() >= end, 'the time to pass', 50);
  expect(back.state).toEqual([]);
  expect(back.status().noLeader).toMatch(/^waiting for another browser/);

  await browsers.join(0, invite);
  expect(await browsers.outcome(write)).toBe(2);
  expect(back.status().member.leader).toBe(promoted.memberId);
});
