/**
 * Tests the checker of invariant L6 (bounded resources): it reports values above each limit and accepts values within.
 */
import { describe, expect, it } from 'vitest';
import { defaultRaftOptions, type RaftOptions } from '../../../../src/core/options.ts';
import { entryBytes } from '../../../../src/core/types.ts';
import { defaultSessionLimits } from '../../../../src/machine/apply/sessions.ts';
import { defaultProposalLimits } from '../../../../src/member/member-options.ts';
import { defaultSnapshotOptions } from '../../../../src/member/snapshots/snapshot-options.ts';
import { BoundsChecker, type SimulationLimits } from '../../../../toolkit/simulation/checkers/bounds-checker.ts';
import { BytesByIndex } from '../../../../toolkit/simulation/cluster/bytes-by-index.ts';
import type { MemberRun } from '../../../../toolkit/simulation/cluster/member-run.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import { entryOf, eventOf, type Picture, runOf } from './handmade-members.ts';

function checkerWith(raft: Partial<RaftOptions>, others: Partial<SimulationLimits> = {}): BoundsChecker {
  return new BoundsChecker(
    (invariant, message) => {
      throw new Error(`${invariant}: ${message}`);
    },
    {
      raft: { ...defaultRaftOptions, ...raft },
      proposals: defaultProposalLimits,
      snapshots: defaultSnapshotOptions,
      sessions: defaultSessionLimits,
      ...others,
    },
  );
}

const size = entryBytes(entryOf(1, 1, 'ten bytes!'));

/** Traces one batch of `count` ten-byte commands, starting at the log index `first`. */
function propose(checker: BoundsChecker, run: MemberRun, first: number, count: number): void {
  for (let i = 0; i < count; i++) {
    checker.traced(run, eventOf(run, { name: 'Replicate', entry: entryOf(first + i, 1, 'ten bytes!') }, 1));
  }
  checker.traced(run, eventOf(run, { name: 'SendSelfAppend', ackIndex: first + count - 1 }, 1));
}

function commit(checker: BoundsChecker, run: MemberRun, index: number): void {
  const event = eventOf(run, { name: 'Commit' }, 1);
  checker.traced(run, { ...event, state: { ...event.state, commit: index } });
}

