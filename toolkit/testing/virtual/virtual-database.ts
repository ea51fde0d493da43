/** The storage of a virtual cluster member. It survives restarts of the member, and can simulate a full disk. */
import type { HostIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import { type CommittedState, committedPart, outboxNumbers } from '../../../src/storage/cross-tab-database.ts';
import type { HistoryStore } from '../../../src/storage/history-store.ts';
import { MemoryDatabase, MemoryStores } from '../../../src/storage/memory.ts';
import type { OutboxContent, Storage } from '../../../src/storage/storage.ts';
import { MemoryDisk } from '../../world/memory-disk.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import { type DiskFaults, healthyDisk, SimStorage } from '../../world/sim-storage.ts';
import { StoredHistory, virtualHistory } from './virtual-history.ts';

/** The stores that the tabs of one browser share, with one simulated disk per store. */
export class VirtualStores extends MemoryStores {
  readonly simulated: Map<GroupId, MemoryDisk> = new Map();
  readonly histories: Map<GroupId, StoredHistory> = new Map();
}

export class VirtualDatabase extends MemoryDatabase {
  /** The clock of the process that opened the database; null before it is first opened. */
  clock: ProcessClock | null = null;
  readonly #disks: VirtualStores['simulated'];
  /**
   * The disk's fault settings. Latency is zero, because opening a group reads its snapshot while virtual time is
   * paused.
   */
  readonly #faults: DiskFaults = healthyDisk(() => 0);
  readonly #open = new Set<SimStorage>();
  readonly #histories: VirtualStores['histories'];
  #crashes = 0;

  constructor(identity: HostIdentity, stores: VirtualStores = new VirtualStores()) {
    super(identity, stores);
    this.#disks = stores.simulated;
    this.#histories = stores.histories;
    // The history yields first (K20), although this disk stays full.
    this.#faults.onRefusal = () => {
      for (const { states } of this.#histories.values()) states.clear();
    };
  }

  readonly history = (group: GroupId): HistoryStore => {
    const stored = this.#histories.get(group) ?? new StoredHistory();
    this.#histories.set(group, stored);
    const crashes = this.#crashes;
    return virtualHistory(stored, () => {
      if (crashes !== this.#crashes) return 'crashed';
      return this.#faults.refusals > 0 ? 'full' : 'working';
    });
  };

  /** Whether writes of entries fail for lack of space. */
  set isFull(isFull: boolean) {
    this.#faults.refusals = isFull ? Number.POSITIVE_INFINITY : 0;
  }

  #diskOf(store: GroupId): MemoryDisk {
    const disk = this.#disks.get(store) ?? new MemoryDisk();
    this.#disks.set(store, disk);
    return disk;
  }

  override storage(store: GroupId): Storage {
    if (this.clock === null) throw new Error('the database was not opened');
    const clock = this.clock;
    const disk = this.#diskOf(store);
    const faults = this.#faults;
    const storage = new SimStorage({ clock, disk, faults, durability: 'strict' });
    this.#open.add(storage);
    return storage;
  }

  override removeGroup(group: GroupId): Promise<void> {
    this.#histories.get(group)?.remove();
    return super.removeGroup(group);
  }

  override removeStore(store: GroupId): Promise<void> {
    // Fence any store that is still open, so that it can no longer write.
    this.#disks.get(store)?.claim(null);
    this.#disks.delete(store);
    return super.removeStore(store);
  }

  override committed(store: GroupId): Promise<CommittedState | null> {
    const { state, snapshots, digest } = this.#diskOf(store);
    if (state === null) return Promise.resolve(null);
    const { snapshot = null } = state;
    const bytes = (snapshot && snapshots.read(snapshot, 0, snapshot.bytes)) ?? new Uint8Array(0);
    const read = (offset: number, length: number): Promise<Uint8Array> =>
      Promise.resolve(bytes.slice(offset, offset + length));
    return Promise.resolve({ state: committedPart(state), read, digest });
  }

  override waiting(group: GroupId, store: GroupId): Promise<number> {
    const stores = [...this.#disks].filter(([name]) => name === store || name.startsWith(`${group}.`));
    return Promise.resolve(stores.reduce((sum, [, { outbox }]) => sum + outbox.content.commands.length, 0));
  }

  override readOutbox(store: GroupId): Promise<OutboxContent> {
    return Promise.resolve(this.#diskOf(store).outbox.content);
  }

  override outboxes(group: GroupId): Promise<readonly number[]> {
    const full = [...this.#disks].filter(([, { outbox }]) => outbox.content.commands.length > 0);
    return Promise.resolve(
      outboxNumbers(
        group,
        full.map(([name]) => name),
      ),
    );
  }

  /** Simulates a process crash: closes all open stores and discards their writes in flight. */
  crash(): void {
    this.#crashes++;
    for (const storage of this.#open) storage.crash(() => 0);
    this.#open.clear();
  }
}
