/**
 * Follows values and calls through the reached code of a project, without running it. It knows variables, imports,
 * object literals, arguments and returned values. When in doubt, it follows nothing, to avoid a false alarm.
 */
import type { Binding, Linker } from './linker.ts';
import type { ReachedCode } from './reached-code.ts';
import { boundBy, declaredBy, defers, isFunction, isMember, memberOf } from './references.ts';
import { shown } from './refusal.ts';
import { readCode } from './saved-files.ts';
import type { SourceModule } from './source-module.ts';
import { child, children, descendants, isScript, nameOf, type Node, parseScript } from './syntax.ts';
import { type Part, topLevelOf } from './top-level.ts';

/** The calls through which a search has entered functions. They supply the arguments. */
type Entered = ReadonlyMap<Node, Node>;

/** Whether a search includes the code that has computed the variables which it reads. */
type Depth = 'with variables' | 'calls only';

/** The nodes that a search is following, because definitions can form a cycle, and how many it has followed in all. */
interface Trail {
  readonly nodes: Set<Node>;
  steps: number;
}

const newTrail = (): Trail => ({ nodes: new Set(), steps: 0 });

/** A state that passes through many helpers has exponentially many origins. */
const maxSteps = 200;

const wrapper = /^TS(As|Satisfies|NonNull|Instantiation)Expression$|^TSTypeAssertion$/;

/** The built-in methods that call a function before they return. */
const iteration = /^(from|map|flatMap|forEach|filter|reduce(Right)?|find(Last)?(Index)?|some|every|sort|toSorted)$/;

export const isCall = ({ type }: Node): boolean => /^(Call|OptionalCall|New)Expression$/.test(type);

/** Returns the name of a property or a method, unless it is computed. */
export const keyOf = (node: Node): string => (node.computed === true ? '' : nameOf(child(node, 'key')));

/** Returns `b` for `a.b` and `a['b']`, and otherwise an empty string. */
function literalKeyOf(member: Node): string {
  const key = child(member, 'property');
  return member.computed !== true || key?.type === 'StringLiteral' ? nameOf(key) : '';
}

/** Returns `name` for a variable, `.name` for a member, and null for everything else. */
function targetName(node: Node | undefined): string | null {
  if (node?.type === 'Identifier') return nameOf(node);
  return memberOf(node) === null ? null : `.${memberOf(node)}`;
}

const below = (node: Node): Node[] => Object.keys(node).flatMap((key) => children(node, key));

/** Returns the nodes of an expression or a body, without those in nested functions. */
function immediate(root: Node): Node[] {
  const found = [root];
  for (const node of found) {
    for (const key of Object.keys(node)) if (!defers(node, key)) for (const it of children(node, key)) found.push(it);
  }
  return found;
}

function returnedBy(callee: Node): Node[] {
  return children(callee, 'body').flatMap((body) => {
    if (body.type !== 'BlockStatement') return body;
    return immediate(body).flatMap((it) => (it.type === 'ReturnStatement' ? children(it, 'argument') : []));
  });
}

/** Returns each part's syntax in the file as it is written. A module's `text` can lack lines of it. */
function writtenSources(linker: Linker, module: SourceModule): Map<Part, Node> {
  const { path } = module;
  const written = isScript(path) ? topLevelOf({ ...module, program: parseScript(readCode(path), path) }).parts : [];
  const byNames = new Map<string, Node[]>();
  for (const { names, source } of written) byNames.set(names.join(), [...(byNames.get(names.join()) ?? []), source]);
  return new Map(linker.partsIn(module).map((part) => [part, byNames.get(part.names.join())?.shift() ?? part.source]));
}

export class CodeFlow {
  /** All nodes of the reached code. */
  readonly nodes: readonly Node[];
  readonly #linker: Linker;
  readonly #assigned: ReadonlySet<string | null>;
  readonly #sources = new Map<Part, Node>();
  readonly #parts = new Map<Node, Part>();
  readonly #parents = new Map<Node, Node>();
  /** The calls of each function. */
  readonly #calls = new Map<Node, Node[]>();

