/**
 * Writes the lines of all commands. Lines contain text that users chose, such as the name of a machine or a person.
 * That text must not start a line of its own, control the terminal, or reorder what the operator reads.
 */

/** Control and format characters, line and paragraph separators, and lone surrogates. Some scripts need joiners. */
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
