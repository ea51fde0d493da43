/**
 * Compares two logged commands, for `command-safety.ts`. A leader often logs the object that its client passed, and a
 * follower what it decoded from a message. Two commands are therefore `different` only if they have the same form, and
 * differ in a value.
 */
import type { LoggedCommand } from './command-store.ts';
import { areSameBytes, bytesIn, compareTexts, encodingOf, type Likeness } from './command-texts.ts';
import { textIn } from './utf8.ts';
import { isObject, jsonOf } from './lines.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Values that are nested more deeply are not compared, which bounds the recursion. */
const maxDepth = 64;

const noOp = /^no[-_ ]?op$/i;
/** Fields that describe one server's copy of an entry, or the type that a decoder chose for it. */
const localField = /^(?:(?:is)?(?:committed|applied|replicated)|responses?|acks|reply|result|[@$](?:type|class|id))$/;

export function compareCommands(one: LoggedCommand, other: LoggedCommand): Likeness {
  const haveHashes = one.hash !== undefined && other.hash !== undefined;
  const ofHashes = haveHashes ? compareHashes(one.hash, other.hash) : 'unclear';
  if (one.command === undefined || other.command === undefined) return ofHashes;
  if (ofHashes === 'same') return 'same';
  const left = decoded(one.command);
  const right = decoded(other.command);
  const likeness = compareValues(left, right, 0);
  if (likeness === 'same' || (isNoOp(left) && isNoOp(right))) return 'same';
  return isNoOp(left) || isNoOp(right) ? 'unclear' : likeness;
}

/**
 * Returns whether a command can have become another through a value that it contains, such as a list. Commands that
 * differ in a plain field of their own, such as a key, are more likely two commands. Hashes rule nothing out.
 */
