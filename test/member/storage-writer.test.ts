/** Retrying write batches after a store has exceeded its quota. */
import { expect, test } from 'vitest';
import { bootstrapConfiguration } from '../../src/core/configuration.ts';
import type { Write } from '../../src/core/effects.ts';
import type { LogStart, NodeId } from '../../src/core/types.ts';
import { RaftError } from '../../src/errors.ts';
import { CommitFlusher, StorageWriter } from '../../src/member/storage-writer.ts';
import { type Batch, emptyOutbox, type Storage } from '../../src/storage/storage.ts';

const configuration = bootstrapConfiguration(['a' as NodeId]);
const startAt = (index: number): LogStart => ({ index, term: 1, configuration });
const full = new RaftError('QUOTA_EXCEEDED', 'there is no room');

/** Creates a store whose batches complete only when the test completes them. */
function slowStore() {
  const issued: { readonly batch: Batch; readonly done: (error: RaftError | null) => void }[] = [];
  const unused = (): never => {
    throw new Error('only batches are written here');
  };
  const storage: Storage = {
    durability: 'strict',
    outbox: emptyOutbox,
    load: unused,
    stage: unused,
    keep: unused,
    readSnapshot: unused,
    close: unused,
    write: (batch, done) => void issued.push({ batch, done }),
  };
  return { storage, issued };
}

const write = (id: number, parts: Partial<Write> = {}): Write => ({
  id,
  hardState: null,
  snapshot: null,
  start: null,
  truncateFrom: null,
  entries: [],
  ...parts,
});

test('a batch that is retried after a quota error does not move the log start before the emergency compaction', () => {
  const { storage, issued } = slowStore();
  const durable: number[] = [];
  const writer = new StorageWriter({
    storage,
    durable: ({ id }) => durable.push(id),
    compact: () => startAt(8),
    fail: (error) => {
      throw error;
    },
  });
  writer.write(write(1, { hardState: { term: 2, vote: null, commit: 9 } }));
  writer.write(write(2, { start: startAt(5) }));
  writer.write(write(3, { start: startAt(9), hardState: { term: 3, vote: null, commit: 9 } }));
  for (const { done } of issued.splice(0)) done(full);
  // All batches have failed, so the writer compacts the log as far as possible.
  expect(issued.map(({ batch }) => batch.start)).toEqual([startAt(8)]);
  issued.splice(0)[0]?.done(null);
  expect(issued.map(({ batch: { start, resumes } }) => [start, resumes])).toEqual([
    [null, true],
    [null, undefined],
    [startAt(9), undefined],
  ]);
  for (const { done } of issued.splice(0)) done(null);
  expect(durable).toEqual([1, 2, 3]);
});

test.each([0, 1])('D19 a store is resumed once after a dropped hint, with %i batches behind it', (behind) => {
  const { storage, issued } = slowStore();
  const durable: number[] = [];
  const writer = new StorageWriter({
    storage,
    durable: ({ id }) => durable.push(id),
    compact: () => null,
    fail: (error) => expect.fail(error.message),
  });
  if (behind > 0) writer.write(write(1));
  writer.resume();
  writer.resume();
  writer.write(write(2));
  if (behind > 0) issued.shift()?.done(full);
  for (const { done } of issued) done(null);
  expect(issued.map(({ batch }) => batch.resumes)).toEqual([true, undefined]);
  expect(durable).toEqual(behind > 0 ? [1, 2] : [2]);
});

test('D14 D19 the commit index does not overtake entries that wait for the store to resume', () => {
  const { storage, issued } = slowStore();
  const fail = (error: RaftError): never => expect.fail(error.message);
  const writer = new StorageWriter({ storage, durable: () => undefined, compact: () => null, fail });
  const raft = { commit: 1, durableCommit: 0, hardStateWithCommit: { term: 1, vote: null, commit: 1 } };
  const flusher = new CommitFlusher(raft, storage, writer, fail);
  writer.resume();
  writer.write(write(1, { entries: [{ index: 1, term: 1, kind: 'empty', data: new Uint8Array(0) }] }));
  flusher.saveHint();
  flusher.seal();
  expect(issued.map(({ batch }) => batch.hardState)).toEqual([null]);
});
