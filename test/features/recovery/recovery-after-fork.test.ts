/** A recovery from a rolled-back store that has continued alone, as seen by a member with its own database. */
import { expect, test } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import { forceNewGeneration } from '../../../src/features/recovery/new-generation.ts';
import { randomBytes } from '../../../src/identity/crypto.ts';
import type { OpeningOptions } from '../../../src/host/opening-options.ts';
import type { LogEntry } from '../../../src/member/member-status.ts';
import { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import { cloneDisk } from './copies.ts';
import { hostId, keys, list, type List, signalingUrl, Tabs } from '../../host/tabs.ts';

const commandsIn = (error: RaftError | null | undefined): unknown[] =>
  ((error?.cause ?? []) as LogEntry<string>[]).map(({ command }) => command);

/**
 * The only voter commits `before` with a learner, is rolled back, commits `after` alone and force-recovers. The learner
 * then returns, and stops with RECOVERED.
 */
async function fork(before: readonly string[], after: readonly string[], more: OpeningOptions<unknown> = {}) {
  const options = { autopilot: false, ...more };
  const tabs = new Tabs();
  const use = (disk: MemoryStores) => (tabs.databases[0] = new MemoryDatabase({ host: hostId(0), keys }, disk));
  const disk = new MemoryStores();
  use(disk);
  const hosts = [tabs.open(0), tabs.open(1)] as const;
  const voter = await tabs.opened(hosts[0].create(list, signalingUrl, options));
  const open = (number: number): Promise<List> => tabs.opened(tabs.open(number).join(list, voter.invite, options));
  const learner = await tabs.opened(hosts[1].join(list, voter.invite, options));
  await tabs.outcome(learner.propose('old'));
  const volume = cloneDisk(disk);
  for (const command of before) await tabs.outcome(learner.propose(command));
  await tabs.until(async () => (await tabs.databases[1]?.waiting(voter.id, voter.id)) === 0, 'an empty outbox');
  for (const host of hosts) host.close();

  const database = use(volume);
  const host = tabs.open(0);
  const rolledBack = await tabs.opened(host.join(list, voter.invite, options));
  for (const command of after) await tabs.outcome(rolledBack.propose(command));
  host.close();
  await tabs.outcome(forceNewGeneration(database, (await database.group(voter.id)) ?? expect.fail(), randomBytes));
  await open(0);
  const old = await open(1);
  await tabs.until(() => old.status().stopped !== null, 'the learner to stop');
  expect(old.status().stopped?.code).toBe('RECOVERED');

  const stored = tabs.databases[1] ?? expect.fail();
  const reopen = async (): Promise<{ readonly back: List; readonly conflicts: readonly RaftError[] }> => {
    const back = await open(1);
    const conflicts: RaftError[] = [];
    back.on('conflict', (error) => conflicts.push(error));
    await tabs.until(async () => (await stored.group(voter.id))?.retainedLogs?.length === 0, 'the comparison');
    await tabs.outcome(back.propose('next'));
    return { back, conflicts };
  };
  const otherGroups = async () => (await stored.groups()).filter(({ group }) => group !== voter.id);
  return { tabs, options, error: old.status().stopped, reopen, otherGroups };
}

const many = (prefix: string): string[] => Array.from({ length: 12 }, (_, i) => `${prefix}${i}`);

test.each([false, true])(
  'I4 reports and retains commands that a newer term has displaced (outbox: %s)',
  async (outbox) => {
    const { tabs, options, reopen, otherGroups } = await fork(['lost'], many('new'), { outbox });
    const { back, conflicts } = await reopen();
    expect(back.state).toEqual(['old', ...many('new'), 'next']);
    expect(conflicts.map(({ code }) => code)).toEqual(['COPIED']);
    expect(commandsIn(conflicts[0])).toEqual(['lost']);
    const [record = expect.fail()] = await otherGroups();
    const retained = await tabs.opened(
      tabs.hostOn(tabs.databases[1] ?? expect.fail(), hostId(2), {}).open(list, record, options),
    );
    await tabs.until(() => retained.state.length === 2, 'the retained commands');
    expect(retained.state).toEqual(['old', 'lost']);
  },
);

test('M22 RECOVERED lists committed commands beyond the end of the recovered log, although their term is older', async () => {
  const { error, reopen } = await fork(many('lost'), ['new']);
  expect(commandsIn(error)).toContain('lost8');
  expect(commandsIn((await reopen()).conflicts[0])).toEqual(many('lost'));
});

test('I4 a member that was only behind reports nothing, and keeps no extra group', async () => {
  const { error, reopen, otherGroups } = await fork([], ['new']);
  expect(error?.cause).toEqual([]);
  expect((await reopen()).conflicts).toEqual([]);
  expect(await otherGroups()).toEqual([]);
});
