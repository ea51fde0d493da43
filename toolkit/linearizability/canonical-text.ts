/** Serializes the states, inputs and outputs of a model, so that the checker can compare them as strings. */
import { isArrayBuffer, isMap, isSet } from '../../src/realms.ts';

/**
 * Serializes a value as JSON with sorted properties, extended with `Map`, `Set`, `ArrayBuffer`, `bigint` and non-finite
 * numbers. As in JSON, `toJSON` is used, and `undefined` is omitted from objects and written as `null` elsewhere.
 * @param sortsEntries whether to ignore the insertion order of maps and sets. A model can observe that order, so states
 *   and inputs that differ in it must not be merged.
 */
export function canonicalText(value: unknown, sortsEntries = false): string {
  return serialize(value, sortsEntries) ?? 'null';
}

function serialize(given: unknown, sortsEntries: boolean): string | undefined {
  const value = hasToJson(given) ? given.toJSON() : given;
  if (typeof value === 'number') return String(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const parts: string[] = [];
  if (Array.isArray(value)) {
    for (const item of value) parts.push(serialize(item, sortsEntries) ?? 'null');
    return `[${parts.join(',')}]`;
  }
  if (isMap(value) || isSet(value)) {
    for (const entry of value) parts.push(serialize(entry, sortsEntries) ?? 'null');
    return `${isMap(value) ? 'Map' : 'Set'}(${(sortsEntries ? parts.sort() : parts).join(',')})`;
  }
  if (isArrayBuffer(value)) return `ArrayBuffer(${new Uint8Array(value).join(',')})`;
  for (const name of Object.keys(value).sort()) {
    const text = serialize((value as Readonly<Record<string, unknown>>)[name], sortsEntries);
    if (text !== undefined) parts.push(`${JSON.stringify(name)}:${text}`);
  }
  return `{${parts.join(',')}}`;
}

function hasToJson(value: unknown): value is { readonly toJSON: () => unknown } {
  return typeof value === 'object' && value !== null && 'toJSON' in value && typeof value.toJSON === 'function';
}
