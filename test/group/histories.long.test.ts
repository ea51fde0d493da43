/** Linearizability of the histories of `Group` clients under faults, without outboxes. */
import { expect, test } from 'vitest';
import { examine, seeds, Total } from './examination.ts';

test('C1 C2 client histories are linearizable and exactly-once across retries, aborts, restarts and leader changes', async () => {
  const total = new Total();
  for (const seed of seeds(10)) {
    const examination = await examine(seed);
    expect(examination.clients.verdict(), `seed ${seed}`).toBeNull();
    total.add(examination);
  }
  expect(total.done).toBeGreaterThan(800);
  expect(total.unknown).toBeGreaterThan(40);
  expect(total.notDone).toBeGreaterThan(20);
  expect(total.expired).toBeGreaterThan(4);
  expect(total.restarts).toBeGreaterThan(20);
  expect(total.changes).toBeGreaterThan(10);
}, 60_000);
