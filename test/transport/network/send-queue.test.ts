/** The send queue of a data channel, and its flow control by acknowledgements. */
import { expect, test } from 'vitest';
import { noBinding } from '../../../src/transport/link.ts';
import {
  maxWindowBytes,
  minWindowBytes as windowBytes,
  SendQueue,
  SendWindow,
} from '../../../src/transport/network/send-queue.ts';
import { NetworkLink } from '../../../src/transport/network/network-link.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const messageBytes = 16 * 1024;
const messages = (count: number) => Array.from({ length: count }, (_, i) => new Uint8Array(messageBytes).fill(i));

function newQueue() {
  const taken: number[] = [];
  const errors: unknown[] = [];
  const channel = {
    isBroken: false,
    send(message: Uint8Array) {
      if (this.isBroken) throw new Error('not open');
      taken.push(message[0] ?? 0);
    },
  };
  const queue: SendQueue = new SendQueue(
    channel,
    () => 0,
    (error) => {
      errors.push(error);
      queue.close();
    },
  );
  return { channel, taken, errors, queue };
}

test('the queue sends at most one window of data, and the rest in order as acknowledgements arrive', () => {
  const { taken, queue } = newQueue();
  queue.push(messages(20));
  expect(taken).toHaveLength(windowBytes / messageBytes);
  expect(queue.bufferedBytes).toBe(20 * messageBytes);
  queue.confirm(2 * messageBytes);
  expect(taken).toHaveLength(windowBytes / messageBytes + 2);
  while (queue.bufferedBytes > 0) queue.confirm(messageBytes);
  expect(taken).toEqual(Array.from({ length: 20 }, (_, i) => i));
});

test('acknowledging more bytes than were sent does not enlarge the send window', () => {
  const { taken, queue } = newQueue();
  queue.confirm(10 * windowBytes);
  queue.push(messages(20));
  expect(taken).toHaveLength(windowBytes / messageBytes);
});

test('a send error of the channel is reported once, and the queue is discarded', () => {
  const { channel, errors, queue } = newQueue();
  queue.push(messages(10));
  channel.isBroken = true;
  queue.confirm(windowBytes);
  queue.confirm(windowBytes);
  expect(errors).toHaveLength(1);
  expect(queue.bufferedBytes).toBe(0);
});

test('a link delivers all frames to a reading peer with few acknowledgements and little buffering', () => {
  const timers = new VirtualClock();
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
    return new NetworkLink({ connection, channels: { control: channel, bulk: channel }, timers }, listener);
  });
  const [one] = ends;
  for (let i = 0; i < 1000; i++) {
    expect(one?.send(new Uint8Array(60), 'control')).toBe(true);
    expect(one?.bufferedBytes('control')).toBeLessThan(1100);
  }
  for (let i = 0; i < 100; i++) expect(one?.send(new Uint8Array(100_000), 'bulk')).toBe(true);
  expect(arrived).toEqual([0, 1100]);
  expect(sent[1]).toBeLessThan(0.3 * (sent[0] ?? 0));
});

/**
 * Simulates ten seconds of continuous sending over a network with the given bandwidth and round-trip time.
 * @returns the throughput in the last three seconds, the time until the last message is acknowledged, and the final
 *   window size
 */
function flood({ bytesPerMs, roundTripMs }: { readonly bytesPerMs: number; readonly roundTripMs: number }) {
  let now = 0;
  const window = new SendWindow(() => now);
  const arriving: number[] = [];
  let freeAt = 0;
  let [confirmed, delayMs] = [0, 0];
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
  expect(middling.delayMs).toBeLessThan(150);

  const slow = flood({ bytesPerMs: 250, roundTripMs: 20 });
  expect(slow.windowBytes).toBe(windowBytes);
  expect(slow.bytesPerMs).toBeGreaterThan(240);
});
