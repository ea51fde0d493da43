/** Finds the log entry that a violation is about. Saved traces and links have only its message. */

/** In a message about two commands, the index follows a command, which can contain any words. */
const afterCommand = / (?:in entry (\d+) of term \d+|at index (\d+)), where /;
const anywhere = / (?:entry|index) (\d+)\b/;

/** Returns the index that a violation's message names; undefined if it names none. */
export function violatedIndexIn(message: string): number | undefined {
  const withoutTexts = message.replaceAll(/"(?:[^"\\]|\\.)*"/g, '""');
  const found = afterCommand.exec(withoutTexts) ?? afterCommand.exec(message) ?? anywhere.exec(message);
  return found === null ? undefined : Number(found[1] ?? found[2]);
}
