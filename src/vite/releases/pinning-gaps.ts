/**
 * Finds four uses of the clock and of randomness that a seal does not make safe. The list is closed: running the
 * code, as `checkMachine` does, finds more than further patterns would.
 */
import { type CodeFlow, isCall, keyOf } from './code-flow.ts';
import { memberOf } from './references.ts';
import { child, children, descendants, nameOf, type Node } from './syntax.ts';
import type { Part } from './top-level.ts';

export interface PinningGap {
  /** The part that reads the clock or a random number. */
  readonly part: Part | undefined;
  /** How it does so, such as `Date.now` or `new Date()`. */
  readonly use: string;
  /** The place, the problem and the remedy. */
  readonly text: string;
}

const advice = {
  initial:
    'to build `initial`, so each page load starts from another state. Start with a constant such as null, and let ' +
    'the first command store `context.time`.',
  due:
    'in `due`, so members disagree about when a command is due. Store `context.time` in the state in `apply`, and ' +
    'compute `at` from that.',
  comparator:
    'in the comparator of a sort, so each browser engine computes another order. To shuffle, swap items at ' +
    'positions from `context.random` (Fisher-Yates).',
  id:
    'for an id. Commands that commit together, such as those of a user who was offline, get the same id. Create the ' +
    'id with `crypto.randomUUID()` before you submit the command.',
};

const clockCall = /^(Date\.now|performance\.now|Temporal\.Now\.\w+)$/;
const randomCall = /^(Math\.random|crypto\.(randomUUID|getRandomValues))$/;
const idName = /^_?(id|ID|uid|uuid|guid)$|[a-z\d](Id|ID|_id)$/;

/** The functions and methods whose result is as unique as their input. */
const conversion = /^(String|Number|BigInt|Math\.(floor|round|trunc))$/;
const convertingMethod = /^(toString|toISOString|toJSON|toFixed|getTime|valueOf|padStart|toUpperCase)$/;

/** Returns the code that runs once, before a command is proposed: defaults of a schema, and `prepare` of Redux. */
export function proposerCode(node: Node): Node[] {
  // The key is a string in canonical code, and a node in the source.
  if (node.key === 'prepare' || keyOf(node) === 'prepare') return [node];
  return memberOf(child(node, 'callee')) === 'default' ? children(node, 'arguments') : [];
}

const calledGlobals = (flow: CodeFlow, call: Node): string[] =>
  children(call, 'callee').flatMap((callee) => flow.valuesOf(callee).map((it) => flow.globalOf(it)));

/** Returns how a node reads the clock, or null. */
function clockIn(flow: CodeFlow, node: Node): string | null {
  const names = calledGlobals(flow, node);
  if (!names.includes('Date')) return names.find((name) => clockCall.test(name)) ?? null;
  if (node.type !== 'NewExpression') return 'Date()';
  return child(node, 'arguments') === undefined ? 'new Date()' : null;
}

/** Returns how a call draws a random number, or null. Only `context.random` is likely to have a method `below`. */
function randomIn(flow: CodeFlow, call: Node): string | null {
  const callee = child(call, 'callee');
  const owners = children(callee, 'object').flatMap((it) => [it, ...flow.valuesOf(it)]);
  const isRandom = (owner: Node): boolean => (memberOf(owner) ?? nameOf(owner)) === 'random';
  if (memberOf(callee) === 'below' && owners.some(isRandom)) return 'context.random';
  return calledGlobals(flow, call).find((name) => randomCall.test(name)) ?? null;
}

/** Returns the expressions that a node uses as an id: by the name that it gives them, or as the key of an entry. */
function idsIn(flow: CodeFlow, node: Node): Node[] {
  if (node.type === 'VariableDeclarator') {
    const variable = child(node, 'id');
    return idName.test(nameOf(variable)) && !flow.isAssigned(variable) ? children(node, 'init') : [];
  }
  if (node.type === 'ObjectProperty') {
    if (node.computed === true) return children(node, 'key');
    return idName.test(keyOf(node)) ? children(node, 'value') : [];
  }
  if (node.type === 'AssignmentExpression') {
    const left = child(node, 'left');
    if (left?.computed === true) return children(left, 'property');
    return idName.test(memberOf(left) ?? nameOf(left)) ? children(node, 'right') : [];
  }
  const given = children(node, 'arguments');
  return memberOf(child(node, 'callee')) === 'set' && given.length === 2 ? given.slice(0, 1) : [];
}

