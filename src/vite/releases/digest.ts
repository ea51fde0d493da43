/** The hash behind fingerprints. */
import { createHash } from 'node:crypto';

/** Returns the entries of an object in an order that does not depend on the locale. */
export function sortedEntries<Value>(record: Readonly<Record<string, Value>>): [string, Value][] {
  return Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Hashes a JSON value to as many hexadecimal digits as a fingerprint has, or more. */
export function digestOf(value: unknown, digits = 32): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, digits);
}
