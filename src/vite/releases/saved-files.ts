/** Reads the files of a project, as editors and shells save them. */
import { readFileSync } from 'node:fs';
import { decodeText } from '../../../signaling-server/operations/text-encoding.ts';
import { reasonOf, Refusal, shown } from './refusal.ts';

const withLineFeeds = (text: string): string => text.replaceAll(/\r\n?/g, '\n');

/** Reads a file without what differs between systems: its encoding, and the kind of line ending. */
export const readText = (path: string): string => withLineFeeds(decodeText(readFileSync(path)));

/**
 * Reads code that a fingerprint covers. **This is part of a stored format**, so it is always UTF-8, as in a bundler.
 * `decodeText` would take a package's WebAssembly, which starts with a zero byte, for UTF-16.
 */
export const readCode = (path: string): string => withLineFeeds(new TextDecoder().decode(readFileSync(path)));

interface JsonOptions {
  /** The parser of a file that is not plain JSON, for example because it may have comments. */
  readonly parse?: (text: string) => unknown;
  /** The content, if it does not come from the disk. */
  readonly bytes?: Uint8Array | undefined;
}

/** @throws Refusal that names the file, if it cannot be read or parsed */
export function readJson(path: string, { parse = JSON.parse, bytes }: JsonOptions = {}): unknown {
  try {
    return parse(decodeText(bytes ?? readFileSync(path)));
  } catch (error) {
    const problem = (error as NodeJS.ErrnoException).syscall === undefined ? 'is invalid' : 'cannot be read';
    throw new Refusal(`${shown(path)} ${problem}: ${reasonOf(error)}`);
  }
}
