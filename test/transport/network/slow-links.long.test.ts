/** Links on slow, long and lossy networks, in virtual time: they stay open, stay responsive and use the bandwidth. */
import { describe, expect, test } from 'vitest';
import { highWaterBytes } from '../../../src/transport/link.ts';
import { encodeFrame } from '../../../src/transport/wire/frame-codec.ts';
import { fullTier } from '../../cases.ts';
import { group, memberOf, newSigner } from '../mesh/peers.ts';
import { type Conditions, type Side, type SlowNetwork, slowNetwork } from './slow-network.ts';

const mebibyte = 1024 * 1024;
const shortFrame = encodeFrame(group, { kind: 'Join', member: memberOf(await newSigner()), machine: 'm' }).slice();

/** Returns a group frame of any size. A link does not read beyond its header. */
function frameOf(bytes: number): Uint8Array {
  const frame = new Uint8Array(bytes);
  for (let i = 0; i < bytes; i += 251) frame[i] = i;
  frame.set(shortFrame);
  return frame;
}

const pass = (network: SlowNetwork, ms: number): Promise<void> => {
  let isOver = false;
  network.clock.after(ms, () => (isOver = true));
  return network.run(() => isOver);
};

/**
 * Sends one bulk frame, and a control frame every second, while `to` sends nothing of its own.
 * @returns the duration of the transfer, and the delay of each control frame
 */
async function transfer(network: SlowNetwork, from: Side, to: Side, bytes: number) {
  const { clock } = network;
  const start = clock.now();
  const before = to.received.length;
  const frame = frameOf(bytes);
  const sentAt: number[] = [];
  const stop = clock.every(1000, () => from.link.send(shortFrame, 'control') && sentAt.push(clock.now()));
  const arrived = (on: string) => to.received.slice(before).filter(({ lane }) => lane === on);
  expect(from.link.send(frame, 'bulk')).toBe(true);
  await network.run(
    () => to.received.findLastIndex(({ lane }) => lane === 'bulk') >= before || !!(from.end() ?? to.end()),
  );
  const ms = clock.now() - start;
  stop();
  expect([from.end(), to.end()]).toEqual([null, null]);
  expect(Buffer.compare(arrived('bulk')[0]?.frame ?? shortFrame, frame)).toBe(0);
  await network.run(() => arrived('control').length === sentAt.length);
  return { ms, delays: arrived('control').map(({ at }, i) => at - (sentAt[i] ?? 0)) };
}

const floorMs = (bytes: number, { kbitPerSecond }: Conditions): number => (8 * bytes) / kbitPerSecond;

const networks = [32, 128, 2000, 20_000, 100_000].flatMap((kbitPerSecond) =>
  [5, 40, 300].flatMap((delayMs) => [0, 0.01].map((loss) => ({ kbitPerSecond, delayMs, loss }))),
);

describe.each(networks)('at $kbitPerSecond kbit/s, $delayMs ms each way and a loss of $loss', (conditions) => {
  test('1 MiB uses the bandwidth, is sent once, and does not starve control frames', async () => {
    const network = await slowNetwork();
    const { client, server } = network;
    network.set(conditions);
    const { ms, delays } = await transfer(network, client, server, mebibyte);
    const roundTripMs = 2 * conditions.delayMs;
    const retransmissionMs = conditions.loss === 0 ? 0 : 200 + roundTripMs;
    expect(ms).toBeLessThan(1.25 * floorMs(mebibyte, conditions) + 6 * roundTripMs + 3 * retransmissionMs);
    expect(client.out.bytes).toBeLessThan(1.15 * mebibyte);
    // The first window is sent before the bandwidth is known.
    const limitMs = 500 + 2 * roundTripMs + floorMs(5000, conditions) + 2 * retransmissionMs;
    expect(Math.max(0, ...delays)).toBeLessThan(limitMs + floorMs(16_384, conditions));
    expect(Math.max(0, ...delays.slice(5))).toBeLessThan(limitMs);
  });
});

