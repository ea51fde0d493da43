/**
 * Deletes the stores that no member uses, while a group is open: those that a recovery of any release has
 * replaced, and those that a crash has left without a record. A failure is ignored: the next opening tries again.
 */
import type { GroupId } from '../ids.ts';
import type { Database } from '../storage/database.ts';
import { orphanedStores } from '../storage/replaced-stores.ts';
import { deleteStored } from './delete-stored.ts';
import type { FeatureContext } from './feature-context.ts';
import type { GroupFeature, SwitchStep } from './feature.ts';

/** How long another tab has to finish reading a store that has just been replaced, and a writer to name a new one. */
const graceMs = 3000;

/** The databases that have been searched for orphaned stores since they were opened. */
const searched = new WeakSet<Database>();

export class StoreCleanup implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #timers = new Set<() => void>();

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  start(): void {
    const { record, platform } = this.#context;
    this.#cleanUp(record);
    if (platform.isOnlyHost !== undefined && !searched.has(platform.database)) this.#later(() => this.#findOrphans());
  }

  onSwitch(step: SwitchStep): void {
    if (step === 'links-transferred') this.#cleanUp(this.#context.replicas.networked.record);
  }

  close(): void {
    for (const stop of this.#timers) stop();
  }

  #later(action: () => Promise<void>): void {
    if (this.#context.replicas.isStopped()) return;
    const stop = this.#context.platform.clock.after(graceMs, () => {
      this.#timers.delete(stop);
      action().catch(() => undefined);
    });
    this.#timers.add(stop);
  }

  #cleanUp({ store, spareStores }: FeatureContext['record']): void {
    if (!this.#context.replicas.isPrimary()) return;
    if (spareStores !== undefined && this.#context.platform.shared !== undefined) {
      this.#later(() => this.#deleteReplaced());
    } else if ((store ?? spareStores) !== undefined) {
      this.#deleteReplaced().catch(() => undefined);
    }
  }

  #deleteReplaced(): Promise<void> {
    const { platform, record, replicas } = this.#context;
    // As a change, this cannot overlap a recovery in this tab, and the lock excludes one in another tab.
    return replicas.change(async () => {
      if (replicas.isPrimary()) await deleteStored(platform, 'storeReplacement', record.group);
    });
  }

  async #findOrphans(): Promise<void> {
    const { database } = this.#context.platform;
    if (searched.has(database)) return;
    searched.add(database);
    const found = await orphanedStores(database);
    if (found.length > 0) this.#later(() => this.#deleteOrphans(found));
  }

  /** A store is written before its record, so it is an orphan only if it has none after its writer has ended. */
  #deleteOrphans(found: readonly GroupId[]): Promise<void> {
    const { platform, replicas } = this.#context;
    const { database } = platform;
    return replicas.change(async () => {
      if ((await platform.isOnlyHost?.()) !== true) return;
      for (const store of await orphanedStores(database))
        if (found.includes(store)) await database.removeStore?.(store);
    });
  }
}
