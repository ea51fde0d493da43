/**
 * Copies a state as a snapshot restores it: no object occurs twice in the copy, or also in the original. Each copy
 * reuses the unchanged parts of the preceding one, so that its cost depends only on what a command has changed.
 */
import { isTable, type Table } from '../../encoding/immutable-sorted-map.ts';
import { isDate } from '../../machine/data/plain-data.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import { thawed } from '../../machine/data/thawed.ts';

/** A value and its unshared copy. */
export interface Copied {
  readonly original: unknown;
  readonly copy: unknown;
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isDate(value) && !(value instanceof Uint8Array);
}

/** A table can belong to another copy of Flotilla, whose machines accept only their own class. */
const classOf = (table: object): typeof Table => table.constructor as typeof Table;

function partsOf(value: unknown): readonly unknown[] {
  if (!isContainer(value)) return [];
  if (isTable(value)) return [...classOf(value).pagesOf(value)];
  // V8 reads the elements of a frozen array much more slowly than those of a copy.
  return Array.isArray(value) ? [...(value as unknown[])] : Object.values(value);
}

/** Returns a container of the same kind and with the same keys. */
function withParts(container: object, parts: readonly unknown[]): unknown {
  if (Array.isArray(container)) return parts;
  if (isTable(container)) return classOf(container).ofPages(parts as ReturnType<typeof Table.pagesOf>);
  // Without a prototype, `__proto__` is an ordinary key.
  const record = Object.create(null) as Record<string, unknown>;
  for (const [i, key] of Object.keys(container).entries()) record[key] = parts[i];
  return Object.setPrototypeOf(record, Object.getPrototypeOf(container) as object | null);
}

/** Returns an unshared copy of `value`. It takes each part of `earlier` at most once, which keeps it unshared. */
export function unsharedCopy(value: unknown, earlier?: Copied): unknown {
  if (earlier !== undefined && Object.is(value, earlier.original)) return earlier.copy;
  if (!isContainer(value)) return thawed(value);
  const parts = partsOf(value);
  const originals = partsOf(earlier?.original);
  const copies = partsOf(earlier?.copy);
  const result = [...parts];
  // Most commands change one place, so the parts before and after it need no lookup.
  let start = 0;
  let end = parts.length;
  let earlierEnd = originals.length;
  for (; start < end && start < earlierEnd && Object.is(parts[start], originals[start]); start++)
    result[start] = copies[start];
  while (start < end && start < earlierEnd && Object.is(parts[end - 1], originals[earlierEnd - 1]))
    result[--end] = copies[--earlierEnd];
  /** The copies of the parts in between, by their originals. */
  const unused = new Map<unknown, unknown>();
  for (let i = start; i < earlierEnd; i++) {
    if (isContainer(originals[i])) unused.set(originals[i], copies[i]);
  }
  const changed: number[] = [];
  for (let i = start; i < end; i++) {
    if (typeof parts[i] !== 'object') continue;
    result[i] = unused.get(parts[i]);
    if (!unused.delete(parts[i])) changed.push(i);
  }
  // A changed part probably derives from the next one that has disappeared. A wrong guess only costs time.
  const replaced = [...unused].map(([original, copy]) => ({ original, copy }));
  for (const [n, i] of changed.entries()) result[i] = unsharedCopy(parts[i], replaced[n]);
  return withParts(value, result);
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
