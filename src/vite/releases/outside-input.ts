/**
 * Finds what a module of the rules takes from outside its source and its imports. A frozen copy that read such a value
 * would change with a later build, under the same fingerprint.
 */
import type { CanonicalCode } from './canonical-code.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';

/** Globals of Node through which a bundler or an environment can supply any value. */
const gateways = new Set(['process', 'global', 'globalThis', 'require', 'module', 'exports']);

/** Returns the names that a pattern binds. */
function boundBy(pattern: Node): string[] {
  if (pattern.type === 'Identifier') return [nameOf(pattern)];
  const parts = ['properties', 'elements', 'value', 'argument', 'left', 'parameter'];
  return parts.flatMap((key) => children(pattern, key)).flatMap(boundBy);
}

/** Returns the identifiers in a node that are no variables. */
function labelsOf(node: Node): Node[] {
  if (node.type === 'ExportSpecifier') return descendants(node);
  return [...children(node, 'label'), ...(node.computed === true ? [] : children(node, 'property'))];
}

/** Returns the first use of something outside, in words; null if there is none. Scopes are not told apart. */
export function findOutsideInput({ statements, links }: CanonicalCode): string | null {
  const nodes = statements.flatMap(descendants);
  for (const node of nodes) {
    if (node.type.startsWith('JSX')) return 'JSX';
    if (node.type === 'Import') return '`import()`';
    if (node.type === 'TSExternalModuleReference') return '`require`';
    if (node.type === 'MetaProperty' && nameOf(child(node, 'meta')) === 'import') return '`import.meta`';
  }

  const patterns = nodes.flatMap((node) => ['id', 'params', 'param'].flatMap((key) => children(node, key)));
  const declared = new Set(['arguments', ...links.map(({ local }) => local), ...patterns.flatMap(boundBy)]);
  const labels = new Set(nodes.flatMap((node) => [...labelsOf(node), ...children(node, 'meta')]));
  // An unknown name is a constant of Vite's `define`, an automatic import, or part of a page.
  const outside = nodes
    .filter((node) => node.type === 'Identifier' && !labels.has(node))
    .map(nameOf)
    .find((name) => !declared.has(name) && (gateways.has(name) || !(name in globalThis)));
  return outside === undefined ? null : `\`${outside}\``;
}
