/**
 * Recognizes built-in values from any realm, for which `instanceof` is false. They come from iframes and `node:vm`,
 * from Node's own modules under Jest, and from every web API in a content script of Firefox.
 *
 * Use these functions for input, stored records and the results of platform calls. Do not use them for what a reducer
 * returns or throws: those rules decide what a logged command does, and must be the same in every release.
 */
function hasTag(value: unknown, tag: string): boolean {
  return typeof value === 'object' && Object.prototype.toString.call(value) === tag;
}

export function isBytes(value: unknown): value is Uint8Array {
  return value instanceof Uint8Array || (ArrayBuffer.isView(value) && hasTag(value, '[object Uint8Array]'));
}

export function isError(value: unknown): value is Error {
  return value instanceof Error || hasTag(value, '[object Error]') || hasTag(value, '[object DOMException]');
}

export function isBlob(value: unknown): value is Blob {
  return value instanceof Blob || hasTag(value, '[object Blob]') || hasTag(value, '[object File]');
}

export const isArrayBuffer = (value: unknown): value is ArrayBuffer => hasTag(value, '[object ArrayBuffer]');
export const isDateOfAnyRealm = (value: unknown): value is Date => hasTag(value, '[object Date]');
export const isPromise = (value: unknown): value is Promise<unknown> =>
  value instanceof Promise || hasTag(value, '[object Promise]');
export const isMap = (value: unknown): value is Map<unknown, unknown> =>
  value instanceof Map || hasTag(value, '[object Map]');
export const isSet = (value: unknown): value is Set<unknown> => value instanceof Set || hasTag(value, '[object Set]');

/**
 * Compares the content of two arrays, in a time that does not show where they differ. The function of @noble/ciphers
 * throws for a `Buffer` of another realm.
 */
export function equalBytes(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false;
  let difference = 0;
  for (let i = 0; i < one.length; i++) difference |= (one[i] ?? 0) ^ (other[i] ?? 0);
  return difference === 0;
}

/** Returns `bytes`, or a copy in this realm if it belongs to another. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  return bytes instanceof Uint8Array ? bytes : new Uint8Array(bytes);
}

/**
 * Returns the bytes of a buffer that the platform created. They are copied only in a content script of Firefox, where a
 * view belongs to the realm of its buffer, and its `subarray` and `slice` throw.
 */
export function bufferBytes(buffer: ArrayBuffer): Uint8Array<ArrayBuffer> {
  return ownBytes(new Uint8Array(buffer)) as Uint8Array<ArrayBuffer>;
}
