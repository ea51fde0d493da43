/**
 * Warns when a call shares something that is already open, and its machine or options therefore have no effect. This is
 * not an error, because equal code that is defined twice cannot be distinguished from closures over different values.
 */
import { editHint } from '../machine/machine.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Values that are nested more deeply count as different, which also ends the comparison of cyclic values. */
const maxDepth = 16;

/** Returns whether `value` is an array or an object literal, of any realm. */
function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || (prototype !== null && Object.getPrototypeOf(prototype) === null);
}

/**
 * Compares arrays and plain objects by content, machines by the options that defined them, and all other values
 * with `isSame`.
 */
function isEqual(values: readonly unknown[], isSame: typeof Object.is, depth = 0): boolean {
  const [one, other] = values.map((value) => (value as Fields | null | undefined)?.definedBy ?? value);
  if (isSame(one, other)) return true;
  if (depth > maxDepth || !isPlain(one) || !isPlain(other)) return false;
  return Object.keys({ ...one, ...other }).every((key) => isEqual([one[key], other[key]], isSame, depth + 1));
}

/** Returns the options among `names` that `given` sets to a value other than that in `kept`. */
export function ignoredOptions(
  kept: object,
  given: object,
  names: readonly string[] = Object.keys(given),
  isSame: typeof Object.is = Object.is,
): string[] {
  return names.filter((name) => {
    const value = (given as Fields)[name];
    return value !== undefined && !isEqual([(kept as Fields)[name] ?? false, value], isSame);
  });
}

/** Logs a warning, unless `warned` already contains it. */
export function warnOnce(warned: Set<string>, message: string): void {
  // oxlint-disable-next-line no-console -- the call succeeds, so no error can report this
  if (!warned.has(message)) console.warn(`flotilla: ${message}`);
  warned.add(message);
}

/** Warns about each of the options `names`, which an open group ignores. */
export function warnIgnored(warned: Set<string>, names: readonly string[]): void {
  for (const name of names) {
    warnOnce(warned, `an open group keeps its first \`${name}\`: reload or restart if it differs${editHint}`);
  }
}
