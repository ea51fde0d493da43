/**
 * Compares the syntax trees of two sets of rules, to recognize an edit that takes back a part of an earlier one. That
 * needs no Git, so it also works for a revert by hand, a squashed branch and a shallow clone.
 */
import { digestOf } from '../../../src/vite/releases/digest.ts';
import type { ModuleGraph } from '../../../src/vite/releases/module-graph.ts';
import { child, isNode, nameOf, type Node } from '../../../src/vite/releases/syntax.ts';

interface Tree {
  readonly type: string;
  /** The name of a declaration, property or case; otherwise empty. */
  readonly name: string;
  readonly digest: string;
  readonly fields: ReadonlyMap<string, readonly Tree[]>;
}

export interface CodeChange {
  /** The fields and names that lead to the code. It has no positions or files, which other edits would shift. */
  readonly place: string;
  /** The digests of the code. `from` is null for an insertion, and `to` for a deletion. */
  readonly from: string | null;
  readonly to: string | null;
  /** Whether this only encloses other changes. */
  readonly isEnclosing?: true;
}

function declaredName(node: Node): string {
  const inner = child(node, 'declarations');
  if (inner !== undefined) return declaredName(inner);
  return typeof node.key === 'string' ? node.key : nameOf(child(node, node.type === 'SwitchCase' ? 'test' : 'id'));
}

/** Every field becomes a list, so that a statement keeps its place when it gains a neighbour or an `export`. */
function treesOf(value: unknown): Tree[] {
  if (Array.isArray(value)) return value.flatMap(treesOf);
  if (typeof value !== 'object' || value === null) {
    return [{ type: 'value', name: '', digest: JSON.stringify([value]), fields: new Map() }];
  }
  const node = isNode(value) ? value : undefined;
  if (node?.type === 'BlockStatement') return treesOf(node.body ?? []);
  if (node?.type === 'ExportNamedDeclaration') return treesOf(node.declaration ?? node.specifiers);
  const fields = new Map(Object.entries(value).map(([key, field]) => [key, treesOf(field)]));
  const digest = digestOf([...fields].map(([key, trees]) => [key, trees.map((tree) => tree.digest)]));
  return [{ type: node?.type ?? 'data', name: node ? declaredName(node) : '', digest, fields }];
}

const treesByRules = new WeakMap<ModuleGraph, readonly Tree[]>();

function treesIn(rules: ModuleGraph): readonly Tree[] {
  const known = treesByRules.get(rules);
  if (known !== undefined) return known;
  const statements = rules.modules.flatMap(({ code }) => code.statements);
  const links = rules.modules.flatMap(({ code }) => code.links);
  const trees = treesOf([
    statements.map((node): unknown => (node.type === 'Json' ? JSON.parse(nameOf(node)) : node)),
    links.map(({ local, imported }) => ({ type: 'import', key: local, imported })),
    rules.packages.map(({ name, record }) => ({ type: 'package', key: name, version: record.version })),
  ]);
  treesByRules.set(rules, trees);
  return trees;
}

/** Pairs old and new trees: equal ones, then those of one type and name, then the only two that are left. */
function pair(before: readonly Tree[], after: readonly Tree[]): Map<Tree, Tree> {
  const pairs = new Map<Tree, Tree>();
  const free = new Set(after);
  const criteria: ((old: Tree, next: Tree) => boolean)[] = [
    (old, next) => old.digest === next.digest,
    (old, next) => old.type === next.type && old.name === next.name,
    () => free.size === 1 && before.length === after.length,
  ];
  for (const matches of criteria) {
    for (const old of before.filter((tree) => !pairs.has(tree))) {
      for (const next of free) {
        if (!matches(old, next)) continue;
        pairs.set(old, next);
        free.delete(next);
        break;
      }
    }
  }
  return pairs;
}

function* compareLists(before: readonly Tree[], after: readonly Tree[], place: string): Generator<CodeChange> {
  const pairs = pair(before, after);
  const paired = new Set(pairs.values());
  const placeOf = ({ type, name }: Tree): string => `${place}/${type} ${name}`;
  for (const old of before) {
    const next = pairs.get(old);
    if (next === undefined) yield { place: placeOf(old), from: old.digest, to: null };
    else yield* compareTrees(old, next, `${place}/${old.name}`);
  }
  for (const next of after) if (!paired.has(next)) yield { place: placeOf(next), from: null, to: next.digest };

  // An order can have a meaning, as in a list of priorities whose indexes are stored.
  const oldOrder = before.flatMap((old) => pairs.get(old)?.digest ?? []);
  const newOrder = after.filter((next) => paired.has(next)).map(({ digest }) => digest);
  const isMoved = (_: string, i: number): boolean => oldOrder[i] !== newOrder[i];
  if (oldOrder.some(isMoved))
    yield { place, from: oldOrder.filter(isMoved).join(), to: newOrder.filter(isMoved).join() };
}

function* compareTrees(old: Tree, next: Tree, place: string): Generator<CodeChange> {
  if (old.digest === next.digest) return;
  const change = { place, from: old.digest, to: next.digest };
  if (old.type !== next.type || old.fields.size === 0) {
    yield change;
    return;
  }
  yield { ...change, isEnclosing: true };
  for (const key of new Set([...old.fields.keys(), ...next.fields.keys()])) {
    yield* compareLists(old.fields.get(key) ?? [], next.fields.get(key) ?? [], `${place}.${key}`);
  }
}

export function codeChanges(before: ModuleGraph, after: ModuleGraph): CodeChange[] {
  return [...compareLists(treesIn(before), treesIn(after), '')];
}

/**
 * Returns whether `edit` brings back anything that `earlier` has changed: at the same place, whatever has stood there
 * since, or as the exact opposite at any place, because code is moved and renamed.
 */
export function takesBack(edit: readonly CodeChange[], earlier: readonly CodeChange[]): boolean {
  return earlier
    .filter(({ isEnclosing }) => !isEnclosing)
    .some(({ place, from, to }) => edit.some((it) => it.to === from && (it.place === place || it.from === to)));
}
