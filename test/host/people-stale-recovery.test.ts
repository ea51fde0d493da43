/** P14 and P19 in a browser whose store is stale, so that the replica which owns its links has no table of people. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RecoveryPolicy } from '../../src/features/access-control/recovery-policy.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { TestBrowser } from './browser.ts';
import { Browsers, isRunning, sayings, type Sayings } from './people.ts';
import { signalingUrl } from './tabs.ts';

/** Closes a group of an owner (browser 0) and an editor (browser 1), and reopens one of them with a stale store. */
async function reopenStale(browsers: Browsers, number: number): Promise<Sayings> {
  const groups = await browsers.people(2);
  const [owner = expect.fail()] = groups;
  const { id, invite } = owner;
  await browsers.outcome(owner.propose('before'));
  await browsers.until(() => groups.every(({ state }) => state.length === 1), 'replication');
  for (const group of groups) group.close();
  const database = browsers.databases[number];
  if (!(database instanceof MemoryDatabase)) expect.fail();
  await database.updateGroup(id, { isCopy: true });
  const reopened = await browsers.outcome(new TestBrowser(browsers, number).openOn(database).join(sayings, invite));
  expect(reopened.status().phase).toBe('joining');
  return reopened;
}

test('P14 an editor with a stale store cannot force-recover', async () => {
  const browsers = new Browsers();
  const editor = await reopenStale(browsers, 1);
  await expect(browsers.outcome(editor.recover({ acceptDataLoss: true }))).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
  });
  expect((await browsers.databases[1]?.group(editor.id))?.generation ?? []).toEqual([]);
});

test('P14 an owner with a stale store can force-recover', async () => {
  const browsers = new Browsers();
  const owner = await reopenStale(browsers, 0);
  await browsers.outcome(owner.recover({ acceptDataLoss: true }));
  const recovered = await browsers.join(0, owner.invite);
  expect(await browsers.outcome(recovered.propose('after'))).toBe(2);
});

test('P14 a group that closes while the permission check waits for its table is not recovered', async () => {
  const browsers = new Browsers();
  const editor = await reopenStale(browsers, 1);
  // Closing the group ends the wait without a decision.
  const check = vi.spyOn(RecoveryPolicy.prototype, 'checkMayRecover');
  check.mockImplementationOnce(() => {
    editor.close();
    return Promise.resolve();
  });
  onTestFinished(() => check.mockRestore());
  await expect(browsers.outcome(editor.recover({ acceptDataLoss: true }))).rejects.toMatchObject({ code: 'CLOSED' });
  expect((await browsers.databases[1]?.group(editor.id))?.generation ?? []).toEqual([]);
});

const fixed = { autopilot: false };

/**
 * Closes a group of three owners, after browser 0 has restricted browser 2, which is offline. Browser `recoverer`
 * has missed that too, and force-recovers. Browser 0 then returns with a stale store.
 */
async function returnAfterRecovery(recoverer: 1 | 2, restriction: 'removed' | 'editor' | 'reader') {
  const browsers = new Browsers();
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const { id, invite } = owner;
  const open = async (number: number): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, invite, fixed));
  const others = [await open(1), await open(2)];
  await browsers.until(() => others.every(isRunning), 'admission');
  for (const number of [1, 2]) await browsers.outcome(owner.people.setRole(browsers.person(number), 'owner'));
  await browsers.outcome(owner.propose('before'));
  await browsers.until(() => others.every(({ state }) => state.length === 1), 'replication');
  for (const group of others) group.close();
  const person = browsers.person(2);
  await browsers.outcome(
    restriction === 'removed' ? owner.people.remove(person) : owner.people.setRole(person, restriction),
  );
  await browsers.outcome(owner.propose('after'));
  owner.close();
  const outdated = await open(recoverer);
  await browsers.until(() => !outdated.status().quorum.reached, 'the loss of the quorum');
  await browsers.outcome(outdated.recover({ acceptDataLoss: true }));
  const recovered = await open(recoverer);
  await browsers.outcome(recovered.propose('recovered'));
  const database = browsers.databases[0];
  if (!(database instanceof MemoryDatabase)) expect.fail();
  await database.updateGroup(id, { isCopy: true });
  const stale = await browsers.outcome(new TestBrowser(browsers, 0).openOn(database).join(sayings, invite, fixed));
  const conflicts: string[] = [];
  stale.on('conflict', ({ code }) => void conflicts.push(code));
  const generation = async () => (await database.group(id))?.generation ?? [];
  return { browsers, recovered, stale, conflicts, generation };
}

test('P14 a browser with a stale store rejects a recovery by an owner whom it knows to be demoted', async () => {
  const { browsers, conflicts, generation } = await returnAfterRecovery(2, 'editor');
  await browsers.until(() => conflicts.length > 0, 'a conflict');
  expect(conflicts[0]).toBe('RECOVERED_TWICE');
  expect(await generation()).toEqual([]);
});

test.each(['removed', 'reader'] as const)(
  'P14 a browser with a stale store sends no commands to a recovery by a former owner (%s)',
  async (restriction) => {
    const { browsers, recovered, stale, generation } = await returnAfterRecovery(2, restriction);
    await expect(browsers.outcome(stale.propose('secret', { timeoutMs: 20_000 }))).rejects.toThrow();
    expect(recovered.state.map(({ text }) => text)).toEqual(['before', 'recovered']);
    expect(await generation()).toEqual([]);
  },
);

test('P19 an owner with a stale store follows a recovery, repeats the lost removal and reports lost commands', async () => {
  const { browsers, recovered, stale, conflicts } = await returnAfterRecovery(1, 'removed');
  await browsers.until(() => isRunning(stale) && conflicts.length > 0, 'the store to be replaced');
  expect(conflicts).toEqual(['COPIED']);
  await browsers.until(() => recovered.people.list.every(({ id }) => id !== browsers.person(2)), 'the removal');
});
