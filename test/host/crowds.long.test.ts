/**
 * Groups with more visitors than the learner limit. The handshakes of all pairs of hosts take seconds.
 *
 * @module-tag full
 */
import { expect, test } from 'vitest';
import { joinByInvite } from '../../src/host/public-api.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { fullTier } from '../cases.ts';
import { type List, list, signalingUrl, Tabs } from './tabs.ts';

const timeout = 120_000;

async function createGroup() {
  const tabs = new Tabs();
  tabs.waitTimeoutMs = timeout;
  const first = await tabs.opened(tabs.open(0).create(list, signalingUrl));
  let visitors = 1;
  const visit = (): Promise<List> =>
    joinByInvite({ machine: list, invite: first.invite }, (use) => use(tabs.open(++visitors)));
  const join = (count: number): Promise<List[]> => tabs.outcome(Promise.all(Array.from({ length: count }, visit)));
  return { tabs, first, join };
}

test('F5 a newcomer becomes an observer at the learner limit, and can still read and propose', fullTier, async () => {
  const { tabs, first, join } = await createGroup();
  await join(32);
  await tabs.until(() => first.members.list.filter(({ kind }) => kind === 'voter').length === 5, 'some to vote');
  await join(4);
  await tabs.until(() => first.members.list.length === 37, 'all to be accepted');
  const [late = expect.fail()] = await join(1);
  await tabs.until(() => late.status().phase === 'running', 'the new one to follow');
  expect(await tabs.outcome(late.propose('x'))).toBe(1);
  expect(late.state).toEqual(first.state);
  expect(first.members.list).toHaveLength(37);
});

test('34 simultaneous visitors of a group with a log-only member get its current state', { timeout }, async () => {
  const { tabs, first, join } = await createGroup();
  for (const command of ['a', 'b']) await tabs.outcome(first.propose(command));
  const server = await tabs.opened(tabs.open(1).join(statelessMachine, first.invite));
  await tabs.until(() => server.status().phase === 'running', 'the server to be in');
  for (const { state } of await join(34)) expect(state).toEqual(['a', 'b']);
});
