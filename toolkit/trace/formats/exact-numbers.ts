/**
 * Keeps the digits of long numbers in commands, such as 64-bit ids. `JSON.parse` rounds them, and a command must remain
 * plain data. Such a number is therefore parsed as a string that starts with a mark.
 */
import { jsonOf } from './lines.ts';

/** A Unicode noncharacter, which is reserved for a program's internal use. */
const mark = '\uFDD0';
const marked = /^\uFDD0-?\d[\d.e+-]*$/i;
const markedInJson = /(?<!\\)"\uFDD0(-?\d[\d.e+-]*)"/gi;

/** A double keeps 15 digits, and exponents of two digits. */
const longNumber = /[:,[]\s*-?(?:[\d.]{16}|[\d.]{1,15}[eE][+-]?\d{3})/;
const decimal = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,3}))?$/i;

/** Returns whether a part of JSON text may contain a number that `JSON.parse` changes. */
export const hasLongNumber = (json: string): boolean => longNumber.test(json);

export const isLongNumber = (value: unknown): value is string => typeof value === 'string' && marked.test(value);

/** Returns the digits of a long number, and any other text as it is. */
export const unmarked = (text: string): string => (isLongNumber(text) ? text.slice(mark.length) : text);

/** Returns whether the number would be printed with other digits after parsing, other than zeros after the point. */
const needsMark = (number: string): boolean =>
  hasLongNumber(`:${number}`) &&
  String(Number(number)) !== number &&
  /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i.test(number) &&
  !/^-?\d{1,15}\.0+$/.test(number);

/** Parses JSON, and marks its long numbers. Returns undefined if the text is invalid. */
export function exactJsonOf(json: string): unknown {
  if (!hasLongNumber(json)) return jsonOf(json);
  const number = /-?\d[\d.e+-]*/iy;
  let result = '';
  let copied = 0;
  let isInString = false;
  for (let i = 0; i < json.length; i++) {
    const character = json.charAt(i);
    if (character === '"') isInString = !isInString;
    else if (character === '\\') i++;
    else if (!isInString && (character === '-' || (character >= '0' && character <= '9'))) {
      number.lastIndex = i;
      const digits = number.exec(json)?.[0] ?? character;
      if (needsMark(digits)) {
        result += `${json.slice(copied, i)}"${mark}${digits}"`;
        copied = i + digits.length;
      }
      i += digits.length - 1;
    }
  }
  return jsonOf(result + json.slice(copied));
}

/** Serializes a result of `exactJsonOf`, with its long numbers as they were written. */
export const exactTextOf = (value: unknown): string => JSON.stringify(value).replaceAll(markedInJson, '$1');

/** Returns the text of a number, or of a string that contains only a number; undefined for other values. */
export function digitsOf(value: unknown): string | undefined {
  if (typeof value !== 'number' && typeof value !== 'string') return undefined;
  const text = unmarked(String(value)).trim();
  return decimal.test(text) ? text : undefined;
}

/** Returns one form for all notations of a result of `digitsOf`, without rounding. */
export function normalized(number: string): string {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] = decimal.exec(number) ?? [];
  const digits = whole + fraction;
  const start = digits.search(/[1-9]/);
  if (start === -1) return '0';
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return `${sign}0.${digits.slice(start, end)}e${Number(exponent) + whole.length - start}`;
}
