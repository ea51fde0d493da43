/** Storage acceptance cases for the outbox, the durable queue of the local member's pending commands. */
import type { OutboxChange, OutboxContent, StoredProposal } from '../../src/storage/storage.ts';
import { type Accept, codeOf, equal, faulty, founding, range, Store } from './acceptance.ts';

const command = (number: number, size = 3): StoredProposal => ({
  number,
  time: 1_700_000_000_000 + number,
  expires: number % 2 === 0 ? null : 1_800_000_000_000,
  payload: Uint8Array.from({ length: size }, (_, i) => (number * 17 + i) & 0xff),
});

const commands = (...numbers: number[]): StoredProposal[] => numbers.map((number) => command(number));
const placement = { session: 's@1', next: 3, last: 2 };

function content(kept: readonly StoredProposal[], placed: OutboxContent['placement'] = null): OutboxContent {
  return { placement: placed, commands: kept };
}

async function keep(store: Store, change: Partial<OutboxChange>): Promise<void> {
  await store.keep({ add: [], remove: [], ...change });
}

/** Reopens the store and returns the content of its outbox. */
async function reopened(store: Store): Promise<OutboxContent> {
  await store.reopen();
  return store.storage.outbox;
}

export function acceptOutbox(accept: Accept): void {
  accept('persists outbox commands in order, together with their placement', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 3, 1) });
    equal(store.storage.outbox, content([]), 'an outbox that is empty');
    await keep(store, { add: commands(1, 2, 3) });
    await keep(store, { add: [command(10, 300_000)], placement });
    equal(await reopened(store), content([...commands(1, 2, 3), command(10, 300_000)], placement), 'the outbox');
    equal(store.state?.entries, range(1, 3, 1), 'the log of the same store');
    await keep(store, { remove: [1, 3, 99], placement: { ...placement, next: 5 } });
    equal(
      await reopened(store),
      content([command(2), command(10, 300_000)], { ...placement, next: 5 }),
      'what is left',
    );
    await keep(store, { add: commands(11), remove: [2, 10, 11], placement: null });
    equal(await reopened(store), content([]), 'nothing');
  });

  accept('removes outbox commands in any order, singly and in ranges', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    await keep(store, { add: commands(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12) });
    await keep(store, { remove: [3, 1, 2, 5, 10, 9] });
    equal(await reopened(store), content(commands(4, 6, 7, 8, 11, 12)), 'what is left');
    await keep(store, { add: commands(13, 14, 15), remove: [4, 11] });
    equal(await reopened(store), content(commands(6, 7, 8, 12, 13, 14, 15)), 'new ones in place of those that left');
    await keep(store, { add: commands(16), remove: [6, 7, 12, 13, 15] });
    equal(await reopened(store), content(commands(8, 14, 16)), 'what is left after the last removal');
  });

  accept('completes outbox changes, batches and snapshot chunks in the order issued', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    const order: number[] = [];
    const issue = (i: number): Promise<void> => {
      const round = Math.floor(i / 3) + 1;
      if (i % 3 === 0) return store.write({ entries: range(round, round, 1) });
      if (i % 3 === 1) return store.keep({ add: commands(round), remove: [] });
      return store.stage({ snapshot: { index: 1, id: 'one' }, offset: round - 1, data: Uint8Array.of(round) });
    };
    const all = Array.from({ length: 30 }, (_, i) => i);
    await Promise.all(all.map((i) => issue(i).then(() => order.push(i))));
    equal(order, all, 'the order of completions');
    equal(await reopened(store), content(commands(1, 2, 3, 4, 5, 6, 7, 8, 9, 10)), 'the outbox');
    equal(store.state?.entries, range(1, 10, 1), 'the log');
  });

  accept('persists outbox commands before the first batch, isolated from other stores', async (harness) => {
    const store = await Store.open(harness.open);
    await keep(store, { add: commands(1, 2) });
    equal([await reopened(store), store.state], [content(commands(1, 2)), null], 'before the first state');
    await keep(store, { remove: [1] });
    await store.write({ ...founding, entries: range(1, 2, 1) });
    equal(await reopened(store), content(commands(2)), 'after it');
    equal(store.state?.entries, range(1, 2, 1), 'the log');
    const other = await Store.open(harness.openOther);
    equal([other.storage.outbox, other.state], [content([]), null], 'the other store');
  });

  accept('retains outbox commands across many log writes', async (harness) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 5, 1) });
    // Mimic real use: commands are added and removed continually, with at most ten pending.
    for (let i = 1; i <= 150; i++) {
      await keep(store, { add: [command(i)], remove: i > 10 ? [i - 10] : [] });
      await store.write({ hardState: { term: i, vote: null, commit: 1 }, entries: range(5 + i, 5 + i, i) });
    }
    const kept = Array.from({ length: 10 }, (_, i) => command(141 + i));
    equal(await reopened(store), content(kept), 'the outbox');
    equal(store.state?.entries.length, 155, 'the log');
  });

  accept('rejects outbox changes from a fenced previous owner', async (harness) => {
    const before = await Store.open(harness.open);
    await before.write(founding);
    await keep(before, { add: commands(1) });
    const now = await Store.open(harness.open);
    equal(now.storage.outbox, content(commands(1)), 'the outbox that the next owner finds');
    equal(await codeOf(keep(before, { add: commands(2) })), 'STORAGE_LOST', 'a late addition');
    equal(await codeOf(keep(before, { remove: [1] })), 'STORAGE_LOST', 'a late removal');
    await keep(now, { add: commands(3) });
    equal(await reopened(now), content(commands(1, 3)), 'the outbox');
  });

  acceptWithFaults(accept);
}

