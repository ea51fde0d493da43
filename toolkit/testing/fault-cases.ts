/** Storage acceptance cases for fencing (a new owner takes over the store), disk failures and a full disk. */
import { emptyState } from '../../src/core/initial-state.ts';
import type { NodeId, Snapshot } from '../../src/core/types.ts';
import { crc32c } from '../../src/encoding/crc32c.ts';
import type { Batch, StoredProposal } from '../../src/storage/storage.ts';
import { type Accept, codeOf, equal, faulty, founding, range, start, Store } from './acceptance.ts';

const bytes = Uint8Array.from({ length: 1000 }, (_, i) => i & 0xff);
const { configuration } = emptyState(['a' as NodeId]).start;
const snapshot: Snapshot = { index: 5, term: 1, configuration, id: 'a', bytes: 1000, checksum: crc32c(bytes) };

const command: StoredProposal = { number: 1, time: 5, expires: null, payload: Uint8Array.of(1, 2, 3) };

/** One write of every kind for a fenced owner to attempt, with values that would be detected if they were stored. */
const lateWrites: readonly {
  readonly what: string;
  /** Setup that the previous owner performs before it is fenced. */
  readonly prepare?: (store: Store) => Promise<unknown>;
  readonly write: (store: Store) => Promise<unknown>;
}[] = [
  { what: 'a vote', write: (store) => store.write({ hardState: { term: 99, vote: 'b' as NodeId, commit: 1 } }) },
  { what: 'an append', write: (store) => store.write({ entries: range(11, 12, 99) }) },
  { what: 'a large append', write: (store) => store.write({ entries: range(11, 12, 99, 70_000) }) },
  { what: 'an empty ownership check', write: (store) => store.write({}) },
  { what: 'a truncation', write: (store) => store.write({ truncateFrom: 3, entries: [] }) },
  { what: 'a compaction', write: (store) => store.write({ start: { ...start, index: 9, term: 1 } }) },
  {
    what: 'a snapshot',
    prepare: (store) => store.stage({ snapshot, offset: 0, data: bytes }),
    write: (store) => store.write({ snapshot }),
  },
  { what: 'a snapshot chunk', write: (store) => store.stage({ snapshot, offset: 0, data: bytes }) },
  { what: 'a command', write: (store) => store.keep({ add: [{ ...command, number: 2 }], remove: [1] }) },
];

/**
 * Successive actions of the current owner. Fenced owners attempt their writes after each action, because a store may
 * clean up its fencing records after a compaction or many writes.
 */
const lifeOfAnOwner: readonly (readonly [when: string, live: (store: Store) => Promise<unknown>])[] = [
  ['right after the store was loaded', () => Promise.resolve()],
  ['after a write', (store) => store.write({ entries: range(11, 20, 1) })],
  ['after a compaction', (store) => store.write({ start: { ...start, index: 5, term: 1 } })],
  ['after a change of the outbox', (store) => store.keep({ add: [command], remove: [] })],
  [
    'after many writes',
    async (store) => {
      for (let term = 1; term <= 70; term++) await store.write({ hardState: { term, vote: null, commit: 5 } });
    },
  ],
  ['after another compaction', (store) => store.write({ start: { ...start, index: 7, term: 1 } })],
  ['after it was loaded again', (store) => store.reopen()],
];

/**
 * Issues all batches at once. Resolves with each batch's index and error code (null on success), in completion order.
 */
function codesOf(store: Store, batches: readonly Partial<Batch>[]): Promise<[number, string | null][]> {
  return new Promise((resolve) => {
    const completed: [number, string | null][] = [];
    batches.forEach((batch, i) => {
      store.storage.write({ hardState: null, truncateFrom: null, entries: [], ...batch }, (error) => {
        completed.push([i, error?.code ?? null]);
        if (completed.length === batches.length) resolve(completed);
      });
    });
  });
}

