/** The sentences for users say what helps in their kind of group. */
import { assert, expect, onTestFinished, test } from 'vitest';
import { defineMachine, type RaftError } from '../../src/index.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { Browsers } from '../features/access-control/people.ts';

const rules = { name: 'count', initial: 0, apply: (n: number, _: null) => ({ state: n + 1, result: null }) };
const open = defineMachine(rules);
const controlled = defineMachine({ ...rules, may: 'editor' });

test.each([
  ['invites', { machine: open }, /^This did not go through\. Waiting for 1 of 2 browsers: .*Ann/],
  ['access control', { machine: controlled }, /^This did not go through\. Waiting for 1 of 2 browsers: .*Ann/],
  ['an outbox', { machine: open, outbox: true }, /may still go through\. Waiting for 1 of 2 browsers/],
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
  const userMessage = (error: unknown): string => (error as RaftError).userMessage;
  expect(await last.propose(null).catch(userMessage)).toMatch(sentence);
  expect(await last.read().catch(userMessage)).toContain(last.group.status().noLeader?.slice(1));
});

test('with access control, a newcomer is not told to wait for a member who is online', async () => {
  const browsers = new Browsers();
  const [first, second] = await browsers.people(2);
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
  let calls = 0;
  const machine = defineMachine({ ...rules, apply: () => ({ state: ++calls, result: null }) });
  const cluster = await openCluster({ machine, members: 2 });
  onTestFinished(() => cluster.close());
  await cluster.advance(3000);
  await cluster.members[0]?.propose(null);
  await cluster.advance(3000);
  expect(cluster.members[1]?.group.status().member.halted?.message).toContain('`Date.now()`');
});
