/** The parts of the manual that `npm run api` generates from the code. */
import type ts from 'typescript';
import type { Declarations } from '../api/declarations.ts';
import { forwardingPages } from '../docs/moved-pages.ts';
import { commandPage, commandsPath } from './command-page.ts';
import { entryPages } from './entry-pages.ts';
import { framePage, framesPath } from './frame-page.ts';
import { pagesWithTables } from './tables.ts';

const note = '<!-- `npm run api` generates this page from the code and its doc comments. Edit those instead. -->';

/**
 * Returns the text that each page should have, by path.
 * @param documented the declarations with their comments, which `program` contains
 * @param help the output of `--help`, by command
 */
export function generatedPages(
  program: ts.Program,
  documented: Declarations,
  help: ReadonlyMap<string, string>,
): Map<string, string> {
  const pages = new Map([...pagesWithTables(), ...forwardingPages()]);
  const reference = entryPages(program, documented).set(commandsPath, commandPage(help)).set(framesPath, framePage());
  for (const [path, [title, ...paragraphs]] of reference) {
    pages.set(path, `${[title, note, ...paragraphs].filter((text) => text !== '').join('\n\n')}\n`);
  }
  return pages;
}
