/** Follows names through the imports and exports of a module graph, as a JavaScript engine links it. */
import { canonicalCode, type Link } from './canonical-code.ts';
import type { ModuleGraph, Target } from './module-graph.ts';
import type { Reference } from './references.ts';
import type { SourceModule } from './source-module.ts';
import { child, children, isScript, isTypeScript } from './syntax.ts';
import { type Part, type TopLevel, topLevelOf } from './top-level.ts';

/** An import of something that is not in the graph. */
export interface External {
  readonly kind: 'external';
  readonly module: SourceModule;
  readonly link: Link;
  readonly target: Exclude<Target, { kind: 'file' }>;
}

interface Namespace {
  readonly kind: 'namespace';
  readonly module: SourceModule;
}

/** What a name stands for. */
export type Binding =
  | { readonly kind: 'variable'; readonly module: SourceModule; readonly name: string }
  | Namespace
  | External;

const isStar = ({ local, imported }: Link): boolean => local === '' && imported === '*';

export class Linker {
  readonly graph: ModuleGraph;
  readonly #topLevels = new Map<SourceModule, TopLevel>();

  constructor(graph: ModuleGraph) {
    this.graph = graph;
  }

  partsIn(module: SourceModule): readonly Part[] {
    return this.#topLevel(module).parts;
  }

  /** Returns the parts that declare a variable. A global has none. */
  partsOf(binding: Binding): Part[] {
    if (binding.kind !== 'variable') return [];
    return this.partsIn(binding.module).filter(({ names }) => names.includes(binding.name));
  }

  /** Returns what a reference can mean. Of a namespace, that is only the member which it reads. */
  resolve(module: SourceModule, { name, member }: Pick<Reference, 'name' | 'member'>): Binding[] {
    if (name === 'eval') {
      const imported = module.code.links.map(({ local }) => local);
      const declared = this.partsIn(module).flatMap(({ names }) => names);
      return [...imported, ...declared].flatMap((it) => this.#local(module, it, []));
    }
    return this.#local(module, name, []).flatMap((binding) => {
      if (member === null || binding.kind === 'variable') return binding;
      if (binding.kind === 'namespace') return this.exported(binding.module, member);
      return binding.link.imported === '*' ? { ...binding, link: { ...binding.link, imported: member } } : binding;
    });
  }

  /**
   * Returns what an export can mean. There are several candidates if `export *` leads out of the graph.
   * @param seen the exports on the way here, which can form a cycle
   */
  exported(module: SourceModule, name: string, seen: readonly string[] = []): Binding[] {
    if (!isScript(module.path)) return ['default', name].map((it) => ({ kind: 'variable', module, name: it }));
    const key = `${module.path}\0${name}`;
    if (seen.includes(key)) return [];
    const way = [...seen, key];
    const local = this.#topLevel(module).exports.get(name);
    if (local !== undefined) return this.#local(module, local, way);
    const link = module.code.links.find((it) => it.local === `export ${name}`);
    if (link !== undefined) return this.#follow(module, link, way);
    const stars = name === 'default' ? [] : module.code.links.filter(isStar);
    return stars.flatMap((star) => this.#follow(module, { ...star, imported: name }, way));
  }

  /** Returns all exports of a module by name. `*` has those that it passes on without naming them. */
  namespace(module: SourceModule): [string, Binding[]][] {
    const passedOn = module.code.links.flatMap(({ local }) => /^export (.*)/s.exec(local)?.[1] ?? []);
    const names = [...this.#topLevel(module).exports.keys(), ...passedOn, '*'].sort();
    return names.map((name) => [name, this.exported(module, name)]);
  }

  /** Returns everything that a part refers to, directly or not. */
  dependenciesOf(part: Part): Binding[] {
    const found: Binding[] = [];
    const users = new Set<Part | SourceModule>([part]);
    for (const user of users) {
      const bindings =
        'references' in user
          ? user.references.flatMap((it) => this.resolve(user.module, it))
          : this.namespace(user).flatMap(([, members]) => members);
      for (const binding of bindings) {
        found.push(binding);
        for (const next of binding.kind === 'namespace' ? [binding.module] : this.partsOf(binding)) users.add(next);
      }
    }
    return found;
  }

  /**
   * Returns the modules in the order in which they are evaluated.
   * @param unusedImports TypeScript drops an import whose names are never used, unless it is configured not to
   */
  loadOrder(unusedImports: 'kept' | 'dropped'): (Namespace | External)[] {
    const order: (Namespace | External)[] = [];
    const entered = new Set<SourceModule>();
    const enter = (module: SourceModule): void => {
      entered.add(module);
      const dropsImports = unusedImports === 'dropped' && isTypeScript(module.path);
      for (const statement of children(module.program, 'body').filter((it) => child(it, 'source'))) {
        const { links } = canonicalCode({ ...module.program, body: [statement] });
        const [link] = links;
        const hasNames = children(statement, 'specifiers').length > 0;
        if (link === undefined || (dropsImports && hasNames && !links.some((it) => this.#isUsed(module, it)))) continue;
        const loaded = this.#load(module, link);
        if (loaded.kind === 'external') order.push(loaded);
        else if (!entered.has(loaded.module)) enter(loaded.module);
      }
      order.push({ kind: 'namespace', module });
    };
    enter(this.graph.entry);
    return order;
  }

  #isUsed(module: SourceModule, { local }: Link): boolean {
    const { parts, exports } = this.#topLevel(module);
    if (local.startsWith('export ') || [...exports.values()].includes(local)) return true;
    return parts.some(({ references }) => references.some(({ name }) => name === local));
  }

  #topLevel(module: SourceModule): TopLevel {
    const topLevel = this.#topLevels.get(module) ?? topLevelOf(module);
    this.#topLevels.set(module, topLevel);
    return topLevel;
  }

  #local(module: SourceModule, name: string, seen: readonly string[]): Binding[] {
    const link = module.code.links.find(({ local }) => local === name);
    return link === undefined ? [{ kind: 'variable', module, name }] : this.#follow(module, link, seen);
  }

  #follow(module: SourceModule, link: Link, seen: readonly string[]): Binding[] {
    const loaded = this.#load(module, link);
    if (loaded.kind === 'external' || link.imported === '*') return [loaded];
    return this.exported(loaded.module, link.imported, seen);
  }

  #load(module: SourceModule, link: Link): Namespace | External {
    // Only the import of `developmentMode` has no target.
    const target = this.graph.targets.get(module)?.get(link.specifier) ?? { kind: 'platform' };
    if (target.kind !== 'file') return { kind: 'external', module, link, target };
    const found = this.graph.modules.find(({ path }) => path === target.path);
    if (found === undefined) throw new Error(`${target.path} was not traced.`);
    return { kind: 'namespace', module: found };
  }
}
