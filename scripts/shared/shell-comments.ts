/**
 * Finds the comments in the shell blocks of a page, for `npm run check:words`. In a pasted block, zsh and cmd.exe pass
 * a trailing comment on as arguments, and run a comment line as a command.
 */
const shellBlock = /^ *```(sh|bash|zsh|shell|console)\b.*\n([\s\S]*?)^ *```$/gm;
const quotedOrEscaped = /'[^']*'|"(?:\\.|[^"\\])*"|\\./g;

/** Only a `#` that starts a word begins a comment. The fragment of a URL does not. */
const hasComment = (line: string): boolean => /(^|[\s;&|])#/.test(line.replaceAll(quotedOrEscaped, '_'));

/** Returns the lines that are a comment, or end in one. */
export function shellComments(markdown: string): string[] {
  return [...markdown.matchAll(shellBlock)].flatMap(([, language, code = '']) => {
    const lines = code.split('\n').map((line) => line.trim());
    // A `console` block also shows output, which nobody pastes.
    const commands = language === 'console' ? lines.filter((line) => line.startsWith('$ ')) : lines;
    return commands.filter(hasComment);
  });
}
