/**
 * Reduces a module to what it does: its syntax tree without comments, types, and all that a formatter changes.
 *
 * **This is a stored format.** Fingerprints hash the result, so a change makes every existing release look edited.
 * Empty fields are left out, so that a parser which adds one gives the same result.
 */
import { child, children, isNode, nameOf, type Node } from './syntax.ts';

export interface CanonicalCode {
  /** The statements other than imports. Their nodes have no positions. */
  readonly statements: readonly Node[];
  /** Each name that the module imports or passes on, in an order that a formatter does not change. */
  readonly links: readonly Link[];
}

export interface Link {
  /** The name in this module, which has the prefix `export ` if it is passed on. Empty if the link has none. */
  readonly local: string;
  readonly imported: string;
  readonly specifier: string;
}

const layoutFields = ['start', 'end', 'loc', 'range', 'extra', 'shorthand', 'directives'];
const typeFields = [
  ...['typeAnnotation', 'returnType', 'typeParameters', 'typeArguments', 'superTypeParameters', 'superTypeArguments'],
  ...['implements', 'accessibility', 'readonly', 'override', 'definite', 'importKind', 'exportKind'],
];
const ignoredFields = new Set([...layoutFields, ...typeFields]);

const typeCast = /^TS(AsExpression|SatisfiesExpression|NonNullExpression|TypeAssertion|InstantiationExpression)$/;
const typeDeclaration = /^TS(TypeAliasDeclaration|InterfaceDeclaration|DeclareFunction|DeclareMethod|IndexSignature)$/;

/** Returns whether a node leaves no JavaScript. */
export function isErased(node: Node): boolean {
  if (node.declare === true || node.importKind === 'type' || node.exportKind === 'type') return true;
  return typeDeclaration.test(node.type) || children(node, 'declaration').some(isErased);
}

const isKept = (value: unknown): boolean => !isNode(value) || !(isErased(value) || value.type === 'EmptyStatement');

/** Returns the operands of `a && (b && c)` as one list, because formatters regroup them. */
function operandsOf(node: Node, operator: unknown): Node[] {
  if (node.type !== 'LogicalExpression' || node.operator !== operator) return [node];
  return [...children(node, 'left'), ...children(node, 'right')].flatMap((side) => operandsOf(side, operator));
}

function reduce(value: unknown): unknown {
  if (Array.isArray(value)) return value.filter(isKept).map(reduce);
  if (!isNode(value)) return value;
  const { type } = value;
  if (typeCast.test(type)) return reduce(value.expression);
  switch (type) {
    case 'LogicalExpression':
      return { type, operator: value.operator, operands: reduce(operandsOf(value, value.operator)) };
    case 'NumericLiteral':
      return { type, value: nameOf(value) };
    case 'BigIntLiteral':
      return { type, value: BigInt(nameOf(value)).toString() };
    case 'RegExpLiteral':
      return { type, pattern: value.pattern, flags: (value.flags as string).split('').sort() };
    case 'TemplateElement':
      return { type, raw: (value.value as { readonly raw: string }).raw };
    case 'BlockStatement': {
      // Some formatters put braces around the single statement of an `if` or a loop.
      const [only, ...more] = children(value, 'body').filter(isKept);
      if (only !== undefined && more.length === 0 && !only.type.endsWith('Declaration')) return reduce(only);
    }
  }
  return reduceFields(value);
}

function reduceFields(node: Node): object {
  const fields: Record<string, unknown> = {};
  for (const key of Object.keys(node).sort()) {
    // Elsewhere, `optional` is the question mark of a type.
    if (ignoredFields.has(key) || (key === 'optional' && !node.type.startsWith('Optional'))) continue;
    const isPlainKey = key === 'key' && node.computed !== true && child(node, key)?.type !== 'PrivateName';
    const value = isPlainKey ? nameOf(child(node, key)) : reduce(node[key]);
    const isEmpty = (value ?? false) === false || (Array.isArray(value) && value.length === 0);
    if (!isEmpty) fields[key] = value;
  }
  return fields;
}

function linksOf(statement: Node): Link[] {
  const specifier = nameOf(child(statement, 'source'));
  const names = children(statement, 'specifiers').filter(isKept);
  if (names.length === 0)
    return [{ local: '', imported: statement.type === 'ExportAllDeclaration' ? '*' : '', specifier }];
  return names.map((name) => {
    const exported = child(name, 'exported');
    const local = exported ? `export ${nameOf(exported)}` : nameOf(child(name, 'local'));
    if (name.type.includes('Namespace')) return { local, imported: '*', specifier };
    return { local, imported: nameOf(child(name, exported ? 'local' : 'imported')) || 'default', specifier };
  });
}

export function canonicalCode(program: Node): CanonicalCode {
  const body = children(program, 'body').filter(isKept);
  const isLink = (statement: Node): boolean => isNode(statement.source);
  // The sort is stable, so imports that only have side effects keep their order.
  const links = body
    .filter(isLink)
    .flatMap(linksOf)
    .sort((a, b) => Number(a.local > b.local) - Number(a.local < b.local));
  return { statements: body.filter((statement) => !isLink(statement)).map(reduce) as Node[], links };
}
