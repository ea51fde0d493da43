/**
 * Shows how the page would be bundled without parts, for `package-chunks.ts`. That depends on tree shaking, which the
 * module graph does not reveal. So Rolldown bundles the transformed modules once more, in memory.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BuildContext, RenderedChunk } from './build.ts';
import { firstCallers } from './commonjs-calls.ts';
import { type ExecutionOrder, firstObstacle, type ModuleGraph, type Obstacle } from './execution-order.ts';

export interface InputOptions {
  readonly input?: string | Readonly<Record<string, string>> | readonly string[];
  readonly plugins?: unknown;
  readonly preserveEntrySignatures?: unknown;
  readonly experimental?: { readonly chunkImportMap?: unknown };
}

export interface TrialContext extends BuildContext, ModuleGraph {
  resolve(source: string, importer: string | undefined, options: object): Promise<{ readonly id: string } | null>;
}

export interface TrialChunk extends RenderedChunk {
  readonly imports: readonly string[];
  readonly isDynamicEntry: boolean;
}

interface Rolldown {
  readonly VERSION: string;
  build(options: object): Promise<{ readonly output: readonly TrialChunk[] }>;
}

/** Returns the Rolldown of the project's Vite. A build from a script may have a root that has no packages. */
async function importRolldown(root: string, version: string | undefined): Promise<Rolldown> {
  for (const from of [join(root, 'package.json'), import.meta.url]) {
    try {
      const path = createRequire(createRequire(from).resolve('vite')).resolve('rolldown');
      const rolldown = (await import(/* @vite-ignore */ pathToFileURL(path).href)) as Rolldown;
      if (rolldown.VERSION === version) return rolldown;
    } catch {
      // Vite is not installed there.
    }
  }
  throw new Error(`Rolldown ${String(version)} was not found`);
}

/** This plugin adds the imports of Vite's preload helper to the syntax tree, so a module's `code` lacks them. */
const addsPreloadHelper = (plugin: unknown): boolean =>
  (plugin as { readonly name?: string } | null)?.name === 'builtin:vite-build-import-analysis';

/** The address of an asset, which only the real build has emitted. */
const emittedFile = /import\.meta\.ROLL(UP|DOWN)_FILE_URL_[\w$]+/g;

/** The name of the chunks of entries that other plugins have added. */
const addedName = 'flotilla-added-entry';

/** Returns the chunks. The project's plugins only resolve imports, and do not see the output. */
async function trialBuild(
  { addedEntries }: ExecutionOrder,
  context: TrialContext,
  options: InputOptions,
  root: string,
): Promise<readonly TrialChunk[]> {
  const rolldown = await importRolldown(root, context.meta.rolldownVersion);
  const replay = {
    name: 'flotilla:trial-build',
    buildStart(this: BuildContext): void {
      for (const id of addedEntries) this.emitFile({ type: 'chunk', id, name: addedName });
    },
    resolveId: (source: string, importer: string | undefined, { kind, isEntry }: Record<string, unknown>) =>
      context.resolve(source, importer, { kind, isEntry, skipSelf: false }),
    load(id: string): object {
      const { code = null, moduleSideEffects } = context.getModuleInfo(id) ?? {};
      if (code === null) throw new Error(`${id} is not in the build`);
      return { code: code.replaceAll(emittedFile, 'import.meta.url'), moduleSideEffects, moduleType: 'js' };
    },
  };
  const plugins = [replay, ...[options.plugins].flat().filter(addsPreloadHelper)];
  const silent = { write: false, logLevel: 'silent', onLog: undefined, devtools: undefined };
  const { output } = await rolldown.build({ ...options, ...silent, plugins, output: { minify: false } });
  return output;
}

/** Returns the entry's chunk and those that it imports, in the order in which they run. */
function initialChunks(output: readonly TrialChunk[]): TrialChunk[] {
  const visited = new Set<TrialChunk>();
  function withImports(chunk: TrialChunk): TrialChunk[] {
    if (visited.has(chunk)) return [];
    visited.add(chunk);
    const imported = chunk.imports.flatMap((name) => output.filter(({ fileName }) => fileName === name));
    return [...imported.flatMap(withImports), chunk];
  }
  return output.filter(({ isEntry, name }) => isEntry && name !== addedName).flatMap(withImports);
}

/** Rolldown may put its runtime into a file of lazy code, which the entry then imports with all its modules. */
function hoistedLazyModules({ modules }: ExecutionOrder, hoisted: ExecutionOrder['hoisted']): Obstacle[] {
  const known = new Set(['\0rolldown/runtime.js', ...modules.map(({ id }) => id)]);
  return hoisted.flat().flatMap((id) => (known.has(id) ? [] : { position: 0, reason: `Vite loads ${id} at once` }));
}

export interface Trial {
  readonly order: ExecutionOrder;
  /** The files that the page does not load at once. */
  readonly lazyChunks: readonly TrialChunk[];
}

/**
 * Adds to `order` where a build without parts departs from the imports. Rolldown adds what lazy code shares to the
 * entry's file, unless that step would form a cycle of files. Those modules then keep a file, which runs first.
 */
export async function withTrialBuild(
  order: ExecutionOrder,
  context: TrialContext,
  options: InputOptions,
  root: string,
): Promise<Trial> {
  try {
    const output = await trialBuild(order, context, options, root);
    const chunks = initialChunks(output);
    const hoisted = chunks.filter(({ isEntry }) => !isEntry).map(({ modules }) => Object.keys(modules));
    const lazy = hoistedLazyModules(order, hoisted);
    // Groups cannot reproduce a build that loads lazy code at once.
    const kept = lazy.length === 0 ? chunks : [];
    const files = new Map(kept.flatMap(({ name, modules }) => Object.keys(modules).map((id) => [id, name] as const)));
    const observed = { ...order, hoisted, files, firstCallers: firstCallers({ ...order, hoisted }, chunks) };
    const obstacle = firstObstacle([order.obstacle, ...lazy]);
    return { order: { ...observed, obstacle }, lazyChunks: output.filter((chunk) => !chunks.includes(chunk)) };
  } catch (error) {
    const obstacle = { position: 0, reason: `a trial build has failed with "${String(error)}"` };
    return { order: { ...order, obstacle }, lazyChunks: [] };
  }
}