  constructor({ linker, parts }: ReachedCode) {
    this.#linker = linker;
    for (const module of new Set(parts.map((part) => part.module))) {
      for (const [part, source] of writtenSources(linker, module)) this.#sources.set(part, source);
    }
    for (const part of parts) {
      for (const node of descendants(this.#sources.get(part) ?? part.source)) {
        this.#parts.set(node, part);
        for (const it of below(node)) this.#parents.set(it, node);
      }
    }
    this.nodes = [...this.#parts.keys()];
    const writes = this.nodes.filter(({ type }) => type === 'AssignmentExpression' || type === 'UpdateExpression');
    this.#assigned = new Set(writes.flatMap((it) => targetName(child(it, 'left') ?? child(it, 'argument')) ?? []));
    for (const call of this.nodes.filter(isCall)) {
      for (const callee of this.#calleesOf(call)) this.#calls.set(callee, [...(this.#calls.get(callee) ?? []), call]);
    }
  }

  partOf(node: Node): Part | undefined {
    return this.#parts.get(node);
  }

  /** Returns the file and the line of a node. */
  placeOf(node: Node): string {
    const { start } = node.loc as { readonly start: { readonly line: number } };
    return `${shown(this.partOf(node)?.module.path ?? '')}:${start.line}`;
  }

  /** Returns the name of a global or one of its members, such as `Date.now`, or else an empty string. */
  globalOf(node: Node | undefined): string {
    if (node?.type === 'Identifier') {
      const isUndeclared = (it: Binding): boolean => it.kind === 'variable' && this.#linker.partsOf(it).length === 0;
      return this.#localOf(node) === null && this.#bindingsOf(node).every(isUndeclared) ? nameOf(node) : '';
    }
    const owner = memberOf(node) === null ? '' : this.globalOf(child(node, 'object'));
    return owner && `${owner}.${memberOf(node)}`;
  }

  /**
   * Like `globalOf`, and also follows variables, destructuring and keys in brackets.
   * @param seen the values that are being followed, because definitions can form a cycle
   */
  globalsOf(node: Node, seen: ReadonlySet<Node> = new Set()): string[] {
    return this.valuesOf(node).flatMap((value) => {
      if (seen.has(value)) return [];
      const name = this.globalOf(value);
      if (name !== '' && !isMember(value)) return name;
      const [owner, key] = isMember(value) ? [child(value, 'object'), literalKeyOf(value)] : this.#pickedBy(value);
      if (owner === undefined || key === '') return [];
      return this.globalsOf(owner, new Set(seen).add(value)).map((it) => `${it}.${key}`);
    });
  }

  /** Returns the object and the key from which a pattern such as `const { key } = object` has taken a variable. */
  #pickedBy(variable: Node): [object: Node | undefined, key: string] {
    if (variable.type !== 'Identifier') return [undefined, ''];
    const [binding] = this.#bindingsOf(variable);
    const [part] = binding === undefined ? [] : this.#linker.partsOf(binding);
    const declarator = this.#localOf(variable) ?? (part && this.#sources.get(part));
    const name = binding?.kind === 'variable' ? binding.name : nameOf(variable);
    const property = children(child(declarator, 'id'), 'properties').find((it) => nameOf(child(it, 'value')) === name);
    return [child(declarator, 'init'), property === undefined ? '' : keyOf(property)];
  }

  /** Returns whether any code assigns to a variable with the name of this one, or to such a property. */
  isAssigned(node: Node | undefined): boolean {
    return this.#assigned.has(targetName(node));
  }

  /** Returns the name under which a package exports the value of an expression, or else an empty string. */
  importOf(node: Node): string {
    return this.#bindingsOf(node).find((it) => it.kind === 'external')?.link.imported ?? '';
  }

  /** Returns the expressions and functions that a node can stand for. What cannot be followed stands for itself. */
  valuesOf(node: Node, entered: Entered = new Map(), trail: Trail = newTrail()): Node[] {
    if (trail.nodes.has(node) || trail.steps++ > maxSteps) return [node];
    trail.nodes.add(node);
    const values = this.#follow(node, entered, trail);
    trail.nodes.delete(node);
    return [...new Set(values)];
  }

  #follow(node: Node, entered: Entered, trail: Trail): Node[] {
    const follow = (it: Node): Node[] => this.valuesOf(it, entered, trail);
    if (wrapper.test(node.type)) return children(node, 'expression').flatMap(follow);
    if (node.type === 'ConditionalExpression')
      return below(node)
        .filter((it) => it !== node.test)
        .flatMap(follow);
    if (node.type === 'LogicalExpression') return below(node).flatMap(follow);
    if (isCall(node)) {
      const callees = children(node, 'callee').flatMap(follow).filter(isFunction);
      const returned = (callee: Node): Node[] =>
        returnedBy(callee).flatMap((it) => this.valuesOf(it, new Map(entered).set(callee, node), trail));
      return callees.length === 0 ? [node] : callees.flatMap(returned);
    }
    const definitions = this.#definitionsOf(node, entered, trail);
    return definitions.length === 0 ? [node] : definitions.flatMap(follow);
  }

  /** Returns the expressions of a property in the object literals that a node can stand for. */
  propertiesOf(node: Node, name: string, entered: Entered = new Map(), trail: Trail = newTrail()): Node[] {
    const objects = this.valuesOf(node, entered, trail).filter(({ type }) => type === 'ObjectExpression');
    return objects.flatMap((object) => {
      // A later property replaces an earlier one.
      for (const it of trail.steps++ > maxSteps ? [] : children(object, 'properties').reverse()) {
        if (keyOf(it) === name) return child(it, 'value') ?? it;
        const spread = children(it, 'argument').flatMap((from) => this.propertiesOf(from, name, entered, trail));
        if (spread.length > 0) return spread;
      }
      return [];
    });
  }

  /** Returns the calls that evaluating an expression makes, also in helpers and for the variables that it reads. */
  callsToEvaluate(expression: Node): Node[] {
    const search = new Set<Node>();
    this.#run(expression, new Map(), search, 'with variables');
    return [...search].filter(isCall);
  }

  /** Returns the calls that a function makes each time that it runs, also in helpers. */
  callsToRun(callback: Node): Node[] {
    const search = new Set<Node>();
    for (const callee of this.valuesOf(callback).filter(isFunction))
      this.#enter(callee, null, new Map(), search, 'calls only');
    return [...search].filter(isCall);
  }

  /** Returns the nodes that run while the modules load, also in the helpers that they call. */
  nodesRunAtLoad(): Set<Node> {
    const search = new Set<Node>();
    for (const source of this.#sources.values())
      if (this.#parts.has(source)) this.#run(source, new Map(), search, 'calls only');
    return search;
  }

  /** Adds the nodes that run to `search`. */
  #run(root: Node, entered: Entered, search: Set<Node>, depth: Depth): void {
    for (const node of immediate(root)) {
      if (search.has(node)) continue;
      search.add(node);
      if (depth === 'with variables') {
        for (const it of this.#definitionsOf(node, entered, newTrail())) this.#run(it, entered, search, depth);
      }
      if (!isCall(node)) continue;
      for (const callee of this.#calleesOf(node, entered)) this.#enter(callee, node, entered, search, depth);
      if (!iteration.test(memberOf(child(node, 'callee')) ?? '')) continue;
      const callbacks = children(node, 'arguments').flatMap((it) => this.valuesOf(it, entered));
      for (const callback of callbacks.filter(isFunction)) this.#enter(callback, null, entered, search, depth);
    }
  }

  /** @param call null if code outside the project calls the function */
  #enter(callee: Node, call: Node | null, outer: Entered, search: Set<Node>, depth: Depth): void {
    const entered = new Map(outer).set(callee, call ?? callee);
    const given = children(call ?? undefined, 'arguments');
    const isOmitted = (i: number): boolean => given[i] === undefined || nameOf(given[i]) === 'undefined';
    for (const [i, it] of children(callee, 'params').entries()) if (isOmitted(i)) this.#run(it, entered, search, depth);
    // `reducer(undefined, action)` asks a reducer of Redux for its default state, and takes none of its branches.
    if (given.length === 2 && isOmitted(0)) return;
    for (const body of children(callee, 'body')) this.#run(body, entered, search, depth);
  }

  #calleesOf(call: Node, entered?: Entered): Node[] {
    return children(call, 'callee')
      .flatMap((it) => this.valuesOf(it, entered))
      .filter(isFunction);
  }

  /** Returns the expressions that define a variable, a parameter or a member. */
  #definitionsOf(node: Node, entered: Entered, trail: Trail): Node[] {
    const member = memberOf(node);
    const object = child(node, 'object');
    if (member !== null && object !== undefined) {
      const isNamespace = object.type === 'Identifier' && this.#bindingsOf(object)[0]?.kind === 'namespace';
      if (!isNamespace) return this.propertiesOf(object, member, entered, trail);
    } else if (!this.#isVariable(node)) {
      return [];
    }
    const local = member === null ? this.#localOf(node) : null;
    if (local !== null) return this.#declaredValues(local, nameOf(node), entered, trail);
    return this.#bindingsOf(node).flatMap((binding) => {
      const sources = this.#linker.partsOf(binding).flatMap((part) => this.#sources.get(part) ?? []);
      const name = binding.kind === 'variable' ? binding.name : '';
      return sources.flatMap((source) => this.#declaredValues(source, name, entered, trail));
    });
  }

