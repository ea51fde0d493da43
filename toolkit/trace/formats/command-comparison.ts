/**
 * Compares two logged commands, for `command-safety.ts`. A leader often logs the object that its client passed, and a
 * follower what it decoded from a message. Two commands are therefore `different` only if they have the same form, and
 * differ in a value.
 */
import { equalBytes } from '../../../src/realms.ts';
import type { LoggedCommand } from './command-store.ts';
import {
  bytesIn,
  compareTexts,
  encodingOf,
  isAlike,
  type Likeness,
  mayMatchByChance,
  severityOf,
} from './command-texts.ts';
import { digitsOf, exactJsonOf, isLongNumber, normalized } from './exact-numbers.ts';
import { textIn } from './utf8.ts';
import { isObject } from './lines.ts';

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
  if (isAlike(ofHashes)) return ofHashes;
  return !isAlike(likeness) && (isNoOp(left) || isNoOp(right)) ? 'unclear' : likeness;
}

/** A value in each of two commands, and the fields and list positions that lead to it. */
interface Part {
  readonly path: readonly (string | number)[];
  readonly left: unknown;
  readonly right: unknown;
}

/** Returns the innermost values that account for the difference between two commands. */
export function differingPart(one: unknown, other: unknown, path: Part['path'] = []): Part {
  const part = { path, left: one, right: other };
  if (path.length >= maxDepth || mayMatchByChance(one, other)) return part;
  const left = unpacked(decoded(one));
  const right = unpacked(decoded(other));
  if (!isObject(left) || !isObject(right)) return left === right ? part : { path, left, right };
  const field = mostDifferentField(left, right, path.length + 1);
  return field === undefined ? part : differingPart(field.left, field.right, [...path, ...field.path]);
}

function mostDifferentField(one: Fields, other: Fields, depth: number): Part | undefined {
  const isList = Array.isArray(one);
  if (isList !== Array.isArray(other)) return undefined;
  const left = fieldsOf(one);
  const right = fieldsOf(other);
  let worst: Likeness = 'same';
  let found: string | undefined;
  for (const name of new Set([...left.keys(), ...right.keys()])) {
    const isSurplus = isList && left.has(name) !== right.has(name) && (left.get(name) ?? right.get(name)) !== undefined;
    const likeness = isSurplus ? 'different' : compareField(name, left, right, depth);
    if (severityOf(likeness) <= severityOf(worst)) continue;
    worst = likeness;
    found = name;
  }
  if (found === undefined) return undefined;
  const key = [...Object.keys(one), ...Object.keys(other)].find((each) => fieldName(each) === found) ?? found;
  return { path: [isList ? Number(key) : key], left: left.get(found), right: right.get(found) };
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
  if (left === right) return 'same';
  if (haveSameBytes(one, other)) return mayMatchByChance(one, other) ? 'guessed' : 'same';
  if (/^-?\d+$/.test(one) && compareScalars(one, other) === 'rounded') return 'rounded';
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
    const parsed = /^\s*(?:[[{"]|(?:true|false|null)\s*$)/.test(value) ? exactJsonOf(value) : undefined;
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
  return bytesIn(one).some((bytes) => readings.some((each) => equalBytes(bytes, each)));
}

/** Returns what a value encodes as the bytes of JSON text, or else the value itself. */
function unpacked(value: unknown): unknown {
  // Encoded bytes have no braces or double quotes, which saves decoding most printed values.
  if (typeof value === 'string' && /^[^b].*[{}"]/s.test(value)) return value;
  const texts = bytesIn(value).map(textIn);
  return (
    texts
      .filter((text) => /^\s*[[{"]/.test(text))
      .map(exactJsonOf)
      .find((each) => each !== undefined) ?? value
  );
}

function compareValues(one: unknown, other: unknown, depth: number): Likeness {
  if (one === other) return 'same';
  if (depth > maxDepth) return 'unclear';
  const plain = decoded(one);
  const otherPlain = decoded(other);
  if (plain === otherPlain) return 'same';
  const ifDecoded = mayMatchByChance(plain, otherPlain) ? 'guessed' : 'same';
  if (haveSameBytes(plain, otherPlain)) return ifDecoded;
  const left = unpacked(plain);
  const right = unpacked(otherPlain);
  if (left === right) return ifDecoded;
  if (left === undefined || left === null) return isEmpty(right) ? 'same' : 'unclear';
  if (right === undefined || right === null) return isEmpty(left) ? 'same' : 'unclear';
  if (Array.isArray(left) && Array.isArray(right)) return compareLists(left, right, depth + 1);
  if (Array.isArray(left) || Array.isArray(right)) return 'unclear';
  if (isObject(left) && isObject(right)) return compareObjects(left, right, depth + 1);
  return compareScalars(left, right);
}

function compareScalars(one: unknown, other: unknown): Likeness {
  const digits = digitsOf(one);
  const otherDigits = digitsOf(other);
  if (digits !== undefined && otherDigits !== undefined) {
    const left = Number(digits);
    const right = Number(otherDigits);
    if (left === right) return normalized(digits) === normalized(otherDigits) ? 'same' : 'rounded';
    const isSinglePrecision = !Number.isInteger(left) && Math.fround(left) === Math.fround(right);
    return isSinglePrecision ? 'unclear' : 'different';
  }
  if (isLongNumber(one) || isLongNumber(other)) return 'unclear';
  if (typeof one === 'string' && typeof other === 'string') return compareTexts(one, other);
  return typeof one === typeof other ? 'different' : 'unclear';
}

function worstOf(parts: readonly Likeness[]): Likeness {
  return parts.reduce((worst, part) => (severityOf(part) > severityOf(worst) ? part : worst), 'same');
}

function compareLists(one: readonly unknown[], other: readonly unknown[], depth: number): Likeness {
  if (one.length > other.length) return compareLists(other, one, depth);
  const rest = other.slice(one.length);
  if (rest.some((item) => item !== null)) return 'different';
  return worstOf(one.map((item, i) => compareValues(item, other[i], depth)));
}

const fieldName = (key: string): string => key.toLowerCase().replaceAll(/[_-]/g, '');

/** Returns an object's fields by name. Ignores case and separators, unless that would merge two of them. */
function fieldsOf(object: Fields): ReadonlyMap<string, unknown> {
  const entries = Object.entries(object);
  const fields = new Map(entries.map(([key, value]) => [fieldName(key), value]));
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
  return worstOf(names.map((name) => compareField(name, left, right, depth)));
}

function compareField(
  name: string,
  one: ReadonlyMap<string, unknown>,
  other: ReadonlyMap<string, unknown>,
  depth: number,
): Likeness {
  const likeness = compareValues(one.get(name), other.get(name), depth);
  return likeness === 'different' && localField.test(name) ? 'unclear' : likeness;
}
