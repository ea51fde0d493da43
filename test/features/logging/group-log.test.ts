/** The events of the `logger` option, in virtual time. `secrets.real.test.ts` uses real links and a server. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { featuresWith } from '../../../src/features/feature-set.ts';
import { optionalCode } from '../../../src/features/index.ts';
import { RaftError } from '../../../src/errors.ts';
import { writeEvent } from '../../../src/host/log-events.ts';
import type { Logger } from '../../../src/index.ts';
import { defineByteMachine } from '../../../src/machine/define/define-byte-machine.ts';
import { defaultSnapshotOptions } from '../../../src/member/snapshots/snapshot-options.ts';
import { MemoryRecords } from '../../../src/storage/memory-records.ts';
import { TestBrowser } from '../../host/browser.ts';
import { hostId, intruder, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';
import { RecordingLogger } from './recording-logger.ts';

const shortLog = { snapshots: { ...defaultSnapshotOptions, entries: 4 }, raft: { trailingEntries: 0 } };

function logged(tabs: Tabs, logger: RecordingLogger, name: string): Promise<void> {
  return tabs.until(() => logger.names.includes(name), `the event ${name}`, 20);
}

test('logs a new group from its first election to its end', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, { logger }));
  await logged(tabs, logger, 'signaling.connected');
  group.close();
  await logged(tabs, logger, 'group.closed');
  expect(logger.names).toEqual([
    'group.opened',
    'storage.opened',
    'signaling.connecting',
    'election.won',
    'election.leader-changed',
    'election.quorum-reached',
    'group.ready',
    'signaling.connected',
    'group.closed',
  ]);
  for (const event of logger.events) expect(event).toMatchObject({ group: group.id, member: group.memberId });
});

test('logs links, membership and a failover, but nothing for commands and heartbeats', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const { groups } = await tabs.gather(3, { logger, autopilot: false });
  const [first, second, third] = groups as [List, List, List];
  const has = (fields: object): void => expect(logger.events).toContainEqual(expect.objectContaining(fields));
  await tabs.outcome(Promise.all(groups.map((group) => group.barrier())));
  const member = first.memberId;
  const peer = second.memberId;
  has({ event: 'link.opened', member, peer, access: 'full' });
  has({ event: 'membership.added', member, peer, kind: 'learner' });
  has({ event: 'membership.changed', member, peer, kind: 'voter', was: 'learner' });
  has({ event: 'membership.joined', member: peer });

  logger.events.length = 0;
  for (const group of groups) for (let i = 0; i < 5; i++) await tabs.outcome(group.propose('x'));
  await tabs.pass(5000);
  expect(logger.events).toEqual([]);

  for (const other of [1, 2]) tabs.network.disconnect(hostId(0), hostId(other));
  await logged(tabs, logger, 'election.stepped-down');
  await tabs.outcome(second.members.remove(member));
  await tabs.outcome(third.barrier());
  const { leader, term } = third.status().member;
  has({ event: 'link.closed', member, peer });
  has({ event: 'election.quorum-lost', level: 'warn', member, missingVoters: 2 });
  has({ event: 'election.leader-lost', member: peer, leader: member });
  has({ event: 'election.started', member: leader, term });
  has({ event: 'election.won', member: leader, term });
  has({ event: 'election.leader-changed', member: third.memberId, leader, term });
  has({ event: 'membership.removed', peer: member, was: 'voter' });
});

test('logs snapshots, and a failed store without the message of its error', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, { logger, settings: shortLog }));
  for (let i = 0; i < 5; i++) await tabs.outcome(group.propose('x'));
  await logged(tabs, logger, 'storage.snapshot-taken');
  const joined = await tabs.outcome(tabs.open(1).join(list, group.invite, { logger }));
  await logged(tabs, logger, 'storage.snapshot-installed');
  joined.close();

  const cause = Object.assign(new Error('MARKER'), { code: 'EIO' });
  const failure = new RaftError('STORAGE_FAILED', 'MARKER', { cause });
  const commit = vi.spyOn(MemoryRecords.prototype, 'commit').mockRejectedValue(failure);
  onTestFinished(() => commit.mockRestore());
  group.propose('MARKER').catch(() => undefined);
  await logged(tabs, logger, 'group.stopped');
  const about = { group: group.id, member: group.memberId, level: 'error', code: 'STORAGE_FAILED' };
  expect(logger.events.at(-1)).toEqual({ ...about, event: 'group.stopped', message: 'the member has stopped' });
  expect(logger.all('storage.failed')).toMatchObject([{ level: 'error', code: 'STORAGE_FAILED', reason: 'EIO' }]);
  expect(JSON.stringify(logger.events)).not.toContain('MARKER');
});

test('logs a store that cannot persist data', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const browser = new TestBrowser(tabs, 0);
  browser.database.problem = 'MARKER';
  await tabs.opened(browser.open(0).create(list, null, { logger }));
  await logged(tabs, logger, 'storage.degraded');
  expect(JSON.stringify(logger.events)).not.toContain('MARKER');
});

test('logs a failed snapshot without what the machine has thrown', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const fail = (): never => {
    throw new Error('MARKER');
  };
  const create = () => ({ state: 0, apply: () => new Uint8Array(), snapshot: fail, restore: fail });
  const machine = defineByteMachine({ name: 'bytes', create });
  const group = await tabs.opened(tabs.open(0).create(machine, null, { logger, settings: shortLog }));
  for (let i = 0; i < 5; i++) await tabs.outcome(group.propose(new Uint8Array(1)));
  await logged(tabs, logger, 'storage.snapshot-failed');
  expect(JSON.stringify(logger.events)).not.toContain('MARKER');
});

test('continues in a secondary tab that takes over', async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const browser = new TestBrowser(tabs, 0);
  const primary = await tabs.opened(browser.open(0).create(list, signalingUrl));
  await tabs.outcome(browser.open(1).join(list, primary.invite, { logger }));
  await logged(tabs, logger, 'link.opened');
  expect(logger.events[0]).toMatchObject({ event: 'group.opened', isSecondary: true });
  primary.close();
  await logged(tabs, logger, 'election.won');
  expect(logger.all('group.replica-replaced')).toMatchObject([{ isSecondary: false, member: primary.memberId }]);
});

test('a further call adds or replaces the logger, and one without a logger keeps it', async () => {
  const tabs = new Tabs();
  const first = new RecordingLogger();
  const second = new RecordingLogger();
  const host = tabs.open(0);
  const { invite } = await tabs.opened(host.create(list, signalingUrl));
  for (const logger of [first, first, second, undefined]) await tabs.outcome(host.join(list, invite, { logger }));
  host.close();
  await logged(tabs, second, 'group.closed');
  expect([first.all('group.opened').length, first.all('group.closed').length]).toEqual([1, 0]);
  expect(second.names).toContain('election.leader-changed');
});

const failingWith = (fail: () => unknown): Logger => ({ debug: fail, info: fail, warn: fail, error: fail });
const throwing = failingWith(() => {
  throw new Error('the logger is broken');
});
// A mock function would handle the rejection itself.
const rejecting = failingWith(() => Promise.reject(new Error('the logger is broken')));

test.each([throwing, rejecting])('a failing logger does not affect the group (%#)', async (logger) => {
  const tabs = new Tabs();
  const errors = tabs.catchErrors();
  const [, follower] = (await tabs.gather(2, { logger })).groups as [List, List];
  expect(await tabs.outcome(follower.propose('x'))).toBe(1);
  expect(errors).toEqual([]);
});

test('the group opens if the logging code fails to load, and the logger is notified', async () => {
  const tabs = new Tabs();
  const recording = new RecordingLogger();
  const features = featuresWith({ ...optionalCode, logging: () => Promise.reject(new Error('offline')) });
  const host = new TestBrowser(tabs, 0).open(0, { features });
  for (const logger of [recording, throwing, rejecting]) await tabs.opened(host.create(list, null, { logger }));
  expect(recording.names).toEqual(['log.not-loaded']);
});

test('rejects a logger that lacks a level', async () => {
  const logger = { ...throwing, debug: undefined } as unknown as Logger;
  await expect(new Tabs().open(0).create(list, null, { logger })).rejects.toThrow(
    'logger must be an object with debug, info, warn and error methods',
  );
});

test("drops the text of a peer's refusal, and rate-limits refusals", async () => {
  const tabs = new Tabs();
  const logger = new RecordingLogger();
  const host = tabs.open(0);
  const group = await tabs.opened(host.create(list, signalingUrl, { logger }));
  (await intruder(tabs, group.invite)).state.link?.refuse(group.id, 'malformed', '%s\nMARKER');
  await logged(tabs, logger, 'link.refused');
  const notice = { peer: null, by: 'us', reason: 'no-secret', detail: 'MARKER', admission: null } as const;
  const refuse = (): void => host.internals().groups.get(group.id)?.attachment.refused(notice);
  for (let i = 0; i < 100; i++) refuse();
  await tabs.pass(1000);
  refuse();
  await tabs.pass(1);
  expect(logger.all('link.refused').map(({ suppressed }) => suppressed)).toEqual([...Array<number>(20).fill(0), 81]);
  expect(JSON.stringify(logger.events)).not.toContain('MARKER');
});

test('a field cannot start a line or control a terminal', () => {
  const logger = new RecordingLogger();
  writeEvent(logger, 'link.opened', { peer: 'a\r\nb\u001B[2Jc\u2028d\u202Ee' });
  expect(logger.events).toMatchObject([{ peer: 'a  b [2Jc d e' }]);
});
