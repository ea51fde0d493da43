/**
 * A copy of a namespace's keys and small values, which `FencedLevel` reads instead of the database. It cannot become
 * stale while the claim lasts, because the owner is the only writer.
 */
import type { LevelRange, LevelOperation } from '../../../storage/key-value/leveldb-connection.ts';
import { noteKey } from '../../../storage/key-value/leveldb-records.ts';
import type { FoundRecord, RecordQuery } from './fenced-tables.ts';

/** Sorts after every key, because keys are printable ASCII. */
export const afterAllKeys = '\x7f';
const maxValueBytes = 4096;

interface Scope {
  readonly gte: string;
  readonly lt: string;
  /** The scope is cached only while it has fewer records than this. */
  readonly limit: number;
}

/** The cache holds the first of these ranges that fits: all records, or else the notes. */
const scopes: readonly Scope[] = [
  { gte: '', lt: afterAllKeys, limit: 2048 },
  { gte: noteKey(''), lt: noteKey(afterAllKeys), limit: 65_536 },
];

/** Copies a value, so that the cache neither shares it with a caller nor retains the buffer around it. */
const copyOf = ({ key, bytes, value }: FoundRecord): FoundRecord => ({
  key,
  bytes,
  value: value && new Uint8Array(value),
});

/**
 * The cache covers all records, only the notes, or nothing. It moves on to the next of these when it reaches the limit
 * of its scope, and never back.
 *
 * Within the scope it has every key, so a key that it lacks does not exist. A value above `maxValueBytes` has only its
 * size here, and a query that wants that value goes to the database.
 */
export class RecordCache {
  /** The index in `scopes`. Beyond its end, nothing is cached. */
  #scope: number;
  /** All records of the scope, sorted by key. */
  #records: FoundRecord[];

  private constructor(scope: number, records: readonly FoundRecord[]) {
    this.#scope = scope;
    this.#records = [...records];
  }

  static empty(): RecordCache {
    return new RecordCache(0, []);
  }

  /** Fills a cache, with one query unless the namespace is large. */
  static async load(read: (query: RecordQuery) => Promise<readonly FoundRecord[]>): Promise<RecordCache> {
    for (const [i, select] of scopes.entries()) {
      const records = await read({ select, maxValueBytes });
      if (records.length < select.limit) return new RecordCache(i, records);
    }
    return new RecordCache(scopes.length, []);
  }

  /** Returns the result of a query, or null if only the database can answer it. */
  find({ select, maxValueBytes: wanted }: RecordQuery): readonly FoundRecord[] | null {
    const found = 'keys' in select ? this.#withKeys(select.keys) : this.#inRange(select);
    if (found === null || found.some(({ bytes, value }) => value === null && bytes <= wanted)) return null;
    return found.map((record) => (record.bytes <= wanted ? copyOf(record) : { ...record, value: null }));
  }

  /** Applies a write that the database has acknowledged. */
  apply(operations: readonly LevelOperation[]): void {
    for (const operation of operations) {
      const { key } = operation;
      if (!this.#covers(key, key)) continue;
      const at = this.#position(key);
      const replaced = this.#records[at]?.key === key ? 1 : 0;
      if (operation.type === 'del') this.#records.splice(at, replaced);
      else {
        const bytes = operation.value.byteLength;
        const value = bytes <= maxValueBytes ? operation.value : null;
        this.#records.splice(at, replaced, copyOf({ key, bytes, value }));
      }
    }
    while (this.#records.length >= (scopes[this.#scope]?.limit ?? Number.POSITIVE_INFINITY)) {
      this.#scope++;
      this.#records = this.#records.filter(({ key }) => this.#covers(key, key));
    }
  }

  #covers(first: string, last: string): boolean {
    const scope = scopes[this.#scope];
    return scope !== undefined && first >= scope.gte && last <= scope.lt;
  }

  #withKeys(keys: readonly string[]): readonly FoundRecord[] | null {
    if (!keys.every((key) => this.#covers(key, key))) return null;
    return keys.flatMap((key) => {
      const record = this.#records[this.#position(key)];
      return record?.key === key ? record : [];
    });
  }

  #inRange({ gte = '', lt = afterAllKeys, lte, reverse, limit }: LevelRange): readonly FoundRecord[] | null {
    if (!this.#covers(gte, lte ?? lt)) return null;
    const found = this.#records.slice(this.#position(gte), this.#position(lte === undefined ? lt : `${lte}\0`));
    return (reverse === true ? found.reverse() : found).slice(0, limit);
  }

  /** Returns the index of the first record whose key is at least `key`. */
  #position(key: string): number {
    let low = 0;
    let high = this.#records.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#records[middle]?.key ?? key) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
