/** The verdicts of `SizeLimit` on a server without peers. `limits.long.test.ts` adds the pages. */
import { expect, test, vi } from 'vitest';
import { entryBytes } from '../../../../src/core/types.ts';
import { concatenate } from '../../../../src/encoding/concatenate.ts';
import { splitIntoChunks } from '../../../../src/machine/snapshot/snapshot-stream.ts';
import type { EntryChange } from '../../../../src/server/hosting/catalog/group-index.ts';
import { noUsage } from '../../../../src/server/hosting/groups/size-limit.ts';
import type { MemberMessage } from '../../../../src/transport/messages.ts';
import { addGroup, ManualClock, openCore, openDatabase, openIndex } from '../fixture.ts';

const maxGroupBytes = 1000;

/** @param leader with `page`, the server's member sees the report of a leading page */
async function loadGroup(logBytes: number, entry: EntryChange = {}, clock = new ManualClock(), leader?: 'page') {
  const database = await openDatabase();
  const group = await addGroup(database, 'x'.repeat(logBytes));
  await (await openIndex(database)).update(group, entry);
  const core = await openCore(database, { maxGroupBytes }, clock);
  const hosted = (await core.deps.groups.load(group)) ?? expect.unreachable();
  if (leader === 'page') {
    const { raft, peers } = hosted.group.control.replica().member.components;
    vi.spyOn(raft, 'role', 'get').mockReturnValue('follower');
    vi.spyOn(raft, 'contact', 'get').mockReturnValue({ leader } as never);
    vi.spyOn(peers, 'reportOf').mockReturnValue({ role: 'leader', commit: 10 } as never);
    hosted.size.review(noUsage);
  }
  return hosted;
}

const load = async (...given: Parameters<typeof loadGroup>) => (await loadGroup(...given)).size;

const entries = (count: number): MemberMessage =>
  ({ kind: 'AppendEntries', entries: Array.from({ length: count }) }) as unknown as MemberMessage;
const heartbeat = { kind: 'Heartbeat' } as MemberMessage;

function offer(stateBytes: number, index = 100): MemberMessage {
  const data = concatenate([
    ...splitIntoChunks(
      [0, 0, stateBytes].map((length) => new Uint8Array(length)),
      1000,
    ),
  ]);
  const snapshot = { id: `${index} ${stateBytes}`, index, bytes: data.length };
  return { kind: 'InstallSnapshot', snapshot, offset: 0, data } as MemberMessage;
}

test('K13 drops no message of a group that was not handed over, however large it is', async () => {
  const size = await load(5000);
  expect(size.verdict.kind).not.toBe('fits');
  expect([entries(1), offer(5000), heartbeat].map((message) => size.acceptMessage(message))).toEqual([
    true,
    true,
    true,
  ]);
});

test('K13 a group that was handed over takes entries within its allowance, but no oversized snapshot', async () => {
  const size = await load(2000, { handedOverBytes: 1500 });
  expect([entries(1), offer(5000, 0), offer(500, 0)].map((it) => size.acceptMessage(it))).toEqual([true, false, true]);
});

test('K13 a group that was handed over takes no entries beyond its allowance', async () => {
  const size = await load(2800, { handedOverBytes: 1500 });
  expect([entries(1), entries(0)].map((message) => size.acceptMessage(message))).toEqual([false, true]);
});

test.each([
  ['waits for a page to supply a snapshot', 2, 'fits'],
  ['gives up after 30 s above three times the limit', 4, 'too-large'],
])('K13 with the other groups of its namespace, a compaction %s', async (_, factor, verdict) => {
  const clock = new ManualClock();
  const size = await load(10, {}, clock);
  const others = { stored: factor * maxGroupBytes, state: factor * maxGroupBytes };
  const verdicts = [0, 29_999, 30_000].map((elapsedMs) => {
    clock.elapsedMs = elapsedMs;
    size.review(others);
    return size.verdict.kind;
  });
  expect(verdicts).toEqual(['fits', 'fits', verdict]);
});