const slowest = { kbitPerSecond: 32, delayMs: 40, loss: 0.01 };
const slow = { kbitPerSecond: 128, delayMs: 40 };
const fast = { kbitPerSecond: 100_000, delayMs: 40 };

describe.each([true, false])('a slow link (to a server: %s)', (isServerLink) => {
  test('stays open while both ends send, and is never reported as stalled', async () => {
    const network = await slowNetwork({ isServerLink });
    const { client, server } = network;
    network.set(slowest);
    await Promise.resolve(server.link.send(frameOf(300_000), 'bulk'));
    await transfer(network, client, server, 300_000);
    await network.run(() => client.received.length === 1);
    expect([client.end(), server.end(), client.stalls]).toEqual([null, null, []]);
  });

  test('stays open if the bandwidth collapses during a transfer', async () => {
    const network = await slowNetwork({ isServerLink });
    network.set(fast);
    network.clock.after(300, () => network.set({ kbitPerSecond: 20, delayMs: 40 }));
    await transfer(network, network.client, network.server, 1.5 * mebibyte);
  });

  test('is closed within 10 s if it stops delivering during a transfer', async () => {
    const network = await slowNetwork({ isServerLink });
    const { client, server } = network;
    network.set(slow);
    client.link.send(frameOf(mebibyte), 'bulk');
    await pass(network, 10_000);
    client.out.isCut = server.out.isCut = true;
    await network.run(() => client.end() !== null, 10_500);
    await network.run(() => server.end() !== null, 1500);
    expect([client.end()?.reason, server.end()?.reason]).toEqual(['silent', 'silent']);
  });
});

test('the window of a fast network is not used after a pause, when the network may have become slow', async () => {
  const network = await slowNetwork();
  network.set(fast);
  await transfer(network, network.client, network.server, 4 * mebibyte);
  await pass(network, 2000);
  network.set(slow);
  const { ms, delays } = await transfer(network, network.client, network.server, 200_000);
  expect(ms).toBeLessThan(14_000);
  expect(Math.max(...delays)).toBeLessThan(1000);
});

test('throughput recovers if the round trip becomes longer during a transfer', async () => {
  const network = await slowNetwork();
  const conditions = { kbitPerSecond: 2000, delayMs: 5 };
  network.set(conditions);
  network.clock.after(1000, () => network.set({ ...conditions, delayMs: 400 }));
  const { ms } = await transfer(network, network.client, network.server, 4 * mebibyte);
  expect(ms).toBeLessThan(2 * floorMs(4 * mebibyte, conditions));
});

test('a download keeps a quarter of its bandwidth beside an upload that delays its acknowledgements', async () => {
  const network = await slowNetwork();
  const downstream = { kbitPerSecond: 2000, delayMs: 20 };
  network.set({ kbitPerSecond: 64, delayMs: 20 }, downstream);
  network.client.link.send(frameOf(mebibyte), 'bulk');
  const { ms } = await transfer(network, network.server, network.client, 4 * mebibyte);
  expect(ms).toBeLessThan(4 * floorMs(4 * mebibyte, downstream));
});

test('progress shows a frame as pending until it has arrived, and the receiver sees it arriving', async () => {
  const network = await slowNetwork();
  const { client, server } = network;
  network.set(slow);
  client.link.send(frameOf(100_000), 'bulk');
  await pass(network, 3000);
  const sending = client.link.progress();
  const receiving = server.link.progress();
  expect(sending?.sentBytes).toBe(100_000);
  expect(sending?.pendingBytes).toBeGreaterThan(50_000);
  expect(sending?.pendingBytes).toBeLessThan(60_000);
  expect(receiving?.isReceiving).toBe(true);
  expect(receiving?.receivedBulkBytes).toBeGreaterThan(40_000);
  await network.run(() => client.link.progress()?.pendingBytes === 0);
  await network.run(() => server.received.length === 1, 200);
  expect(server.link.progress()?.isReceiving).toBe(false);
});

