/**
 * What commands, arrivals and idleness cost a page, counted in virtual time with the real mesh.
 *
 * @module-tag full
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fullTier } from '../../cases.ts';
import { commandIntervalMs } from './crowd/counts.ts';
import { Crowd } from './crowd/crowd.ts';
import type { PageView } from './crowd/simulated-crowd.ts';

const timeout = 240_000;
const checkpointWrites = 2;
let crowd: Crowd;

beforeAll(async () => {
  crowd = await Crowd.start();
});
afterAll(() => crowd.stop());

async function messagesPerSecond(seconds: number): Promise<number> {
  const { total } = await crowd.measure(() => crowd.sleep(1000 * seconds));
  return total.sent.messages / seconds;
}

test('N6 D18 among 10 browsers, a command costs at most 78 messages and one write', { timeout }, async () => {
  await crowd.begin();
  await crowd.grow(10);
  await crowd.sleep(20_000);
  const idle = await messagesPerSecond(8);
  await crowd.proposeEverySecond(4);
  const { total, pages } = await crowd.measure(() => crowd.proposeEverySecond(20));
  expect(total.sent.messages / 20 - (idle * commandIntervalMs) / 1000).toBeLessThanOrEqual(78);
  // Once a minute, a page also stores when it has seen its peers.
  expect(Math.max(...pages.map(({ syncedWrites }) => syncedWrites))).toBeLessThanOrEqual(21);
});

test('D19 a lone command and its receipt cost a synced write each, and a resting page none', { timeout }, async () => {
  await crowd.begin();
  await crowd.grow(3);
  await crowd.sleep(10_000);
  for (const page of [0, 1, 2]) await crowd.propose(page);
  await crowd.sleep(1000);
  for (const pauseMs of [2000, 5000]) {
    const { pages } = await crowd.measure(async () => {
      for (let i = 0; i < 60_000 / pauseMs - 1; i++) {
        await crowd.propose(i % 3);
        await crowd.sleep(pauseMs);
      }
    });
    // A checkpoint comes at most every 10 s. One write a minute has the watermarks of the peers (I2).
    const most = 2 * (60_000 / pauseMs - 1) + 7 * checkpointWrites + 1;
    for (const { syncedWrites } of pages) expect(syncedWrites).toBeLessThanOrEqual(most);
  }
  await crowd.sleep(70_000);
  const { pages } = await crowd.measure(() => crowd.sleep(60_000));
  for (const page of pages) expect(page).toMatchObject({ syncedWrites: 0, relaxedWrites: 13 });
});

test('D19 a sole voter syncs only its command and its checkpoint', { timeout }, async () => {
  await crowd.begin();
  await crowd.grow(1);
  await crowd.sleep(1000);
  const { total } = await crowd.measure(async () => {
    await crowd.propose(0);
    await crowd.sleep(30_000);
  });
  expect(total.syncedWrites).toBe(1 + checkpointWrites);
});

test('N7 among 60 browsers, an arrival costs under 1 MB, and idleness 20 messages', fullTier, async () => {
  await crowd.begin();
  await crowd.grow(59);
  await crowd.sleep(5000);
  const { total } = await crowd.measure(async () => {
    await crowd.grow(60);
    await crowd.sleep(2000);
  });
  expect(total.sent.bytes).toBeLessThan(1_000_000);
  await crowd.propose(0);
  await crowd.sleep(4500);
  expect((await messagesPerSecond(8)) / 60).toBeLessThanOrEqual(20);
});

test('E25 with default options, three idle pages rest after a minute, and stay at rest', { timeout }, async () => {
  await crowd.begin();
  await crowd.grow(3);
  await crowd.propose(0);
  await crowd.sleep(65_000);
  expect((await messagesPerSecond(30)) / 3).toBeLessThan(2);
});

describe('N8 on a server', () => {
  const size = 26;
  const open = async (): Promise<PageView[]> => (await crowd.pages()).filter(({ isOpen }) => isOpen);
  const mostLinks = async (): Promise<number> =>
    Math.max(...(await open()).filter(({ isVoter }) => !isVoter).map(({ openConnections }) => openConnections));

  async function expectAllPresent(): Promise<void> {
    const pages = await open();
    expect(pages.map(({ presence }) => presence.length)).toEqual(pages.map(() => pages.length - 1));
  }

  test('a page keeps 20 links and one to the voter, and all while the server is away', fullTier, async () => {
    await crowd.begin({ server: {}, hasPresence: true });
    await crowd.grow(22);
    await crowd.sleep(5000);
    expect((await open()).map(({ openConnections }) => openConnections)).toEqual(Array(22).fill(21));
    await crowd.grow(size);
    await crowd.sleep(12_000);
    expect(await mostLinks()).toBe(21);
    expect((await open()).find(({ isVoter }) => isVoter)?.openConnections).toBe(size - 1);
    await expectAllPresent();

    await crowd.stopServer('crash');
    await crowd.sleep(25_000);
    expect(await mostLinks()).toBe(size - 1);
    await expectAllPresent();

    await crowd.startServer();
    await crowd.sleep(30_000);
    expect(await mostLinks()).toBe(21);
    await expectAllPresent();
    await crowd.propose(size - 1);
  });

  test('a room that pages open by name has the same limit', { ...fullTier, timeout }, async () => {
    await crowd.begin({ server: {}, room: 'lobby', hasPresence: true });
    await crowd.grow(size);
    await crowd.sleep(12_000);
    await crowd.propose(size - 1);
    await crowd.sleep(1000);
    expect((await open()).map(({ state }) => state)).toEqual(Array(size).fill(1));
    await expectAllPresent();
    expect(await mostLinks()).toBe(21);
  });

  test('Z1 the room hibernates with its presence, and wakes for a change or a departure', fullTier, async () => {
    await crowd.begin({ server: { hibernateAfterMs: 5000 }, hasPresence: true });
    await crowd.grow(size);
    const expectHibernation = async (afterMs: number): Promise<void> => {
      await crowd.sleep(afterMs);
      expect((await open()).filter(({ isHibernating }) => !isHibernating)).toEqual([]);
      await expectAllPresent();
      expect(await mostLinks()).toBe(21);
    };
    // Longer than the lifetime of a value.
    await expectHibernation(60_000);

    await crowd.setPresence(5, { page: 'moved' });
    await crowd.sleep(2000);
    const seeing = (await open()).filter(({ presence }) => JSON.stringify(presence).includes('moved'));
    expect(seeing).toHaveLength(size - 1);
    await expectHibernation(25_000);

    await crowd.close(7);
    await crowd.sleep(7000);
    await expectAllPresent();
    await crowd.crash(9);
    await expectHibernation(45_000);
  });
});