test('K13 a group that was handed over answers no heartbeat until a snapshot that fits is offered', async () => {
  const size = await load(2000, { handedOverBytes: 1500 }, undefined, 'page');
  expect(size.acceptMessage(heartbeat)).toBe(false);
  size.acceptMessage(offer(500, 0));
  expect(size.acceptMessage(heartbeat)).toBe(false);
  size.acceptMessage(offer(500));
  expect(size.acceptMessage(heartbeat)).toBe(true);
});

test.each(['SnapshotCopy', 'CommittedSnapshot', 'CommittedEntries'])(
  'K13 a group that was handed over takes no %s beyond its allowance while a page leads',
  async (kind) => {
    const size = await load(2800, { handedOverBytes: 1500 }, undefined, 'page');
    expect(size.acceptMessage({ ...offer(5000), ...entries(1), kind } as MemberMessage)).toBe(false);
  },
);

test.each([
  [500, 'fits'],
  [1500, 'too-large'],
])('K13 a log above the limit is judged by a fresh snapshot: %i bytes is "%s"', async (bytes, verdict) => {
  const size = await load(2000, {}, undefined, 'page');
  size.acceptMessage(offer(bytes));
  size.review(noUsage);
  expect(size.verdict.kind).toBe(verdict);
});

test.each([
  ['isArriving', 'fits'],
  ['isHeldBack', 'fits'],
  ['entries', 'fits'],
  ['empty messages', 'too-large'],
] as const)('K13 a compaction outlasts its 30 s only while it advances: %s', async (progress, verdict) => {
  const clock = new ManualClock();
  const { group, size } = await loadGroup(2000, {}, clock, 'page');
  const { snapshots, peerServices } = group.control.replica().member.components;
  vi.spyOn(peerServices, 'snapshotSources').mockReturnValue(['page'] as never);
  clock.elapsedMs = 30_000;
  if (progress === 'isArriving' || progress === 'isHeldBack') {
    vi.spyOn(snapshots.copies, progress, 'get').mockReturnValue(true);
  } else {
    size.acceptMessage(entries(progress === 'entries' ? 1 : 0));
  }
  size.review(noUsage);
  expect(size.verdict.kind).toBe(verdict);
});

test.each([
  ['only the tail exceeds the limit', { state: 960, tail: 60, growth: 40 }, false],
  ['the commands may exceed the limit', { state: 960, tail: 60, growth: 41 }, true],
  ['only entries without commands exceed the limit', { state: 999, rest: 124 }, false],
  ['it frees an eighth of the limit', { state: 800, rest: 125 }, true],
  ['the store is far below the limit', { state: 300, rest: 450 }, false],
  ['a transfer has retained a long tail', { state: 800, tail: 500, growth: 10 }, false],
  ['the tail takes the store above three times the limit', { state: 800, tail: 2201 }, true],
  ['it brings a namespace back within the limit', { state: 900, tail: 30, growth: 70, others: 10 }, true],
  ['a namespace is within the limit', { state: 900, tail: 30, growth: 60, others: 10 }, false],
  ['a namespace stays above the limit', { state: 950, tail: 60, growth: 10, others: 10 }, false],
  ['it halves a small group of a full namespace', { state: 50, tail: 60, rest: 50, others: 940 }, true],
])('K13 decides whether to request a snapshot if %s', async (_, sizes, isRequested) => {
  const { state, tail, growth, rest, others } = { tail: 0, growth: 0, rest: 0, others: 0, ...sizes };
  const { group, size } = await loadGroup(10, {}, undefined, 'page');
  vi.spyOn(size, 'usage', 'get').mockReturnValue({ stored: state + tail + growth + rest, state, growth, exempt: 0 });
  vi.spyOn(size, 'tailBytes', 'get').mockReturnValue(tail);
  size.review({ stored: others, state: others });
  expect(group.control.replica().member.components.snapshots.copies.isRequired).toBe(isRequested);
});

test('K13 counts only commands as growth of the state', async () => {
  const { group, size } = await loadGroup(100);
  const { raft } = group.control.replica().member.components;
  const log = Array.from({ length: raft.lastIndex }, (_, i) => raft.entryAt(i + 1) ?? expect.unreachable());
  const commands = log.filter(({ kind }) => kind === 'command');
  expect(commands.length).toBeLessThan(log.length);
  expect(size.usage.growth).toBe(commands.reduce((sum, entry) => sum + entryBytes(entry), 0));
});
