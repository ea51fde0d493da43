/** Reads the text files that command-line options name. */
import { readFileSync } from 'node:fs';
import { InvalidArgumentError } from 'commander';
import { decodeText } from './text-encoding.ts';

export interface TextFile {
  /** The decoded content, without a byte order mark. */
  readonly text: string;
  /** The content as it is stored, for a command that edits the file. */
  readonly bytes: Buffer;
}

/**
 * Reads a text file in UTF-8 or UTF-16.
 * @param flag the command-line option that named the file, for error messages
 * @throws InvalidArgumentError if the file cannot be read
 */
export function readTextFile(flag: string, file: string): TextFile {
  try {
    const bytes = readFileSync(file);
    return { text: decodeText(bytes), bytes };
  } catch (cause) {
    throw new InvalidArgumentError(`${flag} cannot be read: ${String(cause)}`);
  }
}
