/** The simulated application as a persistent machine, whose database a browser writes in the background. */
import { crc32c } from '../../src/encoding/crc32c.ts';
import { encode } from '../../src/encoding/msgpack.ts';
import { RaftError } from '../../src/errors.ts';
import type {
  Checkpoint,
  PersistentMachine,
  SnapshotWriter,
} from '../../src/features/persistent-machine/persistent-machine.ts';
import type { ApplyContext } from '../../src/machine/machine.ts';
import { sectionsOf, StateReader } from '../../src/machine/snapshot/state-chunks.ts';

/** A tab that ends within this time loses a commit. */
const commitMs = 30;

export interface ListDatabase<State> {
  state: State;
  checkpoint: Checkpoint | null;
}

type Reducer<State> = (state: State, command: Uint8Array, context: ApplyContext) => State;

export class PersistentList<State> implements PersistentMachine<State> {
  state: State;
  #checkpoint: Checkpoint | null;
  #written: Promise<void> = Promise.resolve();
  readonly #database: ListDatabase<State>;
  readonly #reduce: Reducer<State>;

  constructor(database: ListDatabase<State>, reduce: Reducer<State>) {
    this.state = database.state;
    this.#checkpoint = database.checkpoint;
    this.#database = database;
    this.#reduce = reduce;
  }

  apply(command: Uint8Array, context: ApplyContext): Uint8Array {
    this.state = this.#reduce(this.state, command, context);
    return new Uint8Array(0);
  }

  checkpoint(): Checkpoint | null {
    return this.#checkpoint;
  }

  commit(checkpoint: Checkpoint): Promise<void> {
    this.#written = this.#write(this.#checkpoint, { state: this.state, checkpoint });
    this.#checkpoint = checkpoint;
    return this.#written;
  }

  /** Writes in order, and only on top of its own last checkpoint, as the guide asks of an asynchronous `commit`. */
  async #write(previous: Checkpoint | null, next: ListDatabase<State>): Promise<void> {
    await Promise.all([this.#written, new Promise((resolve) => setTimeout(resolve, commitMs))]);
    if (this.#database.checkpoint !== previous) throw new RaftError('STORAGE_LOST', 'another tab has the database');
    Object.assign(this.#database, next);
  }

  close(): Promise<void> {
    return this.#written.catch(() => undefined);
  }

  digest(): number {
    return crc32c(encode(this.state));
  }

  snapshot(): Iterable<Uint8Array> {
    return sectionsOf(this.state);
  }

  restore(): SnapshotWriter {
    const reader = new StateReader();
    return {
      write: (section) => reader.add(section),
      end: () => void (this.state = reader.end() as State),
    };
  }
}
