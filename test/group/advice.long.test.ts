/**
 * The sentences for users say what helps in their kind of group.
 *
 * @module-tag full
 */
import { assert, expect, onTestFinished, test } from 'vitest';
import { defineMachine, type RaftError } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { list, Tabs } from '../host/tabs.ts';

const rules = { name: 'count', initial: 0, apply: (n: number, _: null) => ({ state: n + 1, result: null }) };
const open = defineMachine(rules);
const controlled = defineMachine({ ...rules, may: 'editor' });
const userMessage = (error: unknown): string => (error as RaftError).userMessage;

test.each([
  ['invites', { machine: open }, /^This did not go through\. Waiting for Ann .*and someone else to open/],
  ['access control', { machine: controlled }, /^This did not go through\. Waiting for Ann .*and someone else to open/],
  ['an outbox', { machine: open, outbox: true }, /may still go through\. Waiting for Ann .*and someone else/],
  ['accounts', { machine: controlled, server: true }, /^This did not go through\. The server cannot be reached/],
])('with %s, a timeout says what the group waits for', async (_, options, sentence) => {
  const cluster = await openCluster({ members: 3, ...options });
  onTestFinished(() => cluster.close());
  const [ann, ben, last] = cluster.members;
  assert(ann && ben && last);
  ann.group.presence.set({ name: 'Ann' });
  await cluster.advance(3000);
  await Promise.all([ann.crash(), ben.crash(), 'server' in options && cluster.server.kill()]);
  await cluster.advance(20_000);
  expect(await last.propose(null).catch(userMessage)).toMatch(sentence);
  expect(await last.read().catch(userMessage)).toContain(last.group.status().noLeader?.slice(1));
});

test('a membership change that times out says what the group waits for', async () => {
  const tabs = new Tabs();
  const { groups } = await tabs.gather(3, { autopilot: false });
  const [first, second, last] = groups;
  assert(first && second && last);
  first.close();
  second.close();
  await tabs.pass(10_000);
  const removal = last.members.remove(first.memberId).catch(userMessage);
  expect(await tabs.outcome(removal)).toContain('Waiting for one more person');
});

test.each([
  ['invites', open],
  ['access control', controlled],
])('with %s and minVoters, a minority is told how many of whom are needed', async (_, machine) => {
  const cluster = await openCluster({ machine, members: 5, autopilot: { minVoters: 5 } });
  onTestFinished(() => cluster.close());
  const [last, ...others] = cluster.members;
  assert(last);
  const names = ['Ann', 'Ben', 'Cy', 'Di'];
  others.forEach(({ group }, i) => group.presence.set({ name: names[i] }));
  await cluster.advance(3000);
  for (const member of others) {
    await member.crash();
    await cluster.advance(10_000);
  }
  const sentence = await last.propose(null).catch(userMessage);
  for (const part of ['Waiting for any 2 of ', ...names]) expect(sentence).toContain(part);
});

test.each(['invite', 'readOnlyInvite'] as const)(
  'a newcomer with %s is not told to wait for a member who is online',
  async (kind) => {
    const tabs = new Tabs();
    const { groups } = await tabs.gather(3, { autopilot: false });
    const [first, second, last] = groups;
    assert(first && second && last);
    first.close();
    second.close();
    await tabs.pass(10_000);
    const newcomer = await tabs.opened(tabs.open(3).join(list, last[kind]));
    await tabs.pass(10_000);
    expect(newcomer.status().noLeader).toMatch(/until enough of the people|one more person/);
  },
);

test('another version of the app is not reported as another app or as a broken link', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const { invite } = await tabs.opened(host.create(open, null));
  const next = defineMachine({ ...rules, version: 2, migrate: () => 0 });
  expect(await tabs.opened(host.join(next, invite)).catch(userMessage)).toContain('Reload');
  expect(await host.join(open, invite.replace(/=\d/, '=9')).catch(userMessage)).toContain('newer version');
});

test('with access control, a newcomer is not told to wait for a member who is online', async () => {
  const browsers = new Browsers();
  const [first, second] = await browsers.users(2);
  assert(first && second);
  second.close();
  await browsers.pass(1000);
  first.close();
  await browsers.join(1, first.invite);
  const newcomer = await browsers.join(2, first.invite);
  await browsers.pass(10_000);
  expect(newcomer.status().noLeader).toContain('until enough of the people who have access');
});

test('a reducer that is not deterministic is named as a cause of the divergence', async () => {
  const loadedAt = (time: number) => defineMachine({ ...rules, apply: () => ({ state: time, result: null }) });
  const cluster = await openCluster({ machine: loadedAt(1), members: 2 });
  onTestFinished(() => cluster.close());
  await cluster.members[1]?.reload({ machine: loadedAt(2) });
  await cluster.advance(3000);
  const { group } = cluster.members[1] ?? expect.fail();
  const reasons = new Set<string | undefined>();
  group.on('status', () => reasons.add(group.status().member.halted?.message));
  await cluster.members[0]?.propose(null);
  await cluster.advance(3000);
  expect([...reasons]).toContainEqual(expect.stringContaining('`Date.now()`'));
  expect(group.state).toBe(1);
});
