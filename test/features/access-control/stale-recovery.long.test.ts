/** P14 and P19 on a host whose store is stale, so that the replica which owns its links has no access-control table. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { RecoveryPolicy } from '../../../src/features/access-control/recovery-policy.ts';
import type { Host } from '../../../src/host/host.ts';
import type { GroupId } from '../../../src/ids.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { TestBrowser } from '../../host/browser.ts';
import { Browsers, isRunning, sayings, type Sayings } from './browsers.ts';
import { signalingUrl } from '../../host/tabs.ts';

/** The tabs of a browser share their database. A Node process does not. */
const platforms = ['browser', 'process'] as const;
type Platform = (typeof platforms)[number];

/** Marks a host's store as stale, and opens the host. */
async function openStale(browsers: Browsers, number: number, group: GroupId, platform: Platform): Promise<Host> {
  await browsers.databases[number]?.updateGroup(group, { isCopy: true });
  return openHost(browsers, number, platform);
}

async function openHost(browsers: Browsers, number: number, platform: Platform): Promise<Host> {
  const database = browsers.databases[number];
  if (!(database instanceof MemoryDatabase)) expect.fail();
  return platform === 'browser' ? new TestBrowser(browsers, number).openOn(database) : browsers.browser(number);
}

/** Closes a group of an owner (browser 0) and an editor (browser 1), and reopens one of them with a stale store. */
async function reopenStale(browsers: Browsers, number: number, platform: Platform = 'browser'): Promise<Sayings> {
  const groups = await browsers.users(2);
  const [owner = expect.fail()] = groups;
  const { id, invite } = owner;
  await browsers.outcome(owner.propose('before'));
  await browsers.until(() => groups.every(({ state }) => state.length === 1), 'replication');
  for (const group of groups) group.close();
  const reopened = await browsers.outcome((await openStale(browsers, number, id, platform)).join(sayings, invite));
  expect(reopened.status().phase).toBe('joining');
  return reopened;
}

test.each(platforms)('P14 an editor with a stale store cannot force-recover (%s)', async (platform) => {
  const browsers = new Browsers();
  const editor = await reopenStale(browsers, 1, platform);
  await expect(browsers.outcome(editor.recover({ acceptDataLoss: true }))).rejects.toMatchObject({
    code: 'NOT_ALLOWED',
  });
  expect((await browsers.databases[1]?.group(editor.id))?.generation ?? []).toEqual([]);
});

