/**
 * Parses the modules of an application's rules. The parser is part of this package, because a fingerprint must not
 * depend on the project's version of Vite or TypeScript, and a production server has neither.
 */
import { parse, type ParserPlugin } from '@babel/parser';
import { reasonOf, Refusal, shown } from './refusal.ts';

/** A node of Babel's syntax tree. */
export interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly [key: string]: unknown;
}

/** Replaces a range of a text. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export const isScript = (path: string): boolean => /\.(m?[jt]s|[jt]sx)$/.test(path);
export const isTypeScript = (path: string): boolean => /\.(m?ts|tsx)$/.test(path);

/** @throws Refusal for a syntax error */
export function parseScript(text: string, path: string): Node {
  const plugins: ParserPlugin[] = ['decorators-legacy'];
  if (isTypeScript(path)) plugins.push(['typescript', { dts: /\.d\.m?ts$/.test(path) }]);
  if (!/\.m?ts$/.test(path)) plugins.push('jsx');
  try {
    return parse(text, { sourceType: 'module', plugins, attachComment: false }).program as unknown as Node;
  } catch (error) {
    throw new Refusal(`${shown(path)} has a syntax error: ${reasonOf(error)}. Correct it, and try again.`);
  }
}

export const isNode = (value: unknown): value is Node => typeof (value as Partial<Node> | null)?.type === 'string';

/** Returns the nodes in a field of a node. */
export const children = (node: Node | undefined, key: string): Node[] => [node?.[key]].flat().filter(isNode);

export const child = (node: Node | undefined, key: string): Node | undefined => children(node, key)[0];

/** Returns the name of an identifier, or the value of a literal. */
export function nameOf(node: Node | undefined): string {
  const name = node?.name ?? node?.value;
  return typeof name === 'string' || typeof name === 'number' ? String(name) : '';
}

/** Returns a node and all nodes below it, parents first. */
export function descendants(root: Node): Node[] {
  const found = [root];
  for (const node of found) {
    for (const key of Object.keys(node)) for (const below of children(node, key)) found.push(below);
  }
  return found;
}

/** Returns the initializer of each `export const`, by its name. */
export function exportedConstants(program: Node): Map<string, Node> {
  const declarators = children(program, 'body')
    .filter(({ type }) => type === 'ExportNamedDeclaration')
    .flatMap((statement) => children(child(statement, 'declaration'), 'declarations'));
  return new Map(declarators.flatMap((it) => children(it, 'init').map((init) => [nameOf(child(it, 'id')), init])));
}

/** @param edits ranges that do not overlap */
export function applyEdits(text: string, edits: readonly Edit[]): string {
  const lastFirst = edits.toSorted((a, b) => b.start - a.start);
  return lastFirst.reduce((edited, edit) => edited.slice(0, edit.start) + edit.text + edited.slice(edit.end), text);
}
