/** Reads from the module graph in which order the modules of the entry, or of a lazy file, run, for `page-parts.ts`. */
import { isLibrary } from './build.ts';

export interface ModuleInfo {
  readonly id: string;
  readonly code: string | null;
  readonly isEntry: boolean;
  readonly inputFormat: string;
  readonly moduleSideEffects: unknown;
  /** The targets of `import` statements and of `require()`, in the order of the source. */
  readonly importedIds: readonly string[];
  readonly dynamicallyImportedIds: readonly string[];
  readonly dynamicImporters: readonly string[];
}

export interface ModuleGraph {
  getModuleIds(): Iterable<string>;
  getModuleInfo(id: string): ModuleInfo | null;
  parse(code: string): object;
}

/** The first module that must stay in the entry's file, with all that follow it. */
export interface Obstacle {
  readonly position: number;
  readonly reason: string;
}

export interface ExecutionOrder {
  /** Ends with the entry. A CommonJS module stands where the bundler defines its function. */
  readonly modules: readonly ModuleInfo[];
  /** The CommonJS modules that an `import` statement names. */
  readonly importedCommonJs: ReadonlySet<string>;
  /** The modules that run when their function is called, rather than where they stand. */
  readonly wrapped: ReadonlySet<string>;
  /** The modules of each file that runs before the entry's, in a build without parts. See `trial-build.ts`. */
  readonly hoisted: readonly (readonly string[])[];
  /** The name of the file of each module that this build loads at once. */
  readonly files: ReadonlyMap<string, string>;
  /** The module that first calls each CommonJS module in that build, in the order of the calls. */
  readonly firstCallers: ReadonlyMap<string, string>;
  /** The entries that other plugins have added to the build. */
  readonly addedEntries: readonly string[];
  readonly hasTopLevelAwait: boolean;
  readonly obstacle: Obstacle | null;
}

export const firstObstacle = (obstacles: readonly (Obstacle | null)[]): Obstacle | null =>
  obstacles.flatMap((each) => each ?? []).sort((one, other) => one.position - other.position)[0] ?? null;

/** Tells whether Vite adds the module to a stylesheet. The id of a component's `<style>` ends in `lang.css`. */
export const isStylesheet = (id: string): boolean =>
  /\.(css|less|s[ac]ss|styl|stylus|pcss|postcss|sss)($|\?)/.test(id) && !/[?&](inline|raw|url)\b/.test(id);

function hasNode(node: unknown, matches: (node: object) => boolean, skips?: RegExp): boolean {
  if (typeof node !== 'object' || node === null) return false;
  if ('type' in node && skips?.test(String(node.type)) === true) return false;
  return matches(node) || Object.values(node).some((child) => hasNode(child, matches, skips));
}

function isAwait(node: object): boolean {
  const { type, kind, await: isAsyncLoop } = node as Readonly<Record<string, unknown>>;
  return type === 'AwaitExpression' || kind === 'await using' || isAsyncLoop === true;
}

const isRequire = (node: object): boolean =>
  (node as { readonly callee?: { readonly name?: string } }).callee?.name === 'require';

const isCommonJs = ({ inputFormat }: ModuleInfo): boolean => inputFormat === 'cjs';

function awaitsAtTopLevel(graph: ModuleGraph, { id, code }: ModuleInfo): boolean {
  // The library has none, and parsing it would add a second to each build.
  return !isLibrary(id) && code?.includes('await') === true && hasNode(graph.parse(code), isAwait, /Function/);
}

const isDynamicImport = (node: object): boolean => 'type' in node && node.type === 'ImportExpression';

/** Tells whether a module has an `import()` outside any function. */
export function importsAtOnce(graph: ModuleGraph, { code, dynamicallyImportedIds }: ModuleInfo): boolean {
  return dynamicallyImportedIds.length > 0 && code !== null && hasNode(graph.parse(code), isDynamicImport, /Function/);
}

function callsRequire(graph: ModuleGraph, module: ModuleInfo): boolean {
  const { code } = module;
  return isCommonJs(module) || (code !== null && /\brequire\s*\(/.test(code) && hasNode(graph.parse(code), isRequire));
}

/** Returns the modules that the bundler may wrap in a function, because `require()` can reach them. */
function requiredModules(graph: ModuleGraph, all: readonly ModuleInfo[]): ReadonlySet<string> {
  const callers = all.filter((module) => module.importedIds.length > 0 && callsRequire(graph, module));
  const required = new Set(callers.flatMap(({ importedIds }) => importedIds));
  for (const id of required) {
    for (const imported of graph.getModuleInfo(id)?.importedIds ?? []) required.add(imported);
  }
  return required;
}

/** @param lazyFile the modules of the file that `entry` stands for, if that is a lazy one. All others are left out. */
export function executionOrder(
  graph: ModuleGraph,
  entry: ModuleInfo,
  all: readonly ModuleInfo[],
  lazyFile?: ReadonlySet<string>,
): ExecutionOrder {
  const required = requiredModules(graph, all);
  const wrapped = new Set([...required, ...all.filter(isCommonJs).map(({ id }) => id)]);
  const modules: ModuleInfo[] = [];
  const importedCommonJs = new Set<string>();
  const addedEntries = all.filter((module) => module.isEntry && module !== entry && !lazyFile).map(({ id }) => id);
  const obstacles: Obstacle[] = addedEntries.map((id) => ({ position: 0, reason: `a plugin adds the entry ${id}` }));
  const visited = new Set<string>();

  function visit(module: ModuleInfo): void {
    const start = modules.length;
    visited.add(module.id);
    const isWrapped = wrapped.has(module.id);
    for (const id of module.importedIds) {
      const imported = graph.getModuleInfo(id);
      if (typeof imported?.code !== 'string') {
        obstacles.push({ position: 0, reason: `${id} is external` });
        continue;
      }
      if (!visited.has(id)) visit(imported);
      if (isWrapped) continue;
      if (isCommonJs(imported)) {
        importedCommonJs.add(id);
      } else if (required.has(id)) {
        obstacles.push({ position: 0, reason: `${id} is both imported and required` });
      }
    }
    if (lazyFile?.has(module.id) === false) return;
    if (!isWrapped && module.importedIds.length > 0 && callsRequire(graph, module)) {
      obstacles.push({ position: start, reason: `${module.id} mixes \`import\` and \`require()\`` });
    }
    // Without the parts, Rolldown may give such a module a file of its own, which runs first.
    if (module.dynamicImporters.length > 0 && !(lazyFile && module === entry)) {
      obstacles.push({ position: 0, reason: `${module.id} is imported both statically and with \`import()\`` });
    }
    modules.push(module);
  }

  visit(entry);
  // With one anywhere, Rolldown runs the modules that lazy code shares first. And a waiting file holds up no sibling.
  const waiting = all.find((module) => !isCommonJs(module) && awaitsAtTopLevel(graph, module));
  if (waiting !== undefined) obstacles.push({ position: 0, reason: `${waiting.id} has a top-level \`await\`` });
  const untried = { hoisted: [], files: new Map(), firstCallers: new Map() };
  const hasTopLevelAwait = waiting !== undefined;
  const obstacle = firstObstacle(obstacles);
  return { modules, importedCommonJs, wrapped, addedEntries, ...untried, hasTopLevelAwait, obstacle };
}
