/**
 * The contents of a correct store, as plain values, so that a simulation can inspect them at every step without
 * decoding. The disk outlives the processes that write to it.
 */
import type { Entry, HardState, LogStart, PersistentState } from '../../src/core/types.ts';
import type {
  Batch,
  OutboxChange,
  OutboxContent,
  Placement,
  StoredProposal,
  StoredDigest,
  WriteOptions,
} from '../../src/storage/storage.ts';
import { MemorySnapshots } from './memory-snapshots.ts';

export class MemoryDisk {
  protected start: LogStart | null = null;
  protected hardState: HardState | null = null;
  protected entries: Entry[] = [];
  snapshots: MemorySnapshots = new MemorySnapshots();
  outbox: MemoryOutbox = new MemoryOutbox();
  /** @internal */
  digest: StoredDigest | null = null;
  #owner: unknown = null;
  /** The hints as of the last synced write; null if no relaxed write has followed it. */
  #syncedHints: { readonly hardState: HardState | null; readonly digest: StoredDigest | null } | null = null;

  /** Called before each write. A member's relaxed writes change only the hard state and the digest. @internal */
  beforeWrite({ isRelaxed = false }: WriteOptions = {}): void {
    if (isRelaxed) this.#syncedHints ??= { hardState: this.hardState, digest: this.digest };
    else this.#syncedHints = null;
  }

  /** Loses the relaxed writes since the last synced one. @internal */
  losePower(): void {
    if (this.#syncedHints === null) return;
    this.hardState = this.#syncedHints.hardState;
    this.digest = this.#syncedHints.digest;
    this.#syncedHints = null;
  }

  /** Makes `owner` the only store that may write to this disk, which fences the previous owner. */
  claim(owner: unknown): void {
    this.beforeWrite();
    this.#owner = owner;
  }

  isOwnedBy(owner: unknown): boolean {
    return this.#owner === owner;
  }

  get state(): PersistentState | null {
    const { start, hardState, entries, snapshots } = this;
    return start && hardState && { start, hardState, entries: [...entries], snapshot: snapshots.newest };
  }

  perform({ snapshot, start, hardState, truncateFrom, entries, isRelaxed = false }: Batch): void {
    // An empty batch writes nothing, and so syncs nothing.
    if (snapshot || start || hardState || truncateFrom !== null || entries.length > 0) this.beforeWrite({ isRelaxed });
    if (snapshot) this.snapshots.promote(snapshot);
    this.start = start ?? this.start;
    const { commit = 0, ...kept } = hardState ?? this.hardState ?? { term: 0, vote: null };
    this.hardState = { ...kept, commit: Math.max(commit, start?.index ?? 0, snapshot?.index ?? 0) };
    const first = start ? start.index + 1 : 0;
    const end = truncateFrom ?? Number.POSITIVE_INFINITY;
    if (start || truncateFrom !== null) {
      this.entries = this.entries.filter(({ index }) => index >= first && index < end);
    }
    for (const entry of entries) this.entries.push(entry);
  }
}

/** An in-memory outbox. */
export class MemoryOutbox {
  /** The commands by number, in insertion order. */
  readonly #commands: Map<number, StoredProposal> = new Map();
  #placement: Placement | null = null;

  get content(): OutboxContent {
    return { placement: this.#placement, commands: [...this.#commands.values()] };
  }

  change({ add, remove, placement }: OutboxChange): void {
    for (const command of add) this.#commands.set(command.number, command);
    for (const number of remove) this.#commands.delete(number);
    if (placement !== undefined) this.#placement = placement;
  }
}