export function differOnlyInside(one: LoggedCommand, other: LoggedCommand): boolean {
  if (one.command === undefined || other.command === undefined) return true;
  const left = unpacked(decoded(one.command));
  const right = unpacked(decoded(other.command));
  if (typeof left === 'string' && typeof right === 'string') {
    // In a printed command, a nested value begins with a bracket.
    const printedHead = /^.+?[[{]/s.exec(left)?.[0];
    return printedHead !== undefined && right.startsWith(printedHead);
  }
  if (!isObject(left) || !isObject(right)) return false;
  return Object.entries(left).every(
    ([name, value]) => (isObject(value) && isObject(right[name])) || !areDifferent(value, right[name]),
  );
}

const areDifferent = (one: unknown, other: unknown): boolean => compareValues(one, other, 0) === 'different';

function compareHashes(one: string, other: string): Likeness {
  const left = one.toLowerCase().replace(/^(?:\w+:)?(?:0x)?0*/, '');
  const right = other.toLowerCase().replace(/^(?:\w+:)?(?:0x)?0*/, '');
  if (left === right || haveSameBytes(one, other)) return 'same';
  const shorter = Math.min(one.length, other.length);
  const isShortened = shorter >= 6 && (left.startsWith(right) || right.startsWith(left));
  // A hash that is printed as a number can lack a few leading digits.
  const isOtherSize = Math.abs(one.length - other.length) > 3 && Math.max(one.length, other.length) >= 16;
  const isOtherEncoding = shorter >= 16 && (encodingOf(one) === 'hex') !== (encodingOf(other) === 'hex');
  const isOtherAlgorithm = /^\w+:/.exec(one)?.[0] !== /^\w+:/.exec(other)?.[0];
  return isShortened || isOtherSize || isOtherEncoding || isOtherAlgorithm ? 'unclear' : 'different';
}

/** Returns whether serializers may omit a value, or write it in place of one that they lost. */
export function isEmpty(value: unknown, depth = 0): boolean {
  if (!isObject(value)) return value === undefined || value === null || value === '' || value === 0 || value === false;
  if (Array.isArray(value)) return value.length === 0;
  return depth < maxDepth && Object.values(value).every((field) => isEmpty(field, depth + 1));
}

/** Returns whether a command is a no-op, or has lost its content. `0` and `{"x": 0}` are ordinary commands. */
function isNoOp(command: unknown): boolean {
  if (typeof command === 'string') return command === '' || noOp.test(command);
  if (!isObject(command)) return command === null;
  const values = Object.values(command);
  return isEmpty(command) && (values.length === 0 || values.some((value) => value !== 0 && value !== false));
}

/** Parses JSON text, also if it was serialized twice, and turns JavaScript's forms of bytes into a list. */
function decoded(value: unknown): unknown {
  if (typeof value === 'string') {
    const parsed = /^\s*(?:[[{"]|(?:true|false|null)\s*$)/.test(value) ? jsonOf(value) : undefined;
    return parsed === undefined ? value : decoded(parsed);
  }
  if (!isObject(value) || Array.isArray(value)) return value;
  if (value.type === 'Buffer' && Array.isArray(value.data)) return value.data;
  const keys = Object.keys(value);
  return keys.length > 0 && keys.every((key, i) => key === String(i)) ? Object.values(value) : value;
}

const mayBeBytes = (value: unknown): boolean => typeof value === 'string' || Array.isArray(value);

function haveSameBytes(one: unknown, other: unknown): boolean {
  if (!mayBeBytes(one) || !mayBeBytes(other)) return false;
  const readings = bytesIn(other);
  return bytesIn(one).some((bytes) => readings.some((each) => areSameBytes(bytes, each)));
}

/** Returns what a value encodes as the bytes of JSON text, or else the value itself. */
function unpacked(value: unknown): unknown {
  // Encoded bytes have no braces or double quotes, which saves decoding most printed values.
  if (typeof value === 'string' && /^[^b].*[{}"]/s.test(value)) return value;
  const texts = bytesIn(value).map(textIn);
  return (
    texts
      .filter((text) => /^\s*[[{"]/.test(text))
      .map(jsonOf)
      .find((each) => each !== undefined) ?? value
  );
}

function numberIn(value: unknown): number | undefined {
  if (typeof value === 'number') return value;
  const isNumeric = typeof value === 'string' && /^-?\d+(?:\.\d+)?(?:e[+-]?\d{1,3})?$/i.test(value.trim());
  return isNumeric ? Number(value) : undefined;
}

function compareValues(one: unknown, other: unknown, depth: number): Likeness {
  if (one === other) return 'same';
  if (depth > maxDepth) return 'unclear';
  const plain = decoded(one);
  const otherPlain = decoded(other);
  if (haveSameBytes(plain, otherPlain)) return 'same';
  const left = unpacked(plain);
  const right = unpacked(otherPlain);
  if (left === right) return 'same';
  if (left === undefined || left === null) return isEmpty(right) ? 'same' : 'unclear';
  if (right === undefined || right === null) return isEmpty(left) ? 'same' : 'unclear';
  if (Array.isArray(left) && Array.isArray(right)) return compareLists(left, right, depth + 1);
  if (Array.isArray(left) || Array.isArray(right)) return 'unclear';
  if (isObject(left) && isObject(right)) return compareObjects(left, right, depth + 1);
  return compareScalars(left, right);
}

function compareScalars(one: unknown, other: unknown): Likeness {
  const left = numberIn(one);
  const right = numberIn(other);
  if (left !== undefined && right !== undefined) {
    // Two texts can have more digits than a double holds.
    const isRounded = typeof one === typeof other && Math.abs(left) > Number.MAX_SAFE_INTEGER;
    if (left === right) return isRounded ? 'unclear' : 'same';
    const isSinglePrecision = !Number.isInteger(left) && Math.fround(left) === Math.fround(right);
    return isSinglePrecision ? 'unclear' : 'different';
  }
  if (typeof one === 'string' && typeof other === 'string') return compareTexts(one, other);
  return typeof one === typeof other ? 'different' : 'unclear';
}

function worstOf(parts: readonly Likeness[]): Likeness {
  if (parts.includes('different')) return 'different';
  return parts.includes('unclear') ? 'unclear' : 'same';
}

function compareLists(one: readonly unknown[], other: readonly unknown[], depth: number): Likeness {
  if (one.length > other.length) return compareLists(other, one, depth);
  const rest = other.slice(one.length);
  if (rest.some((item) => item !== null)) return 'different';
  return worstOf(one.map((item, i) => compareValues(item, other[i], depth)));
}

/** Returns an object's fields by name. Ignores case and separators, unless that would merge two of them. */
function fieldsOf(object: Fields): ReadonlyMap<string, unknown> {
  const entries = Object.entries(object);
  const fields = new Map(entries.map(([key, value]) => [key.toLowerCase().replaceAll(/[_-]/g, ''), value]));
  return fields.size === entries.length ? fields : new Map(entries);
}

function compareObjects(one: Fields, other: Fields, depth: number): Likeness {
  const left = fieldsOf(one);
  const right = fieldsOf(other);
  const names = [...new Set([...left.keys(), ...right.keys()])];
  if (left.size === 1 && right.size === 1 && names.length === 2) {
    // The only field may have been renamed, which does not explain another value.
    const ofValues = compareValues(Object.values(one)[0], Object.values(other)[0], depth);
    return worstOf([ofValues, 'unclear']);
  }
  return worstOf(
    names.map((name) => {
      const likeness = compareValues(left.get(name), right.get(name), depth);
      return likeness === 'different' && localField.test(name) ? 'unclear' : likeness;
    }),
  );
}
