/** Reads doc comments, and turns them into Markdown for the generated pages and tables. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import ts from 'typescript';

export interface DocComment {
  readonly text: string;
  readonly tags: readonly { readonly name: string; readonly text: string }[];
}

export function parseComment(source: string): DocComment {
  const body = source.slice('/**'.length, -'*/'.length).replaceAll(/^ *\* ?/gm, '');
  const [text = '', ...tags] = body.trim().split(/^@(?=\w+\s)/m);
  return {
    text: text.trim(),
    tags: tags.map((tag) => ({ name: tag.replace(/\s.*/s, ''), text: tag.replace(/^\w+/, '').trim() })),
  };
}

/** Returns the comment before a declaration, or before the `|` of a union's member; null if there is none. */
export function commentOf(node: ts.Node): DocComment | null {
  const { text } = node.getSourceFile();
  let start = ts.isVariableDeclaration(node) ? node.parent.parent.pos : node.pos;
  if (ts.isUnionTypeNode(node.parent)) {
    const { types, pos } = node.parent;
    start = types[types.indexOf(node as ts.TypeNode) - 1]?.end ?? pos;
  }
  // The compiler can put a comment at the end of the previous line, where it counts as a trailing one.
  const ranges = ts.getLeadingCommentRanges(text, start) ?? ts.getTrailingCommentRanges(text, start);
  const source = ranges?.map(({ pos, end }) => text.slice(pos, end)).findLast((comment) => comment.startsWith('/**'));
  return source === undefined ? null : parseComment(source);
}

const titleOf = (page: string): string => /^# (.*)/.exec(readFileSync(page, 'utf8'))?.[1] ?? page;

/**
 * Returns a comment's text as Markdown for `page`. A comment names a page by its path in the package, in a link or in
 * backticks, so that the reader of a tooltip finds it.
 */
export function markdownOf(text: string, page: string): string {
  const linkTo = (path: string): string => (path === page ? '' : posix.relative(posix.dirname(page), path));
  return text
    .replaceAll(/`(docs\/[\w/-]+\.md)`(\sin\sthis\spackage)?/g, (_, path: string) => `[${titleOf(path)}](${path})`)
    .replaceAll(/(?<=\]\()docs\/[^)#]+/g, linkTo)
    // Outside code, an angle bracket would open an HTML tag.
    .replaceAll(/(```[\s\S]*?```|`[^`]*`)|</g, (_, code?: string) => code ?? '&lt;');
}

/** Returns a Markdown table. Its cells are not padded, so that a changed row is one line of a diff. */
export function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const cell = (text: string): string => text.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');
  return [head, head.map(() => '---'), ...rows].map((row) => `| ${row.map(cell).join(' | ')} |\n`).join('');
}
