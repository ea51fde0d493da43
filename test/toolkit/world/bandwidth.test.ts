import { expect, test } from 'vitest';
import { Bandwidth } from '../../../toolkit/world/bandwidth.ts';
import { EventQueue } from '../../../toolkit/world/event-queue.ts';

function connection() {
  const queue = new EventQueue();
  const direction = () =>
    new Bandwidth({ queue, bytesPerSecond: () => 1000, roundTripMs: () => 100, fragmentBytes: 500 });
  return { queue, out: direction(), back: direction() };
}

test('a control payload overtakes bulk payloads between two fragments, and each lane keeps its order', () => {
  const { queue, out } = connection();
  const times: [string, number][] = [];
  out.send(2000, 'bulk', () => times.push(['large', queue.now]));
  out.send(100, 'bulk', () => times.push(['small', queue.now]));
  out.send(100, 'control', () => times.push(['control', queue.now]));
  while (queue.step());
  expect(times).toEqual([
    ['control', 600],
    ['large', 2100],
    ['small', 2200],
  ]);
});

test('bulk bytes are pending until their acknowledgement arrives, and the receiver sees a partial payload', () => {
  const { queue, out, back } = connection();
  out.send(1000, 'bulk', () => undefined);
  queue.step();
  expect(out.progress(back)).toMatchObject({ sentBytes: 1000, pendingBytes: 1000 });
  expect(back.progress(out)).toMatchObject({ receivedBulkBytes: 500, isReceiving: true });
  while (queue.step());
  expect(out.progress(back)).toMatchObject({ sentBytes: 1000, pendingBytes: 0 });
  expect(back.progress(out)).toMatchObject({ receivedBulkBytes: 1000, isReceiving: false });
});
