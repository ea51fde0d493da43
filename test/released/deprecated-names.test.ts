/** The names that 0.4.0 has replaced give the same results as the new ones. */
import { expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { joinByInvite } from '../../src/host/public-api.ts';
import { Browsers, sayings } from '../features/access-control/browsers.ts';
import { deployed, first, version } from '../group/score-machines.ts';
import { list, Tabs } from '../host/tabs.ts';
import { mount } from '../server/mounted.ts';

test.each([{ forPeople: 'Sold out' }, { userMessage: 'Sold out' }])('an error with %o has both names', (options) => {
  const error = new RaftError('REJECTED', 'rejected', options);
  expect([error.forPeople, error.userMessage]).toEqual(['Sold out', 'Sold out']);
});

test('`people` and `unfit` are `users` and `invalid`', async () => {
  const [group = expect.fail()] = await new Browsers().users(1);
  expect(group.people).toBe(group.users);
  expect(group.presence.unfit).toBe(group.presence.invalid);
});

test('`outgrown` reports a halt, as an event and in the status', async () => {
  const migrate = (state: unknown): string[] => ((state as string[]).includes('1:13') ? expect.fail() : []);
  const groups = await deployed({ a: first, b: first, c: version(2, { previous: first, migrate }) });
  const page = groups.group('c');
  const events: RaftError[] = [];
  page.on('outgrown', (error) => events.push(error));
  await groups.value(groups.group('a').propose(13));
  await groups.until(() => events.length > 0, 'the event');
  const failed = { code: 'MIGRATION_FAILED' };
  expect([page.status().member.outgrown, ...events]).toMatchObject([failed, failed]);
});

test('`atOnce` skips the wait for the state, and a pending command has `isKept`', async () => {
  const tabs = new Tabs();
  const invite = `#flotilla=2.${'G'.repeat(22)}.${Buffer.from('ws://127.0.0.1:9').toString('base64url')}.f${'A'.repeat(43)}`;
  const options = { machine: list, invite, atOnce: true, outbox: true };
  const group = await tabs.outcome(joinByInvite(options, (action) => action(tabs.open(1))));
  group.propose('queued').catch(() => undefined);
  await tabs.until(() => group.pending[0]?.isPersisted === true, 'the outbox');
  expect([group.status().phase, group.pending[0]?.isKept]).toEqual(['joining', true]);
});

test("a backend's `people` is its `users`, which can name accounts", async () => {
  const { flotilla } = await mount();
  const group = await flotilla.open({ name: 'board', machine: sayings });
  expect(group.people).toBe(group.users);
  expect(group.status().server).toMatchObject({ isKept: group.status().server?.isHosted });
});
