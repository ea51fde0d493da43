/** When the progress of a feed is stored, and when it releases the log. */
import { expect, test, vi } from 'vitest';
import { FeedRetention } from '../../../../src/server/hosting/groups/feed-retention.ts';
import { at, commandBytes, feedLog, group, progressAt, retentionInit } from '../feeds/fixture.ts';

test('a registration and a step back are stored at once, and a step forward by `save`', async () => {
  const init = { ...(await retentionInit(feedLog())), registered: vi.fn() };
  const feeds = new FeedRetention(init);
  const stored = async () => new Map((await init.index.entry(group))?.feeds).get('sql')?.through.index;
  await feeds.report('sql', progressAt(3));
  await feeds.report('sql', progressAt(5));
  expect([await stored(), feeds.needsLogBefore(5)]).toEqual([3, true]);
  await feeds.save();
  expect([await stored(), feeds.needsLogBefore(5)]).toEqual([5, false]);
  await feeds.report('sql', progressAt(4));
  expect([await stored(), feeds.needsLogBefore(5)]).toEqual([4, true]);
  expect(init.registered).toHaveBeenCalledOnce();
});

test('a feed retains the log while its registration is being written', async () => {
  const feeds = new FeedRetention(await retentionInit(feedLog()));
  const registered = feeds.report('sql', progressAt(3));
  expect(feeds.needsLogBefore(4)).toBe(true);
  await registered;
});

test('progress that arrives during a save is kept for the next, and nothing is written twice', async () => {
  const init = await retentionInit(feedLog());
  const feeds = new FeedRetention(init);
  await feeds.report('sql', progressAt(2));
  await feeds.report('sql', progressAt(3));
  const write = vi.spyOn(init.index, 'updateFeeds');
  await Promise.all([feeds.save(), feeds.save(), feeds.report('sql', progressAt(4))]);
  await feeds.save();
  expect(feeds.needsLogBefore(4)).toBe(false);
  await feeds.report('sql', progressAt(4));
  await feeds.save();
  expect(write).toHaveBeenCalledTimes(2);
});

test('a save does not register a removed feed again', async () => {
  const feeds = new FeedRetention(await retentionInit(feedLog()));
  await feeds.report('sql', progressAt(2));
  await Promise.all([feeds.remove('sql'), feeds.report('sql', progressAt(3))]);
  await feeds.save();
  expect(feeds.hasFeeds).toBe(false);
});

test.each([
  ['lost', null],
  ['from another history', { cursor: at(6), through: { ...at(6), term: 2 } }],
])('progress that is %s retains all that can be replayed', async (_, progress) => {
  const compacted = new FeedRetention(await retentionInit(feedLog(0)), [['sql', progress]]);
  expect([compacted.needsLogBefore(4), compacted.needsLogBefore(5)]).toEqual([false, true]);
  const complete = new FeedRetention(await retentionInit(feedLog(10)), [['sql', progress]]);
  expect(complete.needsLogBefore(1)).toBe(true);
});

test('while the member is not running, the log is retained if there is any feed', async () => {
  const init = await retentionInit(null);
  expect(new FeedRetention(init).needsLogBefore(1)).toBe(false);
  expect(new FeedRetention(init, [['sql', progressAt(6)]]).needsLogBefore(1)).toBe(true);
});

test('a feed behind the snapshot retains nothing', async () => {
  const feeds = new FeedRetention(await retentionInit(feedLog(0)), [['sql', progressAt(3)]]);
  expect(feeds.needsLogBefore(6)).toBe(false);
});

test('a feed is dropped only while its latest report lags by more than the limit', async () => {
  const init = await retentionInit(feedLog());
  const settings = { ...init.settings, maxFeedBytes: 2 * commandBytes, logProblem: vi.fn() };
  const feeds = new FeedRetention({ ...init, settings }, [['sql', progressAt(3)]]);
  expect(feeds.needsLogBefore(4)).toBe(false);
  expect(settings.logProblem).toHaveBeenCalledWith(expect.anything(), expect.stringContaining('dropped'));
  await feeds.report('sql', progressAt(4));
  expect(feeds.needsLogBefore(4)).toBe(true);
});
