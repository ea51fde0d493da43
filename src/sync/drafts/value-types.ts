/** Which fields can hold which type of value, and the conversions between those types, for `bindForm`. */
import { type Field, textsOf } from './native-fields.ts';

const isScalar = (value: unknown): boolean => typeof value === 'string' || typeof value === 'number';
const hasType = (fields: readonly Field[], types: RegExp): boolean => fields.some(({ type }) => types.test(type));

export const hasNumbers = (value: unknown): boolean => [value].flat().some((item) => typeof item === 'number');

/** Leaves out the hidden field that server frameworks put beside a checkbox or a choice of the same name. */
export function fieldsFor(like: unknown, fields: readonly Field[]): readonly Field[] {
  const visible = fields.filter(({ type }) => type !== 'hidden');
  return Array.isArray(like) || visible.length === 0 ? fields : visible;
}

/** Returns what a value like `like` must be instead, or null if the fields of its name can hold it. */
export function mismatchOf(like: unknown, fields: readonly Field[]): string | null {
  if (fields.length === 0) return null;
  const isCheckbox = fields.length === 1 && hasType(fields, /checkbox/);
  if (isCheckbox && typeof like === 'boolean') return null;
  const takesNumbers = !hasType(fields, /date|time|month|week|color/);
  const fits = (item: unknown): boolean => (takesNumbers ? isScalar(item) : typeof item === 'string');
  const isList = Array.isArray(like) && like.every(fits);
  const isSingle = like === null || fits(like);
  if (fields.every(({ type }) => type === 'radio')) return isSingle ? null : 'a string, for radio buttons';
  if (hasType(fields, /radio/)) return 'split in two, because radio buttons share their name with another field';
  if (fields.length > 1) return isList ? null : 'an array of strings, for several fields of one name';
  if (hasType(fields, /multiple/)) return isList ? null : 'an array of strings, for a multiple select';
  if (isList) return null;
  if (isCheckbox) return like === null || like === '' || like === fields[0]?.value ? null : 'a boolean, for a checkbox';
  return isSingle ? null : `a string, for a field of the type ${fields[0]?.type}`;
}

/** Gives a value the shape of `like`: a boolean, a list or a single value. */
export function shapedLike(like: unknown, value: unknown): unknown {
  if (typeof like === 'boolean') return Boolean(value);
  if (Array.isArray(like)) return Array.isArray(value) ? value : [value].filter((item) => (item ?? '') !== '');
  return value === null || isScalar(value) ? value : (textsOf(value)[0] ?? '');
}

const decimal = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;
const significantDigits = (text: string): string | undefined =>
  /[1-9](\d*[1-9])?/.exec(text.replace(/\.|e.*/gi, ''))?.[0];

/** Returns the number that a text stands for. Text that is blank, is no decimal number or would be rounded stays. */
export function numberIn(text: string): number | string {
  const number = Number(text);
  return decimal.test(text.trim()) && significantDigits(text) === significantDigits(String(number)) ? number : text;
}

/** Returns how the choices write their numbers, such as "01" for 1. Among equal ones, the usual spelling wins. */
export function spellingsOf(choices: readonly string[]): ReadonlyMap<unknown, string> {
  const spellings = new Map<unknown, string>();
  for (const text of choices) {
    const number = numberIn(text);
    if (!spellings.has(number) || text === String(number)) spellings.set(number, text);
  }
  return spellings;
}
