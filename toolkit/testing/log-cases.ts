/** Storage acceptance cases for the log and the hard state: appends, truncation, compaction and batch ordering. */
import type { Entry, NodeId } from '../../src/core/types.ts';
import { seededRandom } from '../../src/core/random.ts';
import { type Accept, codeOf, entry, equal, founding, range, start, Store } from './acceptance.ts';

/** Creates `count` entries of mixed sizes: empty, small, and (every seventh) too large to share a storage record. */
function entriesOfAllSizes(count: number): Entry[] {
  const sizeOf = (index: number): number => (index % 7 === 0 ? 70_000 : (index % 5) * 40);
  return range(1, count, 1).map(({ index, term }) => entry(index, term, sizeOf(index)));
}

export function acceptLog(accept: Accept): void {
  accept('is empty at first', async (harness) => {
    equal((await Store.open(harness.open)).state, null, 'a new store');
  });

  accept('persists the bootstrap batch', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    const hardState = { term: 0, vote: null, commit: 0 };
    equal(await store.reopen(), { start, hardState, entries: [], snapshot: null }, 'after founding');
  });

  accept('persists every field of a batch exactly', async (harness) => {
    const store = await Store.open(harness.open);
    const hardState = { term: 7, vote: 'b' as NodeId, commit: 2 };
    const entries = [entry(1, 3, 0), entry(2, 7, 300), entry(3, 7, 1)];
    await store.write({ ...founding, hardState, entries });
    equal(await store.reopen(), { start, hardState, entries, snapshot: null }, 'after one batch');
  });

  accept('appends across batches and reopenings', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 3, 1) });
    await store.write({ entries: range(4, 4, 1) });
    await store.reopen();
    await store.write({ entries: range(5, 9, 2) });
    const state = await store.reopen();
    equal(state?.entries, [...range(1, 4, 1), ...range(5, 9, 2)], 'the log');
  });

  accept('keeps the last hard state, also when later batches have none', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, hardState: { term: 1, vote: 'a' as NodeId, commit: 0 } });
    await store.write({ hardState: { term: 2, vote: null, commit: 0 } });
    await store.write({ entries: range(1, 1, 2) });
    const state = await store.reopen();
    equal(state?.hardState, { term: 2, vote: null, commit: 0 }, 'the hard state');
  });

  for (const [what, cut] of [
    ['at the first entry', 1],
    ['in the middle of a batch', 7],
    ['between batches', 6],
    ['at the last entry', 10],
  ] as const) {
    accept(`truncates the log ${what}`, async (harness) => {
      const store = await Store.open(harness.open);
      await store.write({ ...founding, entries: range(1, 5, 1) });
      await store.write({ entries: range(6, 10, 1) });
      await store.write({ truncateFrom: cut, entries: range(cut, cut + 1, 2) });
      const expected = [...range(1, cut - 1, 1), ...range(cut, cut + 1, 2)];
      equal((await store.reopen())?.entries, expected, 'the log after the truncation');
      await store.write({ entries: range(cut + 2, cut + 3, 2) });
      const longer = [...expected, ...range(cut + 2, cut + 3, 2)];
      equal((await store.reopen())?.entries, longer, 'the log after the next append');
    });
  }

  accept('truncates the log without appending', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    // The second batch has nothing left to truncate.
    await Promise.all([4, 8].map((truncateFrom) => store.write({ truncateFrom, entries: [] })));
    equal((await store.reopen())?.entries, range(1, 3, 1), 'the log after the truncations');
    await store.write({ truncateFrom: 2, entries: [] });
    await store.write({ entries: range(2, 3, 2) });
    equal((await store.reopen())?.entries, [...range(1, 1, 1), ...range(2, 3, 2)], 'the log after the append');
  });

  accept('truncates the log repeatedly', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 20, 1) });
    await store.write({ truncateFrom: 15, entries: range(15, 30, 2) });
    await store.write({ truncateFrom: 18, entries: range(18, 19, 3) });
    await store.write({ truncateFrom: 4, entries: range(4, 25, 4) });
    await store.write({ truncateFrom: 25, entries: range(25, 25, 5) });
    const expected = [...range(1, 3, 1), ...range(4, 24, 4), ...range(25, 25, 5)];
    equal((await store.reopen())?.entries, expected, 'the log');
  });

  accept('advances the log start on compaction, and appends afterwards', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    await store.write({ entries: range(11, 20, 1) });
    for (const index of [3, 10, 14]) {
      await store.write({ start: { ...start, index, term: 1 } });
      const state = await store.reopen();
      equal(state?.start, { ...start, index, term: 1 }, 'the start');
      equal(state?.hardState.commit, index, 'the commit index, which is at least the start');
      equal(state?.entries, range(index + 1, 20, 1), 'the log');
    }
    await store.write({ truncateFrom: 17, entries: range(17, 18, 2) });
    await store.write({ start: { ...start, index: 18, term: 2 } });
    equal((await store.reopen())?.entries, [], 'the log after all entries were compacted');
    await store.write({ entries: range(19, 20, 2) });
    equal((await store.reopen())?.entries, range(19, 20, 2), 'the log after the next append');
  });

  // Stores pack entries into records. Compacting one entry at a time puts the log start at, and inside, every record.
  for (const [when, movesPerOpening] of [
    ['reopening after each compaction', 1],
    ['reopening after every fourth compaction', 4],
  ] as const) {
    accept(`compacts the log one entry at a time, ${when}`, async (harness) => {
      const counts = [10, 10, 1, 2, 1, 1, 5, 3];
      const all = entriesOfAllSizes(counts.reduce((sum, count) => sum + count, 1));
      const store = await Store.open(harness.open);
      await store.write(founding);
      let begin = 0;
      let end = 0;
      const move = async (): Promise<void> => {
        begin++;
        await store.write({ start: { ...start, index: begin, term: 1 } });
        if (begin % movesPerOpening !== 0) return;
        const state = await store.reopen();
        equal([state?.start.index, state?.hardState.commit], [begin, begin], 'the start and the commit index');
        equal(state?.entries, all.slice(begin, end), `the log that begins after ${begin}`);
      };
      for (const count of counts) {
        await store.write({ entries: all.slice(end, end + count) });
        end += count;
        await move();
      }
      while (begin < end) await move();
      await store.write({ entries: all.slice(end) });
      equal((await store.reopen())?.entries, all.slice(end), 'the log after the next append');
    });
  }

  accept('replaces the log when the new start is beyond its last entry', async (harness) => {
    const store = await Store.open(harness.open);
    const later = { ...start, index: 100, term: 3 };
    await store.write({ ...founding, entries: range(1, 10, 1) });
    await Promise.all([
      store.write({ entries: range(11, 20, 1) }),
      store.write({ start: later, truncateFrom: 101, entries: [] }),
      store.write({ entries: range(101, 102, 3) }),
    ]);
    equal((await store.reopen())?.entries, range(101, 102, 3), 'the log');
    await store.write({ start: { ...start, index: 200, term: 4 }, truncateFrom: 201, entries: [] });
    equal((await store.reopen())?.entries, [], 'the log after all entries were compacted');
    await store.write({ entries: range(201, 201, 4) });
    const state = await store.reopen();
    equal(state?.entries, range(201, 201, 4), 'the log after the next append');
  });

  accept('completes batches once each, in the order of issue, and never before write returns', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    const order: number[] = [];
    let isIssuing = true;
    await new Promise<void>((resolve, reject) => {
      for (let i = 1; i <= 50; i++) {
        // Every third batch is empty, and must still complete after the batches before it.
        const entries = i % 3 === 0 ? [] : range(i - Math.floor(i / 3), i - Math.floor(i / 3), 1);
        store.storage.write({ hardState: null, truncateFrom: null, entries }, (error) => {
          if (error !== null) reject(error);
          if (isIssuing)
            reject(new Error('write() called its callback synchronously; it must call it after returning'));
          order.push(i);
          if (i === 50) resolve();
        });
      }
      isIssuing = false;
    });
    equal(
      order,
      Array.from({ length: 50 }, (_, i) => i + 1),
      'the order of completions',
    );
    equal((await store.reopen())?.entries.length, 34, 'the length of the log');
  });

  accept('applies concurrent batches as if they were written sequentially', async (harness) => {
    const store = await Store.open(harness.open);
    await Promise.all([
      store.write({ ...founding, entries: range(1, 10, 1) }),
      store.write({ truncateFrom: 8, entries: range(8, 12, 2) }),
      store.write({ hardState: { term: 3, vote: null, commit: 1 } }),
      store.write({ truncateFrom: 10, entries: range(10, 10, 3) }),
      store.write({ entries: range(11, 11, 3) }),
      store.write({ truncateFrom: 9, entries: range(9, 9, 4) }),
    ]);
    const expected = [...range(1, 7, 1), ...range(8, 8, 2), ...range(9, 9, 4)];
    equal((await store.reopen())?.entries, expected, 'the log');
  });

  accept('stores large entries and large batches', async (harness) => {
    const store = await Store.open(harness.open);
    const large = [entry(1, 1, 100_000), entry(2, 1, 10), entry(3, 1, 300_000)];
    await store.write({ ...founding, entries: large });
    await store.write({ entries: range(4, 5003, 1, 40) });
    await store.write({ truncateFrom: 2503, entries: range(2503, 2503, 2) });
    const expected = [...large, ...range(4, 2502, 1, 40), ...range(2503, 2503, 2)];
    equal((await store.reopen())?.entries, expected, 'the log');
  });

  accept('rejects moving the log start backward, and keeps its data', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    const [later, earlier] = [6, 4].map((index) => ({ start: { ...start, index, term: 1 } }));
    await store.write({ ...later });
    equal(await codeOf(store.write({ ...earlier, entries: range(11, 11, 1) })), 'STORAGE_FAILED', 'the batch');
    const state = await store.reopen();
    equal([state?.start.index, state?.entries], [6, range(7, 10, 1)], 'the store');
  });

  accept('rejects moving the log start behind the start set by a batch in flight', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 10, 1) });
    const batches = [6, 4].map((index) => store.write({ start: { ...start, index, term: 1 } }));
    equal(await codeOf(Promise.all(batches)), 'STORAGE_FAILED', 'the batches');
    const state = await store.reopen();
    const begins = state?.start.index ?? -1;
    if (begins !== 0 && begins !== 6) throw new Error(`the log starts after index ${begins}; expected 0 or 6`);
    equal(state?.entries, range(begins + 1, 10, 1), 'the log');
  });

  accept('isolates two stores in one database', async (harness) => {
    const one = await Store.open(harness.open);
    const other = await Store.open(harness.openOther);
    await one.write({ ...founding, entries: range(1, 5, 1) });
    await other.write({ ...founding, entries: range(1, 3, 9) });
    await other.write({ truncateFrom: 1, entries: range(1, 1, 10) });
    equal((await one.reopen())?.entries, range(1, 5, 1), 'one log');
    equal((await other.reopen())?.entries, range(1, 1, 10), 'the other log');
  });

  accept('rejects writes after it is closed', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    store.storage.close();
    const code = await codeOf(store.write({ entries: range(1, 1, 1) }));
    equal(code, 'CLOSED', 'the error');
  });

  accept('agrees with a model over random batches and reopenings', async (harness) => {
    const random = seededRandom(42);
    let log: Entry[] = [];
    let first = 1;
    const store = await Store.open(harness.open);
    await store.write(founding);
    for (let term = 1; term <= 120; term++) {
      const compacted = random.below(5) === 0 ? random.below(log.length + 1) : 0;
      if (compacted > 0) {
        first += compacted;
        log = log.slice(compacted);
        await store.write({ start: { ...start, index: first - 1, term: 1 } });
      }
      const cut = random.below(3) === 0 ? first + random.below(log.length + 1) : null;
      if (cut !== null) log = log.slice(0, cut - first);
      const end = first + log.length;
      const entries = range(end, end + random.below(12) - 1, term, random.below(40));
      log = [...log, ...entries];
      await store.write({ truncateFrom: cut, entries });
      if (random.below(4) === 0) {
        equal((await store.reopen())?.entries, log, `the log after batch ${term}`);
      }
    }
  });
}
