/** A member reports a stored snapshot that it cannot read, and replaces it. */
import { expect, test } from 'vitest';
import type { NodeId, Snapshot } from '../../../src/core/types.ts';
import { RaftError, type RaftErrorCode } from '../../../src/errors.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import { list } from '../../host/tabs.ts';
import { World } from '../world.ts';

/** `a` leads, `b` has the state, and `c` is isolated and needs a snapshot. The snapshot of `a` covers its whole log. */
function setUp(isLogOnly: boolean, isHeldBack = (): boolean => false) {
  const snapshots = { entries: 1e9, bytes: 1e9, isHeldBack };
  const world = new World(list, ['a', 'b', 'c'], { snapshots, raft: { electionTicks: 20, trailingEntries: 0 } });
  if (isLogOnly) {
    world.code.set('a', statelessMachine as unknown as typeof list);
    world.close('a');
    world.reopen('a');
  }
  const first = world.elect();
  if (first !== 'a') world.member(first).transferLeadership('a' as NodeId);
  world.clock.until(() => world.leader === 'a', 'a to lead');
  world.isolate('c');
  const addAndSnapshot = (taker: string): void => {
    const proposal = world.propose('b', 'item');
    world.clock.until(() => proposal.outcome?.kind === 'applied', 'the outcome');
    const { driver, raft, snapshots: own } = world.member(taker).components;
    world.clock.until(() => {
      driver.guard(() => own.take());
      return raft.startIndex === raft.lastIndex;
    }, 'a snapshot');
  };
  addAndSnapshot('a');
  const { member, storage } = world.process('a');
  const { raft } = member.components;
  const damaged = raft.snapshot ?? expect.unreachable();
  const disk = {
    code: 'STORAGE_FAILED' as RaftErrorCode,
    fails: (snapshot: Snapshot): boolean => snapshot === damaged,
  };
  const read = storage.readSnapshot.bind(storage);
  storage.readSnapshot = (snapshot, offset, length, done) =>
    read(snapshot, offset, length, (data) => done(disk.fails(snapshot) ? new RaftError(disk.code, 'EIO') : data));
  const error = (): RaftError | null => member.status().snapshotError;
  const untilCaughtUp = (): void => {
    world.clock.until(() => world.member('c').state.length === world.member('b').state.length, 'c to catch up');
  };
  return { world, raft, damaged, disk, error, addAndSnapshot, untilCaughtUp };
}

test.each([false, true])('K11 an idle leader replaces its snapshot at the same index (log-only: %s)', (isLogOnly) => {
  const { world, raft, damaged, error, untilCaughtUp } = setUp(isLogOnly);
  world.heal();
  world.clock.until(() => error()?.code === 'STORAGE_FAILED', 'the report');
  world.clock.until(() => error() === null, 'the repair');
  untilCaughtUp();
  expect(raft.snapshot).not.toBe(damaged);
  expect(raft.snapshot?.index).toBe(damaged.index);
});

test('K11 a member replaces a snapshot that it cannot copy to a peer', () => {
  const { world, raft, damaged } = setUp(false);
  const { driver, snapshots, raft: peer } = world.member('b').components;
  world.clock.until(() => {
    driver.guard(() => snapshots.copies.start());
    return peer.snapshot !== null;
  }, 'the copy');
  expect(raft.snapshot).not.toBe(damaged);
});

test('K11 the report ends without a replacement when the snapshot is readable again', () => {
  const { world, raft, damaged, disk, error, untilCaughtUp } = setUp(true);
  world.loses = ({ kind }) => kind === 'CopySnapshot';
  world.heal();
  world.clock.until(() => error() !== null, 'the report');
  disk.fails = () => false;
  world.clock.until(() => error() === null, 'the end of the report');
  untilCaughtUp();
  expect(raft.snapshot).toBe(damaged);
});

test('K11 limits the rate of replacements on a disk that damages every snapshot', () => {
  const { world, raft, disk } = setUp(false);
  const seen = new Set<Snapshot>();
  const since = raft.ticks;
  disk.fails = (snapshot) => seen.add(snapshot).has(snapshot);
  world.heal();
  world.clock.until(() => seen.size === 4, 'three replacements');
  expect(raft.ticks - since).toBeGreaterThanOrEqual(80);
});

test('K11 a lagging change feed keeps its snapshot through a brief outage of the store', () => {
  let isLagging = false;
  const { world, raft, damaged, disk, error, addAndSnapshot, untilCaughtUp } = setUp(true, () => isLagging);
  isLagging = true;
  addAndSnapshot('b');
  world.heal();
  world.clock.until(() => error() !== null, 'the report');
  const since = raft.ticks;
  world.clock.until(() => raft.ticks - since >= 400, 'the end of the outage');
  disk.fails = () => false;
  untilCaughtUp();
  expect(raft.snapshot).toBe(damaged);
});

test.each([
  ['STORAGE_CORRUPT', 200],
  ['STORAGE_FAILED', 800],
] as const)('K11 a lagging feed retains its log, but lasting %s is repaired in %i ticks', (code, ticks) => {
  let isLagging = false;
  const { world, raft, damaged, disk, addAndSnapshot, untilCaughtUp } = setUp(true, () => isLagging);
  const since = raft.ticks;
  disk.code = code;
  isLagging = true;
  addAndSnapshot('b');
  world.heal();
  untilCaughtUp();
  expect(raft.snapshot?.index).toBeGreaterThan(damaged.index);
  expect(raft.startIndex).toBe(damaged.index);
  expect(raft.ticks - since).toBeLessThan(ticks);
});
