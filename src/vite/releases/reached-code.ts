/**
 * Finds the code that can affect an export: what it refers to, and whatever may have a side effect when the modules
 * load. When in doubt, code counts as reached.
 *
 * Nothing here is stored. Both sides of a comparison are reduced each time, so the analysis can improve later.
 */
import { digestOf } from './digest.ts';
import { type Binding, type External, Linker } from './linker.ts';
import { type ModuleGraph, releasedName } from './module-graph.ts';
import { digestOfPackage } from './packages.ts';
import { interceptsReads, isFreeOfSideEffects } from './side-effects.ts';
import type { SourceModule } from './source-module.ts';
import { descendants } from './syntax.ts';
import type { Part } from './top-level.ts';

export interface ReachedCode {
  readonly linker: Linker;
  readonly parts: readonly Part[];
  /** The imports that the parts use. Those that count only for being loaded import no name. */
  readonly externals: readonly External[];
  /** Is equal for two graphs only if their exports behave alike. */
  readonly digest: string;
}

function identify({ target, link }: External): string {
  if (target.kind === 'package') return `${target.name}${target.subpath} ${digestOfPackage(target.record)}`;
  return target.kind === 'released' ? releasedName(target.path) : link.specifier;
}

function mayHaveSideEffects({ target, link, module }: External): boolean {
  if (target.kind !== 'package') return target.kind === 'released';
  return link.imported === '' || !isFreeOfSideEffects(link.specifier, module.path);
}

/** Returns whether a part gives the same values whenever its module is loaded. */
const isConstant = ({ effect, code, references }: Part): boolean =>
  effect !== 'any' && code.kind !== 'var' && references.every(({ isDeferred }) => isDeferred);

/** One search through a graph. Modules are numbered as they are reached, so that the others leave no trace. */
class Search {
  readonly #linker: Linker;
  readonly #namespaces: 'by member' | 'whole';
  readonly #numbers = new Map<SourceModule, number>();
  readonly #parts = new Set<Part>();
  readonly #externals: External[] = [];
  /** What the names mean in each part and namespace that has been followed. */
  readonly #meanings = new Map<Part | SourceModule, unknown>();

  constructor(linker: Linker, namespaces: 'by member' | 'whole') {
    this.#linker = linker;
    this.#namespaces = namespaces;
  }

  run(name: string): ReachedCode {
    const linker = this.#linker;
    const { entry } = linker.graph;
    const root = this.#reach(name === '*' ? [{ kind: 'namespace', module: entry }] : linker.exported(entry, name));
    const loaded = linker.loadOrder('kept');
    const all = loaded.flatMap((it) => (it.kind === 'external' ? [] : linker.partsIn(it.module)));
    let added: Part[];
    do {
      this.#followParts();
      const hasInterceptors = [...this.#parts].some(({ code }) => interceptsReads(code));
      added = all.filter((part) => !this.#parts.has(part) && this.#interferes(part, hasInterceptors));
      for (const part of added) this.#parts.add(part);
    } while (added.length > 0);

    const orders = [loaded, linker.loadOrder('dropped')].map((order) => this.#significant(order));
    const modules = [...this.#numbers.keys()].map((module) => [
      this.#meanings.get(module),
      this.#reachedIn(module).map((part) => [part.names, part.code, this.#meanings.get(part)]),
    ]);
    return { linker, parts: [...this.#parts], externals: this.#externals, digest: digestOf([root, orders, modules]) };
  }

  #followParts(): void {
    for (const part of this.#parts) {
      if (this.#meanings.has(part)) continue;
      this.#numberOf(part.module);
      // A `var`, an enum or a namespace can be declared in several parts.
      const own = part.names.map((name) => ({ name, member: null }));
      const meanings = [...own, ...part.references].map(({ name, member }) => {
        const reference = { name, member: this.#namespaces === 'whole' ? null : member };
        // The text that `eval` runs can use an import under its local name.
        const imports = name === 'eval' ? part.module.code.links.map(({ local }) => local) : [];
        return [imports, this.#reach(this.#linker.resolve(part.module, reference))];
      });
      this.#meanings.set(part, meanings);
    }
  }

  /** Marks bindings as reached, and returns a description of them that has no paths. */
  #reach(bindings: readonly Binding[]): unknown[] {
    return bindings.map((binding) => {
      if (binding.kind === 'external') {
        this.#externals.push(binding);
        return [identify(binding), binding.link.imported];
      }
      const { module } = binding;
      const number = this.#numberOf(module);
      for (const part of this.#linker.partsOf(binding)) this.#parts.add(part);
      if (binding.kind === 'variable') return [number, binding.name];
      if (!this.#meanings.has(module)) {
        const members: unknown[] = [];
        this.#meanings.set(module, members);
        for (const [name, meant] of this.#linker.namespace(module)) members.push([name, this.#reach(meant)]);
      }
      return number;
    });
  }

  /** Returns whether a part to which no reached code refers can still change what that code does. */
  #interferes(part: Part, hasInterceptors: boolean): boolean {
    if (part.effect === 'any') return true;
    const linker = this.#linker;
    const partsOf = (bindings: Binding[]): Part[] => [...new Set(bindings.flatMap((it) => linker.partsOf(it)))];
    const written = part.references.filter(({ isWrite }) => isWrite).flatMap((it) => linker.resolve(part.module, it));
    if (partsOf(written).some((it) => this.#parts.has(it))) return true;
    if (part.effect === 'none') return false;
    const read = partsOf(linker.dependenciesOf(part));
    // Reached code can have added a getter to any value that it shares with this part.
    if (hasInterceptors && read.some((it) => this.#parts.has(it))) return true;
    return [part, ...read].some(({ code }) => interceptsReads(code));
  }

  /** Returns the modules whose place in the order of loading can matter. */
  #significant(order: readonly Binding[]): unknown[] {
    const found = new Set<string | number>();
    for (const loaded of order) {
      if (loaded.kind !== 'external') {
        if (!this.#reachedIn(loaded.module).every(isConstant)) found.add(this.#numberOf(loaded.module));
      } else if (mayHaveSideEffects(loaded)) {
        this.#externals.push({ ...loaded, link: { ...loaded.link, imported: '' } });
        found.add(identify(loaded));
      }
    }
    return [...found];
  }

  #reachedIn(module: SourceModule): Part[] {
    return this.#linker.partsIn(module).filter((part) => this.#parts.has(part));
  }

  #numberOf(module: SourceModule): number {
    const number = this.#numbers.get(module) ?? this.#numbers.size;
    this.#numbers.set(module, number);
    return number;
  }
}

/** @param name an export of the graph's entry, or `*` for all of them */
export function reachedCode(graph: ModuleGraph, name: string): ReachedCode {
  const linker = new Linker(graph);
  const reached = new Search(linker, 'by member').run(name);
  // The call `namespace.member()` passes the whole namespace as `this`.
  const usesThis = reached.parts.some(({ code }) => descendants(code).some(({ type }) => type === 'ThisExpression'));
  return usesThis ? new Search(linker, 'whole').run(name) : reached;
}
