/** Copies, compares and quotes the values of a form, and fits them to a form that a deployment has changed. */
import { invalid, orInvalid } from '../../arguments.ts';

export type FormValues = Readonly<Record<string, unknown>>;

/** What the draft of a form has beyond that of a text. */
export interface FormContent {
  readonly values: FormValues;
  /** The values when the user began to type. */
  readonly was: FormValues;
  /** The option `initial` of the code that has stored the draft, which describes the form's shape. */
  readonly initial: FormValues;
  /** The user's words in fields that the form no longer has. */
  readonly leftover: readonly string[];
  /** Whether another tab may have sent an earlier version of these values. */
  readonly isUnsure?: boolean;
}

const typeOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);
const isRecord = (value: unknown): value is FormValues => typeOf(value) === 'Object';
const keysOf = (...records: object[]): string[] => [...new Set(records.flatMap((record) => Object.keys(record)))];

export function isFormContent(given: unknown): given is FormContent {
  return isRecord(given) && [given.values, given.was, given.initial].every(isRecord) && Array.isArray(given.leftover);
}

function refuseLossy(this: FormValues, key: string, value: unknown): unknown {
  const type = typeOf(this[key]);
  if (/^(Object|Array|String|Number|Boolean|Null|Undefined)$/.test(type)) return value;
  throw invalid(`the values of a form must be JSON data, but \`${key}\` is a ${type}: convert it, or leave it out`);
}

/**
 * Returns `earlier` with the `given` values, as a reload would restore them.
 * @throws RaftError INVALID_ARGUMENT
 */
export function copyValues(given: unknown, earlier: FormValues = {}): FormValues {
  if (!isRecord(given)) throw invalid('the values of a form must be a plain object');
  return JSON.parse(orInvalid(() => JSON.stringify({ ...earlier, ...given }, refuseLossy))) as FormValues;
}

/** Ignores the order of keys, which form libraries change. */
export function isSame(one: unknown, other: unknown): boolean {
  if (typeof one !== 'object' || one === other) return one === other;
  if (Array.isArray(one) && Array.isArray(other)) {
    return one.length === other.length && one.every((item, i) => isSame(item, other[i]));
  }
  if (!isRecord(one) || !isRecord(other)) return false;
  const isSameAt = (key: string): boolean => isSame(one[key], other[key]);
  // A keystroke compares the whole form several times, so this builds no union of the keys.
  return (
    Object.keys(one).every(isSameAt) && Object.keys(other).every((key) => Object.hasOwn(one, key) || isSameAt(key))
  );
}

/** Returns the words that differ from `was`. A changed field without words, such as a checkbox, gives its name. */
export function changedWords(value: unknown, was: unknown): string[] {
  if (isSame(value, was) || value === '') return [];
  if (typeof value === 'string' || typeof value === 'number') return [String(value)];
  if (Array.isArray(value)) return value.flatMap((item) => changedWords(item, undefined));
  if (!isRecord(value)) return [];
  const earlier = isRecord(was) ? was : {};
  return keysOf(value, earlier).flatMap((key) => {
    const words = changedWords(value[key], earlier[key]);
    return words.length > 0 || isSame(value[key], earlier[key]) ? words : [key];
  });
}

/** Keeps the parts of `value` whose type is the same in both shapes, and takes the others from `fallback`. */
function fit(value: unknown, from: unknown, to: unknown, fallback: unknown): unknown {
  if (typeOf(from) !== typeOf(to)) return fallback;
  if (!isRecord(value) || !isRecord(from) || !isRecord(to)) return value;
  const others = isRecord(fallback) ? fallback : to;
  return Object.fromEntries(keysOf(to, value).map((key) => [key, fit(value[key], from[key], to[key], others[key])]));
}

/** Fits a draft to the shape of `initial`. New fields get their value from `base`. */
export function fitContent(content: FormContent, initial: FormValues, base: FormValues): FormContent {
  if (isSame(content.initial, initial)) return content;
  const values = copyValues(fit(content.values, content.initial, initial, base));
  const was = copyValues(fit(content.was, content.initial, initial, base));
  const remaining = new Set(changedWords(values, was));
  const dropped = changedWords(content.values, content.was).filter((word) => !remaining.has(word));
  return { ...content, values, was, initial, leftover: [...content.leftover, ...dropped] };
}