export function acceptFaults(accept: Accept): void {
  accept('fences the previous owner: its writes fail once the store is opened again', async (harness) => {
    const before = await Store.open(harness.open);
    await before.write({ ...founding, entries: range(1, 10, 1) });
    const asleep = await Store.open(harness.open);
    const now = await Store.open(harness.open);
    equal(await codeOf(before.write({ truncateFrom: 3, entries: range(3, 3, 2) })), 'STORAGE_LOST', 'a late batch');
    equal(await codeOf(before.stage({ snapshot, offset: 0, data: bytes })), 'STORAGE_LOST', 'a late part');
    // Fencing must survive any number of later writes, and any cleanup that the store performs.
    for (let term = 1; term <= 150; term++) await now.write({ hardState: { term, vote: null, commit: 1 } });
    await now.write({ entries: range(11, 12, 1) });
    equal(
      await codeOf(asleep.write({ hardState: { term: 999, vote: null, commit: 0 } })),
      'STORAGE_LOST',
      'a late vote',
    );
    const state = await now.reopen();
    equal([state?.entries, state?.hardState.term], [range(1, 12, 1), 150], 'the store');
  });

  accept('fences every previous owner, for every kind of write and after compactions', async (harness) => {
    const first = await Store.open(harness.open);
    await first.write({ ...founding, entries: range(1, 10, 1) });
    // A store fails permanently after its first failure, so each late write at each moment needs a fresh owner.
    const asleep: Store[][] = [];
    for (const _ of lifeOfAnOwner) {
      const owners: Store[] = [];
      for (const { prepare } of lateWrites) {
        const owner = await Store.open(harness.open);
        await prepare?.(owner);
        owners.push(owner);
      }
      asleep.push(owners);
    }
    const last = await Store.open(harness.open);
    for (const [i, [point, live]] of lifeOfAnOwner.entries()) {
      await live(last);
      for (const [j, { what, write }] of lateWrites.entries()) {
        const owner = asleep[i]?.[j];
        equal(owner && (await codeOf(write(owner))), 'STORAGE_LOST', `${what} of an earlier owner, ${point}`);
      }
    }
    equal(await codeOf(first.write({ entries: range(11, 11, 9) })), 'STORAGE_LOST', 'a batch of the first owner');
    const state = await last.reopen();
    equal(state?.entries, range(8, 20, 1), 'the log');
    equal(
      [state?.hardState, state?.snapshot ?? null],
      [{ term: 70, vote: null, commit: 7 }, null],
      'the hard state and the snapshot',
    );
    equal(last.storage.outbox, { placement: null, commands: [command] }, 'the outbox');
  });

  accept('rejects a batch that is issued before the store is loaded', async (harness) => {
    const storage = await harness.open();
    const error = await new Promise((done) => storage.write(founding, done));
    if (error === null) throw new Error('a batch was written into a store that was never loaded');
    equal((await Store.open(harness.open)).state, null, 'the store');
  });

  const acceptFault = faulty(accept);

  for (const fault of ['failed-before', 'failed-after'] as const) {
    acceptFault(
      fault,
      `rejects all later writes once a write has ${fault.replace('-', ' ')} it took effect`,
      async (harness, fail) => {
        const store = await Store.open(harness.open);
        await store.write({ ...founding, entries: range(1, 5, 1) });
        fail();
        const completed = await codesOf(store, [
          { entries: range(6, 7, 1) },
          { hardState: { term: 2, vote: null, commit: 0 } },
          { entries: range(8, 8, 1) },
        ]);
        const code = 'STORAGE_FAILED';
        equal(
          completed,
          [
            [0, code],
            [1, code],
            [2, code],
          ],
          'the completions',
        );
        equal(await codeOf(store.write({ entries: range(9, 9, 1) })), code, 'a later batch');
        equal(await codeOf(store.stage({ snapshot, offset: 0, data: bytes })), code, 'a part');
        const length = (await store.reopen())?.entries.length ?? 0;
        // Batches that were flushed together are stored atomically: all or none.
        if (![5, 7, 8].includes(length)) throw new Error(`the store holds ${length} entries; expected 5, 7 or 8`);
        equal((await store.reopen())?.entries, range(1, length, 1), 'the log');
      },
    );
  }

  for (const fault of ['failed-before', 'failed-after'] as const) {
    acceptFault(
      fault,
      `rejects all later writes once a snapshot chunk has ${fault.replace('-', ' ')} it took effect`,
      async (harness, fail) => {
        const store = await Store.open(harness.open);
        await store.write({ ...founding, entries: range(1, 5, 1) });
        fail();
        const code = 'STORAGE_FAILED';
        equal(await codeOf(store.stage({ snapshot, offset: 0, data: bytes })), code, 'the part');
        equal(await codeOf(store.stage({ snapshot, offset: 0, data: bytes })), code, 'the part again');
        equal(await codeOf(store.write({ entries: range(6, 6, 1) })), code, 'a batch');
        const state = await store.reopen();
        equal([state?.entries, state?.snapshot ?? null], [range(1, 5, 1), null], 'the store');
      },
    );
  }

  acceptFault('no-room', 'recovers from a full disk once the failed batches are retried', async (harness, fail) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    fail();
    const failed = [{ entries: range(11, 12, 1) }, { hardState: { term: 2, vote: null, commit: 0 } }];
    const full = 'QUOTA_EXCEEDED';
    equal(
      await codesOf(store, failed),
      [
        [0, full],
        [1, full],
      ],
      'the completions',
    );
    equal(await codesOf(store, [{ entries: range(13, 13, 1) }]), [[0, full]], 'a batch after the missing ones');
    await store.stage({ snapshot, offset: 0, data: bytes });
    await store.write({ snapshot });
    await store.write({ start: { ...start, index: 5, term: 1 } });
    const again = [{ ...failed[0], resumes: true }, { ...failed[1] }, { entries: range(13, 13, 1) }];
    equal(
      await codesOf(store, again),
      [
        [0, null],
        [1, null],
        [2, null],
      ],
      'the second attempt',
    );
    await store.write({ entries: range(14, 14, 1) });
    const state = await store.reopen();
    equal([state?.entries, state?.hardState.term, state?.start.index], [range(6, 14, 1), 2, 5], 'the store');
    equal(await store.read(snapshot, 0, 1000), bytes, 'the snapshot');
  });

  acceptFault(
    'no-room',
    'rejects a batch that was issued after a full-disk failure but before that failure was reported',
    async (harness, fail) => {
      const store = await Store.open(harness.open);
      await store.write({ ...founding, hardState: { term: 1, vote: null, commit: 8 }, entries: range(1, 10, 1) });
      for (let waits = 0; waits < 12; waits++) {
        const after = 10 + waits;
        const errors: (string | null)[] = [];
        const write = (batch: Partial<Batch>): Promise<void> =>
          new Promise((resolve) => {
            store.storage.write({ hardState: null, truncateFrom: null, entries: [], ...batch }, (error) => {
              errors.push(error?.code ?? null);
              resolve();
            });
          });
        fail();
        const first = write({ entries: range(after + 1, after + 1, 1) });
        for (let i = 0; i < waits; i++) await Promise.resolve();
        const wasTold = errors.length > 0;
        // An ordinary compaction: it was not issued to make room.
        await Promise.all([first, write({ start: { ...start, index: 1 + Math.floor(waits / 2), term: 1 } })]);
        await store.write({ entries: range(after + 1, after + 1, 1), resumes: true });
        equal(
          errors,
          ['QUOTA_EXCEEDED', wasTold ? null : 'QUOTA_EXCEEDED'],
          `the errors of two batches ${waits} turns apart`,
        );
      }
      equal((await store.reopen())?.entries.at(-1), range(22, 22, 1)[0], 'the end of the log');
    },
  );

  acceptFault(
    'no-room',
    'fails permanently if the disk is still full when the batch is retried',
    async (harness, fail) => {
      const store = await Store.open(harness.open);
      await store.write({ ...founding, entries: range(1, 10, 1) });
      for (const resumes of [false, true]) {
        fail();
        equal(await codeOf(store.write({ entries: range(11, 12, 1), resumes })), 'QUOTA_EXCEEDED', 'an attempt');
      }
      equal(await codeOf(store.write({ entries: range(11, 12, 1), resumes: true })), 'QUOTA_EXCEEDED', 'a third');
      equal(await codeOf(store.write({ start: { ...start, index: 5, term: 1 } })), 'QUOTA_EXCEEDED', 'a compaction');
      equal((await store.reopen())?.entries, range(1, 10, 1), 'the log');
    },
  );

  acceptFault('no-room', 'stays usable when the disk is too full for a snapshot chunk', async (harness, fail) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    await store.stage({ snapshot, offset: 0, data: bytes.slice(0, 500) });
    fail();
    const part = { snapshot, offset: 500, data: bytes.slice(500, 600) };
    const rest = { snapshot, offset: 600, data: bytes.slice(600) };
    const [code, next] = await Promise.all([part, rest].map((one) => codeOf(store.stage(one))));
    equal(code, 'QUOTA_EXCEEDED', 'the part');
    if (next === null) throw new Error('a snapshot chunk was stored although the previous chunk failed');
    equal(await codeOf(store.stage(part)), 'STORAGE_FAILED', 'the part again, after its beginning was dropped');
    await store.write({ entries: range(11, 11, 1) });
    await store.stage({ snapshot, offset: 0, data: bytes });
    await store.write({ snapshot });
    equal((await store.reopen())?.entries.length, 11, 'the length of the log');
    equal(await store.read(snapshot, 0, 1000), bytes, 'the snapshot');
  });

  acceptFault(
    'no-room',
    'rejects promoting a snapshot if one of its chunks failed on a full disk',
    async (harness, fail) => {
      const store = await Store.open(harness.open);
      await store.write({ ...founding, entries: range(1, 10, 1) });
      await store.stage({ snapshot, offset: 0, data: bytes.slice(0, 500) });
      fail();
      const rest = { snapshot, offset: 500, data: bytes.slice(500) };
      equal(await codeOf(store.stage(rest)), 'QUOTA_EXCEEDED', 'the last part');
      equal(await codeOf(store.write({ snapshot })), 'STORAGE_FAILED', 'the snapshot');
      equal((await store.reopen())?.snapshot ?? null, null, 'the newest snapshot');
    },
  );
}
