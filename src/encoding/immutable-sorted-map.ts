/**
 * One page of a `Table`, the immutable sorted map: a run of adjacent keys with their values. A change copies the
 * affected page and the list of pages, and shares all other pages with the previous table.
 *
 * A hash of each key determines whether it starts a page (content-defined chunking, as in the prolly trees of Noms).
 * Equal tables therefore have equal pages, whether they were built by applying commands or restored from a snapshot.
 */

// Lets the compiler find the module that is augmented below. The published declarations do not need Vue.
import type {} from 'vue';
import { recognizeAcrossCopies } from '../copies.ts';
import { TableComparison } from './table-comparison.ts';

declare module '@vue/reactivity' {
  /** The types that `ref`, `reactive` and Pinia leave as they are. */
  interface RefUnwrapBailTypes {
    flotillaTable: Table<unknown, unknown>;
  }
}

export interface TablePage<Key, Value> {
  readonly keys: readonly Key[];
  readonly values: readonly Value[];
}

/** The pages of a table, in key order. No page is empty. */
type Pages<Key, Value> = readonly TablePage<Key, Value>[];

/** The average number of keys per page. */
const averageKeysPerPage = 64;

let conversions = 0;

/** Counts the calls of `toJSON`, one of which may start a copy that is no table. */
export const jsonConversions = (): number => conversions;

/** See `readingRows`. */
let readRow: ((value: unknown) => unknown) | null = null;

const handOut = <Value>(value: Value): Value => (readRow === null ? value : (readRow(value) as Value));

/**
 * Runs a synchronous action, during which every value that a table hands out passes through `read`. A check of what the
 * rules do with a state can thus skip the rows that they never see.
 */
export function readingRows<Value>(read: (value: unknown) => unknown, action: () => Value): Value {
  const outer = readRow;
  readRow = outer === null ? read : (value) => read(outer(value));
  try {
    return action();
  } finally {
    readRow = outer;
  }
}

/**
 * An immutable sorted map for large machine states. `set` and `delete` return a new table that shares most of its
 * memory with the old one: they copy only the list of pages and the affected page, which holds about 64 entries. Keys
 * must be either all strings (sorted by UTF-16 code unit) or all finite numbers. `structuredClone` turns a table into
 * `{}`, so a command that clones one is rejected.
 */
export class Table<Key, Value> implements Iterable<readonly [key: Key, value: Value]> {
  #pages: Pages<Key, Value>;
  /** The cached number of entries; null until `size` is first read. */
  #size: number | null = null;

