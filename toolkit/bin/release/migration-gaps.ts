/**
 * Decides from the history which parents of a new release need a migration that no type shows, such as from euros to
 * cents. Groups reach a release on different paths (C22), and their data must mean the same when they arrive. Only the
 * developer knows what a migration means, so each doubt becomes a question. Nothing here reads a file.
 */
import type { ModuleGraph } from '../../../src/vite/releases/module-graph.ts';
import type { Release } from '../../../src/vite/releases/release.ts';
import { child, type Node, nameOf } from '../../../src/vite/releases/syntax.ts';
import { codeChanges, takesBack } from './code-changes.ts';

export type PastRelease = Pick<Release, 'id' | 'parents' | 'rules' | 'conversions'>;

export interface PlannedRelease {
  /** Parents first. */
  readonly releases: readonly PastRelease[];
  readonly parents: readonly PastRelease[];
  readonly rules: ModuleGraph;
  /** The finished drafts, by parent. */
  readonly conversions: ReadonlyMap<string, ModuleGraph>;
  /** The releases that have these rules already, oldest first. */
  readonly withSameRules: readonly PastRelease[];
  /** The ids of the releases that had been deleted, as a revert of their commit does. */
  readonly restored: ReadonlySet<string>;
}

export interface Gap {
  /** `skipped`: only groups of another parent pass it. `reverted`: these groups have, but the rules go back. */
  readonly kind: 'skipped' | 'reverted';
  /** The path of the migration's file. */
  readonly file: string;
}

interface Migration {
  readonly from: PastRelease;
  readonly to: PastRelease;
  readonly file: string;
}

/** Returns whether a statement is a conversion that returns its argument, or one that no stored data passes. */
function keepsData(statement: Node): boolean {
  const declared = child(statement, 'declaration');
  if (declared?.type === 'FunctionDeclaration' && nameOf(child(declared, 'id')) === 'revertCommand') return true;
  const body = child(declared, 'body');
  const result = child(body, 'argument');
  if (body?.type !== 'ReturnStatement' || result?.type !== 'Identifier') return false;
  return nameOf(result) === nameOf(child(declared, 'params'));
}

/** Returns the path of a file of conversions, unless it is a stub that was accepted as it is. */
function migrationFile(conversions: ModuleGraph | undefined): string | undefined {
  if (conversions === undefined) return undefined;
  const { code, path } = conversions.entry;
  return code.links.length === 0 && code.statements.every(keepsData) ? undefined : path;
}

/** What lies behind the data of each release. */
class Lineage {
  readonly #passed = new Map<string, ReadonlySet<Migration>>();
  readonly #roots = new Map<string, readonly string[]>();

  constructor(releases: readonly PastRelease[]) {
    for (const release of releases) {
      const parents = releases.filter(({ id }) => release.parents.some((parent) => parent.id === id));
      const roots = parents.length === 0 ? [release.id] : parents.flatMap((parent) => this.#rootsOf(parent));
      this.#roots.set(release.id, [...new Set(roots)]);
      this.#passed.set(release.id, this.#collect(release, parents));
    }
  }

  #rootsOf({ id }: PastRelease): readonly string[] {
    return this.#roots.get(id) ?? [];
  }

  #collect(to: PastRelease, parents: readonly PastRelease[]): Set<Migration> {
    const inherited = new Set(parents.flatMap((parent) => this.passed(parent)));
    const own = parents.flatMap((from) => {
      const file = migrationFile(to.conversions.get(from.id));
      return file === undefined ? [] : { from, to, file };
    });
    // If a parent with all migrations arrives unchanged, the others only catch up with it. To count their files again
    // would ask the next merge to convert the same data twice.
    const isComplete = (parent: PastRelease): boolean =>
      this.passed(parent).length === inherited.size && !own.some(({ from }) => from === parent);
    return parents.some(isComplete) ? inherited : new Set([...inherited, ...own]);
  }

  passed({ id }: PastRelease): Migration[] {
    return [...(this.#passed.get(id) ?? [])];
  }

  hasPassed({ id }: PastRelease, migration: Migration): boolean {
    return this.#passed.get(id)?.has(migration) === true;
  }

  areRelated(a: PastRelease, b: PastRelease): boolean {
    return this.#rootsOf(a).some((root) => this.#rootsOf(b).includes(root));
  }
}

function revertedMigrations(planned: PlannedRelease, lineage: Lineage, parent: PastRelease): Migration[] {
  const { rules, withSameRules, restored } = planned;
  const isUnchanged = withSameRules.includes(parent);
  const earlier = withSameRules.at(-1);
  // Under the same rules, only a deleted folder shows a revert: that of a migration for a change of the page.
  const candidates = lineage.passed(parent).filter(({ to }) => !isUnchanged || restored.has(to.id));
  if (candidates.length === 0) return [];
  const edit = codeChanges(parent.rules, rules);
  return candidates.filter((migration) => {
    const { from, to } = migration;
    const changes = codeChanges(from.rules, to.rules);
    if (takesBack(edit, changes)) return true;
    if (isUnchanged) return changes.length === 0;
    return restored.has(to.id) || (earlier !== undefined && !lineage.hasPassed(earlier, migration));
  });
}

/** Returns the migrations about which to ask, by the id of each parent that has any. */
export function migrationGaps(planned: PlannedRelease): ReadonlyMap<string, readonly Gap[]> {
  const { releases, parents, conversions } = planned;
  const lineage = new Lineage(releases);
  const all = [...new Set(parents.flatMap((parent) => lineage.passed(parent)))];
  const gaps = new Map<string, Gap[]>();
  function add({ id }: PastRelease, kind: Gap['kind'], file: string): void {
    gaps.set(id, [...(gaps.get(id) ?? []), { kind, file }]);
  }

  for (const parent of parents) {
    for (const { file } of revertedMigrations(planned, lineage, parent)) add(parent, 'reverted', file);
    for (const migration of all) if (!lineage.hasPassed(parent, migration)) add(parent, 'skipped', migration.file);
  }
  // A draft that closes no gap is a new migration, which the other branches lack. Another root is no branch.
  for (const drafted of parents.filter(({ id }) => !gaps.has(id))) {
    const file = migrationFile(conversions.get(drafted.id));
    if (file === undefined) continue;
    for (const other of parents)
      if (other !== drafted && lineage.areRelated(other, drafted)) add(other, 'skipped', file);
  }
  return gaps;
}
