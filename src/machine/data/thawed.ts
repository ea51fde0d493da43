/** Copies plain data for the checks of `checkMachine` and development mode. */
import { isTable, Table } from '../../encoding/immutable-sorted-map.ts';
import { isDate } from '../../encoding/is-date.ts';

/** Returns a deep copy of `value` that is not frozen. */
export function thawed(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (isTable(value)) return new Table([...value].map(([key, part]) => [key, thawed(part)] as const));
  if (Array.isArray(value)) return value.map(thawed);
  if (isDate(value) || value instanceof Uint8Array) return structuredClone(value);
  const copy = Object.fromEntries(Object.entries(value).map(([key, part]) => [key, thawed(part)]));
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value) as object | null);
}
