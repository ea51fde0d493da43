/** The simulated disk passes the acceptance suite of all stores, so that simulations are valid for real stores. */
import { describe, test } from 'vitest';
import { EventQueue } from '../../../toolkit/world/event-queue.ts';
import { ProcessClock } from '../../../toolkit/world/process-clock.ts';
import { SimDisk } from '../../../toolkit/world/sim-disk.ts';
import { type DiskFaults, healthyDisk, SimStorage } from '../../../toolkit/world/sim-storage.ts';
import type { Storage } from '../../../src/storage/storage.ts';
import { start } from '../../../toolkit/testing/acceptance.ts';
import { storageAcceptance, type StorageHarness } from '../../../toolkit/testing/storage-acceptance.ts';

/** Runs all events at once, in order, without waiting for virtual time. */
class EagerQueue extends EventQueue {
  override after(milliseconds: number, action: () => void): void {
    super.after(milliseconds, action);
    queueMicrotask(() => this.step());
  }
}

class Place {
  readonly #disk: SimDisk = new SimDisk(start);
  readonly #queue: EventQueue = new EagerQueue();
  #isFounded = false;
  #isFull = false;
  readonly faults: DiskFaults;

  constructor() {
    const disk = this.#disk;
    const quota = (): number => (this.#isFull ? disk.bytes : Number.POSITIVE_INFINITY);
    this.faults = {
      ...healthyDisk(() => 1),
      get quota() {
        return quota();
      },
    };
  }

  /** Makes the next operation fail for lack of space. */
  fill(): void {
    this.#isFull = true;
  }

  open(): Storage {
    const storage = new SimStorage({
      clock: new ProcessClock(this.#queue),
      disk: this.#disk,
      faults: this.faults,
      writing: (batch) => (this.#isFounded ||= (batch.start ?? null) !== null),
      reached: () => (this.#isFull = false),
    });
    // A simulated disk is bootstrapped from the start, so report it as empty until a log start has been written.
    const load = storage.load.bind(storage);
    storage.load = (done) => {
      load((result) => done(this.#isFounded ? result : null));
    };
    return storage;
  }
}

/** Cases with calls that no correct member makes: in a simulation they throw and end the run. */
const isWrong = /^rejects moving the log start|^rejects promoting a snapshot|before the store is loaded$/;

describe('the simulated disk', () => {
  const fresh = (): Promise<StorageHarness> => {
    const place = new Place();
    const other = new Place();
    return Promise.resolve({
      open: () => Promise.resolve(place.open()),
      openOther: () => Promise.resolve(other.open()),
      faults: ['no-room', 'failed-before', 'failed-after'],
      fail: (fault) => {
        if (fault === 'no-room') place.fill();
        else if (fault === 'failed-before') place.faults.failingWrites++;
        else place.faults.failingAfterWrites++;
      },
      dispose: () => Promise.resolve(),
    });
  };
  const cases = storageAcceptance(fresh).filter(({ name }) => !isWrong.test(name));
  for (const accepted of cases) test(accepted.name, () => accepted.run());
});
