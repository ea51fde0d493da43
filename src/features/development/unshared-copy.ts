/**
 * Copies a state as a snapshot restores it: no object occurs twice in the copy, or also in the original. Each copy
 * reuses the unchanged parts of the preceding one, so that its cost depends only on what a command has changed.
 */
import { isTable, type Table } from '../../encoding/immutable-sorted-map.ts';
import { classOf, isContainer, partsOf } from '../../machine/data/plain-equality.ts';
import { thawed } from '../../machine/data/thawed.ts';

/** A value and its unshared copy. */
export interface Copied {
  readonly original: unknown;
  readonly copy: unknown;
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