function acceptWithFaults(accept: Accept): void {
  const withFault = faulty(accept);

  withFault('no-room', 'rejects an outbox change on a full disk, and stays usable', async (harness, fail) => {
    const store = await Store.open(harness.open);
    await store.write({ ...founding, entries: range(1, 2, 1) });
    await keep(store, { add: commands(1) });
    fail();
    const code = await codeOf(keep(store, { add: commands(2), remove: [1], placement }));
    equal(code, 'QUOTA_EXCEEDED', 'a change without room');
    await store.write({ entries: range(3, 3, 1) });
    await keep(store, { add: commands(3) });
    equal(await reopened(store), content(commands(1, 3)), 'the outbox');
    equal(store.state?.entries.length, 3, 'the log');
  });

  withFault('no-room', 'persists outbox changes while a batch is waiting for disk space', async (harness, fail) => {
    const store = await Store.open(harness.open);
    await store.write(founding);
    await keep(store, { add: commands(1) });
    fail();
    equal(await codeOf(store.write({ entries: range(1, 1, 1) })), 'QUOTA_EXCEEDED', 'a batch without room');
    await keep(store, { remove: [1], add: commands(2) });
    await store.write({ entries: range(1, 1, 1), resumes: true });
    equal([await reopened(store), store.state?.entries.length], [content(commands(2)), 1], 'the store');
  });

  for (const fault of ['failed-before', 'failed-after'] as const) {
    withFault(
      fault,
      `rejects all later writes once an outbox change has ${fault.replace('-', ' ')} it took effect`,
      async (harness, fail) => {
        const store = await Store.open(harness.open);
        await store.write(founding);
        fail();
        equal(await codeOf(keep(store, { add: commands(1) })), 'STORAGE_FAILED', 'the change');
        equal(await codeOf(keep(store, { add: commands(2) })), 'STORAGE_FAILED', 'the next');
        equal(await codeOf(store.write({ entries: range(1, 1, 1) })), 'STORAGE_FAILED', 'a batch');
        equal(await reopened(store), content(fault === 'failed-after' ? commands(1) : []), 'the outbox');
      },
    );
  }
}
