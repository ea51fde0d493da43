/** P14 in a browser whose store is stale, so that the replica which owns its links has no access-control table. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RecoveryPolicy } from '../../src/features/access-control/recovery-policy.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { TestBrowser } from './browser.ts';
import { Browsers, sayings, type Sayings } from './people.ts';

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
