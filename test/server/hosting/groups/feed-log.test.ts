/** How a feed's position is matched against the committed log. */
import { expect, test } from 'vitest';
import { isSamePosition, origin } from '../../../../src/server/hosting/catalog/feed-position.ts';
import { ledBy } from '../../../core/cluster.ts';
import { at, commandBytes, feedLog, logOf } from '../feeds/fixture.ts';

test.each([{ recovery: 'other' }, { index: 4 }, { term: 2 }, { checksum: 0 }])(
  'a position that differs only in %o belongs to another history',
  (difference) => {
    const other = { ...at(3), ...difference };
    expect([isSamePosition(at(3), at(3)), feedLog().find(at(3))]).toEqual([true, 'present']);
    expect([isSamePosition(at(3), other), feedLog().find(other)]).toEqual([false, 'foreign']);
  },
);

test('the positions from the snapshot to the last committed entry are present', () => {
  const log = feedLog(0);
  const found = [origin, at(3), at(4), at(6), at(7)].map((position) => log.find(position));
  expect(found).toEqual(['compacted', 'compacted', 'present', 'present', 'foreign']);
  expect(log.find({ ...at(4), term: 2 })).toBe('foreign');
});

test.each([undefined, 0, 2, 10])('with %s trailing entries, the base is present', (trailing) => {
  const log = feedLog(trailing);
  expect(log.find(log.base)).toBe('present');
});

test('a state before the snapshot can be replayed only while the log has its first entry', () => {
  expect(feedLog(2).canReplayTo(4)).toBe(true);
  expect(feedLog(2).canReplayTo(3)).toBe(false);
  expect(feedLog(10).canReplayTo(3)).toBe(true);
});

test('a batch ends at the commit index, the count or the size, and skips no compacted entry', () => {
  const log = feedLog(0);
  expect(log.entriesAfter(4, 10, Infinity)).toHaveLength(2);
  expect(log.entriesAfter(4, 1, Infinity)).toHaveLength(1);
  expect(log.entriesAfter(4, 10, commandBytes)).toHaveLength(1);
  expect(log.entriesAfter(3, 10, Infinity)).toEqual([]);
});

test('the head of a log that is compacted completely is its snapshot', () => {
  const cluster = ledBy('a', { options: { trailingEntries: 0 } });
  cluster.replicate('a', 'a');
  cluster.compact('a');
  expect(logOf(cluster).head).toEqual({ ...at(2), checksum: 0 });
});
