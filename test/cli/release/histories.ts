/** Histories of releases in memory, with the syntax trees that the tool would read from their folders. */
import { canonicalCode } from '../../../src/vite/releases/canonical-code.ts';
import type { ModuleGraph } from '../../../src/vite/releases/module-graph.ts';
import { parseScript } from '../../../src/vite/releases/syntax.ts';
import { type Gap, migrationGaps, type PastRelease } from '../../../toolkit/bin/release/migration-gaps.ts';

function graphOf(text: string, path = 'rules.ts'): ModuleGraph {
  const program = parseScript(text, path);
  const entry = { path, text, program, code: canonicalCode(program), specifiers: [] };
  return { entry, modules: [entry], packages: [], targets: new Map(), digest: text };
}

/** What follows the comment `// page` stands for code that the rules do not reach. */
const reached = (source: string): string => source.replace(/\/\/ page[^]*/, '');

/** What `migrate` returns, by the id of the parent. */
export type Drafts = Readonly<Record<string, string>>;

function conversionsOf(folder: string, drafts: Drafts): Map<string, ModuleGraph> {
  const textOf = (result: string): string => `export function migrate(state: Old): New { return ${result}; }`;
  return new Map(
    Object.entries(drafts).map(([id, result]) => [id, graphOf(textOf(result), `${folder}/from-${id}.ts`)]),
  );
}

export class MemoryHistory {
  readonly restored: Set<string> = new Set();
  readonly #releases: PastRelease[] = [];

  add(id: string, source: string, parents: readonly string[] = [], drafts: Drafts = {}): this {
    const conversions = conversionsOf(id, drafts);
    this.#releases.push({ id, parents: parents.map((it) => ({ id: it })), rules: graphOf(source), conversions });
    return this;
  }

  /** Decides as a checkout does that has only these parents and their ancestors. */
  gaps(source: string, parents: readonly string[], drafts: Drafts = {}): ReadonlyMap<string, readonly Gap[]> {
    const known = new Set(parents);
    for (const release of this.#releases.toReversed()) {
      if (known.has(release.id)) for (const { id } of release.parents) known.add(id);
    }
    const releases = this.#releases.filter(({ id }) => known.has(id));
    return migrationGaps({
      releases,
      parents: releases.filter(({ id }) => parents.includes(id)),
      rules: graphOf(source),
      conversions: conversionsOf('next', drafts),
      withSameRules: releases.filter(({ rules }) => reached(rules.entry.text) === reached(source)),
      restored: this.restored,
    });
  }

  questions(source: string, parents: readonly string[], drafts?: Drafts): string[] {
    const found = [...this.gaps(source, parents, drafts)];
    return found.flatMap(([id, gaps]) => gaps.map(({ kind, file }) => `${id} ${kind} ${file}`));
  }
}
