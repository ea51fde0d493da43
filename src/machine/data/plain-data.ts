/**
 * Plain data is what states, commands and results consist of: null, `undefined`, booleans, numbers, strings, byte
 * arrays, dates, and arrays, objects and tables of these.
 *
 * Every value passes through `canonical` before it becomes part of the replicated state. The output equals what a
 * snapshot would restore, including the order of keys, so a member that computed a value agrees with a member that
 * restored it. Every member rejects values that cannot be restored exactly.
 */
import { recognizeAcrossCopies } from '../../copies.ts';
import { checkShape, decode, encode } from '../../encoding/msgpack.ts';
import { isOwnTable, isTable, Table } from '../../encoding/immutable-sorted-map.ts';
import { isDate } from '../../encoding/is-date.ts';
import { rowsSymbol } from '../../encoding/table-comparison.ts';
import { isBytes, isDateOfAnyRealm } from '../../realms.ts';
import { IdentityBase } from './identity-base.ts';
import { protect } from './protected-bytes.ts';

/** The maximum nesting depth of states and results. */
const maxDepth = 128;

/**
 * The limits on a command's nesting depth and on the length of each of its arrays and objects. The depth is lower than
 * `maxDepth`, so that a command can be stored inside the state. The length lets a reducer spread any array of a command
 * into a call (`Math.max(...values)`): engines accept 65,536 arguments, or fewer with a small stack.
 */
const maxBoundedDepth = 64;
const maxBoundedItems = 32_768;

/**
 * The maximum estimated size of a value, so that it fits into a snapshot. The estimate counts bytes and UTF-16 code
 * units, plus `sizeOfValue` for each nested value.
 */
const maxSize = 256 * 1024 * 1024;
const sizeOfValue = 8;

/** How many bytes of memory a pass may fill with copies before it checks that the whole value is within `maxSize`. */
const uncheckedCopyBytes = 8 * 1024 * 1024;
/** Roughly the memory of an empty, marked object. */
const bytesOfObject = 128;

/** Thrown for a value that is not plain data, and so could not be restored exactly from a snapshot. */
export class NotPlain extends TypeError {
  override readonly name = 'NotPlain';

  static {
    recognizeAcrossCopies(this, 'NotPlain');
  }
}

/**
 * Thrown for a value that exceeds `maxSize` only with its keys, and with `bytesOfObject` for each new object. Stored
 * logs may have such values, so this never rejects a logged command: the sender refuses it beforehand (C50).
 */
export class TooMuchMemory extends RangeError {
  override readonly name = 'TooMuchMemory';

  static {
    recognizeAcrossCopies(this, 'TooMuchMemory');
  }
}

/** A longer key is counted also in a part that is shared, and not copied, because a snapshot repeats it. */
const maxShortKey = 64;

/** Objects with more fields than this are marked as canonical in a `WeakMap` instead of with private fields. */
const manyFields = 32;

/** V8 stores an object with more fields than this as a hash table, whose values it cannot list in one step. */
const maxFastFields = 1020;

/** A shorter array is visited whole, without comparing it to the previous state. */
const manyElements = 64;

/**
 * What a mark says about the parts of a value: its nesting depth times `level`, plus the flags for what it is or
 * contains. One number holds both, so that a value without such parts costs no further field or lookup.
 */
type Outline = number;
const flags = { bytes: 1, table: 2, longKey: 4 } as const;
const level = 8;

/** Returns the outline of two values together: the greater depth, and the flags of both. */
function join(one: Outline, other: Outline): Outline {
  return (one > other ? one : other) | ((one | other) & (level - 1));
}

/** State of one call of `canonical`. */
interface CanonicalPass {
  /**
   * A `decoded` value is known to be plain data, and may be modified in place. The rules for a `computed` one decide
   * what a logged command does, and must never change. For the others, see `canonicalMixed` and `canonicalInput`.
   */
  readonly origin: 'decoded' | 'computed' | 'mixed' | 'input';
  /** Whether dates and byte arrays of other realms are accepted. Never true for what a reducer returns. */
  readonly anyRealm: boolean;
  /** The ancestors of the value being visited, for detecting cycles and excessive depth. */
  readonly path: object[];
  size: number;
  /** The whole value. */
  readonly root: unknown;
  /** How much more may be copied before `root` is measured. See `beforeCopying`. */
  copyBudget: number;
  /** Called for each `{}` that was not canonical yet. */
  readonly onEmptyObject?: (() => void) | undefined;
  /** Whether to throw `TooMuchMemory`. */
  readonly limitsMemory?: boolean | undefined;
}

