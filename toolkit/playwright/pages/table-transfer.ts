/**
 * Carries tables between a test and its pages, in both directions. Playwright would turn each into a plain object, so
 * the sender replaces it with a list of its rows.
 */
import { Table } from '../../../src/encoding/immutable-sorted-map.ts';

/** The only key of an object that stands for a table. */
const rowsKey = '\0flotilla.Table';

type Row = readonly [key: unknown, value: unknown];

/** Returns `value` with each table replaced by its rows. */
export function packTables<Value>(value: Value): Value {
  return replaced(value, (part, visit) =>
    isTableOfAnyRelease(part) ? { [rowsKey]: visit([...part]) } : null,
  ) as Value;
}

/** Restores the tables in a result of `packTables`. */
export function unpackTables<Value>(value: Value): Value {
  return replaced(value, (part, visit) => (rowsKey in part ? new Table(visit(part[rowsKey]) as Row[]) : null)) as Value;
}

/** A page may run a release whose tables `instanceof` does not recognize. */
function isTableOfAnyRelease(value: object): value is Iterable<Row> {
  const prototype = Object.getPrototypeOf(value) as { readonly constructor?: Partial<typeof Table> } | null;
  return typeof prototype?.constructor?.pagesOf === 'function';
}

type Replacer = (part: object, visit: (value: unknown) => unknown) => object | null;

/** Replaces parts of arrays and plain objects, and copies only the containers that change. */
function replaced(root: unknown, replace: Replacer): unknown {
  const results = new Map<object, object>();
  const visit = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (!results.has(value)) {
      // Ends the recursion in a circular value.
      results.set(value, value);
      results.set(value, replace(value, visit) ?? withParts(value, visit));
    }
    return results.get(value);
  };
  return visit(root);
}

function withParts(value: object, visit: (value: unknown) => unknown): object {
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = Array.isArray(value) || prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) return value;
  const parts: readonly Row[] = Object.entries(value);
  const visited = parts.map(([key, part]) => [key as string, visit(part)] as const);
  if (visited.every(([, part], i) => Object.is(part, parts[i]?.[1]))) return value;
  return Array.isArray(value) ? value.map(visit) : Object.fromEntries(visited);
}
