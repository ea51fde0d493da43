/** Deep comparison of plain data, used for schema validation and presence values. */
import { isTable, type Table } from '../../encoding/immutable-sorted-map.ts';
import { isDate } from '../../encoding/is-date.ts';

type Fields = Record<string, unknown>;

/**
 * Returns the path of the first difference between two values, such as `.items[2].name`, appended to `path`. Returns
 * null if the values are deeply equal. An undefined field equals a missing field.
 */
export function differenceOf(one: unknown, other: unknown, path = ''): string | null {
  if (Object.is(one, other)) return null;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return path;
  if (isDate(one) && isDate(other)) return Object.is(one.getTime(), other.getTime()) ? null : path;
  if (one instanceof Uint8Array && other instanceof Uint8Array) return differenceOfBytes(one, other, path);
  if (isTable(one) && isTable(other)) return differenceOfTables(one, other, path);
  if (Array.isArray(one) && Array.isArray(other)) {
    if (one.length !== other.length) return `${path}.length`;
    return firstOf(one.keys(), (i) => differenceOf(one[i], other[i], `${path}[${i}]`));
  }
  if (!isRecord(one) || !isRecord(other)) return path;
  return differenceOfRecords(one, other, path);
}

/** Each command is compared with its schema's output, which shares most fields. Those need no path. */
function differenceOfRecords(one: Fields, other: Fields, path: string): string | null {
  const differenceAt = (key: string): string | null => {
    const field = ownOf(one, key);
    const otherField = ownOf(other, key);
    return Object.is(field, otherField) ? null : differenceOf(field, otherField, `${path}.${key}`);
  };
  const keys = Object.keys(one);
  const addedKeys = Object.keys(other).filter(
    (key, i) => key !== keys[i] && !Object.prototype.propertyIsEnumerable.call(one, key),
  );
  return firstOf(keys, differenceAt) ?? firstOf(addedKeys, differenceAt);
}

function firstOf<Item>(items: Iterable<Item>, find: (item: Item) => string | null): string | null {
  for (const item of items) {
    const found = find(item);
    if (found !== null) return found;
  }
  return null;
}

function ownOf(value: Fields, key: string): unknown {
  return Object.hasOwn(value, key) ? value[key] : undefined;
}

function isRecord(value: object): value is Fields {
  return !Array.isArray(value) && !isDate(value) && !(value instanceof Uint8Array) && !isTable(value);
}

function differenceOfTables(one: Table<unknown, unknown>, other: Table<unknown, unknown>, path: string): string | null {
  const keys = new Set([...one.keys(), ...other.keys()]);
  return firstOf(keys, (key) => {
    const name = `${path}.get(${JSON.stringify(key)})`;
    return one.has(key) && other.has(key) ? differenceOf(one.get(key), other.get(key), name) : name;
  });
}

function differenceOfBytes(one: Uint8Array, other: Uint8Array, path: string): string | null {
  if (one.byteLength !== other.byteLength) return `${path}.length`;
  const at = one.findIndex((byte, i) => byte !== other[i]);
  return at === -1 ? null : `${path}[${at}]`;
}
