/** Which bytes of stored and offered snapshots are exempt from `maxGroupBytes`. */
import { expect, test } from 'vitest';
import type { Snapshot } from '../../../../src/core/types.ts';
import { concatenate } from '../../../../src/encoding/concatenate.ts';
import { RaftError } from '../../../../src/errors.ts';
import { splitIntoChunks } from '../../../../src/machine/snapshot/snapshot-stream.ts';
import { SessionExemption } from '../../../../src/server/hosting/groups/session-exemption.ts';

type Store = Parameters<SessionExemption['measure']>[0];
const limit = 1000;
const prefixBytes = 12;

/** Returns a snapshot in one chunk, with sections of these sizes. */
function snapshotOf(id: string, users: number, sessions: number, state: number) {
  const sections = [users, sessions, state].map((length) => new Uint8Array(length));
  const data = concatenate([...splitIntoChunks(sections, 1000)]);
  return { snapshot: { id, bytes: data.length } as Snapshot, offset: 0, data };
}

function storeOf({ snapshot, data }: ReturnType<typeof snapshotOf>, isReadable = true): Store {
  return {
    retention: { bytes: snapshot.bytes, retained: [{ snapshot }] } as unknown as NonNullable<Store['retention']>,
    readSnapshot: (_, at, length, done) =>
      done(isReadable ? data.subarray(at, at + length) : new RaftError('STORAGE_FAILED', 'unreadable')),
  };
}

test('K13 measures each offer separately, even one that repeats the id or the size of the last', () => {
  const exemption = new SessionExemption(limit);
  const offers = [snapshotOf('a', 0, 3000, 100), snapshotOf('b', 0, 100, 3000), snapshotOf('b', 0, 2000, 50)];
  expect(offers.map((offer) => exemption.offered(offer))).toEqual([100, 3000, 50].map((size) => size + prefixBytes));
});

test('K13 exempts sessions up to five times the limit', () => {
  expect(new SessionExemption(limit).offered(snapshotOf('a', 0, 7000, 0))).toBe(2000 + prefixBytes);
});

test.each([
  ['fits anyway', 500, 600 + prefixBytes],
  ['may fit', 3000, null],
  ['cannot fit', 7000, 7100 + prefixBytes],
])('K13 judges a snapshot that %s before its sessions have arrived', (_, sessions, counted) => {
  const offer = snapshotOf('a', 100, sessions, 0);
  expect(new SessionExemption(limit).offered({ ...offer, data: offer.data.subarray(0, 50) })).toBe(counted);
});

test("K13 the stored bytes replace a sender's claim, and a failed read is retried", async () => {
  const exemption = new SessionExemption(limit);
  const stored = snapshotOf('a', 0, 100, 3000);
  exemption.offered(snapshotOf('a', 0, 3000, 100));
  await exemption.measure(storeOf(stored, false));
  expect(exemption.isMeasured(stored.snapshot)).toBe(false);
  await exemption.measure(storeOf(stored));
  exemption.offered(snapshotOf('b', 0, 3000, 100));
  expect(exemption.inStore(storeOf(stored))).toBe(100);
});

test('K13 forgets the measurement of a deleted snapshot, whose id could return with other content', async () => {
  const exemption = new SessionExemption(limit);
  const again = snapshotOf('a', 0, 100, 3000);
  for (const stored of [snapshotOf('a', 0, 3000, 100), snapshotOf('b', 0, 0, 0), again]) {
    await exemption.measure(storeOf(stored));
  }
  expect(exemption.inSnapshot(again.snapshot)).toBe(100);
});
