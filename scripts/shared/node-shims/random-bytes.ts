/**
 * Replaces `randombytes`, a port of Node's `crypto.randomBytes` that needs a complete `Buffer`. simple-peer only
 * formats the bytes as hexadecimal labels.
 */
function randomBytes(length: number): { toString(encoding: 'hex'): string } {
  const bytes = crypto.getRandomValues(new Uint8Array(length));
  return { toString: () => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('') };
}

// `require` returns the export of this name.
export { randomBytes as 'module.exports' };
