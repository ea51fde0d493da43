/** The send queue of a data channel, and its flow control by acknowledgements. */
import { expect, test } from 'vitest';
import { noBinding } from '../../../src/transport/link.ts';
import { SendQueue } from '../../../src/transport/network/send-queue.ts';
import { maxWindowBytes, SendWindow } from '../../../src/transport/network/send-window.ts';
import { NetworkLink } from '../../../src/transport/network/network-link.ts';
import { fragments } from '../../../src/transport/wire/fragments.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const messageBytes = 16 * 1024;
const minWindowBytes = 2048;
/** The window before the first measurement. */
const windowBytes = new SendWindow(() => 0, minWindowBytes).bytes;
const frameBytes = 1023;

/** Queues frames that each take one message of `frameBytes + 1` bytes, and contain their own number. */
function push(queue: SendQueue, count: number): void {
  for (let i = 0; i < count; i++) queue.push(fragments(new Uint8Array(frameBytes).fill(i), 'bulk'), frameBytes);
}

function newQueue() {
  const taken: number[] = [];
  const errors: unknown[] = [];
  const channel = {
    isBroken: false,
    send(message: Uint8Array) {
      if (this.isBroken) throw new Error('not open');
      taken.push(message[1] ?? 0);
    },
  };
  const queue: SendQueue = new SendQueue(channel, new SendWindow(() => 0, minWindowBytes), (error) => {
    errors.push(error);
    queue.close();
  });
  return { channel, taken, errors, queue };
}

test('the queue sends at most one window of data, and the rest in order as acknowledgements arrive', () => {
  const { taken, queue } = newQueue();
  push(queue, 20);
  expect(taken).toHaveLength(windowBytes / 1024);
  expect(queue.bufferedBytes).toBe(windowBytes + 4 * frameBytes);
  queue.confirm(2 * 1024);
  expect(taken).toHaveLength(windowBytes / 1024 + 2);
  while (queue.bufferedBytes > 0) queue.confirm(1024);
  expect(taken).toEqual(Array.from({ length: 20 }, (_, i) => i));
});

test('acknowledging more bytes than were sent does not enlarge the send window', () => {
  const { taken, queue } = newQueue();
  queue.confirm(10 * windowBytes);
  push(queue, 20);
  expect(taken).toHaveLength(windowBytes / 1024);
});

test('a send error of the channel is reported once, and the queue is discarded', () => {
  const { channel, errors, queue } = newQueue();
  push(queue, 20);
  channel.isBroken = true;
  queue.confirm(windowBytes);
  queue.confirm(windowBytes);
  expect(errors).toHaveLength(1);
  expect(queue.bufferedBytes).toBe(0);
});

test('a link delivers all frames to a reading peer with little buffering, and rarely acknowledges short frames', () => {
  const clock = new VirtualClock();
  const arrived = [0, 0];
  const sent = [0, 0];
  const ends = [0, 1].map((i) => {
    const channel = {
      send: (message: Uint8Array<ArrayBuffer>) => {
        sent[i] = (sent[i] ?? 0) + 1;
        ends[1 - i]?.handleMessage(message);
      },
    };
    const facts = { isReachable: true, binding: noBinding, path: () => Promise.reject(new Error('there is none')) };
    const connection = { facts, signal: () => undefined, destroy: () => undefined };
    const listener = { received: () => (arrived[i] = (arrived[i] ?? 0) + 1), closed: () => undefined };
    return new NetworkLink({ connection, channels: { control: channel, bulk: channel }, clock }, listener);
  });
  const [one] = ends;
  for (let i = 0; i < 1000; i++) {
    expect(one?.send(new Uint8Array(60), 'control')).toBe(true);
    expect(one?.bufferedBytes('control')).toBeLessThan(1100);
  }
  expect(sent[1]).toBeLessThan(0.1 * (sent[0] ?? 0));
  for (let i = 0; i < 100; i++) expect(one?.send(new Uint8Array(100_000), 'bulk')).toBe(true);
  expect(arrived).toEqual([0, 1100]);
});

/**
 * Simulates ten seconds of continuous sending over a network with the given bandwidth and round-trip time.
 * @returns the throughput in the last three seconds, the time until the last message is acknowledged, and the final
 *   window size
 */
function flood({ bytesPerMs, roundTripMs }: { readonly bytesPerMs: number; readonly roundTripMs: number }) {
  let now = 0;
  const window = new SendWindow(() => now, minWindowBytes);
  const arriving: number[] = [];
  let freeAt = 0;
  let confirmed = 0;
  let delayMs = 0;
  for (; now < 10_000; now++) {
    while (arriving[0] !== undefined && arriving[0] <= now) {
      arriving.shift();
      window.confirmed(messageBytes);
      if (now >= 7000) confirmed += messageBytes;
    }
    while (window.unconfirmedBytes < window.bytes) {
      window.sent(messageBytes);
      freeAt = Math.max(now, freeAt) + messageBytes / bytesPerMs;
      delayMs = freeAt + roundTripMs - now;
      arriving.push(freeAt + roundTripMs);
    }
  }
  return { bytesPerMs: confirmed / 3000, delayMs, windowBytes: window.bytes };
}

test('the send window grows on a fast path with high latency, and stays small on a slow path', () => {
  const overseas = flood({ bytesPerMs: 10_000, roundTripMs: 100 });
  expect(overseas.windowBytes).toBe(maxWindowBytes);
  expect(overseas.bytesPerMs).toBeGreaterThan(4500);

  const middling = flood({ bytesPerMs: 3000, roundTripMs: 50 });
  expect(middling.bytesPerMs).toBeGreaterThan(2800);
  expect(middling.delayMs).toBeLessThan(400);

  const slow = flood({ bytesPerMs: 250, roundTripMs: 20 });
  expect(slow.delayMs).toBeLessThan(550);
  expect(slow.bytesPerMs).toBeGreaterThan(240);
});
