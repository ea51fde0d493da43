/** A list of notes that is held in memory, and written to the application's own IndexedDB database in the background. */
import {
  type Checkpoint,
  definePersistentMachine,
  type MachineDefinition,
  type PersistentMachine,
  RaftError,
  type SnapshotWriter,
  type StreamingMachine,
} from 'flotilla';
import { type DBSchema, type IDBPDatabase, openDB } from 'idb';

type Notes = readonly string[];

interface Schema extends DBSchema {
  readonly notes: { readonly key: number; readonly value: string };
  readonly meta: { readonly key: 'checkpoint'; readonly value: Checkpoint };
}

/** The machine without a database, which secondary tabs run. */
class MemoryNotes implements StreamingMachine<Notes> {
  state: Notes = [];
  /** The number of notes at the start of `state` that are unchanged since the last commit. */
  protected saved = 0;

  apply(command: Uint8Array): Uint8Array {
    this.state = [...this.state, new TextDecoder().decode(command)];
    return new Uint8Array();
  }

  *snapshot(): Generator<Uint8Array> {
    for (const note of this.state) yield new TextEncoder().encode(note);
  }

  restore(): SnapshotWriter {
    const notes: string[] = [];
    return {
      write: (section) => notes.push(new TextDecoder().decode(section)),
      end: () => {
        this.state = notes;
        this.saved = 0;
      },
    };
  }
}

class StoredNotes extends MemoryNotes implements PersistentMachine<Notes> {
  readonly #db: IDBPDatabase<Schema>;
  #checkpoint: Checkpoint | null;

  constructor(db: IDBPDatabase<Schema>, notes: Notes, checkpoint: Checkpoint | null) {
    super();
    this.#db = db;
    this.#checkpoint = checkpoint;
    this.state = notes;
    this.saved = notes.length;
  }

  checkpoint(): Checkpoint | null {
    return this.#checkpoint;
  }

  /** Captures the changes synchronously, because further commands are applied while they are being written. */
  async commit(checkpoint: Checkpoint): Promise<void> {
    const previous = this.#checkpoint;
    const from = this.saved;
    const added = this.state.slice(this.saved);
    this.#checkpoint = checkpoint;
    this.saved = this.state.length;
    const transaction = this.#db.transaction(['notes', 'meta'], 'readwrite');
    const notes = transaction.objectStore('notes');
    const meta = transaction.objectStore('meta');
    // The changes only fit the previous commit. It is missing if it failed, or if another tab has taken over.
    const stored = await meta.get('checkpoint');
    if (indexedDB.cmp(stored?.data ?? 0, previous?.data ?? 0) !== 0)
      throw new RaftError('STORAGE_LOST', 'the database of the notes has changed');
    await Promise.all([
      notes.delete(IDBKeyRange.lowerBound(from)),
      ...added.map((note, i) => notes.put(note, from + i)),
      meta.put(checkpoint, 'checkpoint'),
      transaction.done,
    ]);
  }

  close(): void {
    this.#db.close();
  }
}

export const notesMachine: MachineDefinition<Notes, Uint8Array, Uint8Array> = definePersistentMachine({
  name: 'notes',
  async open({ group, host }) {
    const db = await openDB<Schema>(`notes ${group} ${host}`, 1, {
      upgrade(created) {
        created.createObjectStore('notes');
        created.createObjectStore('meta');
      },
    });
    // One transaction, so that the notes and the checkpoint belong together.
    const transaction = db.transaction(['notes', 'meta']);
    const [notes, checkpoint] = await Promise.all([
      transaction.objectStore('notes').getAll(),
      transaction.objectStore('meta').get('checkpoint'),
    ]);
    return new StoredNotes(db, notes, checkpoint ?? null);
  },
  create: () => new MemoryNotes(),
  // Only `commit` uses the database, and every error of `commit` stops the member.
  isStorageError: () => false,
});