  static readonly #comparison: TableComparison = new TableComparison({
    pagesOf: (value) => (#pages in value ? Table.pagesOf(value) : undefined),
    twinOf: (table) => Table.twinOf(table as Table<unknown, unknown>),
  });

  static {
    // `__v_skip` keeps Vue from wrapping a table in a proxy. A `Symbol.toStringTag` would too, but would change what
    // `String` and cloning libraries return in existing reducers.
    Object.defineProperties(this.prototype, {
      __v_skip: { value: true },
      [Symbol.for('nodejs.util.inspect.custom')]: { value: inspectTable },
    });
    // Solid also skips an object whose prototype has a tag. So the prototype has one, and a table has none.
    const tagged = {
      get [Symbol.toStringTag](): string | undefined {
        return Object.hasOwn(this, '__v_skip') ? 'Table' : undefined;
      },
    };
    Object.setPrototypeOf(this.prototype, this.#comparison.extendPrototype(tagged));
    recognizeAcrossCopies(this, 'Table');
  }

  /**
   * Creates a table.
   * @param entries key-value pairs in any order; for duplicate keys the last one wins
   * @throws TypeError unless the keys are all strings or all finite numbers
   */
  constructor(entries: Iterable<readonly [key: Key, value: Value]> = []) {
    const pages = new PageBuilder<Key, Value>();
    for (const [key, value] of [...new Map(entries)].sort(([one], [other]) => (comesBefore(one, other) ? -1 : 1))) {
      pages.add(key, value);
    }
    this.#pages = pages.done;
    Table.#comparison.addOwnSymbol(this);
  }

  /** Returns the table's internal pages, for serializers. `ofPages` is the inverse. */
  static pagesOf<Key, Value>(table: Table<Key, Value>): Pages<Key, Value> {
    const pages = (isOwnTable(table) ? table : new Table(table)).#pages;
    if (readRow !== null) for (const { values } of pages) for (const value of values) readRow(value);
    return pages;
  }

  /**
   * Rebuilds a table from its internal pages, for serializers.
   * @param pages the result of `pagesOf` or of a `PageBuilder`
   */
  static ofPages<Key, Value>(pages: Pages<Key, Value>): Table<Key, Value> {
    const table = new Table<Key, Value>();
    table.#pages = pages;
    return table;
  }

  /** Returns another table with the same entries, without reading any. @internal */
  static twinOf<Key, Value>(table: Table<Key, Value>): Table<Key, Value> {
    return Table.ofPages(table.#pages);
  }

  /** The number of entries. */
  get size(): number {
    this.#size ??= this.#pages.reduce((sum, { keys }) => sum + keys.length, 0);
    return this.#size;
  }

  /** Returns the value for `key`, or undefined if there is none. */
  get(key: Key): Value | undefined {
    const page = this.#pages[pageOf(this.#pages, key)];
    if (page === undefined) return undefined;
    const position = positionOf(page.keys, key);
    return page.keys[position] === key ? handOut(page.values[position]) : undefined;
  }

  /** Returns whether the table contains `key`. */
  has(key: Key): boolean {
    const { keys } = this.#pages[pageOf(this.#pages, key)] ?? { keys: [] };
    return keys[positionOf(keys, key)] === key;
  }

  /**
   * Returns a table in which the key maps to `value`. Returns this table if it already does.
   * @throws TypeError if the key is not a string or finite number, or its type differs from that of the existing keys
   */
  set(given: Key, value: Value): Table<Key, Value> {
    const pages = this.#pages;
    // Normalize -0 to 0, so that both are the same key.
    const key = given === 0 ? (0 as Key) : given;
    checkKey(key, pages[0]?.keys[0]);
    const at = pageOf(pages, key);
    const { keys, values } = pages[at] ?? { keys: [], values: [] };
    const position = positionOf(keys, key);
    if (keys[position] === key) {
      return values[position] === value
        ? this
        : this.#replaced(at, 1, { keys, values: spliced(values, position, 1, value) });
    }
    if (position > 0 && isPageBoundary(key)) {
      const before = { keys: keys.slice(0, position), values: values.slice(0, position) };
      const after = { keys: [key, ...keys.slice(position)], values: [value, ...values.slice(position)] };
      return this.#replaced(at, 1, before, after);
    }
    // The new key is the smallest in the table. If the old first key is a page boundary, the new key needs its own
    // page.
    const [first] = keys;
    if (position === 0 && first !== undefined && isPageBoundary(first)) {
      return this.#replaced(0, 0, { keys: [key], values: [value] });
    }
    return this.#replaced(at, 1, {
      keys: spliced(keys, position, 0, key),
      values: spliced(values, position, 0, value),
    });
  }

  /** Returns a table without `key`. Returns this table if the key is absent. */
  delete(key: Key): Table<Key, Value> {
    const at = pageOf(this.#pages, key);
    const page = this.#pages[at];
    const position = page === undefined ? -1 : positionOf(page.keys, key);
    if (page?.keys[position] !== key) return this;
    const rest = { keys: spliced(page.keys, position, 1), values: spliced(page.values, position, 1) };
    const before = this.#pages[at - 1];
    // The deleted key was a page boundary, so merge the rest of its page into the previous page.
    if (position === 0 && before !== undefined) {
      const joined = { keys: [...before.keys, ...rest.keys], values: [...before.values, ...rest.values] };
      return this.#replaced(at - 1, 2, joined);
    }
    return rest.keys.length === 0 ? this.#replaced(at, 1) : this.#replaced(at, 1, rest);
  }

  #replaced(at: number, count: number, ...pages: TablePage<Key, Value>[]): Table<Key, Value> {
    return Table.ofPages(spliced(this.#pages, at, count, ...pages));
  }

  /** Iterates in key order over the entries whose key is greater than or equal to `key`. */
  *from(key: Key): Generator<readonly [key: Key, value: Value], void, undefined> {
    for (let at = pageOf(this.#pages, key); at < this.#pages.length; at++) {
      const { keys, values } = this.#pages[at] ?? { keys: [], values: [] };
      for (let position = positionOf(keys, key); position < keys.length; position++)
        yield [keys[position] as Key, handOut(values[position] as Value)];
    }
  }

  /** Iterates over the entries in key order. */
  *[Symbol.iterator](): Generator<readonly [key: Key, value: Value], void, undefined> {
    for (const { keys, values } of this.#pages) {
      for (const [position, key] of keys.entries()) yield [key, handOut(values[position] as Value)];
    }
  }

  /** Iterates over the keys in ascending order. */
  *keys(): Generator<Key, void, undefined> {
    for (const { keys } of this.#pages) yield* keys;
  }

  /** Iterates over the values in key order. */
  *values(): Generator<Value, void, undefined> {
    for (const { values } of this.#pages) for (const value of values) yield handOut(value);
  }

  /** Converts the table to a plain object, for `JSON.stringify`, logs and tests. */
  toJSON(): Readonly<Record<string, Value>> {
    conversions++;
    return Object.fromEntries(this) as Record<string, Value>;
  }
}

/** Returns whether `value` is a table of any copy of Flotilla. */
export function isTable(value: unknown): value is Table<unknown, unknown> {
  return value instanceof Table;
}

/** Returns whether `table` belongs to this copy of Flotilla. */
export function isOwnTable(table: object): boolean {
  return Object.prototype.isPrototypeOf.call(Table.prototype, table);
}

/** Formats a table like a `Map`, for Node's `console.log` and `util.inspect`. */
function inspectTable(
  this: Table<unknown, unknown>,
  depth: number | null,
  options: object,
  inspect: (value: unknown, options: object) => string,
): string {
  return inspect(new Map(this), { ...options, depth }).replace('Map', 'Table');
}

/** Builds the pages of a table from entries that are added in ascending key order. */
export class PageBuilder<Key, Value> {
  readonly #pages: { readonly keys: Key[]; readonly values: Value[] }[] = [];

  get done(): Pages<Key, Value> {
    return this.#pages;
  }

  /**
   * Appends an entry.
   * @throws TypeError if the key is invalid or not greater than the previous key
   */
  add(key: Key, value: Value): void {
    const last = this.#pages.at(-1);
    const before = last?.keys.at(-1);
    checkKey(key, before);
    if (before !== undefined && !comesBefore(before, key)) throw new TypeError('table keys are out of order');
    if (last === undefined || isPageBoundary(key)) {
      this.#pages.push({ keys: [key], values: [value] });
    } else {
      last.keys.push(key);
      last.values.push(value);
    }
  }
}

/**
 * Throws a `TypeError` unless `key` is a string or finite number of the same type as the table's other keys.
 * @param other any existing key of the table; undefined if it is empty
 */
function checkKey(key: unknown, other: unknown): void {
  const isKey = typeof key === 'string' || (Number.isFinite(key) && !Object.is(key, -0));
  if (!isKey) throw new TypeError(`table keys must be strings or finite numbers, not ${String(key)}`);
  if (other !== undefined && typeof other !== typeof key) {
    throw new TypeError(`this table has ${typeof other} keys, but ${String(key)} is a ${typeof key}`);
  }
}

/**
 * Returns whether `key` is a page boundary, which one key in `averageKeysPerPage` is on average. The hash is FNV-1a,
 * followed by the MurmurHash3 finalizer to mix the last characters into all bits.
 */
function isPageBoundary(key: unknown): boolean {
  const text = String(key);
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) % averageKeysPerPage === 0;
}

/**
 * Returns a spliced copy of `items`, like `toSpliced`. It uses spread, which V8 runs about a hundred times faster on
 * frozen arrays.
 */
function spliced<Item>(items: readonly Item[], at: number, count: number, ...others: readonly Item[]): Item[] {
  const copy = [...items];
  copy.splice(at, count, ...others);
  return copy;
}

function comesBefore(one: unknown, other: unknown): boolean {
  return (one as string) < (other as string);
}

/**
 * Returns how many of the first `count` positions satisfy `isBefore`, by binary search. Those positions must come
 * first.
 */
function countBefore(count: number, isBefore: (position: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the index of the page that contains `key`, or would contain it. */
function pageOf<Key>(pages: Pages<Key, unknown>, key: Key): number {
  return Math.max(0, countBefore(pages.length, (position) => !comesBefore(key, pages[position]?.keys[0])) - 1);
}

/** Returns the position of `key` in the sorted `keys`, or the position at which it would be inserted. */
function positionOf<Key>(keys: readonly Key[], key: Key): number {
  return countBefore(keys.length, (position) => comesBefore(keys[position], key));
}
