/** Reads the bearer tokens in the file given with `--token-file`. */
import { InvalidArgumentError } from 'commander';
import { readTextFile } from './text-file.ts';

/**
 * Matches a comment line. `//` and `;` must be followed by whitespace or end the line, as base64 can start with `//`.
 */
const commentLine = /^(?:#|(?:\/\/+|;+)(?:\s|$))/;

/**
 * Matches a trailing comment. `#` needs whitespace on both sides, because truncating a passphrase such as `team #1
 * secret` would leave a guessable token.
 */
const trailingComment = /\s#(?:\s.*)?$/;

/** Matches leading and trailing whitespace and invisible characters, such as the zero-width spaces in pasted text. */
const padding = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;

/** Matches characters that indicate a wrong encoding or a binary file. */
const garbled = /(?!\t)[\p{Cc}\ufffd]/u;

/**
 * Returns the tokens in a file, one per line. Blank lines and comments are skipped.
 * @throws InvalidArgumentError if the file is not text or has no token. The message never includes the file's contents.
 */
export function readTokenFile(file: string): readonly string[] {
  const lines = readTextFile('--token-file', file).text.split(/\r\n|[\n\r\u0085\u2028\u2029]/);
  const tokens = lines.flatMap((line, i) => {
    const text = line.replace(padding, '');
    const token = commentLine.test(text) ? '' : text.replace(trailingComment, '').replace(padding, '');
    if (garbled.test(token)) {
      throw new InvalidArgumentError(`--token-file has unreadable characters in line ${i + 1}: save it as UTF-8`);
    }
    return token === '' ? [] : [token];
  });
  if (tokens.length === 0)
    throw new InvalidArgumentError('--token-file has no token, so no client could connect: add one token per line');
  return tokens;
}
