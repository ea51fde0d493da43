/**
 * Why scheduled commands are late: a backlog, or a server's clock that is behind the group time.
 *
 * @module-tag full
 */
import { assert, expect, onTestFinished, test, vi } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { ServerLogEvent } from '../../src/server/namespaces/problem-log.ts';
import { openCluster, type VirtualServerOptions } from '../../toolkit/testing/index.ts';
import { fullTier } from '../cases.ts';
import { timers, withoutDue } from '../machine/timers.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** A timer that rings every hour. A number starts it with that many rings overdue. */
const hourly = defineMachine({
  name: 'hourly',
  initial: { at: null as number | null, rings: 0 },
  apply(state, command: number | 'ring' | 'count', { time }) {
    const { at, rings } = state;
    if (command === 'count') return { state, result: rings };
    if (command === 'ring') return { state: { at: (at ?? 0) + hourMs, rings: rings + 1 }, result: rings };
    return { state: { at: time - (command - 0.5) * hourMs, rings }, result: rings };
  },
  due: ({ at }) => (at === null ? null : { at, command: 'ring' as const }),
});

function newLogs() {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const problems: (string | null)[] = [];
  const log = ({ problem }: ServerLogEvent): void => void problems.push(problem);
  return { logger, problems, log };
}

test.each([1, 3])('C13 a backlog among %i members is paced, reported once, and applied first', async (members) => {
  const { logger } = newLogs();
  const cluster = await openCluster({ machine: hourly, members, logger });
  onTestFinished(() => cluster.close());
  const page = cluster.members.at(-1);
  assert(page);
  await page.propose('count');
  await page.reload();
  await page.propose(4000);
  logger.warn.mockClear();
  await cluster.advance(1400);
  expect(page.group.state.rings).toBeLessThan(3200);
  for (const { group } of cluster.members) expect(group.status().cause).toEqual({ kind: 'due-backlog' });
  expect(await page.propose('count')).toBe(4000);
  expect(page.group.status().cause).toBeUndefined();
  expect(logger.warn.mock.calls).toMatchObject(
    cluster.members.map((): unknown => [{ event: 'group.due-backlog' }, expect.any(String)]),
  );
});

test('C13 an upgrade ends an endless backlog', async () => {
  const cluster = await openCluster({ machine: hourly, members: 1 });
  onTestFinished(() => cluster.close());
  const [page] = cluster.members;
  assert(page);
  await page.propose(400_000);
  const { name, initial } = hourly;
  const machine = defineMachine({ name, initial, version: 2, previous: hourly, apply: hourly.apply.bind(hourly) });
  await page.reload({ machine });
  await cluster.wait(page.group.upgrade());
  expect(await page.propose('count')).toBeLessThan(10_000);
});

test('the server logs a long backlog and its end, but not a short one', fullTier, async () => {
  const { log, problems } = newLogs();
  const cluster = await openCluster({ machine: hourly, members: 1, server: { log } });
  onTestFinished(() => cluster.close());
  const [page] = cluster.members;
  assert(page);
  await page.propose(300);
  await cluster.advance(3000);
  expect(problems).toEqual([]);
  await page.propose(5000);
  await cluster.advance(8000);
  expect(problems).toEqual([expect.stringContaining('backlog'), null]);
});

/** Proposes one command while the server's clock is ahead, corrects the clock, and starts a timer of 5 s. */
async function afterWrongClock(aheadMs: number, server: VirtualServerOptions = {}, machine = timers) {
  const { log, problems, logger } = newLogs();
  const cluster = await openCluster({ machine, members: 1, server: { log, ...server }, logger });
  onTestFinished(() => cluster.close());
  const [page] = cluster.members;
  assert(page);
  await page.propose({ id: 'before' });
  const wrongClock = await cluster.server.jumpClock(aheadMs);
  await page.propose({ id: 'meanwhile' });
  await wrongClock.undo();
  await page.propose({ id: 'x', inMs: 5000 });
  await cluster.advance(10_000);
  return { cluster, page, problems, logger };
}

const clockProblem: unknown = expect.stringContaining("ahead of the server's clock");

test.each([
  ['`due`', {}, timers],
  ['`due`, but not `machines`', { machines: () => null }, timers],
  ['`serverTime`', { serverTime: true }, defineMachine(withoutDue)],
])('C16 with %s, a clock behind the group time is reported until it has caught up', async (_, server, machine) => {
  const { cluster, page, problems, logger } = await afterWrongClock(60_000, server, machine);
  const until = page.group.time();
  const { lastIndex } = page.group.status().member;
  await cluster.advance(30_000);
  expect(page.group.status()).toMatchObject({ cause: { kind: 'clock-behind', until }, member: { lastIndex } });
  expect(logger.warn.mock.calls).toMatchObject([[{ event: 'group.clock-behind', until }, expect.any(String)]]);
  expect(problems).toEqual([clockProblem]);
  await cluster.advance(30_000);
  expect(page.group.status().cause).toBeUndefined();
  expect(page.group.state.log.includes('x rang')).toBe(machine === timers);
  expect(problems).toEqual([clockProblem, null]);
});

test('a small correction of the clock is not reported', async () => {
  const { problems, logger } = await afterWrongClock(2000);
  expect([problems, logger.warn.mock.calls]).toEqual([[], []]);
});

test('a restarted server and a reloaded page report the clock again', async () => {
  const { cluster, page, problems } = await afterWrongClock(dayMs);
  await cluster.server.restart();
  problems.length = 0;
  await page.reload();
  await cluster.advance(30_000);
  expect(page.group.status().cause?.kind).toBe('clock-behind');
  expect(problems).toEqual([clockProblem]);
});

test('a server hibernates while its clock is behind, and the page keeps the cause until the end', async () => {
  const { cluster, page } = await afterWrongClock(200_000, { hibernateAfterMs: 10_000 });
  await page.propose({ id: 'x' });
  await cluster.advance(120_000);
  expect(page.group.status()).toMatchObject({ cause: { kind: 'clock-behind' }, server: { isHibernating: true } });
  await cluster.advance(90_000);
  expect(page.group.status().cause).toBeUndefined();
});

test('deadlines pass again once the state is copied to a new group, as the guide describes', async () => {
  const { cluster, page, problems } = await afterWrongClock(dayMs);
  await cluster.server.run(async (flotilla) => {
    const old = await flotilla.open({ name: 'test', machine: timers });
    const remaining = old.state.running.map(({ id, at }) => ({ id, inMs: at - old.time() }));
    await flotilla.delete({ name: 'test' });
    const group = await flotilla.open({ name: 'test', machine: timers });
    for (const timer of remaining) await group.propose(timer);
    group.close();
  });
  await page.reload();
  await cluster.advance(6000);
  expect([page.group.state.log, page.group.status().cause]).toEqual([['x rang'], undefined]);
  expect(problems).toEqual([clockProblem, null]);
});
