/** The interfaces that an application implements to persist the state of its machine. See `definePersistentMachine`. */
import type { Index } from '../../core/types.ts';
import type { ApplyContext } from '../../machine/machine.ts';

/** A byte-level state machine that writes and restores snapshots as streams. Every method is synchronous. */
export interface StreamingMachine<State, Context extends ApplyContext = ApplyContext> {
  /** The state exposed to the application, such as an object of queries. Must be a new value after every change. */
  readonly state: State;
  /**
   * Applies a command deterministically, and returns its result. Must not mutate `command`. Throwing rejects the
   * command, and the state must then be unchanged, unless `isStorageError` returns true for the error.
   */
  apply(command: Uint8Array, context: Context): Uint8Array;
  /**
   * Serializes the state at the log index `index` into sections, which are read one at a time. The first is read
   * immediately. Commands are applied while the others are read, and must not affect them. An iterator that is not read
   * to its end is closed with `return`.
   */
  snapshot(index: Index): Iterable<Uint8Array>;
  /**
   * Starts to replace the whole state with that of a snapshot.
   * @param index the log index of the snapshot; 0 for the initial state
   * @param version the machine version that the group ran at that index
   */
  restore(index: Index, version: number): SnapshotWriter;
  /** Called when the group upgrades to `version`. Throwing rejects the upgrade, as in `apply`. */
  upgrade?(version: number): void;
  /** Returns a 32-bit checksum of the state, to detect divergence. It is called often, so keep it fast. */
  digest?(): number;
  /** Returns an independent copy that persists nothing. Required for `group.optimistic`. */
  fork?(): StreamingMachine<State, Context>;
}

/** Receives the sections of a snapshot, in order. */
export interface SnapshotWriter {
  /** Stages the next section. `state` must not change yet, because the snapshot has not been verified. */
  write(section: Uint8Array): void;
  /** Replaces the state with the staged one. A `PersistentMachine` receives this call between `begin` and `commit`. */
  end(): void;
  /** Discards the staged sections. Called instead of `end` if a newer snapshot has arrived or the group closes. */
  abort?(): void;
}

/** The position in the log that a persisted state reflects. Store both fields atomically with the state. */
export interface Checkpoint {
  /** The applied index. It is 0 before the first command, and while the state is being replaced. */
  readonly index: Index;
  /** Flotilla's own state at that index: client sessions, the group's time and version, and permissions. Opaque. */
  readonly data: Uint8Array;
}

/** A `StreamingMachine` on the application's database. Flotilla changes its state only between `begin` and `commit`. */
export interface PersistentMachine<State, Context extends ApplyContext = ApplyContext> extends StreamingMachine<
  State,
  Context
> {
  /**
   * Returns the checkpoint of the last `commit`, or null if the database is new. Also called after each `begin`, to
   * detect another writer.
   */
  checkpoint(): Checkpoint | null;
  /** Starts a transaction for a batch of commands. */
  begin?(): void;
  /**
   * Persists the changes since `begin` together with `checkpoint`, atomically. A crash may lose the latest commits,
   * which are then replayed from the log, so the write may be asynchronous. If it throws or rejects, the member stops.
   */
  commit(checkpoint: Checkpoint): void | Promise<void>;
  /** Closes the database, and discards the changes of an open transaction. No other method is called afterwards. */
  close?(): void | Promise<void>;
}
