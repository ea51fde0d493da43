/** Encodes bytes as unpadded base64url (RFC 4648, section 5). */

export function toBase64Url(bytes: Uint8Array): string {
  let binary = '';
  for (const byte of bytes) binary += String.fromCharCode(byte);
  return btoa(binary).replaceAll('+', '-').replaceAll('/', '_').replace(/=+$/, '');
}

/**
 * Decodes unpadded base64url.
 * @throws RangeError unless `text` is exactly what `toBase64Url` would produce
 */
export function fromBase64Url(text: string): Uint8Array {
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1) throw new RangeError('invalid base64url');
  const binary = atob(text.replaceAll('-', '+').replaceAll('_', '/'));
  const bytes = new Uint8Array(binary.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i);
  // Only an incomplete last group can have unused bits, which must be zero.
  const rest = text.length % 4;
  if (rest > 0 && !text.endsWith(toBase64Url(bytes.subarray(1 - rest)))) throw new RangeError('invalid base64url');
  return bytes;
}
