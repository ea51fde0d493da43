/** Decodes text files that a user may have saved. It has no imports, so that servers can use it in any runtime. */

/** Decodes UTF-8, or UTF-16 as saved by Windows PowerShell and Notepad. Removes a byte order mark. */
export function decodeText(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/**
 * Detects the encoding from the byte order mark or, without one, from the zero byte of an ASCII character in UTF-16.
 */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}
