/**
 * Refuses an oversized command or presence value before anything copies it. Copying and encoding repeat a shared object
 * for each path to it, so 45 objects that refer to each other can expand to gigabytes.
 */
import { isTable } from '../../encoding/immutable-sorted-map.ts';
import { RaftError } from '../../errors.ts';
import { isBytes } from '../../realms.ts';

/** The limit of an encoded command, unless a test sets a lower one. */
export const maxCommandBytes: number = 1024 * 1024;

/** Deeper values are refused later, as are cycles and instances of classes. The walk does not enter any of them. */
const maxDepth = 128;

/**
 * Checks the input of a schema. Only its values are counted, and against the largest limit, because the schema may omit
 * or shorten some of them.
 * @throws RaftError TOO_LARGE
 */
export function checkSchemaInput(value: unknown, subject: string): void {
  if (!exceeds(value, maxCommandBytes, () => 1)) return;
  throw new RaftError('TOO_LARGE', `${subject} has more than ${maxCommandBytes} values${remedy}`);
}

/**
 * Checks a lower bound of the encoded size, in a time that is proportional to `maxBytes`.
 * @throws RaftError TOO_LARGE
 */
export function checkExpandedSize(value: unknown, maxBytes: number, subject: string): void {
  if (!exceeds(value, maxBytes, leastBytesOf)) return;
  throw new RaftError('TOO_LARGE', `${subject} has more than ${maxBytes} bytes${remedy}`);
}

const remedy = ': make it smaller, and replace objects that occur in it repeatedly with their ids';

const leastBytesOf = (value: unknown): number => 1 + (typeof value === 'string' || isBytes(value) ? value.length : 0);

function exceeds(root: unknown, limit: number, weigh: (value: unknown) => number): boolean {
  const path: object[] = [];
  let total = 0;
  function visit(value: unknown): boolean {
    total += weigh(value);
    if (total > limit) return true;
    if (typeof value !== 'object' || value === null || path.length > maxDepth || path.includes(value)) return false;
    path.push(value);
    for (const part of partsOf(value)) if (visit(part)) return true;
    path.pop();
    return false;
  }
  return visit(root);
}

function* keysAndValues(entries: Iterable<readonly [unknown, unknown]>): Iterable<unknown> {
  for (const entry of entries) yield* entry;
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value)) return value as unknown[];
  if (isTable(value)) return keysAndValues(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null;
  return isPlain ? [...Object.keys(value), ...(Object.values(value) as unknown[])] : [];
}
