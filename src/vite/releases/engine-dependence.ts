/**
 * Finds what a seal cannot make equal in all browsers, because it replaces neither operators nor values that a module
 * has computed while it loaded: `**`, an approximated function of `Math`, a saved `Temporal.Now`, and a formatter.
 */
import { approximatedNames } from '../../machine/environment/approximated-math.ts';
import { intlServices } from '../../machine/environment/regional-intl.ts';
import { type CodeFlow, isCall, keyOf } from './code-flow.ts';
import { child, children, type Node } from './syntax.ts';

const approximated = new Set(approximatedNames.map((name) => `Math.${name}`));
const formatters = new Set(intlServices.map((name) => `Intl.${name}`));

const insideRules = 'inside `apply`, or in a function that it calls';
const roundsDifferently = 'which each browser engine rounds differently';

/** Returns the value of an integer literal with an optional minus, or null. */
function integerIn(node: Node | undefined): number | null {
  const isNegative = node?.type === 'UnaryExpression' && node.operator === '-';
  const literal = isNegative ? child(node, 'argument') : node;
  if (literal?.type !== 'NumericLiteral' || !Number.isInteger(literal.value)) return null;
  return Number(literal.value) * (isNegative ? -1 : 1);
}

/** Returns whether engines agree on a power of numbers. A negative power is exact only in binary. */
function isExactPower(base: Node | undefined, exponent: Node | undefined): boolean {
  const times = integerIn(exponent);
  const factor = integerIn(base);
  return times === 2 || (times !== null && factor !== null && (times >= 0 || factor === 2));
}

/** @param seen the operands that are being followed, because definitions can form a cycle */
function isBigInt(flow: CodeFlow, operand: Node, seen: ReadonlySet<Node> = new Set()): boolean {
  if (seen.has(operand)) return false;
  return flow.valuesOf(operand).every((value) => {
    if (isCall(value)) return calledBy(flow, value).some((name) => /^BigInt($|\.as)/.test(name));
    if (!/^(Binary|Unary)Expression$/.test(value.type)) return value.type === 'BigIntLiteral';
    return operandsOf(value).some((it) => isBigInt(flow, it, new Set(seen).add(operand)));
  });
}

const operandsOf = (node: Node): Node[] => ['left', 'right', 'argument'].flatMap((key) => children(node, key));

const calledBy = (flow: CodeFlow, call: Node): string[] => children(call, 'callee').flatMap((it) => flow.globalsOf(it));

function isApproximatePower(flow: CodeFlow, node: Node): boolean {
  if (node.operator !== '**' && node.operator !== '**=') return false;
  // An operator throws unless both operands or neither are BigInts.
  const hasBigInt = operandsOf(node).some((it) => isBigInt(flow, it));
  return !hasBigInt && !isExactPower(child(node, 'left'), child(node, 'right'));
}

/** Returns whether an argument is absent, or leaves the choice to the browser. What cannot be followed does not. */
function isDefault(flow: CodeFlow, argument: Node | undefined): boolean {
  if (argument === undefined) return true;
  return flow.valuesOf(argument).some((value) => {
    if (value.type === 'ArrayExpression') return isDefault(flow, child(value, 'elements'));
    return flow.globalsOf(value).some((name) => /^(undefined$|navigator\.)/.test(name));
  });
}

function lacksZone(flow: CodeFlow, options: Node | undefined): boolean {
  if (options === undefined || isDefault(flow, options)) return true;
  const literals = flow.valuesOf(options).filter(({ type }) => type === 'ObjectExpression');
  return literals.some((literal) => isDefault(flow, flow.propertiesOf(literal, 'timeZone')[0]));
}

function formatterProblem(flow: CodeFlow, call: Node, name: string): string | null {
  const [locale, options] = children(call, 'arguments');
  const needsZone = name === 'Intl.DateTimeFormat';
  const missing = [isDefault(flow, locale) && 'locale', needsZone && lacksZone(flow, options) && 'time zone'];
  if (!missing.some(Boolean)) return null;
  const example = `new ${name}('en-US'${needsZone ? ", { timeZone: 'Europe/Berlin' }" : ''})`;
  return (
    `creates an \`${name}\` while it loads, which gets each user's own ${missing.filter(Boolean).join(' and ')}. ` +
    `Write \`${example}\` with your values, or create it ${insideRules}.`
  );
}

function callProblem(flow: CodeFlow, call: Node, name: string): string | null {
  if (formatters.has(name)) return formatterProblem(flow, call, name);
  const [base, exponent] = children(call, 'arguments');
  if (!approximated.has(name) || (name === 'Math.pow' && isExactPower(base, exponent))) return null;
  return `calls \`${name}\` while it loads, ${roundsDifferently} there. Write the result as a number, or call it ${insideRules}.`;
}

/** Returns the members of globals that a node reads, as `Math.sin` and `const { sin } = Math` do. */
function membersReadBy(flow: CodeFlow, node: Node): string[] {
  if (node.type.endsWith('MemberExpression')) return flow.globalsOf(node);
  const keys = node.type === 'VariableDeclarator' ? children(child(node, 'id'), 'properties').map(keyOf) : [];
  const owners = keys.length === 0 ? [] : children(node, 'init').flatMap((it) => flow.globalsOf(it));
  return owners.flatMap((owner) => keys.map((key) => `${owner}.${key}`));
}

/** Returns the place, the problem and the remedy of each finding. */
export function findEngineDependence(flow: CodeFlow): string[] {
  const found = new Set<string>();
  const report = (node: Node, problem: string | null): void => {
    if (problem !== null) found.add(`${flow.placeOf(node)} ${problem}`);
  };
  const loading = flow.nodesRunAtLoad();
  for (const node of flow.nodes.filter((it) => isApproximatePower(flow, it))) {
    const remedy = loading.has(node)
      ? `Write the result as a number, or call \`Math.pow\` ${insideRules}.`
      : 'Use `Math.pow`, which is the same everywhere in the rules.';
    report(node, `uses \`**\`, ${roundsDifferently}. ${remedy}`);
  }
  const calls = [...loading].filter(isCall);
  for (const call of calls) for (const name of calledBy(flow, call)) report(call, callProblem(flow, call, name));
  const callees = new Set(calls.flatMap((call) => children(call, 'callee')));
  for (const node of [...loading].filter((it) => !callees.has(it))) {
    for (const name of membersReadBy(flow, node).filter((it) => approximated.has(it) || it === 'Temporal.Now')) {
      const problem = `saves \`${name}\` while it loads, and the group's seal cannot replace that copy.`;
      report(node, `${problem} Write \`${name}\` in full ${insideRules}.`);
    }
  }
  return [...found];
}
