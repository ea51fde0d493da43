/** Recognizes the dates in plain data, for the code that checks, compares and encodes each object of a command. */

/** Equals `value instanceof Date`. While rules run, `Date` is a proxy, which makes that operator slow. */
export function isDate(value: object): value is Date {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== Object.prototype && prototype !== Array.prototype && value instanceof Date;
}
