/**
 * A simulated browser in virtual time. Its tabs share a database and locks, and use the network of a `Tabs` instance.
 */
import type { Host, HostDeps } from '../../src/host/host.ts';
import type { HostId } from '../../src/ids.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import { VirtualLocks } from '../../toolkit/testing/virtual/virtual-locks.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { hostId, keys, type Tabs } from './tabs.ts';

export class TestBrowser {
  readonly locks: VirtualLocks;
  readonly database: MemoryDatabase;
  /**
   * The clock of each tab, which delivers its lock notifications. Freezing a clock delays only those notifications: the
   * tab's code keeps running and must detect a lost lock by itself.
   */
  readonly tabs: ProcessClock[] = [];
  readonly #network: Tabs;
  readonly #number: number;

  constructor(network: Tabs, number: number) {
    this.#network = network;
    this.#number = number;
    this.locks = new VirtualLocks(network.clock);
    this.database = new MemoryDatabase({ host: hostId(number), keys });
  }

  /** Returns the host id that a tab uses on its links. */
  linkId(tab: number): HostId {
    return hostId(99 + 10 * this.#number + tab);
  }

  open(number: number, more: Partial<HostDeps> = {}): Host {
    return this.openOn(this.database, number, more);
  }

  /** Creates the clock for a tab that is about to open. */
  clockOf(number: number): ProcessClock {
    return (this.tabs[number] = new ProcessClock(this.#network.clock.queue));
  }

  /** Opens a tab that uses `database` instead of this browser's database. */
  openOn(database: MemoryDatabase, number = 0, more: Partial<HostDeps> = {}): Host {
    const shared = { database, durability: 'strict', locks: this.locks.of(this.clockOf(number)) } as const;
    return this.#network.hostOn(database, this.linkId(number), { shared, ...more });
  }
}
