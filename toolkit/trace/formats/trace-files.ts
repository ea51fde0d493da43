/** Loads and decodes the files of a trace, for the visualizer and for `flotilla check`. */

/**
 * The largest total size of a trace's files that `loadTraceFiles` accepts, in megabytes (1,000,000 bytes). The
 * records that `readTrace` returns can need many times that in memory.
 * @compatibility
 */
export const maxTraceMegabytes = 50 as number;

/**
 * Reads files as text for `readTrace`. Accepts UTF-8, UTF-16 and Windows-1252.
 * @throws Error if a file cannot be read, or, before reading any, if their sizes exceed `maxTraceMegabytes` in total
 * @compatibility
 */
export async function loadTraceFiles(
  files: readonly { readonly name: string; readonly size: number; arrayBuffer(): Promise<ArrayBuffer> }[],
): Promise<{ readonly name: string; readonly text: string }[]> {
  checkTraceSize(files);
  const texts = [];
  for (const file of files) {
    const buffer = await file.arrayBuffer().catch((cause: unknown) => {
      throw new Error(`${file.name} cannot be read. If it is a folder, use the files that it contains.`, { cause });
    });
    const bytes = new Uint8Array(buffer);
    texts.push({ name: file.name, text: new TextDecoder(encodingOf(() => [bytes])).decode(bytes) });
  }
  return texts;
}

/**
 * Returns the total size of the files, in bytes.
 * @throws Error if it exceeds `maxTraceMegabytes`
 */
export function checkTraceSize(files: readonly { readonly size: number }[]): number {
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  const megabytes = Math.ceil(bytes / 1e6);
  if (megabytes <= maxTraceMegabytes) return bytes;
  throw new Error(`This trace is ${megabytes} MB, and the limit is ${maxTraceMegabytes} MB. Record a shorter run.`);
}

/** Detects the encoding of a file, which `read` yields from its start on each call. */
export function encodingOf(read: () => Iterable<Uint8Array>): string {
  // PowerShell writes UTF-16. Without a byte order mark, it shows in the zero byte of the first character.
  const [head] = read();
  const [first, second] = head ?? [];
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  // Python and Java on Windows write the system's code page. As UTF-8, names that differ in an accent would be equal.
  // A crash can also cut a UTF-8 character in two, so one valid character outside ASCII decides for UTF-8.
  let isInvalid = false;
  for (const text of decodeChunks('utf-8', read())) {
    if (/[\u0080-\ufffc]/.test(text)) return 'utf-8';
    isInvalid ||= text.includes('\ufffd');
  }
  return isInvalid ? 'windows-1252' : 'utf-8';
}

export function* decodeChunks(encoding: string, chunks: Iterable<Uint8Array>): Generator<string> {
  const decoder = new TextDecoder(encoding);
  for (const chunk of chunks) yield decoder.decode(chunk, { stream: true });
  yield decoder.decode();
}
