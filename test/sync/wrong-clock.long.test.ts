/** Predictions and the notice in a page whose clock is wrong, with and without a server. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { predictionStore } from '../../src/bindings/prediction-store.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import type { SyncTracker } from '../../src/sync/types.ts';
import { openCluster, type VirtualServerOptions } from '../../toolkit/testing/index.ts';
import type { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { fullTier } from '../cases.ts';
import { VirtualPages } from './virtual-page.ts';

const hourMs = 3_600_000;

/** A command is the instant around which it is accepted, for half an hour each way. */
const machine = defineMachine({
  name: 'shifts',
  pinned: true,
  initial: [] as readonly number[],
  apply(shifts, at: number) {
    if (at < 0) throw new Error('No such shift.');
    if (Math.abs(Date.now() - at) > hourMs / 2) throw new Error('The sign-up is closed.');
    return { state: [...shifts, at], result: null };
  },
});

async function open(server: VirtualServerOptions | false = {}, tabs = 1) {
  const cluster = await openCluster({ machine, members: 2, tabs, outbox: true, ...(server && { server }) });
  onTestFinished(() => cluster.close());
  await cluster.advance(5000);
  const [first = expect.fail()] = cluster.members;
  const epoch = first.group.control.clock.wallTime() - cluster.now();
  const pages = new VirtualPages();
  function track({ group }: typeof first) {
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- a virtual member has such a clock
    const page = pages.open(group.control.clock as ProcessClock);
    const sync = trackerOf(group as unknown as SomeGroup, {}, page) as SyncTracker<number, null>;
    const notices = (kind = 'clock') => sync.getSnapshot().notices.filter((notice) => notice.kind === kind);
    return { group, sync, notices };
  }
  return { cluster, first, track, now: () => Math.round(epoch + cluster.now()) };
}

test.each([
  [2 * hourMs, 'about 2 hours fast'],
  [-hourMs, 'about an hour slow'],
])("with a clock that is off by %d ms, a page predicts with the server's, and says so", async (errorMs, words) => {
  const { cluster, first, track, now } = await open();
  const wrong = await first.jumpClock(errorMs);
  await first.reload();
  const { group, sync, notices } = track(first);
  await cluster.advance(3000);
  expect(sync.getSnapshot().state).toBe('saved');
  // Applications compare the released labels as a whole.
  expect(sync.getSnapshot().labels).not.toHaveProperty('clock');
  expect(notices()[0]?.text).toContain(words);
  expect(sync.submit(now() + errorMs).error?.userMessage).toBe('The sign-up is closed.');

  // The offset outlasts the link.
  const offline = await first.offline();
  await cluster.advance(60_000);
  const at = now();
  const { proposed = expect.fail() } = sync.submit(at);
  expect([group.optimistic, group.predict(proposed).kind, notices('refused')]).toEqual([[at], 'applied', []]);
  await wrong.undo();
  await cluster.advance(3000);
  expect([group.optimistic, notices()]).toEqual([[at], []]);
  await offline.undo();
  await cluster.wait(proposed);
});

test('a clock that jumps forward refuses nothing at once, and its notice can be dismissed', async () => {
  const { cluster, first, track, now } = await open();
  const { sync, notices } = track(first);
  const wrong = await first.jumpClock(2 * hourMs);
  await cluster.advance(15_000);
  await notices()[0]?.actions[0]?.run();
  expect(notices()).toEqual([]);
  await wrong.undo();
  await cluster.advance(3000);
  await first.jumpClock(3 * hourMs);
  await cluster.advance(15_000);
  expect(notices()[0]?.text).toContain('3 hours fast');
  await first.jumpClock(hourMs);
  await cluster.wait(sync.submit(now()).proposed ?? expect.fail());
});