/** The range of an array that must be visited, and the outline and the total size of the elements outside it. */
interface ChangedRange {
  readonly start: number;
  readonly end: number;
  readonly outline: Outline;
  readonly size: number;
}

/**
 * Implements `canonical`, and marks each output object with private fields. A marked value is immutable and is not
 * checked again, so the cost of a command depends only on the data that it creates.
 *
 * `Object.isFrozen` cannot replace the mark, because applications also freeze values that are not plain data, such as
 * an object containing a `Set`. A `WeakSet` is slower: marking 300,000 objects takes 0.17 s instead of 0.03 s, and
 * every garbage collection has to scan the set.
 */
class CanonicalValue extends IdentityBase {
  /** Its depth is 0 for a date, and 1 for a flat array. */
  readonly #outline: Outline;
  readonly #size: number;
  /** See `knownHashOf`. */
  #hash = 0;

  private constructor(value: object, outline: Outline, size: number) {
    super(value);
    this.#outline = outline;
    this.#size = size;
  }

  /**
   * Holds the marks of objects with more than `manyFields` fields. A private field on such an object would slow down
   * every `{ ...object }` in a reducer: a command on a state with 100 fields would take 80 µs instead of 30 µs.
   */
  static readonly #largeObjectMarks: WeakMap<object, CanonicalValue> = new WeakMap();

  private static mark(value: object, outline: Outline, size: number, isLarge = false): void {
    const mark = new CanonicalValue(isLarge ? {} : value, outline, size);
    if (isLarge) CanonicalValue.#largeObjectMarks.set(value, mark);
  }

  static markOf(value: unknown): CanonicalValue | undefined {
    if (typeof value !== 'object' || value === null) return undefined;
    return #outline in value ? value : CanonicalValue.#largeObjectMarks.get(value);
  }

  static outlineOf(value: unknown): Outline {
    const mark = CanonicalValue.markOf(value);
    return mark === undefined ? 0 : mark.#outline;
  }

  static hashOf(value: object): number {
    const mark = CanonicalValue.markOf(value);
    return mark === undefined ? 0 : mark.#hash;
  }

  static setHash(value: object, hash: number): void {
    const mark = CanonicalValue.markOf(value);
    if (mark !== undefined) mark.#hash = hash;
  }

