/** A persistent machine for tests: a list of strings in a transactional database, which records how it is used. */
import {
  type Checkpoint,
  type DatabaseOwner,
  definePersistentMachine,
  type MachineDefinition,
  type PersistentMachine,
  type PersistentMachineOptions,
  type SnapshotWriter,
} from '../../../src/index.ts';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const text = (value: Uint8Array): string => new TextDecoder().decode(value);

export class DiskError extends Error {}

/** The committed contents of a database. */
export interface Contents {
  readonly items: readonly string[];
  readonly checkpoint: Checkpoint | null;
}

export class LedgerFile {
  contents: Contents = { items: [], checkpoint: null };
  /** Every call that has changed or read the whole state, such as `apply a` and `restore 12`. */
  calls: string[] = [];
  connections = 0;
  /** The number of snapshots that are being read. */
  readers = 0;
  /** Called before each method, with its name. It can throw. */
  before: (method: string) => void = () => undefined;
}

export class Ledger implements PersistentMachine<readonly string[]> {
  state: readonly string[];
  readonly #file: LedgerFile;
  /** `open` and `idle` for a connection to a file, depending on whether it has a transaction. */
  #phase: 'temporary' | 'idle' | 'open' | 'closed';

  constructor(file?: LedgerFile, initial: readonly string[] = []) {
    this.#file = file ?? new LedgerFile();
    this.#phase = file === undefined ? 'temporary' : 'idle';
    this.#file.connections++;
    this.state = file?.contents.items ?? initial;
  }

  #enter(method: string, ...phases: readonly string[]): void {
    if (this.#phase !== 'temporary' && !phases.includes(this.#phase))
      throw new DiskError(`${method} was called while the connection was ${this.#phase}`);
    this.#file.before(method);
  }

  checkpoint(): Checkpoint | null {
    this.#enter('checkpoint', 'idle', 'open');
    return this.#file.contents.checkpoint;
  }

  begin(): void {
    this.#enter('begin', 'idle');
    this.#phase = 'open';
  }

  apply(command: Uint8Array): Uint8Array {
    this.#enter('apply', 'open');
    const item = text(command);
    this.#file.calls.push(`apply ${item}`);
    if (item === 'invalid') throw new Error('this item is invalid');
    this.state = [...this.state, item];
    return bytes(String(this.state.length));
  }

  commit(checkpoint: Checkpoint): void | Promise<void> {
    this.#enter('commit', 'open');
    this.#file.contents = { items: this.state, checkpoint };
    this.#phase = 'idle';
  }

  /** Reads the committed contents, as a second connection would, and only when the first section is requested. */
  *snapshot(index: number): Generator<Uint8Array> {
    this.#enter('snapshot', 'idle');
    this.#file.calls.push(`snapshot ${index}`);
    this.#file.readers++;
    try {
      for (const item of this.#phase === 'temporary' ? this.state : this.#file.contents.items) {
        this.#file.before('section');
        yield bytes(item);
      }
    } finally {
      this.#file.readers--;
    }
  }

  restore(index: number): SnapshotWriter {
    this.#enter('restore', 'idle');
    this.#file.calls.push(`restore ${index}`);
    const items: string[] = [];
    return {
      write: (section) => {
        this.#enter('write', 'idle');
        items.push(text(section));
      },
      end: () => {
        this.#enter('end', 'open');
        this.state = items;
      },
      abort: () => this.#file.calls.push('abort'),
    };
  }

  digest(): number {
    return this.state.reduce((sum, item) => Math.imul(sum, 31) + item.length + item.charCodeAt(0), 0);
  }

  close(): void {
    this.#phase = 'closed';
    this.#file.connections--;
  }
}

export type LedgerMachine = MachineDefinition<readonly string[], Uint8Array, Uint8Array>;
export type LedgerOptions = PersistentMachineOptions<readonly string[]>;

export function ledgerOptions(fileOf: (owner: DatabaseOwner) => LedgerFile): LedgerOptions {
  return {
    name: 'ledger',
    open: (owner) => new Ledger(fileOf(owner)),
    create: () => new Ledger(),
    isStorageError: (error) => error instanceof DiskError,
  };
}

/** Returns a machine that opens `file` for any group and host. */
export function ledgerOn(file: LedgerFile, more: Partial<LedgerOptions> = {}): LedgerMachine {
  return definePersistentMachine({ ...ledgerOptions(() => file), ...more });
}
