/** Reads the text files that command-line options name. */
import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';

/**
 * Reads a file in UTF-8, or in UTF-16 as Windows PowerShell and Notepad save it. A byte order mark is dropped.
 * @param flag the option that names the file
 * @throws InvalidArgumentError
 */
export function readTextFile(flag: string, file: string): string {
  try {
    const bytes = readFileSync(file);
    return new TextDecoder(encodingOf(bytes)).decode(bytes);
  } catch (cause) {
    throw new InvalidArgumentError(`${flag} cannot be read: ${String(cause)}`);
  }
}

/** Without a byte order mark, UTF-16 shows in the zero byte of the first ASCII character. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}
