/**
 * The acceptance suite for `Storage` implementations. Each case is a name and a function that throws if the store
 * violates its contract, so any test runner or page can run it.
 */
import { validateFunction } from '../../src/arguments.ts';
import type { AcceptanceCase, StorageHarness } from './acceptance.ts';
import { acceptFaults } from './fault-cases.ts';
import { acceptLog } from './log-cases.ts';
import { acceptOutbox } from './outbox-cases.ts';
import { acceptSnapshots } from './snapshot-cases.ts';

export type { AcceptanceCase, StorageFault, StorageHarness } from './acceptance.ts';

/** Returns the acceptance test cases for a `Storage` implementation. Each case calls `harness` to get a fresh store. */
export function storageAcceptance(harness: () => Promise<StorageHarness>): AcceptanceCase[] {
  validateFunction(harness, 'harness');
  const cases: AcceptanceCase[] = [];
  for (const suite of [acceptLog, acceptSnapshots, acceptOutbox, acceptFaults]) {
    suite((name, body) => {
      cases.push({
        name,
        async run() {
          const fresh = await harness();
          try {
            await body(fresh);
          } finally {
            await fresh.dispose();
          }
        },
      });
    });
  }
  return cases;
}
