/**
 * Serializes a plain-data state into small snapshot sections, and reads it back. Each section is quick to process, so a
 * page can yield to the event loop between sections, however large the state is. States are immutable, so all sections
 * reflect the same applied index (K5).
 *
 * A section is an array of a code followed by values. A large array, object or table is written as an opening section,
 * sections with its items, and a closing section. Large items are nested in the same way.
 */
import { encode } from '../../encoding/msgpack.ts';
import { isTable, PageBuilder, Table } from '../../encoding/immutable-sorted-map.ts';
import { repaired } from '../environment/byte-guard.ts';
import { canonicalInPlace, decodeList, sizeOf } from '../data/plain-data.ts';

/**
 * The target size of a section, in bytes. A section may exceed it by one item; strings and byte arrays are never split.
 */
const sectionBytes = 64 * 1024;

const code = {
  /**
   * Items of the innermost open container: elements, or alternating keys and values. If no container is open, the whole
   * state.
   */
  parts: 0,
  array: 1,
  object: 2,
  /** Opens an object with a null prototype. */
  bareObject: 3,
  table: 4,
  close: 5,
} as const;

type Container = readonly unknown[] | Readonly<Record<string, unknown>> | Table<unknown, unknown>;

/**
 * Lazily serializes a state into snapshot sections.
 * @param state a value returned by `canonical`
 */
export function* sectionsOf(state: unknown): Generator<Uint8Array, void, undefined> {
  if (isLarge(state)) yield* containerSections(state);
  else yield encodeParts([code.parts, state]);
}

/** The page runs between two sections, so each is repaired right before it is encoded. */
const encodeParts = (parts: readonly unknown[]): Uint8Array => encode(parts.map(repaired));

function isLarge(value: unknown): value is Container {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false;
  return sizeOf(value) > sectionBytes;
}

function* containerSections(container: Container): Generator<Uint8Array, void, undefined> {
  yield encode([codeOf(container)]);
  let parts = [code.parts] as unknown[];
  let size = 0;
  for (const part of itemsOf(container)) {
    const isOpened = isLarge(part);
    if (parts.length > 1 && (isOpened || size > sectionBytes)) {
      yield encodeParts(parts);
      parts = [code.parts];
      size = 0;
    }
    if (isOpened) {
      yield* containerSections(part);
    } else {
      parts.push(part);
      size += sizeOf(part);
    }
  }
  if (parts.length > 1) yield encodeParts(parts);
  yield encode([code.close]);
}

function codeOf(container: Container): number {
  if (Array.isArray(container)) return code.array;
  if (isTable(container)) return code.table;
  return Object.getPrototypeOf(container) === null ? code.bareObject : code.object;
}

function* itemsOf(container: Container): Generator<unknown, void, undefined> {
  if (Array.isArray(container)) {
    yield* container as readonly unknown[];
  } else if (isTable(container)) {
    for (const [key, value] of container) {
      yield key;
      yield value;
    }
  } else {
    const fields = container as Readonly<Record<string, unknown>>;
    for (const key of Object.keys(fields)) {
      yield key;
      yield fields[key];
    }
  }
}

/** Collects the items of an open container, and returns the finished array, object or table from `end`. */
interface Builder {
  add(part: unknown): void;
  end(): unknown;
}

function builderFor(kind: unknown): Builder {
  switch (kind) {
    case code.array: {
      const elements: unknown[] = [];
      return { add: (element) => elements.push(element), end: () => canonicalInPlace(elements) };
    }
    case code.object:
      return objectBuilder({});
    case code.bareObject:
      return objectBuilder(Object.create(null) as Record<string, unknown>);
    case code.table:
      return tableBuilder();
    default:
      throw new RangeError(`malformed snapshot: unknown section code ${String(kind)}`);
  }
}

/**
 * Creates a builder for items that alternate between keys and values. It calls `put` for each pair, and `whole` for the
 * result.
 */
function entryBuilder(put: (key: unknown, value: unknown) => void, whole: () => unknown): Builder {
  let open: { readonly key: unknown } | null = null;
  return {
    add: (part) => {
      if (open !== null) put(open.key, part);
      open = open === null ? { key: part } : null;
    },
    end: () => {
      if (open !== null) throw new RangeError('malformed snapshot: a key has no value');
      return canonicalInPlace(whole());
    },
  };
}

function objectBuilder(fields: Record<string, unknown>): Builder {
  const put = (key: unknown, value: unknown): void => {
    if (typeof key !== 'string') throw new RangeError('malformed snapshot: an object key is not a string');
    // Assigning to `__proto__` would set the prototype.
    if (key !== '__proto__') fields[key] = value;
    else Object.defineProperty(fields, key, { value, enumerable: true, writable: true, configurable: true });
  };
  return entryBuilder(put, () => fields);
}

/**
 * Creates a builder for a table. Each page is made canonical as soon as it is full, so that `end` has little work left.
 */
function tableBuilder(): Builder {
  const pages = new PageBuilder<unknown, unknown>();
  let canonicalPages = 0;
  const put = (key: unknown, value: unknown): void => {
    pages.add(key, value);
    for (; canonicalPages < pages.done.length - 1; canonicalPages++) canonicalInPlace(pages.done[canonicalPages]);
  };
  return entryBuilder(put, () => Table.ofPages(pages.done));
}

/** Rebuilds a state from the sections that `sectionsOf` wrote. */
export class StateReader {
  /** The builders of the open containers, from outermost to innermost. */
  readonly #opened: Builder[] = [];
  #state: { readonly state: unknown } | null = null;

  /**
   * Consumes the next section.
   * @throws Error if the section is malformed or out of order
   */
  add(section: Uint8Array): void {
    const [kind, ...parts] = decodeList(section);
    if (kind === code.parts) {
      for (const part of parts) this.#put(part);
      return;
    }
    if (kind !== code.close) {
      this.#opened.push(builderFor(kind));
      return;
    }
    const whole = this.#opened.pop();
    if (whole === undefined) throw new RangeError('malformed snapshot: unmatched end of a container');
    this.#put(whole.end());
  }

  #put(value: unknown): void {
    const innermost = this.#opened.at(-1);
    if (innermost !== undefined) {
      innermost.add(value);
      return;
    }
    if (this.#state !== null) throw new RangeError('malformed snapshot: a value follows the state');
    this.#state = { state: value };
  }

  /**
   * Returns the rebuilt state.
   * @throws Error if sections are missing
   */
  end(): unknown {
    if (this.#state === null || this.#opened.length > 0)
      throw new RangeError('truncated snapshot: the state is incomplete');
    return this.#state.state;
  }
}