test('a secondary tab predicts from the log, and gets the notice from the primary tab', fullTier, async () => {
  const { cluster, track, now } = await open({}, 2);
  for (const member of cluster.members) await member.jumpClock(2 * hourMs);
  await cluster.advance(15_000);
  const secondary = cluster.members[1] ?? expect.fail();
  const { group, sync, notices } = track(secondary);

  // Without any evidence, only a refusal that has not read the clock counts.
  expect(sync.submit(-1).error?.userMessage).toBe('No such shift.');
  const { proposed = expect.fail() } = sync.submit(now());
  expect([group.predict(proposed).kind, notices('refused')]).toEqual(['unknown', []]);
  await cluster.wait(proposed);
  await cluster.advance(3000);
  expect(sync.submit(now() + 2 * hourMs).error?.code).toBe('REJECTED');
  expect(group.predict(sync.submit(now()).proposed ?? expect.fail()).kind).toBe('applied');
  expect(notices()).toEqual([]);

  for (const member of cluster.members) if (member !== secondary) track(member);
  await cluster.advance(3000);
  expect(notices()[0]?.text).toContain('2 hours fast');
});

test(
  'a pending command is predicted again when the offset becomes known, and not for each report',
  fullTier,
  async () => {
    const { cluster, first, track, now } = await open();
    const { group } = track(first);
    const predictions = predictionStore(group as unknown as SomeGroup);
    await first.jumpClock(2 * hourMs);
    // The command stays pending, while reports still arrive.
    vi.spyOn(group.control.replica().member.components.forwarding, 'forward').mockReturnValue();
    void group.propose(now() + 2 * hourMs, { timeoutMs: Infinity }).catch(() => undefined);
    expect(predictions.getSnapshot()[0]?.prediction.kind).toBe('applied');
    await cluster.advance(15_000);
    const known = predictions.getSnapshot();
    expect(known[0]?.prediction.kind).toBe('rejected');
    await cluster.members[1]?.reload();
    await cluster.advance(15_000);
    expect(predictions.getSnapshot()).toBe(known);
  },
);

test('a page that opens offline does not refuse the commands of its outbox', async () => {
  const { cluster, first, track, now } = await open();
  await first.jumpClock(2 * hourMs);
  await cluster.advance(15_000);
  const offline = await first.offline();
  const at = now();
  track(first).sync.submit(at);
  await cluster.advance(1000);
  await first.reload();
  const { group, sync, notices } = track(first);
  expect([group.pending.length, notices('refused'), sync.submit(at).error]).toEqual([1, [], undefined]);
  await offline.undo();
  await cluster.until('both are saved', () => group.state.length === 2);
});

test("the server's clock counts while it hibernates", fullTier, async () => {
  const { cluster, first, track, now } = await open({ hibernateAfterMs: 10_000 });
  await first.jumpClock(-2 * hourMs);
  const { group, sync, notices } = track(first);
  await cluster.until('the server hibernates', ({ server }) => server?.isHibernating === true);
  await cluster.advance(120_000);
  expect(notices()).toHaveLength(1);
  const { proposed = expect.fail() } = sync.submit(now());
  expect(group.predict(proposed).kind).toBe('applied');
  await cluster.wait(proposed);
});

test('a frozen tab that reads old reports blames no clock', fullTier, async () => {
  const { cluster, first, track, now } = await open();
  const { sync, notices } = track(first);
  const shown: unknown[] = [];
  sync.subscribe(() => shown.push(...notices()));
  const frozen = await first.freeze();
  await cluster.members[1]?.propose(now());
  await cluster.advance(hourMs / 6);
  await frozen.undo();
  await cluster.advance(30_000);
  expect(shown).toEqual([]);
});

test('without a server, a page predicts with its own clock, and says nothing', fullTier, async () => {
  const { cluster, first, track, now } = await open(false);
  const { sync, notices } = track(first);
  await first.jumpClock(2 * hourMs);
  await cluster.advance(15_000);
  expect([sync.submit(now()).error?.code, notices()]).toEqual(['REJECTED', []]);
});
