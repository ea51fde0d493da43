/**
 * Finds what a module of the rules takes from outside its source and its imports. A frozen copy that read such a value
 * would change with a later build, under the same fingerprint.
 */
import type { CanonicalCode } from './canonical-code.ts';
import { boundBy } from './references.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';

/** Globals of Node through which a bundler or an environment can supply any value. */
const gateways = new Set(['process', 'global', 'globalThis', 'require', 'module', 'exports']);

/** An undeclared variable, which takes the place of the page's code in a frozen copy. */
export const omittedName = 'omittedFromRelease';

/** Returns the identifiers in a node that are no variables. */
function labelsOf(node: Node): Node[] {
  if (node.type === 'ExportSpecifier') return descendants(node);
  return [...children(node, 'label'), ...(node.computed === true ? [] : children(node, 'property'))];
}

/** Returns the first syntax that only the page's build can resolve, in words; null if there is none. */
export function findBuildSyntax(nodes: readonly Node[]): string | null {
  for (const node of nodes) {
    if (node.type.startsWith('JSX')) return 'JSX';
    if (node.type === 'Import') return '`import()`';
    if (node.type === 'TSExternalModuleReference') return '`require`';
    if (node.type === 'MetaProperty' && nameOf(child(node, 'meta')) === 'import') return '`import.meta`';
  }
  return null;
}

const declarations = new WeakMap<CanonicalCode, ReadonlySet<string>>();

function declaredIn(code: CanonicalCode): ReadonlySet<string> {
  const known = declarations.get(code);
  if (known !== undefined) return known;
  const nodes = code.statements.flatMap(descendants);
  const patterns = nodes.flatMap((node) => ['id', 'params', 'param'].flatMap((key) => children(node, key)));
  const declared = new Set(['arguments', ...code.links.map(({ local }) => local), ...patterns.flatMap(boundBy)]);
  declarations.set(code, declared);
  return declared;
}

/**
 * Returns the first use of something outside, in words; null if there is none. Scopes are not told apart.
 * @param nodes those of the module's nodes that are examined
 */
export function findOutsideInput(code: CanonicalCode, nodes: readonly Node[]): string | null {
  const syntax = findBuildSyntax(nodes);
  if (syntax !== null) return syntax;
  const declared = declaredIn(code);
  const labels = new Set(nodes.flatMap((node) => [...labelsOf(node), ...children(node, 'meta')]));
  // An unknown name is a constant of Vite's `define`, an automatic import, or part of a page.
  const outside = nodes
    .filter((node) => node.type === 'Identifier' && !labels.has(node))
    .map(nameOf)
    .find((name) => !declared.has(name) && (gateways.has(name) || !(name in globalThis)));
  if (outside === omittedName) return 'code of the page';
  return outside === undefined ? null : `\`${outside}\``;
}
