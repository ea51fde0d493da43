/** The step that `HistoryErasure` takes in each state of the log, for an erasure at index 10. */
import { expect, test, vi } from 'vitest';
import { HistoryErasure, type HistoryErasureInit } from '../../../src/member/snapshots/history-erasure.ts';

function start(snapshotIndex: number | null, startIndex: number, firstStored: number) {
  const steps: string[] = [];
  const snapshot = snapshotIndex === null ? null : { index: snapshotIndex };
  const init = {
    raft: { snapshot, startIndex, ticks: 0, compactWholly: () => steps.push('compact') },
    storage: { retention: { notBefore: 0 }, hasDataThrough: (index: number) => firstStored <= index },
    machine: { erasedAt: 10 },
    replayedLog: { discardThrough: 0 },
    copies: { requireAfter: vi.fn(), aheadOfFeeds: null as typeof snapshot },
    take: () => steps.push('snapshot'),
    forgetCommands: () => steps.push('forget'),
  };
  return { ...init, steps, erasure: new HistoryErasure(init as unknown as HistoryErasureInit) };
}

test.each([
  ['there is no snapshot', null, 0, 1, ['snapshot']],
  ['the snapshot is older', 9, 0, 1, ['snapshot']],
  ['the log has earlier entries', 10, 9, 11, ['forget', 'compact']],
  ['a stored record has earlier entries', 10, 10, 10, ['forget', 'snapshot']],
])('P41 an erasure is pending while %s', (_, snapshotIndex, startIndex, firstStored, expected) => {
  const { erasure, steps } = start(snapshotIndex, startIndex, firstStored);
  erasure.advance();
  expect([erasure.isPending, steps]).toEqual([true, expected]);
});

test('P41 an erasure completes once, and ends the retention of earlier snapshots', () => {
  const { erasure, steps, storage, copies } = start(10, 10, 11);
  erasure.advance();
  erasure.advance();
  expect([erasure.isPending, steps, storage.retention.notBefore]).toEqual([false, ['forget'], 10]);
  expect(copies.requireAfter).toHaveBeenCalledWith(9);
});

test('P41 a snapshot that is ahead of a feed is retaken every five ticks, and compacts nothing', () => {
  const { erasure, steps, raft, copies } = start(10, 0, 1);
  copies.aheadOfFeeds = raft.snapshot;
  for (; raft.ticks < 10; raft.ticks++) erasure.advance();
  expect(steps).toEqual(['snapshot', 'snapshot']);
});
