/** The pause of idle processes, and the early cut-off of an owner, in virtual time. */
import { expect, test, vi } from 'vitest';
import { pause } from '../../../../src/clock.ts';
import type { LeasePeers } from '../../../../src/server/namespaces/namespace-store.ts';
import { beatMs, cutOffMs, leaseMs } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { SharedDatabase, type StoreProcess, unanswered } from './fixture.ts';

/** Long enough for unused processes to pause. */
const settleMs = 9000;

/** Starts two processes, and waits until they are idle. */
async function twoIdle() {
  const database = new SharedDatabase();
  const reachable = new Set<StoreProcess>();
  const peers: LeasePeers = {
    async askLease(peer, process) {
      const target = [...reachable].find(({ store }) => store.cluster.process === peer.process);
      const hasLease = await target?.store.cluster.hasLease(process).catch(() => undefined);
      if (hasLease === undefined) return 'unknown';
      return hasLease ? 'valid' : 'expired';
    },
  };
  const start = async (port: number) => {
    const process = { ...(await database.start()), hasWork: vi.fn(() => Promise.resolve(false)) };
    process.store.cluster.join({ peers, work: [process] });
    process.store.cluster.setAddress(`http://127.0.0.1:${port}`);
    reachable.add(process);
    return process;
  };
  const first = await start(1);
  const second = await start(2);
  const paused = (): boolean[] => [first, second].map(({ store }) => store.cluster.isPaused);
  await database.pass(settleMs);
  expect(paused()).toEqual([true, true]);
  return { database, reachable, peers, first, second, paused };
}

const cutOff = ({ tables }: StoreProcess) => vi.spyOn(tables, 'beat').mockImplementation(unanswered);

test('H10 a claim wakes the other processes first, and they pause only after its release', async () => {
  const { database, first, paused } = await twoIdle();
  await database.pass(2 * cutOffMs);
  const claim = await first.own('board');
  expect(paused()).toEqual([false, false]);
  await database.pass(settleMs);
  expect(paused()).toEqual([false, false]);
  await claim.release('keep');
  await database.pass(settleMs);
  expect(paused()).toEqual([true, true]);
  expect(first.log).toEqual([]);
});

test('H10 a claim prevents a pause that is being prepared', async () => {
  const { database, first, second, paused } = await twoIdle();
  second.hasWork.mockImplementationOnce(() => first.own('board').then(() => false));
  await second.store.cluster.wake();
  await database.pass(2 * settleMs);
  expect(paused()).toEqual([false, false]);
});

test('H10 a process does not pause while it has work, or beside a process that wakes nobody', async () => {
  const { database, first, paused } = await twoIdle();
  const released = await database.start();
  await first.store.cluster.wake();
  await database.pass(settleMs);
  expect(paused()).toEqual([false, false]);
  first.hasWork.mockResolvedValue(true);
  await released.store.close();
  await database.pass(settleMs);
  expect(paused()).toEqual([false, true]);
});

test('H10 an owner keeps trying to wake a process that it cannot reach', async () => {
  const { database, reachable, first, second, paused } = await twoIdle();
  reachable.delete(second);
  await first.own('board');
  await database.pass(5000);
  reachable.add(second);
  await database.pass(settleMs);
  expect(paused()).toEqual([false, false]);
});

test('H10 an owner removes its entry if a restore has brought that back', async () => {
  const { database, first, paused } = await twoIdle();
  const dumped = database.rows.idleList();
  await first.own('board');
  await database.pass(settleMs);
  for (const entry of dumped) database.rows.addIdle(entry);
  await database.pass(4 * beatMs);
  expect(database.rows.idleList().map(({ process }) => process)).not.toContain(first.store.cluster.process);
  expect(paused()).toEqual([false, false]);
});

test('H10 a process whose entry was not stored adds another before it pauses', async () => {
  const { database, first, second } = await twoIdle();
  await second.store.close();
  vi.spyOn(first.tables, 'addIdle').mockImplementationOnce(unanswered);
  await first.store.cluster.wake();
  await database.pass(settleMs);
  expect(database.rows.idleList()).toMatchObject([{ process: first.store.cluster.process }]);
});

test('H10 a pause does not extend the lease of a failed owner', async () => {
  const { database, reachable, first, second, paused } = await twoIdle();
  await first.own('board');
  reachable.clear();
  cutOff(first);
  await database.pass(2 * settleMs);
  expect(paused()).toEqual([false, true]);
  await second.own('board');
});

test('H10 a database that resumes slowly is no outage, but one that fails is', async () => {
  const { database, first } = await twoIdle();
  const { cluster } = first.store;
  cutOff(first).mockImplementationOnce(() => pause(database.clock, 2 * cutOffMs).then(unanswered));
  void cluster.wake().catch(() => undefined);
  await database.pass(2 * cutOffMs - beatMs);
  expect(cluster.problem).toBeNull();
  await database.pass(3 * beatMs);
  expect(cluster.problem).not.toBeNull();
});

test('H11 an owner gives up its namespaces when another process confirms that its lease has expired', async () => {
  const { database, first } = await twoIdle();
  const { lost } = await first.own('board');
  cutOff(first);
  await database.pass(leaseMs - beatMs);
  expect(lost.aborted).toBe(false);
  await database.pass(2 * beatMs);
  expect(lost.aborted).toBe(true);
  expect(first.store.cluster.problem).toContain('another process confirms');
});

test('H11 an owner keeps its namespaces through an outage, also if another process reconnects first', async () => {
  const { database, first, second } = await twoIdle();
  const { lost } = await first.own('board');
  const cuts = [second, first].map(cutOff);
  await database.pass(2 * leaseMs);
  for (const cut of cuts) {
    cut.mockRestore();
    await database.pass(leaseMs - beatMs);
  }
  expect(lost.aborted).toBe(false);
});

test('H11 an owner ignores a confirmation that arrives after its next heartbeat', async () => {
  const { database, peers, first } = await twoIdle();
  const { lost } = await first.own('board');
  vi.spyOn(peers, 'askLease').mockImplementation(() => pause(database.clock, leaseMs).then(() => 'expired'));
  const cut = cutOff(first);
  await database.pass(leaseMs);
  cut.mockRestore();
  await database.pass(2 * leaseMs);
  expect(lost.aborted).toBe(false);
});
