/** Reads the file of `--token-file`. */
import { InvalidArgumentError } from 'commander';
import { readTextFile } from './text-file.ts';

/** `//` and `;` need a space after them, because base64 can start with `//`. */
const commentLine = /^(?:#|(?:\/\/+|;+)(?:\s|$))/;

/** Needs a space on both sides of `#`: cutting a passphrase such as `team #1 secret` would leave a guessable token. */
const trailingComment = /\s#(?:\s.*)?$/;

/** Pasted text can contain invisible characters, such as a zero-width space or a second byte order mark. */
const padding = /^[\s\p{Cf}]+|[\s\p{Cf}]+$/gu;

/** Signs of a wrong encoding, or of a file that is not text. */
const garbled = /(?!\t)[\p{Cc}\ufffd]/u;

/**
 * Returns the tokens of a file, which has one on each line. Blank lines and comments are skipped.
 * @throws InvalidArgumentError if the file is not text or has no token. The message never quotes the file.
 */
export function readTokenFile(file: string): readonly string[] {
  const lines = readTextFile('--token-file', file).split(/\r\n|[\n\r\u0085\u2028\u2029]/);
  const tokens = lines.flatMap((line, i) => {
    const text = line.replace(padding, '');
    const token = commentLine.test(text) ? '' : text.replace(trailingComment, '').replace(padding, '');
    if (garbled.test(token)) {
      throw new InvalidArgumentError(`--token-file has unreadable characters in line ${i + 1}: save it as UTF-8`);
    }
    return token === '' ? [] : [token];
  });
  if (tokens.length === 0) throw new InvalidArgumentError('--token-file has no token, so nobody could connect');
  return tokens;
}