  /** @param declaration a declarator, a function, a parameter, or the value of a default export */
  #declaredValues(declaration: Node, name: string, entered: Entered, trail: Trail): Node[] {
    const pick = (pattern: Node | undefined, values: Node[]): Node[] => {
      if (pattern?.type === 'Identifier') return values;
      if (pattern?.type === 'AssignmentPattern')
        return pick(child(pattern, 'left'), values.length > 0 ? values : children(pattern, 'right'));
      const property = children(pattern, 'properties').find((it) => boundBy(it).includes(name));
      if (property === undefined) return [];
      const members = values.flatMap((it) => this.propertiesOf(it, keyOf(property), entered, trail));
      return pick(child(property, 'value'), members);
    };
    if (declaration.type === 'VariableDeclarator') return pick(child(declaration, 'id'), children(declaration, 'init'));
    const owner = this.#parents.get(declaration);
    const position = children(owner, 'params').indexOf(declaration);
    if (owner === undefined || position === -1) return [declaration];
    const call = entered.get(owner);
    const calls = call === undefined ? (this.#calls.get(owner) ?? []) : [call];
    return pick(
      declaration,
      calls.flatMap((it) => children(it, 'arguments')[position] ?? []),
    );
  }

  /** Returns whether a node reads a variable, unlike the name of a property or of a declaration. */
  #isVariable(node: Node): boolean {
    const parent = this.#parents.get(node);
    if (node.type !== 'Identifier' || parent === undefined) return node.type === 'Identifier';
    if (parent.id === node || parent.type === 'TSTypeQuery' || parent.type === 'TSTypeReference') return false;
    return parent.computed === true || (parent.key !== node && parent.property !== node);
  }

  /** Returns the declarator, function or parameter that declares an identifier below the top level, or null. */
  #localOf(identifier: Node): Node | null {
    const name = nameOf(identifier);
    for (let scope = this.#parents.get(identifier); scope !== undefined; scope = this.#parents.get(scope)) {
      const parameter = children(scope, 'params').find((it) => boundBy(it).includes(name));
      if (parameter !== undefined) return parameter;
      const statements = ['body', 'consequent', 'init', 'left'].flatMap((key) => children(scope, key));
      const statement = statements.find((it) => declaredBy(it).includes(name));
      if (statement === undefined) continue;
      const declares = (it: Node): boolean => children(it, 'id').flatMap(boundBy).includes(name);
      return children(statement, 'declarations').find(declares) ?? statement;
    }
    return null;
  }

  /** Returns what an identifier, or a member of one, means at the top level of its module. */
  #bindingsOf(node: Node): Binding[] {
    const identifier = isMember(node) ? child(node, 'object') : node;
    const module = this.partOf(node)?.module;
    if (module === undefined || identifier?.type !== 'Identifier' || this.#localOf(identifier) !== null) return [];
    return this.#linker.resolve(module, { name: nameOf(identifier), member: memberOf(node) });
  }
}
