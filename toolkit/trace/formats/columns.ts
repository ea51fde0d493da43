/** Compact storage for the events of a trace. As objects, a million events would need gigabytes. */

const pageBits = 12;
const pageSize = 1 << pageBits;

type Page = Uint8Array | Uint16Array | Uint32Array | Float64Array;

function pageFor(value: number): Page {
  if (value >>> 0 !== value) return new Float64Array(pageSize);
  if (value > 0xffff) return new Uint32Array(pageSize);
  return value > 0xff ? new Uint16Array(pageSize) : new Uint8Array(pageSize);
}

/** A growing array of numbers, which are 0 until set. Each page has the narrowest type that holds its values. */
export class NumberColumn {
  readonly #pages: (Page | undefined)[] = [];

  get(row: number): number {
    return this.#pages[row >> pageBits]?.[row % pageSize] ?? 0;
  }

  set(row: number, value: number): void {
    const page = this.#pages[row >> pageBits];
    if (page !== undefined) page[row % pageSize] = value;
    if (this.get(row) === value) return;
    const wider = pageFor(value);
    wider.set(page ?? []);
    wider[row % pageSize] = value;
    this.#pages[row >> pageBits] = wider;
  }
}

/** A column of non-negative integers, which are undefined until set. */
export class CountColumn {
  readonly #successors: NumberColumn = new NumberColumn();

  get(row: number): number | undefined {
    const successor = this.#successors.get(row);
    return successor === 0 ? undefined : successor - 1;
  }

  set(row: number, count: number | undefined): void {
    this.#successors.set(row, count === undefined ? 0 : count + 1);
  }
}

/** A column of values that repeat, such as names. Each distinct value is stored once, and has an id. */
export class DictionaryColumn<Value> {
  /** The distinct values by id, in order of appearance. */
  readonly values: Value[] = [];
  readonly #ids: Map<unknown, number> = new Map();
  readonly #rows: CountColumn = new CountColumn();

  idAt(row: number): number | undefined {
    return this.#rows.get(row);
  }

  get(row: number): Value | undefined {
    const id = this.idAt(row);
    return id === undefined ? undefined : this.values[id];
  }

  /** @param key identifies the value, if it is an object */
  set(row: number, value: Value | undefined, key: unknown = value): void {
    if (value !== undefined && !this.#ids.has(key)) this.#ids.set(key, this.values.push(value) - 1);
    this.#rows.set(row, this.#ids.get(key));
  }
}

/** The part of an array's interface that a list in a `ListColumn` has too. Positions must not be negative. */
export interface NumberList extends Iterable<number> {
  readonly length: number;
  at(position: number): number | undefined;
  slice(from: number): NumberList;
}

class StoredList implements NumberList {
  readonly length: number;
  readonly offset: number;
  readonly items: NumberColumn;

  constructor(items: NumberColumn, offset: number, length: number) {
    this.items = items;
    this.offset = offset;
    this.length = length;
  }

  at(position: number): number | undefined {
    return position < this.length ? this.items.get(this.offset + position) : undefined;
  }

  slice(from: number): NumberList {
    return new StoredList(this.items, this.offset + from, Math.max(0, this.length - from));
  }

  *[Symbol.iterator](): Iterator<number> {
    for (let i = 0; i < this.length; i++) yield this.items.get(this.offset + i);
  }
}

/** A column of lists of numbers. Reading a list, or storing a slice of one, copies nothing. */
export class ListColumn {
  readonly #items: NumberColumn = new NumberColumn();
  readonly #offsets: NumberColumn = new NumberColumn();
  readonly #lengths: CountColumn = new CountColumn();
  #size = 0;

  get(row: number): NumberList | undefined {
    const length = this.#lengths.get(row);
    return length === undefined ? undefined : new StoredList(this.#items, this.#offsets.get(row), length);
  }

  set(row: number, list: NumberList | undefined): void {
    this.#lengths.set(row, list?.length);
    if (list === undefined || list.length === 0) return;
    const isStored = list instanceof StoredList && list.items === this.#items;
    this.#offsets.set(row, isStored ? list.offset : this.#size);
    if (!isStored) for (const item of list) this.#items.set(this.#size++, item);
  }
}