/** Returns the values that a concatenation or a conversion is made of, or null for any other expression. */
function ingredientsOf(flow: CodeFlow, value: Node): Node[] | null {
  if (value.type === 'TemplateLiteral') return children(value, 'expressions');
  if (value.operator === '+') return ['left', 'right', 'argument'].flatMap((key) => children(value, key));
  if (!isCall(value)) return null;
  const callee = child(value, 'callee');
  if (conversion.test(flow.globalOf(callee))) return children(value, 'arguments');
  return convertingMethod.test(memberOf(callee) ?? '') ? children(callee, 'object') : null;
}

/** Returns whether a value is the same in all commands of one user. */
function isFixed(value: Node): boolean {
  const owner = memberOf(value) === 'id' ? child(value, 'object') : value;
  return /^(String|Numeric)Literal$/.test(value.type) || /^(author|proposer)$/.test(memberOf(owner) ?? nameOf(owner));
}

/**
 * Returns the readings of the clock in an expression that has no other variable ingredient. Returns null if it has one,
 * such as a counter or a random number, which can make an id unique.
 */
function soleClocksIn(flow: CodeFlow, expression: Node, seen: Set<Node>): Node[] | null {
  if (isFixed(expression)) return [];
  // What is changed later can be a counter, whatever its first value.
  if (seen.has(expression) || flow.isAssigned(expression)) return null;
  seen.add(expression);
  const alternatives = flow.valuesOf(expression).map((value) => {
    if (isFixed(value)) return [];
    if (clockIn(flow, value) !== null) return [value];
    const found = ingredientsOf(flow, value)?.map((it) => soleClocksIn(flow, it, seen));
    return found?.every((it) => it !== null) === true ? found.flat() : null;
  });
  const clocks = alternatives.flatMap((it) => it ?? []);
  return clocks.length > 0 || !alternatives.includes(null) ? clocks : null;
}

export function findPinningGaps(flow: CodeFlow): PinningGap[] {
  const gaps = new Map<string, PinningGap>();
  /** @param user the expression through which `call` has that effect */
  function report(kind: keyof typeof advice, user: Node, call: Node, use: string | null): void {
    if (use === null) return;
    const place = flow.placeOf(call);
    const through = flow.placeOf(user) === place ? '' : ` (through ${flow.placeOf(user)})`;
    const key = `${kind} ${place}`;
    const text = `${place}${through} uses \`${use}\` ${advice[kind]}`;
    if (!gaps.has(key)) gaps.set(key, { part: flow.partOf(call), use, text });
  }

  for (const call of flow.nodes.filter(isCall)) {
    const [callee] = children(call, 'callee');
    const [argument] = children(call, 'arguments');
    if (callee === undefined || argument === undefined) continue;
    if (flow.importOf(callee) === 'defineMachine') {
      for (const initial of flow.propertiesOf(argument, 'initial'))
        for (const it of flow.callsToEvaluate(initial)) report('initial', initial, it, clockIn(flow, it));
      for (const due of flow.propertiesOf(argument, 'due'))
        for (const it of flow.callsToRun(due)) report('due', due, it, clockIn(flow, it));
    } else if (/^(sort|toSorted)$/.test(memberOf(callee) ?? '')) {
      for (const it of flow.callsToRun(argument)) report('comparator', argument, it, randomIn(flow, it));
    }
  }
  const exempt = new Set(flow.nodes.flatMap(proposerCode).flatMap(descendants));
  for (const id of flow.nodes.filter((node) => !exempt.has(node)).flatMap((node) => idsIn(flow, node)))
    for (const it of soleClocksIn(flow, id, new Set()) ?? []) report('id', id, it, clockIn(flow, it));
  return [...gaps.values()];
}
