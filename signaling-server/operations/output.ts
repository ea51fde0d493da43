/**
 * Writes sanitized output for all command-line tools. Lines can contain user-chosen text, such as the name of a machine
 * or a person, which must not inject line breaks, terminal control sequences or bidirectional overrides.
 */

/**
 * Matches control and format characters, line and paragraph separators, and lone surrogates. Zero-width joiners and
 * non-joiners are exempt, because some writing systems need them.
 */
const unprintable = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

const shortEscapes: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

const escapeUnit = (unit: string): string =>
  shortEscapes[unit] ?? `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Replaces unprintable characters with JSON escapes, so that a line of JSON keeps its value. */
export const escapeLine = (line: string): string =>
  line.replace(unprintable, (character) => character.split('').map(escapeUnit).join(''));

/** Writes each text as exactly one line. */
export function writeLines(stream: Pick<NodeJS.WritableStream, 'write'>, ...lines: readonly string[]): void {
  stream.write(lines.map((line) => `${escapeLine(line)}\n`).join(''));
}
