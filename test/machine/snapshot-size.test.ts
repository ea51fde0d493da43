/** Measuring the sessions of a snapshot, in chunks and in a store. */
import { expect, test } from 'vitest';
import type { Snapshot } from '../../src/core/types.ts';
import { concatenate } from '../../src/encoding/concatenate.ts';
import { measureSessions, SessionMeter } from '../../src/machine/snapshot/snapshot-size.ts';
import { splitIntoChunks } from '../../src/machine/snapshot/snapshot-stream.ts';

const streamOf = (...lengths: readonly number[]): Uint8Array =>
  concatenate([
    ...splitIntoChunks(
      lengths.map((length) => new Uint8Array(length).fill(7)),
      1000,
    ),
  ]);

const snapshotOf = ({ length: bytes }: Uint8Array): Snapshot => ({ id: 'a', bytes }) as Snapshot;

const measure = (stream: Uint8Array): Promise<number> =>
  measureSessions(snapshotOf(stream), (at, length) => Promise.resolve(stream.subarray(at, at + length)));

test.each([1, 3, 5, 302, 10_000])('K13 finds the sessions in chunks of %i bytes, each received twice', (size) => {
  const stream = streamOf(296, 70_000, 500);
  const meter = new SessionMeter(snapshotOf(stream));
  meter.add(400, stream.subarray(400));
  expect([meter.wantedAt, meter.sessionBytes()]).toEqual([0, 0]);
  for (let at = 0; at < 400; at += size) {
    meter.add(at, stream.subarray(at, at + size));
    meter.add(at, stream.subarray(at, at + size));
  }
  expect([meter.wantedAt, meter.sessionBytes(), meter.sessionBytes(404)]).toEqual([null, 70_000, 100]);
});

test('K13 measures no more sessions than a snapshot has bytes', async () => {
  const stream = streamOf(10, 100, 50);
  const cuts = [0, 3, 12, 16, 18, 58, stream.length];
  expect(await Promise.all(cuts.map((end) => measure(stream.subarray(0, end))))).toEqual([0, 0, 0, 0, 0, 40, 100]);
});
