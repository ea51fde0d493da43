/** Loads and decodes the files of a trace, for the visualizer and for `flotilla check`. */

/**
 * The largest total size of a trace's files that `loadTraceFiles` accepts, in megabytes (1,000,000 bytes). Parsing a
 * trace can need 50 times its size in memory.
 */
export const maxTraceMegabytes = 50 as number;

/**
 * Reads files as text for `readTrace`. Accepts UTF-8, UTF-16 and Windows-1252.
 * @throws Error if a file cannot be read, or, before reading any, if their sizes exceed `maxTraceMegabytes` in total
 */
export async function loadTraceFiles(
  files: readonly { readonly name: string; readonly size: number; arrayBuffer(): Promise<ArrayBuffer> }[],
): Promise<{ readonly name: string; readonly text: string }[]> {
  const megabytes = Math.ceil(files.reduce((sum, { size }) => sum + size, 0) / 1e6);
  if (megabytes > maxTraceMegabytes) {
    throw new Error(`This trace is ${megabytes} MB, and the limit is ${maxTraceMegabytes} MB. Record a shorter run.`);
  }
  const texts = [];
  for (const file of files) {
    const buffer = await file.arrayBuffer().catch((cause: unknown) => {
      throw new Error(`${file.name} cannot be read. If it is a folder, use the files that it contains.`, { cause });
    });
    texts.push({ name: file.name, text: decode(new Uint8Array(buffer)) });
  }
  return texts;
}

function decode(bytes: Uint8Array): string {
  // PowerShell writes UTF-16. Without a byte order mark, it shows in the zero byte of the first character.
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return decodeAs('utf-16le', bytes);
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return decodeAs('utf-16be', bytes);
  const text = decodeAs('utf-8', bytes);
  // Python and Java on Windows write the system's code page. As UTF-8, names that differ in an accent would be equal.
  // A crash can also cut a UTF-8 character in two, so one valid character outside ASCII decides for UTF-8.
  const isCodePage = text.includes('\ufffd') && !/[\u0080-\ufffc]/.test(text);
  return isCodePage ? decodeAs('windows-1252', bytes) : text;
}

const decodeAs = (encoding: string, bytes: Uint8Array): string => new TextDecoder(encoding).decode(bytes);