  /** Returns the estimated size of a canonical value, in the unit of `maxSize`. */
  static sizeOf(value: unknown): number {
    if (typeof value === 'string') return value.length + sizeOfValue;
    const mark = CanonicalValue.markOf(value);
    return sizeOfValue + (mark === undefined ? 0 : mark.#size);
  }

  /** Returns the canonical form of `value`, recursively, and adds its size to `pass.size`. See `canonical`. */
  static visit(value: unknown, pass: CanonicalPass, previous?: unknown): unknown {
    switch (typeof value) {
      case 'object':
        return value === null ? value : CanonicalValue.visitObject(value, pass, previous);
      case 'string':
        grow(pass, value.length);
        return value;
      case 'function':
      case 'symbol':
      case 'bigint':
        throw new NotPlain(`a ${typeof value} is not plain data`);
      default:
        return value;
    }
  }

  private static visitObject(value: object, pass: CanonicalPass, previous: unknown): object {
    const { path, size } = pass;
    const known = CanonicalValue.markOf(value);
    if (known !== undefined) {
      grow(pass, known.#size);
      return value;
    }
    if (value instanceof Uint8Array || (pass.anyRealm && isBytes(value))) {
      grow(pass, value.byteLength);
      beforeCopying(pass, value.byteLength);
      // Copy the array: it may be a view into a shared buffer, or a Node `Buffer`, which a snapshot would restore as a
      // plain `Uint8Array`.
      const copy = new Uint8Array(value);
      // An input is only encoded.
      if (pass.origin !== 'input') protect(copy);
      CanonicalValue.mark(copy, flags.bytes, value.byteLength);
      return copy;
    }
    if (isDate(value) || (pass.anyRealm && isDateOfAnyRealm(value))) {
      beforeCopying(pass, bytesOfObject);
      const copy = immutableDate(value);
      CanonicalValue.mark(copy, 0, 0);
      return Object.freeze(copy);
    }
    if (isTable(value)) return CanonicalValue.visitTable(value, pass);
    if (path.includes(value)) throw new NotPlain('a circular reference is not plain data');
    if (path.length > maxDepth) throw new NotPlain(tooDeep);
    path.push(value);
    const copy = Array.isArray(value)
      ? CanonicalValue.visitArray(value, pass, size, previous)
      : CanonicalValue.visitRecord(value as Fields, pass, size, previous);
    path.pop();
    return Object.freeze(copy);
  }

  private static visitArray(value: readonly unknown[], pass: CanonicalPass, size: number, previous: unknown): object {
    beforeCopying(pass, value.length * sizeOfValue);
    const copy = pass.origin === 'decoded' ? (value as unknown[]) : copyOfArray(value);
    CanonicalValue.markContainer(copy, CanonicalValue.visitElements(copy, pass, previous), pass.size - size);
    return copy;
  }

  private static visitRecord(value: Fields, pass: CanonicalPass, size: number, previous: unknown): object {
    const isSpreadTable = pass.origin !== 'decoded' && checkRecord(value, pass);
    const copy = pass.origin === 'decoded' ? value : copyOfRecord(value);
    if (isSpreadTable) Reflect.deleteProperty(copy, rowsSymbol);
    const keys = Object.keys(copy);
    beforeCopying(pass, keys.length * sizeOfValue);
    if (keys.length === 0) pass.onEmptyObject?.();
    // Listing 1,000 values takes 5 µs, versus 80 µs for looking up each key. The copy has no getters.
    const fields = isLargeAndFast(keys.length) ? Object.values(copy) : null;
    let outline = 0;
    let partsSize = keys.length * sizeOfValue;
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i] ?? '';
      if (key.length > maxShortKey) outline |= flags.longKey;
      const field = fields === null ? copy[key] : fields[i];
      if (typeof field === 'object' && field !== null && #outline in field) {
        // Fast path for fields that are already canonical. Most fields of a large object come from the previous state.
        partsSize += field.#size;
        const part = field.#outline;
        if (part !== outline) outline = join(outline, part);
        continue;
      }
      const passed = CanonicalValue.visit(field, pass, typeof field === 'object' ? childOf(previous, key) : undefined);
      // If `key` is `__proto__`, the copy already has it as an own field, so this does not set the prototype.
      if (passed !== field) copy[key] = passed;
      outline = join(outline, CanonicalValue.outlineOf(passed));
    }
    grow(pass, partsSize);
    CanonicalValue.markContainer(copy, outline, pass.size - size, keys.length > manyFields);
    return copy;
  }

  /**
   * Marks an array or object as canonical, after checking its total nesting depth.
   * @param parts the outline of its children, including children that were marked in an earlier call
   */
  private static markContainer(value: object, parts: Outline, size: number, isLarge = false): void {
    if (parts >= maxDepth * level) throw new NotPlain(tooDeep);
    CanonicalValue.mark(value, parts + level, size, isLarge);
  }

  /**
   * Returns the canonical form of a table by visiting its pages. Pages shared with an earlier canonical table are
   * skipped.
   */
  private static visitTable(table: Table<unknown, unknown>, pass: CanonicalPass): object {
    if (pass.origin === 'computed' && !isOwnTable(table)) {
      throw new NotPlain('this Table is from another copy of Flotilla: import it from the same one as defineMachine');
    }
    const { size } = pass;
    const pages = Table.pagesOf(table);
    const passed = CanonicalValue.visit(pages, pass) as typeof pages;
    const copy = passed === pages ? table : Table.ofPages(passed);
    CanonicalValue.mark(copy, CanonicalValue.outlineOf(passed) | flags.table, pass.size - size);
    return Object.freeze(copy);
  }

  /**
   * Replaces each element with its canonical form, and returns their outline. This loop is the
   * hot path for the pages of large tables. It is separate from `visitRecord` because V8 would optimize a shared loop
   * for only one of the two cases.
   */
  private static visitElements(elements: unknown[], pass: CanonicalPass, previous: unknown): Outline {
    const range = CanonicalValue.changedRange(elements, previous);
    const start = range?.start ?? 0;
    const end = range?.end ?? elements.length;
    let outline = range?.outline ?? 0;
    let size = (range?.size ?? 0) + (end - start) * sizeOfValue;
    for (let i = start; i < end; i++) {
      const element = elements[i];
      if (typeof element === 'string') size += element.length;
      else if (typeof element === 'object' && element !== null && #outline in element) {
        size += element.#size;
        const part = element.#outline;
        if (part !== outline) outline = join(outline, part);
      } else if (typeof element !== 'number') {
        const passed = CanonicalValue.visit(element, pass, childOf(previous, i));
        if (passed !== element) elements[i] = passed;
        outline = join(outline, CanonicalValue.outlineOf(passed));
      }
    }
    grow(pass, size);
    return outline;
  }

