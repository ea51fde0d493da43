/** A key-value store inside another one: the keys with a given prefix. `DirectoryStore` has one for each namespace. */
import { RaftError } from '../../errors.ts';
import type { LevelReader } from '../../storage/key-value/level.ts';
import type { Level, LevelConnection, LevelRange, LevelOperation } from '../../storage/key-value/leveldb-connection.ts';

/** Sorts after every key, because keys are printable ASCII. */
const afterAllKeys = '\x7f';

/** Writes a batch whose keys already have the prefix. */
export type WriteBatch = (operations: readonly LevelOperation[], isSynced: boolean) => Promise<void>;

export class LevelSection implements Level {
  readonly #outer: LevelConnection;
  readonly #prefix: string;
  readonly #write: WriteBatch;
  #writing: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(outer: LevelConnection, prefix: string, write: WriteBatch) {
    this.#outer = outer;
    this.#prefix = prefix;
    this.#write = write;
  }

  get problem(): string | null {
    return this.#outer.problem;
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new RaftError('CLOSED', 'the database is closed');
  }

  async #read<Result>(action: (level: LevelReader) => Promise<Result>): Promise<Result> {
    this.#checkOpen();
    return this.#outer.read(action);
  }

  #outerRange({ gte = '', lt = afterAllKeys, lte, ...rest }: LevelRange): LevelRange {
    const prefix = this.#prefix;
    return { ...rest, gte: prefix + gte, ...(lte === undefined ? { lt: prefix + lt } : { lte: prefix + lte }) };
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#read((level) => level.get(this.#prefix + key));
  }

  getMany(keys: string[]): Promise<(Uint8Array | undefined)[]> {
    return this.#read((level) => level.getMany(keys.map((key) => this.#prefix + key)));
  }

  put(key: string, value: Uint8Array, options: { readonly sync: boolean }): Promise<void> {
    return this.batch([{ type: 'put', key, value }], options);
  }

  async batch(operations: LevelOperation[], { sync }: { readonly sync: boolean }): Promise<void> {
    this.#checkOpen();
    const prefixed = operations.map((operation) => ({ ...operation, key: this.#prefix + operation.key }));
    const written = this.#write(prefixed, sync);
    this.#writing = written.catch(() => undefined);
    await written;
  }

  iterator(range: LevelRange = {}): { all(): Promise<[string, Uint8Array][]> } {
    const all = async (): Promise<[string, Uint8Array][]> => {
      const records = await this.#read((level) => level.iterator(this.#outerRange(range)).all());
      return records.map(([key, value]) => [key.slice(this.#prefix.length), value]);
    };
    return { all };
  }

  keys(range: LevelRange = {}): { all(): Promise<string[]> } {
    const all = async (): Promise<string[]> => {
      const keys = await this.#read((level) => level.keys(this.#outerRange(range)).all());
      return keys.map((key) => key.slice(this.#prefix.length));
    };
    return { all };
  }

  approximateSize(start: string, end: string): Promise<number> {
    return this.#read((level) => level.approximateSize(this.#prefix + start, this.#prefix + end));
  }

  /** Refuses further use and waits for the last write, so that none can land after the section is opened again. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
  }
}
