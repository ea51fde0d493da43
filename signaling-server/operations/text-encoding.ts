/** Decodes the text files that users save. It has no imports, so that servers, commands and pages can all use it. */

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'windows-1252';

/** Yields the bytes of a file from its start, on each call. */
type ReadChunks = () => Iterable<Uint8Array>;

export interface DecodeOptions {
  /** Whether invalid bytes throw a `TypeError`. By default they become U+FFFD. */
  readonly fatal?: boolean;
  /**
   * Whether a file that is not UTF-8 is read as Windows-1252, which Python and Java write on Windows. That is a guess:
   * it keeps different names apart, but may misspell them. So it is not for secrets.
   */
  readonly allowsLegacy?: boolean;
}

/** Decodes UTF-8, or UTF-16 as saved by Windows PowerShell and Notepad. Removes a byte order mark. */
export function decodeText(bytes: Uint8Array, options?: DecodeOptions): string {
  const encoding = encodingOf(() => [bytes], options);
  return [...decodeChunks(encoding, [bytes], options)].join('');
}

/** Decodes a file in pieces, for one that is too large to hold. */
export function* decodeChunks(
  encoding: Encoding,
  chunks: Iterable<Uint8Array>,
  { fatal = false }: DecodeOptions = {},
): Generator<string> {
  const decoder = new TextDecoder(encoding, { fatal });
  for (const chunk of chunks) yield decoder.decode(chunk, { stream: true });
  yield decoder.decode();
}

/** Detects UTF-16 from the byte order mark or, without one, from the zero byte of an ASCII character. */
export function encodingOf(read: ReadChunks, { allowsLegacy = false }: DecodeOptions = {}): Encoding {
  const [head] = read();
  const [first, second] = head ?? [];
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return allowsLegacy && isLegacy(read()) ? 'windows-1252' : 'utf-8';
}

/** A crash can cut a UTF-8 character in two, so one valid character outside ASCII decides for UTF-8. */
function isLegacy(chunks: Iterable<Uint8Array>): boolean {
  let isInvalid = false;
  for (const text of decodeChunks('utf-8', chunks)) {
    if (/[\u0080-\ufffc]/.test(text)) return false;
    isInvalid ||= text.includes('\ufffd');
  }
  return isInvalid;
}
