/** Finds the variables that canonical code takes from the top level of its module, or from the global scope. */
import { child, children, nameOf, type Node } from './syntax.ts';

export interface Reference {
  readonly name: string;
  /** The node around the identifier. */
  readonly parent?: Node;
  /** The property that is read, as in `name.member`; null for any other use. */
  readonly member: string | null;
  /** Whether the code visibly assigns to the variable or mutates its value. */
  readonly isWrite: boolean;
  /** Whether the use is in a function, which loading the module need not call. */
  readonly isDeferred: boolean;
}

const mutatingMethod = /^(push|pop|shift|unshift|splice|sort|reverse|fill|set|add|delete|clear)$/;

export const isFunction = ({ type }: Node): boolean => /Function(Declaration|Expression)$|Method$/.test(type);
export const isMember = (node: Node | undefined): boolean => /^(Optional)?MemberExpression$/.test(node?.type ?? '');

/** Returns `b` for `a.b`, and null for everything else. */
export const memberOf = (node: Node | undefined): string | null =>
  isMember(node) && node?.computed !== true ? nameOf(child(node, 'property')) : null;

/** Returns the names that a pattern binds. */
export function boundBy(pattern: Node): string[] {
  if (pattern.type === 'Identifier') return [nameOf(pattern)];
  const parts = ['properties', 'elements', 'value', 'argument', 'left', 'parameter'];
  return parts.flatMap((key) => children(pattern, key)).flatMap(boundBy);
}

export function declaredBy(statement: Node): string[] {
  if (!statement.type.endsWith('Declaration')) return [];
  return [statement, ...children(statement, 'declarations')].flatMap((it) => children(it, 'id')).flatMap(boundBy);
}

/** Returns the local variables that a node adds for one of its fields. Missing one only yields a reference too many. */
function scopeOf(node: Node, key: string): string[] {
  if (isFunction(node)) return key === 'body' ? children(node, 'params').flatMap(boundBy) : [];
  if (node.type === 'BlockStatement') return children(node, 'body').flatMap(declaredBy);
  if (node.type.startsWith('For')) return [...children(node, 'init'), ...children(node, 'left')].flatMap(declaredBy);
  return children(node, 'param').flatMap(boundBy);
}

function writes(node: Node, key: string): boolean {
  if (node.type === 'AssignmentExpression') return key === 'left';
  if (key === 'callee') return mutatingMethod.test(memberOf(child(node, key)) ?? '');
  return node.type === 'UpdateExpression' || node.operator === 'delete';
}

/** Returns whether a field of a node runs only when something is called. */
export function defers(node: Node, key: string): boolean {
  if (isFunction(node)) return key === 'body' || key === 'params';
  return /^Class\w*Property$/.test(node.type) && key === 'value' && node.static !== true;
}

export function referencesIn(root: Node): Reference[] {
  const found: Reference[] = [];
  function visit(node: Node, locals: readonly string[], use: Omit<Reference, 'name'>): void {
    if (node.type.endsWith('Identifier') && !locals.includes(nameOf(node))) found.push({ ...use, name: nameOf(node) });
    for (const key of Object.keys(node)) {
      if (key === 'label' || (key === 'property' && node.computed !== true)) continue;
      for (const below of children(node, key)) {
        const isBinding = (key === 'id' || key === 'params') && below.type === 'Identifier';
        if (isBinding && below.decorators === undefined) continue;
        visit(below, [...locals, ...scopeOf(node, key)], {
          parent: node,
          member: memberOf(node),
          isWrite: writes(node, key) || (use.isWrite && key === 'object'),
          isDeferred: use.isDeferred || defers(node, key),
        });
      }
    }
  }
  visit(root, [], { member: null, isWrite: false, isDeferred: false });
  return found;
}