describe('the bounds checker', () => {
  it('invariant L6 catches a leader with too many uncommitted bytes (R18)', () => {
    const checker = checkerWith({ maxUncommittedBytes: 3 * size });
    const run = runOf('n1', {});
    // The first batch is accepted regardless of its size.
    propose(checker, run, 1, 5);
    expect(() => propose(checker, run, 6, 1)).toThrow('L6: n1 has');
    const other = runOf('n2', {});
    propose(checker, other, 1, 2);
    propose(checker, other, 3, 1);
    commit(checker, other, 2);
    propose(checker, other, 4, 2);
    expect(() => propose(checker, other, 6, 1)).toThrow('L6');
    // A new leader starts counting at zero.
    checker.traced(other, eventOf(other, { name: 'BecomeLeader' }, 2));
    propose(checker, other, 7, 3);
  });

  it('invariant L6 catches appends that are too large, or are sent through a full window (R14, R17)', () => {
    const send = (entries: number, progress: object | null) => () => {
      const run = runOf('n1', { raft: { progressOf: () => progress } });
      const message = { kind: 'AppendEntries', from: run.id, to: nodeId('n2'), term: 1, prevIndex: 0, prevTerm: 0 };
      const log = Array.from({ length: entries }, (_, i) => entryOf(i + 1, 1, 'ten bytes!'));
      checkerWith({ maxMessageBytes: 2 * size, maxInflightMessages: 3, maxInflightBytes: 100 }).traced(
        run,
        eventOf(run, { name: 'SendAppendEntries', message: { ...message, entries: log, commit: 0 } }, 1),
      );
    };
    const window = (inflight: number, inflightBytes: number) => ({ state: 'replicate', inflight, inflightBytes });
    expect(send(2, window(2, 99))).not.toThrow();
    expect(send(3, window(0, 0))).toThrow('L6: n1 sends 78 bytes of entries at once');
    expect(send(1, window(3, 30))).toThrow('L6: n1 sends to n2, with 3 appends');
    expect(send(1, window(1, 100))).toThrow('L6');
    expect(send(0, window(3, 30))).not.toThrow();
    expect(send(1, { ...window(3, 30), state: 'probe' })).not.toThrow();
  });

  it('invariant L6 catches oversized snapshot chunks and too many pending reads', () => {
    const checker = checkerWith({ snapshotPartBytes: 10, maxPendingReads: 2 });
    const part = (bytes: number) => () => {
      const run = runOf('n1', {});
      const message = { kind: 'InstallSnapshot', data: new Uint8Array(bytes) };
      checker.traced(run, eventOf(run, { name: 'SendInstallSnapshot', message }, 1));
    };
    expect(part(10)).not.toThrow();
    expect(part(11)).toThrow('L6');
    const read = (pendingReads: number) => () => {
      const run = runOf('n1', { raft: { pendingReads } });
      checker.traced(run, eventOf(run, { name: 'ReadStart', context: 1 }, 1));
    };
    expect(read(1)).not.toThrow();
    expect(read(2)).toThrow('L6');
  });

  it('invariant L6 catches a member with too many waiting commands', () => {
    const proposals = { ...defaultProposalLimits, maxPending: 2, maxPendingBytes: 50 };
    const settle = (pendingCommands: number, pendingCommandBytes: number) => () => {
      checkerWith({}, { proposals }).settled(runOf('n1', { home: { pendingCommands, pendingCommandBytes } }));
    };
    expect(settle(2, 50)).not.toThrow();
    expect(settle(1, 500)).not.toThrow();
    expect(settle(3, 30)).toThrow('L6');
    expect(settle(2, 51)).toThrow('L6');
  });

  it('invariant L6 catches a member that retains too many sessions, or expires one too early (C3)', () => {
    const sessions = { ...defaultSessionLimits, sessions: 3, outcomeBytes: 1_000 };
    const settle = (size: number, outcomeBytes: number) => () => {
      checkerWith({}, { sessions }).settled(runOf('n1', { home: { sessions: { size, outcomeBytes } } }));
    };
    expect(settle(3, 1_000)).not.toThrow();
    // The session that was used last is kept, whatever its size.
    expect(settle(1, 5_000)).not.toThrow();
    expect(settle(4, 100)).toThrow('L6: n1 remembers 4 sessions');
    expect(settle(2, 1_001)).toThrow('L6');
    const forget = (limits: Partial<SimulationLimits>) => () => checkerWith({}, limits).forgotten(nodeId('n1'));
    expect(forget({ sessions })).not.toThrow();
    expect(forget({})).toThrow('L6: the session of n1 expired');
  });

  /**
   * Returns a member that has applied `entries` entries, has a snapshot at index `snapshot` (0 for none), and whose log
   * starts after `startIndex`.
   */
  const withLog = (entries: number, snapshot: number, startIndex: number, more: Picture = {}): MemberRun => {
    const terms = Array.from({ length: entries }, () => 1);
    const run = runOf('n1', { terms, commit: entries, applied: entries, ...more });
    Object.assign(run.raft, { snapshot: snapshot === 0 ? null : { index: snapshot, bytes: 100 }, startIndex });
    return run;
  };
  const sending = (pendingSnapshot: number) => ({
    status: () => ({ subscribers: new Map(), progress: new Map([[nodeId('n2'), { pendingSnapshot }]]) }),
  });

  it('invariant L6 catches a log that keeps too many entries after a snapshot (rule K8)', () => {
    const settle =
      (run: MemberRun, options: Partial<RaftOptions> = { trailingEntries: 4 }) =>
      () =>
        checkerWith(options).settled(run);
    expect(settle(withLog(20, 10, 6))).not.toThrow();
    expect(settle(withLog(20, 10, 5))).toThrow('L6: n1 keeps 5 entries');
    expect(settle(withLog(20, 10, 6), { trailingEntries: 4, trailingBytes: 20 })).toThrow('64 bytes');
    // An earlier snapshot is being sent to a member.
    expect(settle(withLog(20, 10, 3, { raft: sending(3) }))).not.toThrow();
    expect(settle(withLog(20, 10, 2, { raft: sending(3) }))).toThrow('L6');
  });

  it('invariant L6 catches a member that applies entries without taking snapshots', () => {
    const snapshots = { entries: 10, bytes: 1_000_000 };
    let isLate = true;
    const settle = (applied: number, more: Picture = {}, limits: Partial<SimulationLimits> = { snapshots }) => {
      const run = withLog(applied, 0, 0, more);
      // The member has applied entries from index 0. `isLate` says whether a snapshot was overdue at the last check.
      run.counted = 0;
      run.isSnapshotDue = isLate;
      return () => {
        checkerWith({}, limits).settled(run);
      };
    };
    expect(settle(19)).not.toThrow();
    isLate = false;
    expect(settle(20)).not.toThrow();
    isLate = true;
    expect(settle(20)).toThrow('L6: n1 has applied 20 entries');
    expect(settle(20, { home: { isKeepingSnapshot: true } })).not.toThrow();
    expect(settle(20, { raft: sending(1) })).not.toThrow();
    expect(settle(5, {}, { snapshots: { entries: 10, bytes: 30 } })).toThrow('80 bytes');
    // The last snapshot failed for lack of disk space, so the next one is not due yet.
    const run = withLog(20, 0, 0);
    run.sinceSnapshot.add(15, 1);
    run.counted = 15;
    run.isSnapshotDue = true;
    checkerWith({}).gaveUpSnapshot(run);
    checkerWith({}, { snapshots }).settled(run);
    expect([run.sinceSnapshot.count, run.isSnapshotDue]).toEqual([5, false]);
  });

  it('invariant L6 catches a snapshot that waits for a receipt beyond five seconds (C43)', () => {
    const settle = (now: number, isAwaitingReceipt: boolean) => () => {
      const run = withLog(20, 0, 0, { home: { isAwaitingReceipt, clock: { now: () => now } }, raft: { ticks: 0 } });
      run.counted = 0;
      run.isSnapshotDue = true;
      run.snapshotWrittenAt = 0;
      checkerWith({}, { snapshots: { entries: 10, bytes: 1_000_000 } }).settled(run);
    };
    expect(settle(5000, true)).not.toThrow();
    expect(settle(5001, true)).toThrow('takes no new one');
    expect(settle(1, false)).toThrow('takes no new one');
  });

  it('invariant L6 catches a member that reads ahead too far in a snapshot', () => {
    const options = { snapshotWindowBytes: 1_000, snapshotPartBytes: 100 };
    const settle =
      (bytesBeingRead: number, raft: Picture['raft'] = {}) =>
      () =>
        checkerWith(options).settled(runOf('n1', { home: { bytesBeingRead }, raft }));
    const own = 60 * 1024;
    expect(settle(own + 1_000)).not.toThrow();
    expect(settle(own + 1_001)).toThrow('L6');
    expect(settle(own + 2_000, sending(1))).not.toThrow();
    expect(settle(own + 2_001, sending(1))).toThrow('L6');
  });
});

describe('BytesByIndex', () => {
  it('counts the bytes that were added and not dropped', () => {
    const bytesByIndex = new BytesByIndex();
    for (let index = 1; index <= 100; index++) bytesByIndex.add(index, index);
    expect([bytesByIndex.count, bytesByIndex.bytes, bytesByIndex.fresh]).toEqual([100, 5_050, 5_050]);
    bytesByIndex.dropTo(90);
    expect([bytesByIndex.count, bytesByIndex.bytes]).toEqual([10, 955]);
    bytesByIndex.dropTo(10);
    expect(bytesByIndex.count).toBe(10);
    bytesByIndex.add(101, 5);
    bytesByIndex.dropTo(1_000);
    expect([bytesByIndex.count, bytesByIndex.bytes]).toEqual([0, 0]);
    bytesByIndex.add(1_001, 7);
    bytesByIndex.clear();
    expect([bytesByIndex.count, bytesByIndex.bytes, bytesByIndex.fresh]).toEqual([0, 0, 0]);
  });
});