test('a full control lane does not close a link that is still delivering', async () => {
  const network = await slowNetwork();
  const { client, server } = network;
  network.set(slow);
  let accepted = 0;
  while (client.link.send(frameOf(20_000), 'control')) accepted++;
  expect(client.link.bufferedBytes('control')).toBeGreaterThanOrEqual(highWaterBytes.control);
  client.link.probe();
  server.link.probe();
  await network.run(() => server.received.length === accepted || client.end() !== null);
  expect(client.end()).toBeNull();
});

describe('a full control lane', () => {
  async function full() {
    const network = await slowNetwork();
    network.set(slow);
    let accepted = 0;
    while (network.client.link.send(frameOf(20_000), 'control')) accepted++;
    return { network, accepted, ...network };
  }

  test('refuses group frames, but delivers a link message behind them', async () => {
    const { network, accepted, client, server } = await full();
    client.link.offer(group, null);
    expect([client.end(), client.link.send(shortFrame, 'control')]).toEqual([null, false]);
    client.link.leave(group);
    await network.run(() => !server.link.shares(group));
    expect(server.received).toHaveLength(accepted);
  });

  test('does not queue link messages without limit', fullTier, async () => {
    const { client } = await full();
    for (let i = 0; i < 100_000 && client.end() === null; i++) client.link.offer(group, null);
    expect(client.end()?.reason).toBe('failed');
  });
});

describe('an idle link to a server', () => {
  async function idle(conditions: Conditions = fast) {
    const network = await slowNetwork();
    network.set(conditions);
    await pass(network, 20_000);
    return network;
  }

  test('carries one ping and one pong every 6 seconds', async () => {
    const network = await idle();
    const { client, server } = network;
    client.out.messages = server.out.messages = 0;
    await pass(network, 60_000);
    expect([client.out.messages, server.out.messages, client.end(), server.end()]).toEqual([10, 10, null, null]);
  });

  test.each([0, 1500, 3000, 4500, 5900])('is closed within 10 s if the server falls silent at %i ms', async (ms) => {
    const network = await idle();
    await pass(network, ms);
    network.server.out.isCut = true;
    await network.run(() => network.client.end() !== null, 10_000);
    expect(network.client.end()?.reason).toBe('silent');
  });

  test('is reported as stalled within 2 s of an unanswered write, and recovers if the server was only slow', async () => {
    const network = await idle();
    const { client } = network;
    network.set({ ...fast, delayMs: 1500 });
    client.link.send(shortFrame, 'bulk');
    await network.run(() => client.link.isStalled, 2000);
    await pass(network, 60_000);
    expect([client.stalls, client.end()]).toEqual([[true, false], null]);
  });

  test('stays open if round trips grow to longer than the usual timeout', async () => {
    const network = await idle({ ...fast, delayMs: 1000 });
    network.set({ ...fast, delayMs: 3000 });
    await pass(network, 120_000);
    expect([network.client.end(), network.server.end()]).toEqual([null, null]);
  });

  test('stays open if the page is busy for 4 s while a pong is in flight', async () => {
    const network = await idle({ ...fast, delayMs: 300 });
    const { client, clock } = network;
    const { messages } = client.out;
    await network.run(() => client.out.messages > messages);
    clock.sleep(4000);
    await pass(network, 10_000);
    expect(client.end()).toBeNull();
  });

  test('can be probed with a short deadline, which only a silent peer misses', async () => {
    const network = await idle();
    let misses = 0;
    network.client.link.probe(() => misses++, 500);
    await pass(network, 600);
    expect(misses).toBe(0);
    network.server.out.isCut = true;
    network.client.link.probe(() => misses++, 500);
    await network.run(() => misses === 1, 500);
  });
});
