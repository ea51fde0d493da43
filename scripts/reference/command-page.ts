/** Generates the page of the command lines from their `--help`, with a table for each list of arguments or options. */
import { markdownOf, tableOf } from './doc-comment.ts';

export const commandsPath = 'docs/reference/commands.md';

function paragraphOf(text: string): string {
  if (text.startsWith('Usage: ')) return `\`${text.slice('Usage: '.length)}\``;
  if (text.startsWith('  ')) return `\`\`\`sh\n${text.replaceAll(/^ +/gm, '')}\n\`\`\``;
  const [, title, list = ''] = /^(\w+)s:\n(.*)/s.exec(text) ?? [];
  if (title === undefined) return markdownOf(text, commandsPath);
  const rows = list
    .split(/\n(?= {2}\S)/)
    .map((item) => /^ +(.*?)(?: {2}(.*))?$/s.exec(item) ?? [])
    .filter(([, name = '']) => !/^(-h, --help|--version|help )/.test(name))
    .map(([, name = '', description = '']) => [`\`${name}\``, markdownOf(description.trim(), commandsPath)]);
  return rows.length === 0 ? '' : tableOf([title, 'Description'], rows).trimEnd();
}

/** @param help the output of `--help`, by command */
export const commandPage = (help: ReadonlyMap<string, string>): string[] => [
  '# Commands',
  'Every command also has the options `--help` and `--version`.',
  ...[...help].flatMap(([name, text]) => [`## ${name}`, ...text.trim().split(/\n\n+/).map(paragraphOf)]),
];
