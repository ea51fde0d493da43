/**
 * Finds the globals and the exports of packages that code uses, under their original names, such as `Temporal.Now`. It
 * follows imports, variables, destructuring and object literals, but neither calls nor later assignments.
 */
import type { Binding, External, Linker } from './linker.ts';
import { boundBy, defers, isMember } from './references.ts';
import type { SourceModule } from './source-module.ts';
import { child, children, nameOf, type Node } from './syntax.ts';
import type { Part } from './top-level.ts';

export interface Use {
  /** A global or an export, with the properties that are read from it. */
  readonly name: string;
  /** Whether a package exports it. Otherwise it is a global. */
  readonly isImported: boolean;
  readonly node: Node | undefined;
  /** Whether the use is in a function, which loading the module need not call. */
  readonly isDeferred: boolean;
}

/** Precedes the name of a package's export, to tell it from a global. */
const importMark = 'import ';

/** What an expression can stand for: a name as in `Use`, or a namespace or an object of the project. */
type Value = string | { readonly read: (key: string) => Value[] };

interface Declaration {
  readonly pattern: Node;
  readonly init?: Node | undefined;
}

interface Scope {
  readonly module: SourceModule;
  readonly declarations: readonly Declaration[];
  /** Null at the top level, whose names the linker knows. */
  readonly outer: Scope | null;
}

const topScope = (module: SourceModule): Scope => ({ module, declarations: [], outer: null });

function declarationsOf(statement: Node): Declaration[] {
  if (!statement.type.endsWith('Declaration')) return [];
  return [statement, ...children(statement, 'declarations')].flatMap((it) =>
    children(it, 'id').map((pattern) => ({ pattern, init: child(it, 'init') })),
  );
}

function scopeBelow(node: Node, outer: Scope): Scope {
  const parameters = [...children(node, 'params'), ...children(node, 'param')].map((pattern) => ({ pattern }));
  const inCases = children(node, 'cases').flatMap((it) => children(it, 'consequent'));
  const statements = [...['body', 'init', 'left'].flatMap((key) => children(node, key)), ...inCases];
  const declarations = [...parameters, ...statements.flatMap(declarationsOf)];
  return declarations.length === 0 ? outer : { module: outer.module, declarations, outer };
}

/** Returns the name in a field of a member or a property; null if only running the code can tell. */
function keyIn(node: Node, field: string): string | null {
  const key = node[field];
  if (typeof key === 'string') return key;
  return node.computed === true && child(node, field)?.type !== 'StringLiteral' ? null : nameOf(child(node, field));
}

function read(owners: readonly Value[], key: string | null): Value[] {
  if (key === null) return [];
  return owners.flatMap((owner) => (typeof owner === 'string' ? `${owner}.${key}` : owner.read(key)));
}

function valueOfExport({ target, link }: External): Value {
  // This package also offers each part of `Temporal` as a module of functions.
  const specifier = target.kind === 'package' ? target.record.name + target.subpath : '';
  const partOfTemporal = /^temporal-polyfill\/fns\/(\w+)$/.exec(specifier)?.[1];
  if (partOfTemporal !== undefined)
    return `${importMark}Temporal.${partOfTemporal.replace(/^./, (it) => it.toUpperCase())}`;
  // The default export of a CommonJS package has all of its exports.
  return link.imported === '*' || link.imported === 'default'
    ? { read: (key) => [importMark + key] }
    : importMark + link.imported;
}

export class Origins {
  readonly #linker: Linker;
  readonly #values = new Map<Node, Value[]>();

  constructor(linker: Linker) {
    this.#linker = linker;
  }

  /** Returns what a part uses. A pattern only names a value, so it counts where its variables are read. */
  usesIn({ module, code }: Part): Use[] {
    const uses: Use[] = [];
    const visit = (node: Node, outer: Scope, isDeferred: boolean, isPattern: boolean): void => {
      for (const name of isPattern ? [] : this.#valuesOf(node, outer)) {
        if (typeof name !== 'string') continue;
        uses.push({ name: name.replace(importMark, ''), isImported: name.startsWith(importMark), node, isDeferred });
      }
      const scope = scopeBelow(node, outer);
      for (const key of Object.keys(node)) {
        if (key === 'label' || (key === 'property' && node.computed !== true)) continue;
        const binds = isPattern ? key !== 'right' && key !== 'key' : /^(id|params?)$/.test(key);
        for (const below of children(node, key)) visit(below, scope, isDeferred || defers(node, key), binds);
      }
    };
    visit(code, topScope(module), false, false);
    return uses;
  }

  #valuesOf(node: Node | undefined, scope: Scope): Value[] {
    if (node === undefined) return [];
    const known = this.#values.get(node);
    if (known !== undefined) return known;
    // Definitions can form a cycle.
    this.#values.set(node, []);
    const values = [...new Set(this.#evaluate(node, scope))];
    this.#values.set(node, values);
    return values;
  }

  #evaluate(node: Node, scope: Scope): Value[] {
    const valuesIn = (field: string): Value[] => children(node, field).flatMap((it) => this.#valuesOf(it, scope));
    if (isMember(node)) return read(valuesIn('object'), keyIn(node, 'property'));
    switch (node.type) {
      case 'Identifier':
        return this.#lookUp(nameOf(node), scope);
      case 'LogicalExpression':
        return valuesIn('operands');
      case 'ConditionalExpression':
        return [...valuesIn('consequent'), ...valuesIn('alternate')];
      case 'ObjectExpression': {
        const property = (key: string) => children(node, 'properties').findLast((it) => keyIn(it, 'key') === key);
        return [{ read: (key) => this.#valuesOf(child(property(key), 'value'), scope) }];
      }
      default:
        return [];
    }
  }

  #lookUp(name: string, scope: Scope): Value[] {
    const { module, declarations, outer } = scope;
    if (outer === null)
      return this.#linker.resolve(module, { name, member: null }).flatMap((it) => this.#meaningOf(it));
    const own = declarations.filter(({ pattern }) => boundBy(pattern).includes(name));
    return own.length === 0 ? this.#lookUp(name, outer) : this.#declared(name, own, scope);
  }

  #meaningOf(binding: Binding): Value[] {
    if (binding.kind === 'external') return [valueOfExport(binding)];
    const { module } = binding;
    if (binding.kind === 'namespace') {
      return [{ read: (key) => this.#linker.exported(module, key).flatMap((it) => this.#meaningOf(it)) }];
    }
    const parts = this.#linker.partsOf(binding);
    if (parts.length === 0) return [binding.name];
    const scope = topScope(module);
    return parts.flatMap(({ code }) =>
      binding.name === 'default'
        ? this.#valuesOf(code, scope)
        : this.#declared(binding.name, declarationsOf(code), scope),
    );
  }

  #declared(name: string, declarations: readonly Declaration[], scope: Scope): Value[] {
    const pick = (pattern: Node | undefined, values: Value[]): Value[] => {
      if (pattern?.type === 'Identifier') return values;
      if (pattern?.type === 'AssignmentPattern') {
        return pick(child(pattern, 'left'), [...values, ...this.#valuesOf(child(pattern, 'right'), scope)]);
      }
      const property = children(pattern, 'properties').find((it) => boundBy(it).includes(name));
      return property === undefined ? [] : pick(child(property, 'value'), read(values, keyIn(property, 'key')));
    };
    return declarations.flatMap(({ pattern, init }) => pick(pattern, this.#valuesOf(init, scope)));
  }
}
