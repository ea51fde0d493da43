/** Processes that share the simulation's in-memory tables, in virtual time. */
import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import type { Claim } from '../../../../src/server/namespaces/namespace-store.ts';
import { describeEvent } from '../../../../src/server/namespaces/problem-log.ts';
import { type FencedTables, Unanswered } from '../../../../src/server/stores/leases/fenced-tables.ts';
import { LeasedStore } from '../../../../src/server/stores/leases/leased-store.ts';
import { MemoryTables } from '../../../server-simulation/cluster/memory-tables.ts';
import { VirtualClock } from '../../../../toolkit/world/virtual-clock.ts';

export const unanswered = (): Promise<never> => Promise.reject(new Unanswered('the connection is broken'));

export interface StoreProcess {
  readonly store: LeasedStore;
  readonly tables: FencedTables;
  readonly log: readonly string[];
  readonly own: (name: string) => Promise<Claim>;
}

export class SharedDatabase {
  readonly clock: VirtualClock = new VirtualClock();
  rows: MemoryTables = new MemoryTables(() => this.clock.now());

  /** Loses everything, like the restore of an empty dump. */
  wipe(): void {
    this.rows = new MemoryTables(() => this.clock.now());
  }

  /** Advances time in steps, and runs the pending promise callbacks between them. */
  async pass(milliseconds: number): Promise<void> {
    await new Promise(setImmediate);
    for (let left = milliseconds; left > 0; left -= 100) {
      this.clock.pass(Math.min(left, 100));
      await new Promise(setImmediate);
    }
  }

  connect(): FencedTables {
    return {
      localHost: null,
      serverKey: (first) => Promise.resolve(this.rows.serverKey(first)),
      beat: (...given) => Promise.resolve(this.rows.beat(...given)),
      leave: (process) => Promise.resolve().then(() => this.rows.leave(process)),
      idleList: () => Promise.resolve(this.rows.idleList()),
      addIdle: (entry) => Promise.resolve().then(() => this.rows.addIdle(entry)),
      removeIdle: (ids) => Promise.resolve().then(() => this.rows.removeIdle(ids)),
      claim: async (...given) => this.rows.claim(...given) ?? unanswered(),
      ownerOf: (...given) => Promise.resolve(this.rows.ownerOf(...given)),
      claimsOf: (process) => Promise.resolve(this.rows.claimsOf(process)),
      write: (...given) => Promise.resolve(this.rows.write(...given)),
      read: (...given) => Promise.resolve(this.rows.read(...given)),
      release: (...given) => Promise.resolve().then(() => this.rows.release(...given)),
      activeNames: (process) => Promise.resolve(this.rows.activeNames(process)),
      namesToWake: (...given) => Promise.resolve(this.rows.namesToWake(...given)),
      nextWakeAt: () => Promise.resolve(this.rows.nextWakeAt()),
      listGroups: () => Promise.resolve(this.rows.listGroups()),
      countGroups: () => Promise.resolve(this.rows.listGroups().length),
      close: () => Promise.resolve(),
    };
  }

  async start(): Promise<StoreProcess> {
    const tables = this.connect();
    const log: string[] = [];
    const store = await LeasedStore.open({
      tables,
      clock: this.clock,
      randomId: randomUUID,
      address: null,
      log: (event) => log.push(describeEvent(event)),
    });
    const own = async (name: string): Promise<Claim> => {
      const claim = await store.claim(name, { isOwnerUnreachable: false });
      return 'database' in claim ? claim : expect.unreachable('another process owns the namespace');
    };
    return { store, tables, log, own };
  }
}
