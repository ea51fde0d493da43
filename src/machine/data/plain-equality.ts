/** Compares two states or results exactly, at a cost that depends only on the parts that they do not share. */
import { isTable, type Table } from '../../encoding/immutable-sorted-map.ts';
import { isDate } from '../../encoding/is-date.ts';
import { differenceOf } from './plain-difference.ts';

export function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isDate(value) && !(value instanceof Uint8Array);
}

/** A table can belong to another copy of Flotilla, whose machines accept only their own class. */
export const classOf = (table: object): typeof Table => table.constructor as typeof Table;

export function partsOf(value: unknown): readonly unknown[] {
  if (!isContainer(value)) return [];
  if (isTable(value)) return [...classOf(value).pagesOf(value)];
  // V8 reads the elements of a frozen array much more slowly than those of a copy.
  return Array.isArray(value) ? [...(value as unknown[])] : Object.values(value);
}

/** Compares plain data. Unlike `differenceOf`, it builds no paths, and skips the pages that two tables share. */
export function isEqual(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (!isContainer(one) || !isContainer(other)) return differenceOf(one, other) === null;
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  if (!Array.isArray(one) && !isEqual(Object.keys(one), Object.keys(other))) return false;
  const parts = partsOf(one);
  const others = partsOf(other);
  return (
    parts.length === others.length && parts.every((part, i) => Object.is(part, others[i]) || isEqual(part, others[i]))
  );
}
