/**
 * Describes values as short text, and lists their parts one page at a time. The length of the output does not depend on
 * the size of the value. The state of a byte machine need not be plain data, so any value is accepted.
 */
import type { Table, TablePage } from '../../src/encoding/immutable-sorted-map.ts';

type Fields = Readonly<Record<string, unknown>>;
type Part = readonly [label: string, value: unknown];

/** The parts of a container, or the rows of a long string or a byte array. */
export interface Parts {
  readonly count: number;
  slice(from: number, to: number): Part[];
}

/** Text that is displayed without quotes. */
class Row {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const bytesInRow = 16;
const charactersInRow = 60;

/** Returns the pages of a `Table`, even of another copy of the library such as `flotilla/browser`; otherwise null. */
export function pagesOf(value: object): readonly TablePage<unknown, unknown>[] | null {
  const kind = (Object.getPrototypeOf(value) as { readonly constructor?: Partial<typeof Table> } | null)?.constructor;
  return kind?.pagesOf?.(value as Table<unknown, unknown>) ?? null;
}

/** Returns whether a value is an array, or a typed array such as a `Uint8Array`. */
export const isList = (value: unknown): value is ArrayLike<unknown> =>
  Array.isArray(value) || (ArrayBuffer.isView(value) && 'length' in value);

export const shorten = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length)}…` : text;

/** Returns whether a key needs no quotes. */
export const isIdentifier = (key: string): boolean => key.length <= 40 && /^[\p{L}_$][\p{L}\d_$]*$/u.test(key);

const hexOf = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');

function indexed(count: number, partAt: (position: number) => Part): Parts {
  const slice: Parts['slice'] = (from, to) =>
    Array.from({ length: Math.max(0, Math.min(to, count) - from) }, (_, i) => partAt(from + i));
  return { count, slice };
}

function keyed(count: number, entries: () => Iterable<readonly [unknown, unknown]>): Parts {
  const slice: Parts['slice'] = (from, to) => {
    const parts: Part[] = [];
    let position = 0;
    for (const [key, value] of entries()) {
      if (position >= to) break;
      if (position++ >= from) parts.push([typeof key === 'object' ? `#${position}` : textOf(key, 40), value]);
    }
    return parts;
  };
  return { count, slice };
}

function tableParts(pages: readonly TablePage<unknown, unknown>[]): Parts {
  const slice: Parts['slice'] = (from, to) => {
    const parts: Part[] = [];
    let start = 0;
    for (const { keys, values } of pages) {
      if (start >= to) break;
      const end = Math.min(keys.length, to - start);
      for (let i = Math.max(0, from - start); i < end; i++) parts.push([textOf(keys[i], 40), values[i]]);
      start += keys.length;
    }
    return parts;
  };
  return { count: pages.reduce((sum, { keys }) => sum + keys.length, 0), slice };
}

/** Returns the parts of a value, or null if `textOf` shows all of it. */
export function partsOf(value: unknown): Parts | null {
  if (typeof value === 'string' && value.length > charactersInRow) {
    return indexed(Math.ceil(value.length / charactersInRow), (row) => {
      const from = row * charactersInRow;
      return [String(from), value.slice(from, from + charactersInRow)];
    });
  }
  if (typeof value !== 'object' || value === null || value instanceof Date || value instanceof Row) return null;
  if (value instanceof Uint8Array) {
    return indexed(Math.ceil(value.length / bytesInRow), (row) => {
      const from = row * bytesInRow;
      return [String(from), new Row(hexOf(value.subarray(from, from + bytesInRow)))];
    });
  }
  if (isList(value)) return indexed(value.length, (i) => [String(i), value[i]]);
  if (value instanceof Map || value instanceof Set) return keyed(value.size, () => value.entries());
  const pages = pagesOf(value);
  if (pages !== null) return tableParts(pages);
  const keys = Object.keys(value);
  return indexed(keys.length, (i) => {
    const key = keys[i] ?? '';
    return [isIdentifier(key) ? key : textOf(key, 40), (value as Fields)[key]];
  });
}

/** Describes a value on one line of about `length` characters, and marks omissions with `…`. */
export function textOf(value: unknown, length = 80): string {
  if (typeof value === 'string') return JSON.stringify(shorten(value, Math.max(12, length)));
  if (typeof value === 'function') return 'function';
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? '-0' : shorten(String(value), 80);
  if (value instanceof Row) return value.text;
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? 'Invalid Date' : value.toISOString();
  if (value instanceof Uint8Array) {
    const shown = Math.max(4, Math.floor(length / 4));
    return `Bytes(${value.length}) <${hexOf(value.subarray(0, shown))}${value.length > shown ? ' …' : ''}>`;
  }
  return containerText(value, length);
}

function containerText(value: object, length: number): string {
  const parts = partsOf(value);
  const count = parts?.count ?? 0;
  const items: string[] = [];
  // The brackets count, so that the description of a cyclic value ends.
  let left = length - 4;
  for (const [label, part] of parts?.slice(0, Math.ceil(left / 3)) ?? []) {
    if (left <= 0) break;
    const name = isList(value) || value instanceof Set ? '' : `${label}: `;
    const item = name + textOf(part, left - name.length);
    items.push(item);
    left -= item.length + 2;
  }
  if (items.length < count) items.push(`… ${count - items.length} more`);
  if (isList(value)) return `[${items.join(', ')}]`;
  const kind = pagesOf(value) ? 'Table' : value instanceof Map ? 'Map' : value instanceof Set ? 'Set' : null;
  return `${kind === null ? '' : `${kind}(${count}) `}{${items.join(', ')}}`;
}
