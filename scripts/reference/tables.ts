/** Generates the tables of the handwritten pages that list what the code declares. */
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { limits } from '../../signaling-server/options.ts';
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import { logEvents, type LogEventName } from '../../src/host/log-events.ts';
import { commentOf, markdownOf, tableOf } from './doc-comment.ts';

interface Table {
  readonly page: string;
  readonly source: string;
  readonly head: readonly string[];
  readonly rows: (source: ts.SourceFile) => readonly (readonly string[])[];
}

/** Returns the members of a union, or the properties of a constant. */
function membersOf(source: ts.SourceFile, name: string): readonly ts.Node[] {
  const firstList = (node: ts.Node): readonly ts.Node[] | undefined => {
    if (ts.isUnionTypeNode(node)) return node.types;
    return ts.isObjectLiteralExpression(node) ? node.properties : ts.forEachChild(node, firstList);
  };
  const statement = source.statements.find((each) => new RegExp(`^export \\w+ ${name} =`).test(each.getText()));
  const members = statement && firstList(statement);
  if (members === undefined) throw new Error(`${source.fileName} does not export ${name}`);
  return members;
}

/** Returns a member's name, which is its first string, with the text and the tags of its comment. */
function read(member: ts.Node): { name: string; text: string; tag: (name: string, otherwise?: string) => string } {
  const [, name = ''] = /'(.*?)'/.exec(member.getText()) ?? [];
  const missing = (what: string): never => {
    throw new Error(`${name} in ${member.getSourceFile().fileName} needs ${what} for its row in the manual`);
  };
  const { text, tags } = commentOf(member) ?? missing('a doc comment');
  const tag = (wanted: string, otherwise?: string): string =>
    tags.find((each) => each.name === wanted)?.text ?? otherwise ?? missing(`the tag @${wanted}`);
  return { name, text, tag };
}

const code = (text: string): string => `\`${text}\``;

function errorRow(member: ts.Node): string[] {
  const { name, text, tag } = read(member);
  const outcome = tag('outcome');
  const { retry } = new RaftError(name as RaftErrorCode, '');
  return [code(name), outcome === 'either' ? outcome : code(outcome), text, retry, tag('remedy')];
}

function causeRow(member: ts.Node): string[] {
  const { name, text, tag } = read(member);
  const fields = ts.isTypeLiteralNode(member) ? member.members.map((field) => field.name?.getText() ?? '') : [];
  return [code(name), fields.slice(1).map(code).join(', '), text, tag('remedy')];
}

function eventRow(member: ts.Node): string[] {
  const { name, text, tag } = read(member);
  const [level] = logEvents[name as LogEventName];
  return [code(name), level, tag('fields', '').replaceAll(/\w+/g, code), text];
}

const tables: readonly Table[] = [
  {
    page: 'docs/errors.md',
    source: 'src/errors.ts',
    head: ['Code', 'Outcome', 'Meaning', '`retry`', 'What to do'],
    rows: (source) => membersOf(source, 'RaftErrorCode').map(errorRow),
  },
  {
    page: 'docs/guides/connection-status.md',
    source: 'src/group/cause.ts',
    head: ['`kind`', 'Fields', 'Meaning', 'What helps'],
    rows: (source) => membersOf(source, 'Cause').map(causeRow),
  },
  {
    page: 'docs/guides/observability.md',
    source: 'src/host/log-events.ts',
    head: ['Event', 'Level', 'Fields', 'Meaning'],
    rows: (source) => membersOf(source, 'logEvents').map(eventRow),
  },
  {
    page: 'docs/server/signaling.md',
    source: 'signaling-server/options.ts',
    head: ['Option', 'Default', 'Description'],
    rows: () => Object.entries(limits).map(([name, limit]) => [code(name), String(limit.default), limit.text]),
  },
];

/** Returns the text of each page with its current table, by path. A comment that names the source marks the table. */
export function pagesWithTables(): Map<string, string> {
  const pages = new Map<string, string>();
  for (const { page, source, head, rows } of tables) {
    const mark = `<!-- \`npm run api\` generates this table from ${source}. -->\n<!-- prettier-ignore -->\n`;
    const [before = '', after] = readFileSync(page, 'utf8').split(mark);
    if (after === undefined) throw new Error(`${page} needs these lines before its table:\n${mark}`);
    const file = ts.createSourceFile(source, readFileSync(source, 'utf8'), ts.ScriptTarget.Latest, true);
    const table = markdownOf(tableOf(head, rows(file)), page);
    pages.set(page, before + mark + table + after.replace(/^(\|.*\n)*/, ''));
  }
  return pages;
}
