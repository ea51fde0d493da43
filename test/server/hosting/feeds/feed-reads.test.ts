/** The response to each kind of progress that a consumer can report. */
import { expect, test, vi } from 'vitest';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import { origin } from '../../../../src/server/hosting/catalog/feed-position.ts';
import { FeedReads, type FeedRequest } from '../../../../src/server/hosting/feeds/feed-reads.ts';
import { FeedRetention } from '../../../../src/server/hosting/groups/feed-retention.ts';
import type { ServerDeps } from '../../../../src/server/hosting/groups/server-deps.ts';
import { VirtualClock } from '../../../../toolkit/world/virtual-clock.ts';
import { groupId } from '../fixture.ts';
import { at, feedLog, group, progressAt, retentionInit } from './fixture.ts';

const none = { kind: 'none' };
const compacted = { kind: 'lost', code: 'COMPACTED' };
const foreign = { ...at(6), term: 2 };

/** By default, the log has a snapshot at 4 and the entries from 3. */
async function start(log = feedLog(2)) {
  const init = await retentionInit(log);
  const feeds = new FeedRetention(init);
  const barrier = vi.fn(() => Promise.resolve());
  const waitFor = (): Promise<void> => Promise.reject(new Error('the group was unloaded'));
  const hosted = { feeds, isClone: false, controlledVersion: null, group: { id: group, barrier, waitFor } };
  const loaded = vi.fn<() => typeof hosted | null>(() => hosted);
  const load = vi.fn(() => Promise.resolve(loaded()));
  const groups = { loaded, load, problemOf: vi.fn(), isInUse: () => false, onUse: vi.fn() };
  const deps = { ...init, groups, clock: new VirtualClock(), database: await makeIdentity() };
  const reads = new FeedReads(deps as unknown as ServerDeps);
  const read = (request: Partial<FeedRequest> = {}) =>
    reads.read({ group, feed: 'sql', applied: null, ...progressAt(5), ...request });
  return { clock: deps.clock, log, feeds, barrier, hosted, groups, reads, read };
}

test.each<[string, Partial<FeedRequest>, object]>([
  ['no machine', {}, { kind: 'start', snapshot: { index: 4 }, applied: at(4), through: at(5) }],
  ['a machine', { applied: at(5) }, { kind: 'entries', entries: [{ index: 6 }] }],
  ['a machine at the head', { applied: at(6) }, none],
  ['a machine from another history', { applied: foreign }, { kind: 'start' }],
  ['skipped entries of another history', { applied: at(5), through: foreign }, { kind: 'start', through: at(5) }],
  ['a cursor of another history', { cursor: foreign }, { kind: 'lost', code: 'RECOVERED', head: at(6) }],
  ['a compacted cursor', progressAt(1), compacted],
  ['a cursor behind the snapshot', progressAt(3), compacted],
])('responds to a consumer with %s', async (_, request, response) => {
  const { read } = await start();
  expect(await read(request)).toMatchObject(response);
});

test('a consumer behind the snapshot starts from the first entry, if the log has it', async () => {
  const { read } = await start(feedLog(10));
  expect(await read(progressAt(3))).toMatchObject({ kind: 'start', snapshot: null, applied: origin });
});

test('a running consumer continues behind the snapshot, without displacing the stored progress', async () => {
  const { read, feeds } = await start();
  await read();
  expect(await read({ ...progressAt(3), applied: at(3) })).toMatchObject({ kind: 'entries' });
  expect(feeds.progressOf('sql')).toEqual(progressAt(5));
});

test('a new consumer skips what its predecessor has skipped, but only from the same cursor', async () => {
  const { read } = await start();
  await read({ cursor: at(2), through: at(5) });
  expect(await read(progressAt(2))).toMatchObject({ kind: 'start', through: at(5) });
  expect(await read(progressAt(1))).toMatchObject(compacted);
});

test('without a quorum, a known cursor is served, and an unknown one is not declared lost', async () => {
  const { read, barrier } = await start();
  barrier.mockRejectedValue(new Error('no quorum'));
  expect(await read()).toMatchObject({ kind: 'start' });
  expect(await read(progressAt(7))).toEqual(none);
});

test.each(['cloned', 'replaced', 'unloadable'])('serves nothing from a group that is %s', async (state) => {
  const { log, read, reads, hosted, groups } = await start();
  if (state === 'cloned') hosted.isClone = true;
  else if (state === 'replaced') groups.load.mockResolvedValue({ ...hosted });
  else groups.loaded.mockReturnValue(null);
  expect(await read()).toEqual(none);
  expect(await reads.readSnapshot({ group, snapshot: log.snapshot ?? expect.fail(), offset: 0 })).toBeNull();
});

test('fails for a group that is too large to load or is deleted, and after `close`', async () => {
  const { read, reads, groups } = await start();
  groups.problemOf.mockReturnValue({ cause: 'too-large', advice: 'raise the limit' });
  expect(await read()).toMatchObject({ kind: 'start' });
  groups.loaded.mockReturnValue(null);
  await expect(read()).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  await expect(read({ group: groupId('B') })).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  reads.close();
  await expect(read()).rejects.toMatchObject({ code: 'CLOSED' });
});

test('an unreadable snapshot is an error, unless a newer one has replaced it', async () => {
  const { log, reads } = await start();
  const snapshot = log.snapshot ?? expect.fail();
  vi.spyOn(log, 'readSnapshot').mockRejectedValue(new Error('unreadable'));
  await expect(reads.readSnapshot({ group, snapshot, offset: 0 })).rejects.toThrow('unreadable');
  expect(await reads.readSnapshot({ group, snapshot: { ...snapshot, id: 'older' }, offset: 0 })).toBeNull();
});

test('only a consumer at the head leaves a group unloaded, and the next use ends its wait', async () => {
  const { read, reads, groups } = await start();
  const waiting = reads.wait({ group, applied: at(6) });
  await new Promise(setImmediate);
  await read({ applied: at(6) });
  expect(groups.load).not.toHaveBeenCalled();
  expect(await read({ applied: at(5) })).toMatchObject({ kind: 'entries' });
  expect(await read()).toMatchObject({ kind: 'start' });
  groups.onUse(group);
  await waiting;
});

test.each([true, false])('removes a feed once, if the group can be loaded: %s', async (isLoadable) => {
  const { read, reads, groups } = await start();
  await read();
  if (!isLoadable) groups.loaded.mockReturnValue(null);
  expect(await reads.remove({ group, feed: 'sql' })).toBe(true);
  expect(await reads.remove({ group, feed: 'sql' })).toBe(false);
});

test.each([
  ['at the head', 20_000, at(6)],
  ['behind the head', 1000, at(5)],
  ['in another history', 1000, foreign],
  ['without a machine', 1000, null],
])('while and after a group is unloaded, a consumer %s waits for %i ms', async (_, waitMs, applied) => {
  const { clock, reads, groups } = await start();
  const ended = vi.fn();
  for (const count of [0, 1]) {
    const waiting = reads.wait({ group, applied }).then(ended);
    await new Promise(setImmediate);
    clock.pass(waitMs - 1);
    await new Promise(setImmediate);
    expect(ended).toHaveBeenCalledTimes(count);
    clock.pass(1);
    await waiting;
    groups.loaded.mockReturnValue(null);
  }
});