  /**
   * Excludes the prefix and the suffix that a long array shares with a canonical one. Null if that saves little.
   * Comparing an element is several times as fast as reading its mark, which V8 looks up among all shapes of objects.
   */
  private static changedRange(elements: readonly unknown[], previous: unknown): ChangedRange | null {
    const { length } = elements;
    if (length < manyElements || !Array.isArray(previous) || previous.length > 2 * length) return null;
    const mark = CanonicalValue.markOf(previous);
    if (mark === undefined) return null;
    // V8 reads the elements of a frozen array slowly.
    const old = [...(previous as unknown[])];
    let start = 0;
    let end = length;
    let oldEnd = old.length;
    while (start < end && start < oldEnd && elements[start] === old[start]) start++;
    while (start < end && start < oldEnd && elements[end - 1] === old[oldEnd - 1]) {
      end--;
      oldEnd--;
    }
    if (oldEnd - start > old.length / 2) return null;

    let size = mark.#size;
    for (let i = start; i < oldEnd; i++) size -= CanonicalValue.sizeOf(old[i]);
    // The deepest element, or the only one with a flag, may be gone. Usually the first one ends the search.
    let outline = 0;
    for (let i = 0; i < old.length && outline !== mark.#outline - level; i++) {
      if (i < start || i >= oldEnd) outline = join(outline, CanonicalValue.outlineOf(old[i]));
    }
    return { start, end, outline, size };
  }
}

function childOf(value: unknown, key: string | number): unknown {
  return typeof value === 'object' && value !== null && Object.hasOwn(value, key) ? (value as Fields)[key] : undefined;
}

function grow(pass: CanonicalPass, size: number): void {
  pass.size += size;
  if (pass.size > maxSize) throw tooLarge();
}

const tooLarge = (): NotPlain => new NotPlain(`the value exceeds the snapshot limit of ${maxSize} bytes`);

/**
 * Refuses an oversized value before its copy fills the heap. An object is copied once for each path to it, so a small
 * value can expand to gigabytes. Sharing the copies instead would show in `===`, and differ after a snapshot.
 */
function beforeCopying(pass: CanonicalPass, bytes: number): void {
  pass.copyBudget -= bytesOfObject + bytes;
  if (pass.copyBudget >= 0 || pass.origin === 'decoded') return;
  pass.copyBudget = Infinity;
  if (exceedsLimit(pass.root, 'size')) throw tooLarge();
  if (pass.limitsMemory === true) checkMemory(pass.root);
}

function checkMemory(value: unknown): void {
  if (!exceedsLimit(value, 'memory')) return;
  throw new TooMuchMemory(`with its keys and objects, the value exceeds the limit of ${maxSize} bytes`);
}

const hasLongKey = (value: unknown): boolean => (CanonicalValue.outlineOf(value) & flags.longKey) !== 0;

/**
 * Returns whether the canonical form of a value would exceed `maxSize`. It reads each object once, and checks nothing
 * else.
 * @param measure `size` counts as `sizeOf` does. For `memory`, see `TooMuchMemory`.
 */
function exceedsLimit(root: unknown, measure: 'size' | 'memory'): boolean {
  const limit = maxSize + sizeOfValue;
  const isMemory = measure === 'memory';
  const known = new Map<object, number>();

  function expandedSizeOf(value: unknown, depth: number): number {
    if (typeof value !== 'object' || value === null) return sizeOf(value);
    const isNew = !isCanonical(value);
    if (!isNew && !(isMemory && hasLongKey(value))) return sizeOf(value);
    if (isTable(value)) return expandedSizeOf(Table.pagesOf(value), depth);
    let size = sizeOfValue + (isMemory && isNew ? bytesOfObject : 0);
    if (isBytes(value)) return size + value.byteLength;
    if (known.has(value) || depth > maxDepth) return known.get(value) ?? size;
    // This ends a cycle.
    known.set(value, size);
    if (isMemory && !Array.isArray(value)) for (const key of Object.keys(value)) size += key.length;
    for (const part of Array.isArray(value) ? (value as unknown[]) : Object.values(value)) {
      size += expandedSizeOf(part, depth + 1);
      if (size > limit) break;
    }
    known.set(value, size);
    return size;
  }

  return expandedSizeOf(root, 0) > limit;
}

