/** Decodes and compares the text forms of commands, for `command-comparison.ts`. */
import { utf8Encoder } from './utf8.ts';

/**
 * The results of a comparison, from equal to different. Values are `guessed` if only a doubtful encoding makes them
 * equal, `rounded` if they are equal as doubles, and `unclear` if serialization can explain their difference.
 */
const likenesses = ['same', 'guessed', 'rounded', 'unclear', 'different'] as const;

export type Likeness = (typeof likenesses)[number];

export const severityOf = (likeness: Likeness): number => likenesses.indexOf(likeness);

/** Returns whether two values count as one command, possibly with a note. */
export const isAlike = (likeness: Likeness): boolean => severityOf(likeness) < severityOf('unclear');

/** Returns whether two texts are so short and plain that one may encode the other by chance, as `31` does `1`. */
export function mayMatchByChance(one: unknown, other: unknown): boolean {
  if (typeof one !== 'string' || typeof other !== 'string') return false;
  const shorter = Math.min(one.length, other.length);
  return shorter < 3 || (shorter < 8 && /^[a-z\d]+$/i.test(one + other));
}

const isByte = (value: unknown): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= -128 && value <= 255;

/** Returns each sequence of bytes that a value can stand for: as a list, or as UTF-8, base64 or hexadecimal text. */
export function bytesIn(value: unknown): Uint8Array[] {
  if (Array.isArray(value)) return value.every(isByte) ? [Uint8Array.from(value)] : [];
  if (typeof value !== 'string') return [];
  const readings: Uint8Array[] = [utf8Encoder().encode(value)];
  const base64 = value.replace(/={1,2}$/, '');
  if (/^[\w+/-]+$/.test(base64) && base64.length % 4 !== 1) {
    const binary = atob(base64.replaceAll('-', '+').replaceAll('_', '/'));
    const bytes = Uint8Array.from(binary, (character) => character.codePointAt(0) ?? 0);
    // `atob` ignores the spare bits of the last character, so `ab` and `ac` would have the same bytes.
    const isExact =
      btoa(binary)
        .replace(/={1,2}$/, '')
        .at(-1) === base64.at(-1);
    if (isExact || base64.length % 4 === 0) readings.push(bytes);
  }
  const hex = value.replace(/^0x/, '');
  if (/^[\da-f]+$/i.test(hex) && hex.length % 2 === 0) {
    readings.push(Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)));
  }
  // Go and Java print bytes as a list, and Python as a literal.
  if (/^\[[-\d, ]+\]$/.test(value)) readings.push(...bytesIn(value.match(/-?\d+/g)?.map(Number)));
  if (/^b(['"]).*\1$/s.test(value)) readings.push(utf8Encoder().encode(value.slice(2, -1)));
  return readings;
}

/** Returns the encoding of a text that is evidently not meant to be read, such as a digest. */
export function encodingOf(text: string): 'hex' | 'base64' | null {
  if (text.length >= 8 && /^(?:0x)?[\da-f]+$/i.test(text)) return 'hex';
  const isMixed = /[a-z]/.test(text) && /[A-Z]/.test(text) && /[\d+/=]/.test(text);
  return text.length >= 12 && text.length % 4 === 0 && isMixed && /^[\w+/-]+={0,2}$/.test(text) ? 'base64' : null;
}

/** A pointer as C, Go, Python and Rust print it, or the identity hash in Java's default `toString`. */
const address = /\b0x[\da-f]{6,16}\b|(?<=[\w;])@[\da-f]{4,8}\b/gi;
const token = /-?\d+(?:\.\d+)?(?:e[+-]?\d+)?(?![\p{L}\d])|[\p{L}\p{M}\d]+|[^\s=:,;&|_'"`()[\]{}<>]/gu;
const brackets = /[()[\]{}<>]/g;
const separators = /[\s=:,;&|_'"`]/g;
const timestamp = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/;

export const replaceAddresses = (text: string, replacement: string): string => text.replaceAll(address, replacement);

/** Splits a text into words, numbers and operators, regardless of case and of the notation of numbers. */
function tokensOf(text: string): string[] {
  const tokens = text.normalize().toLowerCase().match(token) ?? [];
  return tokens
    .filter((each) => !/^(?:null|nil|none|undefined)$/.test(each))
    .map((each) => (/^-?\d/.test(each) && !Number.isNaN(Number(each)) ? String(Number(each)) : each));
}

/** Returns whether the shorter list consists of tokens of the longer one, in any order. */
function isContained(one: readonly string[], other: readonly string[]): boolean {
  if (one.length > other.length) return isContained(other, one);
  const counts = new Map<string, number>();
  for (const each of other) counts.set(each, (counts.get(each) ?? 0) + 1);
  return one.every((each) => {
    const count = counts.get(each) ?? 0;
    counts.set(each, count - 1);
    return count > 0;
  });
}

const charactersIn = (text: string, pattern: RegExp): string => [...new Set(text.match(pattern))].sort().join('');

/** Sorts the parts of a text such as `b=2, a=1`. */
function sortedFields(text: string): string {
  const fields = text.split(/(?<![\s,;&])[\s,;&]+(?=\w+[=:])/);
  return fields
    .map((field) => tokensOf(field).join(' '))
    .sort()
    .join(',');
}

/** Returns whether `short` is `long` with its end cut off, or without a qualifier as in `Op.PUT`. */
function isAbbreviation(short: string, long: string): boolean {
  const start = short.replace(/(?:…|\.{3})$/, '');
  if (start !== short && long.startsWith(start)) return true;
  return long.endsWith(short) && /^[A-Z]\w*(?:\.|::)$/.test(long.slice(0, -short.length));
}

/** Compares two unequal texts that are not JSON. They may be commands, or what a `toString` method made of them. */
export function compareTexts(one: string, other: string): Likeness {
  if (encodingOf(one) !== encodingOf(other)) return 'unclear';
  const left = replaceAddresses(one, '');
  const right = replaceAddresses(other, '');
  if (left === right) return 'unclear';
  if (encodingOf(one) !== null) return 'different';
  if (isAbbreviation(one, other) || isAbbreviation(other, one)) return 'unclear';
  if (one.includes('\\') !== other.includes('\\')) return 'unclear';
  if (timestamp.test(one) && Date.parse(one) === Date.parse(other)) return 'unclear';
  // A value that loses its type in transit is printed with other brackets, or without the names of types and fields.
  const shape = charactersIn(left, brackets);
  if (shape !== charactersIn(right, brackets)) return 'unclear';
  const isOtherNotation = charactersIn(left, separators) !== charactersIn(right, separators);
  if ((shape !== '' || isOtherNotation) && isContained(tokensOf(left), tokensOf(right))) return 'unclear';
  return sortedFields(left) === sortedFields(right) ? 'unclear' : 'different';
}