test.each(platforms)('P14 an owner with a stale store can force-recover (%s)', async (platform) => {
  const browsers = new Browsers();
  const owner = await reopenStale(browsers, 0, platform);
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
 * has missed that too, and force-recovers. Browser 0 then returns, by default with a stale store.
 */
async function returnAfterRecovery(
  recoverer: 1 | 2,
  restriction: 'removed' | 'editor' | 'reader',
  platform: Platform | 'log-only member',
  isStale = true,
) {
  const browsers = new Browsers();
  const owner = await browsers.opened((await browsers.browser(0)).create(sayings, signalingUrl, fixed));
  const { id, invite } = owner;
  const open = async (number: number): Promise<Sayings> =>
    browsers.outcome((await browsers.browser(number)).join(sayings, invite, fixed));
  const others = [await open(1), await open(2)];
  await browsers.until(() => others.every(isRunning), 'admission');
  for (const number of [1, 2]) await browsers.outcome(owner.users.setRole(browsers.user(number), 'owner'));
  await browsers.outcome(owner.propose('before'));
  await browsers.until(() => others.every(({ state }) => state.length === 1), 'replication');
  for (const group of others) group.close();
  const user = browsers.user(2);
  await browsers.outcome(restriction === 'removed' ? owner.users.remove(user) : owner.users.setRole(user, restriction));
  await browsers.outcome(owner.propose('after'));
  owner.close();
  const outdated = await open(recoverer);
  await browsers.until(() => !outdated.status().quorum.reached, 'the loss of the quorum');
  await browsers.outcome(outdated.recover({ acceptDataLoss: true }));
  const recovered = await open(recoverer);
  await browsers.outcome(recovered.propose('recovered'));
  await browsers.databases[0]?.updateGroup(id, { isCopy: isStale });
  const host = await openHost(browsers, 0, platform === 'browser' ? platform : 'process');
  const machine = platform === 'log-only member' ? (statelessMachine as unknown as typeof sayings) : sayings;
  const stale = await browsers.outcome(host.join(machine, invite, fixed));
  const conflicts: string[] = [];
  stale.on('conflict', ({ code }) => void conflicts.push(code));
  const generation = async () => (await browsers.databases[0]?.group(id))?.generation ?? [];
  return { browsers, recovered, stale, conflicts, generation };
}

test.each([...platforms, 'log-only member'] as const)(
  'P14 a %s with a stale store rejects a recovery by an owner whom it knows to be demoted',
  async (platform) => {
    const { browsers, conflicts, generation } = await returnAfterRecovery(2, 'editor', platform);
    await browsers.until(async () => conflicts.length > 0 || (await generation()).length > 0, 'a decision');
    expect(await generation()).toEqual([]);
    expect(conflicts[0]).toBe('RECOVERED_TWICE');
  },
);

test.each(platforms.flatMap((platform) => [[platform, 'removed'] as const, [platform, 'reader'] as const]))(
  'P14 a %s with a stale store sends no commands to a recovery by a former owner (%s)',
  async (platform, restriction) => {
    const { browsers, recovered, stale, generation } = await returnAfterRecovery(2, restriction, platform);
    await expect(browsers.outcome(stale.propose('secret', { timeoutMs: 20_000 }))).rejects.toThrow();
    expect(recovered.state.map(({ text }) => text)).toEqual(['before', 'recovered']);
    expect(await generation()).toEqual([]);
  },
);

test.each(platforms)(
  'P19 an owner with a stale store follows a recovery, repeats the lost removal and reports lost commands (%s)',
  async (platform) => {
    const { browsers, recovered, stale, conflicts } = await returnAfterRecovery(1, 'removed', platform);
    await browsers.until(() => isRunning(stale) && conflicts.length > 0, 'the store to be replaced');
    expect(conflicts).toEqual(['COPIED']);
    await browsers.until(() => recovered.users.list.every(({ id }) => id !== browsers.user(2)), 'the removal');
  },
);

/** Opens the group that browser 0 has retained beside `group`, and returns the texts in it. */
async function retainedTexts(browsers: Browsers, group: Sayings): Promise<readonly string[]> {
  const [record] = (await browsers.databases[0]?.groups())?.filter((stored) => stored.group !== group.id) ?? [];
  const retained = await browsers.opened((await browsers.browser(0)).open(sayings, record ?? expect.fail()));
  await browsers.outcome(retained.barrier());
  return retained.state.map(({ text }) => text);
}

test.each(platforms)(
  'I4 a %s with a stale store retains the signed commands that a recovery drops',
  async (platform) => {
    const { browsers, stale, conflicts } = await returnAfterRecovery(1, 'removed', platform);
    await browsers.until(() => isRunning(stale) && conflicts.length > 0, 'the store to be replaced');
    expect(await retainedTexts(browsers, stale)).toEqual(['before', 'after']);
  },
);

test('I4 a browser that steps down for a recovery retains the signed commands that it drops', async () => {
  const { browsers, recovered, stale } = await returnAfterRecovery(1, 'removed', 'browser', false);
  await browsers.until(() => stale.status().stopped?.code === 'RECOVERED', 'the member to stop');
  const back = await browsers.outcome((await openHost(browsers, 0, 'browser')).join(sayings, recovered.invite, fixed));
  await browsers.until(() => isRunning(back), 'the store to be replaced');
  expect(await retainedTexts(browsers, back)).toEqual(['before', 'after']);
});
