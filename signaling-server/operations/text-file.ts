/** Reads the text files that command-line options name. */
import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';

/**
 * Reads a text file in UTF-8, or in UTF-16 as saved by Windows PowerShell and Notepad. Removes a byte order mark.
 * @param flag the command-line option that named the file, for error messages
 * @throws InvalidArgumentError if the file cannot be read
 */
export function readTextFile(flag: string, file: string): string {
  try {
    const bytes = readFileSync(file);
    return new TextDecoder(encodingOf(bytes)).decode(bytes);
  } catch (cause) {
    throw new InvalidArgumentError(`${flag} cannot be read: ${String(cause)}`);
  }
}

/**
 * Detects the encoding from the byte order mark or, without one, from the zero byte of an ASCII character in UTF-16.
 */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}
