/** Judges what loading a declaration or a package can do to other code. Whatever is not listed here can do anything. */
import { dirname, join } from 'node:path';
import { findPackage, packageNameOf } from './packages.ts';
import { defers, isFunction, memberOf } from './references.ts';
import { readJson } from './saved-files.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';

/** `reads` looks into values, which is harmless unless that runs a getter or a conversion. */
export type Effect = 'none' | 'reads' | 'any';

/** Returns `package:export` for an import, the name itself for a global, and null for a variable of the module. */
export type OriginOf = (name: string) => string | null;

const oneOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`);

const inertSyntax = oneOf(
  'Identifier|PrivateName|MetaProperty|TemplateElement|Json|(String|Numeric|BigInt|Boolean|Null|RegExp)Literal',
  '(Array|Object|Logical|Conditional|Class)Expression|ObjectProperty|Variable(Declaration|Declarator)',
  'Class(Declaration|Body|Property|PrivateProperty)|TSEnum(Declaration|Body|Member)|TSModule(Declaration|Block)',
);
const readingSyntax = oneOf(
  '(Member|OptionalMember|Binary|Unary)Expression|TemplateLiteral',
  'ObjectPattern|AssignmentPattern|RestElement|SpreadElement',
);

const schemaBuilders = [
  'object|strictObject|array|tuple|record|union|discriminatedUnion|enum|literal|string|number|boolean|date|coerce',
  'int|min|max|length|positive|nonnegative|email|url|uuid|regex|trim|optional|nullable|refine|transform',
].join('|');

/** Functions that neither call nor change their arguments, and keep no state that another call could see. */
const pureFunctions = oneOf(
  String.raw`Symbol|String|Number|Boolean|BigInt|RegExp|Error|URL|Date|Date\.now|parseInt|parseFloat|(Math|Intl)\.\w+`,
  String.raw`Object\.(keys|values|entries)|Text(En|De)coder|crypto\.randomUUID`,
  String.raw`(window\.)?((local|session)Storage\.getItem|matchMedia)|document\.(getElementById|querySelector)`,
  String.raw`(@reduxjs/toolkit|reselect):create(Selector|AsyncThunk|Action)|react-redux:use\w+\.withTypes`,
  '(react|preact|preact/compat):(createContext|memo|forwardRef|lazy)',
  String.raw`zod(/mini|/v[34])?:(z\.)?(${schemaBuilders})((\(\))?\.(${schemaBuilders}))*`,
);

const isCall = ({ type }: Node): boolean => /^(Call|New)Expression$/.test(type);

/** Returns a callee as text, such as `zod:z.string().min`; null if it does not begin at an import or a global. */
function pathOf(node: Node | undefined, originOf: OriginOf): string | null {
  if (node === undefined) return null;
  if (node.type === 'Identifier') return originOf(nameOf(node));
  const member = memberOf(node);
  if (member === null && !isCall(node)) return null;
  const base = pathOf(child(node, member === null ? 'callee' : 'object'), originOf);
  return base && `${base}${member === null ? '()' : `.${member}`}`.replace(/:(\*|default)\./, ':');
}

function isPureCall(call: Node, originOf: OriginOf): boolean {
  const path = pathOf(child(call, 'callee'), originOf) ?? '';
  const given = children(call, 'arguments');
  // These change or iterate their argument, so nobody else may have it.
  if (/^(Weak)?(Map|Set)$/.test(path)) return given.every(({ type }) => type === 'ArrayExpression');
  if (path === 'Object.freeze') return given.every(({ type }) => /^(Array|Object)Expression$/.test(type));
  return path === 'JSON.parse' ? given.length === 1 : pureFunctions.test(path);
}

/** Returns a node and those below it that are evaluated with it. */
export function evaluatedNodes(node: Node): Node[] {
  const below = Object.keys(node).flatMap((key) => (defers(node, key) ? [] : children(node, key)));
  return [node, ...below.flatMap(evaluatedNodes)];
}

function ownEffect(node: Node, originOf: OriginOf): Effect {
  // Spreading can use up an iterator.
  const listed = [...children(node, 'elements'), ...children(node, 'arguments')];
  if (listed.some(({ type }) => type === 'SpreadElement')) return 'any';
  if (node.operator === 'delete' || node.kind === 'using' || node.kind === 'await using') return 'any';
  if (isCall(node)) return isPureCall(node, originOf) ? 'reads' : 'any';
  if (readingSyntax.test(node.type)) return 'reads';
  if (!inertSyntax.test(node.type) && !isFunction(node)) return 'any';
  return node.computed === true || node.superClass !== undefined ? 'reads' : 'none';
}

/** Returns what evaluating canonical code can do, besides declaring its names. */
export function effectOf(node: Node, originOf: OriginOf): Effect {
  if (descendants(node).some(({ type }) => type === 'Decorator')) return 'any';
  const effects = new Set(evaluatedNodes(node).map((it) => ownEffect(it, originOf)));
  if (effects.has('any')) return 'any';
  return effects.has('reads') ? 'reads' : 'none';
}

const conversions = oneOf('valueOf|toString');
const interceptors = oneOf('Proxy|definePropert(y|ies)|__defineGetter__|toPrimitive|hasInstance|eval|Function');

/** Returns whether code can define something that a mere read calls, such as a getter. */
export function interceptsReads(root: Node): boolean {
  return descendants(root).some((node) => {
    if (node.kind === 'get' || node.key === 'get' || interceptors.test(nameOf(node))) return true;
    const defined = node.type === 'AssignmentExpression' ? memberOf(child(node, 'left')) : (node.key ?? node.value);
    return typeof defined === 'string' && conversions.test(defined);
  });
}

/** Libraries for views, which lack the field `sideEffects`, but change nothing that a reducer can see. */
const viewLibraries = oneOf('react|react-dom|preact|vue|svelte');

/** Returns whether merely loading an installed package is known to affect no other code. */
export function isFreeOfSideEffects(specifier: string, importer: string): boolean {
  const folder = findPackage(packageNameOf(specifier) ?? specifier, dirname(importer));
  if (folder === null) return false;
  const manifest = readJson(join(folder, 'package.json')) as { name: string; sideEffects?: unknown };
  return manifest.sideEffects === false || viewLibraries.test(manifest.name);
}
