/**
 * Compares states and results by content, for the convergence check and the chaos checker. The rules are those of
 * Node's `isDeepStrictEqual`, except that tables are compared by their rows.
 */
import { inspect, type InspectOptions, isDeepStrictEqual } from 'node:util';
import { isTable, type Table } from '../../src/encoding/immutable-sorted-map.ts';

/** Stands for a field, element or row that only the other value has. */
export const missing: unique symbol = Symbol('missing');

export interface Difference {
  /** The path from the compared values to the parts that differ, such as `.seats.get("A1").owner`. */
  readonly path: string;
  readonly one: unknown;
  readonly other: unknown;
}

/** Makes `inspect` print all of a value. */
export const unabridged: InspectOptions = { depth: Infinity, maxArrayLength: Infinity, maxStringLength: Infinity };

const maxValueLength = 200;
const maxListed = 6;

type Rows = Table<unknown, unknown> | ReadonlyMap<unknown, unknown>;

/** Returns whether two values have the same content. */
export function haveSameContent(one: unknown, other: unknown): boolean {
  return firstDifference(one, other) === null;
}

/** Returns the first place at which two values differ, or null if they have the same content. */
export function firstDifference(one: unknown, other: unknown): Difference | null {
  return differences(one, other, 1)[0] ?? null;
}

/** Returns the first `limit` places at which two values differ. */
export function differences(one: unknown, other: unknown, limit: number): readonly Difference[] {
  const found: Difference[] = [];
  // The state of a byte machine can be any object, also a circular one.
  const visited = new Map<object, Set<object>>();
  const compare = (pair: Difference): void => {
    if (Object.is(pair.one, pair.other)) return;
    if (!isObject(pair.one) || !isObject(pair.other)) {
      found.push(pair);
      return;
    }
    const partners = visited.get(pair.one) ?? new Set();
    if (partners.has(pair.other)) return;
    visited.set(pair.one, partners.add(pair.other));
    const parts = partsOf(pair.one, pair.other, pair.path);
    if (parts === null && !isDeepStrictEqual(pair.one, pair.other)) found.push(pair);
    for (const part of parts ?? []) {
      compare(part);
      if (found.length >= limit) return;
    }
  };
  compare({ path: '', one, other });
  return found;
}

/** Formats both sides of a difference. Of long values, it shows the part around the first differing character. */
export function formatSides({ one, other }: Difference): readonly [one: string, other: string] {
  const oneText = formatValue(one);
  const otherText = formatValue(other);
  let common = 0;
  while (common < oneText.length && oneText[common] === otherText[common]) common++;
  const start = common < maxValueLength / 2 ? 0 : common - maxValueLength / 4;
  const excerpt = (text: string): string => {
    if (text.length <= maxValueLength) return text;
    const end = start + maxValueLength;
    return `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}`;
  };
  return [excerpt(oneText), excerpt(otherText)];
}

function formatValue(value: unknown): string {
  return value === missing ? '(missing)' : inspect(value, { ...unabridged, breakLength: Infinity, compact: true });
}

/**
 * Returns an indented line for each of the first few places at which two values differ.
 * @param name the name of the values, such as `state`
 */
export function listDifferences(name: string, one: unknown, other: unknown, separator: string): readonly string[] {
  const found = differences(one, other, maxListed + 1);
  const lines = found.slice(0, maxListed).map((pair) => `  ${name}${pair.path}: ${formatSides(pair).join(separator)}`);
  return found.length > maxListed ? [...lines, '  and more'] : lines;
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Pairs the parts of two containers of the same kind. Returns null for values that are compared as a whole. */
function partsOf(one: object, other: object, path: string): Iterable<Difference> | null {
  if (isTable(one) && isTable(other)) return rowsOf(one, other, path);
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return null;
  if (isKeyedByValue(one) && isKeyedByValue(other)) return rowsOf(one, other, path);
  if (Array.isArray(one) && Array.isArray(other)) return elementsOf(one, other, path);
  return Object.prototype.toString.call(one) === '[object Object]' ? fieldsOf(one, other, path) : null;
}

function isKeyedByValue(value: object): value is ReadonlyMap<unknown, unknown> {
  return value instanceof Map && ![...value.keys()].some(isObject);
}

function* rowsOf(one: Rows, other: Rows, path: string): Iterable<Difference> {
  for (const key of new Set([...one.keys(), ...other.keys()])) {
    const row = (rows: Rows): unknown => (rows.has(key) ? rows.get(key) : missing);
    const name = typeof key === 'string' ? JSON.stringify(key) : String(key);
    yield { path: `${path}.get(${name})`, one: row(one), other: row(other) };
  }
}

function* elementsOf(one: readonly unknown[], other: readonly unknown[], path: string): Iterable<Difference> {
  for (let i = 0; i < Math.max(one.length, other.length); i++) {
    yield {
      path: `${path}[${i}]`,
      one: i < one.length ? one[i] : missing,
      other: i < other.length ? other[i] : missing,
    };
  }
}

function* fieldsOf(one: object, other: object, path: string): Iterable<Difference> {
  for (const key of new Set([...Object.keys(one), ...Object.keys(other)])) {
    const field = (fields: object): unknown => (Object.hasOwn(fields, key) ? Reflect.get(fields, key) : missing);
    const step = /^[a-z_$][\w$]*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
    yield { path: path + step, one: field(one), other: field(other) };
  }
}
