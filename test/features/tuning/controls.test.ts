/** `barrier({ includePending })`, `maxAppendBytes`, `describe` and the warning about long timeouts, in virtual time. */
import { expect, test } from 'vitest';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { list, signalingUrl, Tabs } from '../../host/tabs.ts';
import { collectWarnings } from '../../warnings.ts';

const includePending = true;
const forever = { timeoutMs: Infinity };

/** Opens a group whose reads succeed, while its commands wait for a second disk. */
async function openShortOfDisks() {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(list, signalingUrl, { minDurableCopies: 2, outbox: true }));
  return { tabs, group };
}

test('a barrier with includePending waits for earlier commands, even after their calls have timed out', async () => {
  const { tabs, group } = await openShortOfDisks();
  const proposed = group.propose('first', { timeoutMs: 100 });
  await expect(tabs.outcome(proposed)).rejects.toMatchObject({ code: 'TIMEOUT' });
  const barrier = group.barrier({ includePending }).then((index) => ({ index, state: group.state }));
  await tabs.outcome(group.barrier());
  expect(group.state).toEqual([]);
  await tabs.outcome(group.setMinDurableCopies(0));
  const { index, state } = await tabs.outcome(barrier);
  expect(state).toEqual(['first']);
  expect(index).toBeGreaterThanOrEqual(proposed.index ?? Infinity);
});

test('a barrier with includePending accepts a failure as an outcome, and ignores later commands', async () => {
  const { tabs, group } = await openShortOfDisks();
  group.propose('expires', { expiresInMs: 500 }).catch(() => undefined);
  const barrier = group.barrier({ includePending });
  void group.propose('later', forever).catch(() => undefined);
  await tabs.outcome(barrier);
  expect(group.pending.map(({ command }) => command)).toEqual(['later']);
});

test('a barrier with includePending ends on timeout, abort and close, and withdraws nothing', async () => {
  const { tabs, group } = await openShortOfDisks();
  group.propose('waits', forever).catch(() => undefined);
  const timed = group.barrier({ includePending, timeoutMs: 300 });
  await expect(tabs.outcome(timed)).rejects.toMatchObject({ code: 'TIMEOUT' });
  const controller = new AbortController();
  const aborted = group.barrier({ includePending, signal: controller.signal });
  controller.abort();
  await expect(aborted).rejects.toMatchObject({ code: 'ABORTED' });
  expect(group.pending).toHaveLength(1);
  const closed = group.barrier({ includePending, ...forever });
  group.close();
  await expect(tabs.outcome(closed)).rejects.toMatchObject({ code: 'CLOSED' });
});

test('a barrier with includePending waits for commands that were restored from the outbox', async () => {
  const cluster = await openCluster({ machine: list, members: 1, outbox: true, minDurableCopies: 2 });
  const member = await cluster.untilLeader();
  await expect(member.propose('waits', { timeoutMs: 300 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  await member.reload();
  const outcome = member.group.barrier({ includePending, timeoutMs: 4000 }).catch((error: unknown) => error);
  await cluster.advance(5000);
  expect(await outcome).toMatchObject({ code: 'TIMEOUT' });
});

test.each([0, 1023, 2048.5, 1024 * 1024 + 1])('a maxAppendBytes of %d is rejected', async (maxAppendBytes) => {
  await expect(openCluster({ machine: list, maxAppendBytes })).rejects.toThrow('from 1024 to 1048576');
});

test('describe returns the options after defaults and rounding', async () => {
  const cluster = await openCluster({
    machine: list,
    members: 1,
    timing: { heartbeatIntervalMs: 120, electionTimeoutMs: 420 },
    snapshots: { threshold: 2000, intervalMs: 1234, newcomersSkipLog: true },
    maxAppendBytes: 2048,
    outbox: { maxCommands: 7 },
    minDurableCopies: 1,
  });
  expect((await cluster.untilLeader()).group.describe().options).toMatchObject({
    timing: { heartbeatIntervalMs: 100, electionTimeoutMs: 450 },
    snapshots: { threshold: 2000, intervalMs: 1234, trailingEntries: 2000, retain: 2, newcomersSkipLog: true },
    maxAppendBytes: 2048,
    autopilot: { voters: 5 },
    outbox: { maxCommands: 7, maxBytes: 16 * 1024 * 1024 },
    minDurableCopies: 1,
  });
});

test('describe returns the last snapshot and the index of the membership, also after a reload', async () => {
  const cluster = await openCluster({ machine: list });
  const member = await cluster.untilLeader();
  await member.propose('first');
  expect(member.group.describe()).toMatchObject({
    options: {
      maxAppendBytes: 65_536,
      outbox: { maxCommands: 10_000 },
      snapshots: { intervalMs: null },
    },
    lastSnapshot: null,
    membershipIndex: member.group.members.version,
  });
  const { term } = member.group.status().member;
  const taken = member.group.snapshot().then((index) => ({ index, described: member.group.describe() }));
  await cluster.advance(1000);
  const { index, described } = await taken;
  expect(described.lastSnapshot).toEqual({ index, term });
  await member.reload();
  expect(member.group.describe().lastSnapshot).toEqual({ index, term });
});

test('warns about an election timeout that is longer than a silent link stays open', async () => {
  const warnings = collectWarnings();
  for (const electionTimeoutMs of [5000, 30_000])
    await openCluster({ machine: list, members: 1, timing: { electionTimeoutMs } });
  expect(warnings).toEqual([expect.stringContaining('electionTimeoutMs (30000) cannot take full effect')]);
});
