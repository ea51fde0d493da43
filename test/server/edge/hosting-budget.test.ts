/** How a hosting Worker charges rows to an address, and when it stores the counts. */
import { expect, test } from 'vitest';
import { HostingBudget } from '../../../src/server/edge/hosting/hosting-budget.ts';
import type { Sql } from '../../../src/server/edge/hosting/hosting-runtime.ts';
import type { SignalingConfig } from '../../../src/server/edge/signaling/config.ts';
import { costs } from '../../../src/server/edge/signaling/daily-budget.ts';

const dayMs = 86_400_000;

/** The table of counts, which outlives an instance of the object. `hosting-worker.real.test.ts` uses workerd's. */
class Site implements Sql {
  readonly rows = new Map<string, number>();
  now = 0;

  exec(query: string, key: string | number = '', spent: string | number = 0): { toArray(): unknown[] } {
    if (query.startsWith('INSERT')) this.rows.set(String(key), Number(spent));
    if (query.startsWith('DELETE')) this.rows.delete(String(key));
    const found = [...this.rows].filter(([stored]) => (query.includes('<') ? stored < key : stored === key));
    return { toArray: () => found.map((row) => ({ key: row[0], spent: row[1] })) };
  }

  start(maxDailyRequestsPerAddress = 10): HostingBudget {
    const signaling = { clock: { now: () => this.now } };
    const config = { signaling, maxDailyRequestsPerAddress, logProblem: () => undefined };
    return new HostingBudget(config as unknown as SignalingConfig, this, (error) => expect.unreachable(String(error)));
  }
}

/** Uses up the share of an address, and returns how many requests that took. */
function requestsLeft(budget: HostingBudget, network = 'a'): number {
  let count = 0;
  while (count < 100 && budget.spend(network, costs.request)) count++;
  return count;
}

test.each([
  ['charges written rows as requests', 'written', 3, 1000, 6],
  ['charges 50 read rows as a request', 'read', 100, 0, 7],
  ['uses up the share if the rows exceed it', 'written', 500, 0, 0],
  ['charges nobody for upkeep', 'written', 3, 1001, 9],
] as const)('%s', (_, kind, rows, delayMs, left) => {
  const site = new Site();
  const budget = site.start();
  budget.spend('a', costs.request);
  site.now += delayMs;
  budget.countRows(kind, rows);
  expect([requestsLeft(budget, 'b'), requestsLeft(budget)]).toEqual([10, left]);
});

test("does not charge an operator's rows, and charges again after the request has failed", async () => {
  const budget = new Site().start();
  budget.spend('a', costs.request);
  const failing = budget.withoutCharge(() => {
    budget.countRows('written', 5);
    return Promise.reject(new Error('refused'));
  });
  await expect(failing).rejects.toThrow('refused');
  budget.countRows('written', 2);
  expect(requestsLeft(budget)).toBe(7);
});

test('a restart keeps the count, which is written once for each request', () => {
  const site = new Site();
  const budget = site.start();
  budget.spend('a', costs.message);
  expect(site.rows.size).toBe(0);
  budget.spend('a', costs.request - costs.message);
  expect(requestsLeft(site.start())).toBe(9);
});

test('while writes are deferred, a refusal is stored at once, and other counts when the namespace closes', () => {
  const site = new Site();
  const budget = site.start();
  const close = budget.deferWrites();
  budget.spend('b', costs.request);
  expect(requestsLeft(budget)).toBe(10);
  expect([...site.rows.keys()]).toEqual(['1970-01-01 a']);
  expect(requestsLeft(site.start())).toBe(0);
  close();
  expect(requestsLeft(site.start(), 'b')).toBe(9);
});

test('a crash forgets fewer than 50 deferred requests', () => {
  const site = new Site();
  const budget = site.start(100);
  budget.deferWrites();
  for (let i = 0; i < 99; i++) budget.spend('a', costs.request);
  expect(requestsLeft(site.start(100))).toBe(50);
});

test('stores no address of an earlier day, even if its count was deferred', () => {
  const site = new Site();
  const budget = site.start();
  budget.spend('stored', costs.request);
  const close = budget.deferWrites();
  budget.spend('deferred', costs.request);
  site.now = dayMs;
  budget.spend('new', costs.request);
  close();
  expect([...site.rows.keys()]).toEqual(['1970-01-02 new']);
});

test('a clock that is set back to the previous day does not renew a share', () => {
  const site = new Site();
  const budget = site.start();
  site.now = dayMs;
  requestsLeft(budget);
  site.now = dayMs - 1;
  expect(requestsLeft(budget)).toBe(0);
});

test('U5 slows down only the address with a low share, and tells other pages for a minute', () => {
  const site = new Site();
  const budget = site.start(10_000);
  const [low, other] = [{}, {}] as [WebSocket, WebSocket];
  const notice = (socket: WebSocket, network: string): unknown =>
    JSON.parse(budget.noticeFor(socket, network) ?? 'null');
  expect(notice(other, 'b')).toBeNull();
  budget.spend('a', 5000 * costs.request);
  expect(notice(low, 'a')).toMatchObject({ pauseMs: 16_000, isCritical: false });
  budget.spend('a', 4000 * costs.request);
  expect(notice(low, 'a')).toMatchObject({ isCritical: true });
  expect(notice(other, 'b')).toMatchObject({ pauseMs: 0, isCritical: false, forMs: dayMs });
  budget.repeatNotices();
  expect(notice(low, 'a')).toMatchObject({ isCritical: true });
  expect(notice(other, 'b')).toMatchObject({ forMs: dayMs });
  site.now += 60_000;
  expect(notice(other, 'b')).toMatchObject({ forMs: 0 });
});