/** What a caller adds to the rules of a pass. */
type PassOptions = Pick<CanonicalPass, 'onEmptyObject' | 'limitsMemory'>;

function runPass(
  root: unknown,
  rules: Pick<CanonicalPass, 'origin' | 'anyRealm'> & PassOptions,
  previous?: unknown,
): unknown {
  const { origin, anyRealm, onEmptyObject, limitsMemory } = rules;
  const copyBudget = uncheckedCopyBytes;
  const pass = { origin, anyRealm, onEmptyObject, limitsMemory, root, path: [], size: 0, copyBudget };
  const value = CanonicalValue.visit(root, pass, previous);
  if (limitsMemory === true && hasLongKey(value)) checkMemory(value);
  return value;
}

/**
 * Returns the canonical form of `value`: an equal, deeply frozen value that is identical on every member. Parts that
 * are already canonical are shared and the rest is copied, so the caller may still mutate the original. Byte arrays
 * cannot be frozen, and are protected instead: see `protected-bytes.ts`.
 * @param previous the canonical value from which this one was derived. It saves time, and never affects the result.
 * @throws NotPlain if the value is not plain data, is circular, or is too deep or too large
 */
export function canonical<Value>(value: Value, previous?: unknown, options?: PassOptions): Value {
  return runPass(value, { origin: 'computed', anyRealm: false, ...options }, previous) as Value;
}

/** Like `canonical`, but also accepts the tables of other copies of Flotilla, and converts them. */
export function canonicalMixed<Value>(value: Value, previous?: unknown, options?: PassOptions): Value {
  return runPass(value, { origin: 'mixed', anyRealm: false, ...options }, previous) as Value;
}

/**
 * Like `canonical`, for a value from the application. Omits non-enumerable symbol keys, under which MobX and Solid keep
 * their bookkeeping, and accepts the tables of another bundle and the dates and byte arrays of another realm.
 */
export function canonicalInput(value: unknown): unknown {
  return runPass(value, { origin: 'input', anyRealm: true });
}

/** Like `canonical` or `canonicalMixed`, for a machine's `initial`, which may come from another realm. */
export function canonicalInitial<Value>(value: Value, origin: 'computed' | 'mixed'): Value {
  return runPass(value, { origin, anyRealm: true, limitsMemory: true }) as Value;
}

/** Returns the approximate encoded size of a canonical value in bytes, in constant time. */
export function sizeOf(value: unknown): number {
  return CanonicalValue.sizeOf(value);
}

/** Returns the hash that `rememberHash` has stored with a canonical value; 0 if there is none. */
export function knownHashOf(value: object): number {
  return CanonicalValue.hashOf(value);
}

export function rememberHash(value: object, hash: number): void {
  CanonicalValue.setHash(value, hash);
}

/** Returns whether a value is an object that `canonical` has returned, or a part of one. */
export function isCanonical(value: unknown): boolean {
  return CanonicalValue.markOf(value) !== undefined;
}

/** Returns whether a value is canonical, and is or contains a byte array. Takes constant time. */
export function holdsBytes(value: unknown): value is object {
  return (CanonicalValue.outlineOf(value) & flags.bytes) !== 0;
}

/** Returns whether a value is canonical, and is or contains a table. Takes constant time. */
export function holdsTables(value: unknown): value is object {
  return (CanonicalValue.outlineOf(value) & flags.table) !== 0;
}

/** Returns an array or object like `container`, with `parts` in place of its elements or `Object.values`. */
export function withParts(container: object, parts: readonly unknown[]): object {
  if (Array.isArray(container)) return parts;
  const record = Object.fromEntries(Object.keys(container).map((key, i) => [key, parts[i]]));
  return Object.setPrototypeOf(record, Object.getPrototypeOf(container) as object | null) as object;
}

/**
 * Like `canonical`, but freezes `value` in place instead of copying it. Use it only for freshly decoded data, or
 * containers built from such data.
 */
export function canonicalInPlace(value: unknown): unknown {
  return runPass(value, { origin: 'decoded', anyRealm: false });
}

type Fields = Record<string, unknown>;

/** The original, because `hidden-rows.ts` replaces it. */
const { getOwnPropertySymbols } = Object;

const tooDeep = `the value is nested more than ${maxDepth} levels deep`;

/**
 * Returns a shallow copy of an array.
 * @throws NotPlain if the array is sparse or an instance of an `Array` subclass
 */
function copyOfArray(elements: readonly unknown[]): unknown[] {
  // `Array.prototype` is itself an array, in every realm. The prototype of a subclass is not.
  if (!Array.isArray(Object.getPrototypeOf(elements))) throw new NotPlain(`${nameOf(elements)} is not plain data`);
  if (elements.includes(undefined) && Object.keys(elements).length < elements.length) {
    throw new NotPlain('an array with holes is not plain data');
  }
  return [...elements];
}

/**
 * Checks that `value` is a plain object, and returns whether a spread of a table has given it `rowsSymbol`.
 * @throws NotPlain if it is a class instance or has symbol keys
 */
function checkRecord(value: Fields, { origin }: CanonicalPass): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  // Plain objects from another realm, such as an iframe, have a different `Object.prototype`, so accept any prototype
  // whose own prototype is null.
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    throw new NotPlain(`${nameOf(value)} is not plain data`);
  }
  const symbols = getOwnPropertySymbols(value);
  for (const key of symbols) {
    const isOmitted = origin === 'input' && !Object.prototype.propertyIsEnumerable.call(value, key);
    if (!isOmitted && key !== rowsSymbol) throw new NotPlain('a symbol as a key is not plain data');
  }
  return symbols.includes(rowsSymbol);
}

function isLargeAndFast(fieldCount: number): boolean {
  return fieldCount > manyFields && fieldCount <= maxFastFields;
}

function copyOfRecord(value: Fields): Fields {
  if (Object.getPrototypeOf(value) === null) return Object.assign(Object.create(null), value) as Fields;
  // Prefer `Object.assign`: in V8, marking its result takes 0.1 µs, versus 3 µs for a spread copy. Spread only if
  // there is an own `__proto__` field, which `Object.assign` would set as the prototype.
  return Object.hasOwn(value, '__proto__') ? { ...value } : Object.assign({}, value);
}

function nameOf(value: object): string {
  return `an instance of ${value.constructor.name || 'a class'}`;
}

/* oxlint-disable no-restricted-globals -- a point in time is data; the clock is not read */
/** Throwing overrides for all `Date` setters. `Object.freeze` alone does not make a date immutable. */
const throwingSetters: PropertyDescriptorMap = Object.fromEntries(
  Object.getOwnPropertyNames(Date.prototype)
    .filter((name) => name.startsWith('set'))
    .map((name) => [name, { value: refuseToSet }]),
);

function refuseToSet(): never {
  throw new TypeError('dates in states and commands are immutable: copy this one with `new Date(date)`');
}

function immutableDate(value: Date): Date {
  const time = value.getTime();
  if (Number.isNaN(time)) throw new NotPlain('an invalid date is not plain data');
  return Object.defineProperties(new Date(time), throwingSetters);
}
/* oxlint-enable no-restricted-globals */

/**
 * Decodes plain data written by `encode`, and returns its canonical form. The result holds no views into `bytes`.
 * @throws Error if `bytes` is not exactly one plain data value
 */
export function decodePlain(bytes: Uint8Array): unknown {
  return canonicalInPlace(decode(bytes, maxDepth));
}

/**
 * Decodes an array of plain data, and returns the canonical form of each element.
 * @throws Error if `bytes` is not exactly one array of plain data
 */
export function decodeList(bytes: Uint8Array): unknown[] {
  const list = decode(bytes, maxDepth + 1);
  if (!Array.isArray(list)) throw new RangeError('malformed snapshot: a section is not an array');
  return list.map(canonicalInPlace);
}

/**
 * Encodes a command or presence value, enforcing the limits on depth and length. Does not mutate `value`.
 * @throws NotPlain if the value is not plain data or is nested too deeply
 * @throws RangeError if one of its arrays or objects is too long; see `decodeBounded`
 */
export function encodeBounded(value: unknown): Uint8Array {
  const plain = canonicalInput(value);
  if (Math.floor(CanonicalValue.outlineOf(plain) / level) > maxBoundedDepth) {
    throw new NotPlain(`commands and presence values may be nested at most ${maxBoundedDepth} levels deep`);
  }
  const bytes = encode(plain);
  checkShape(bytes, maxBoundedDepth, maxBoundedItems);
  return bytes;
}

/**
 * Decodes the output of `encodeBounded`.
 * @throws Error if `bytes` is not plain data, is nested more than 64 levels deep, or has an array or object with more
 *   than 32,768 items
 */
export function decodeBounded(bytes: Uint8Array): unknown {
  return canonicalInPlace(decode(bytes, maxBoundedDepth, maxBoundedItems));
}
