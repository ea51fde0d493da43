/**
 * Cuts a lazy file as the entry is cut, for `package-chunks.ts`, if the page imports it at once. It usually has the
 * framework, which a deployment of the view should not rename. Other lazy code may never run, and stays as it is.
 */
import { isLibrary } from './build.ts';
import { firstCallers } from './commonjs-calls.ts';
import {
  type ExecutionOrder,
  executionOrder,
  firstObstacle,
  importsAtOnce,
  isStylesheet,
  type ModuleGraph,
  type ModuleInfo,
} from './execution-order.ts';
import { type Cut, isOwnModule, pageParts } from './page-parts.ts';
import type { Trial, TrialChunk } from './trial-build.ts';

/** Whether the order within a file is all that matters: it shares nothing with other lazy files, but the library. */
function standsAlone(chunk: TrialChunk, lazyChunks: readonly TrialChunk[]): boolean {
  const imported = lazyChunks.filter(({ fileName }) => chunk.imports.includes(fileName));
  return (
    imported.every(({ modules }) => Object.keys(modules).every(isLibrary)) &&
    !lazyChunks.some(({ imports }) => imports.includes(chunk.fileName))
  );
}

function orderOf(graph: ModuleGraph, root: ModuleInfo, all: readonly ModuleInfo[], chunk: TrialChunk): ExecutionOrder {
  const order = executionOrder(graph, root, all, new Set(Object.keys(chunk.modules)));
  // Vite makes one stylesheet for each file, so all styles stay in this one.
  const styles = order.modules.flatMap(({ id }, position) => (isStylesheet(id) ? { position, reason: id } : []));
  const obstacle = firstObstacle([order.obstacle, ...styles]);
  return { ...order, obstacle, firstCallers: firstCallers(order, [{ ...chunk, isEntry: true }]) };
}

/**
 * Returns the lazy files that hold what their own lazy imports share with them, by the names of their groups. A build
 * with other groups would give such modules files of their own, which run first.
 */
export function mergedLazyFiles({ lazyChunks }: Trial): ReadonlyMap<string, TrialChunk> {
  const imported = new Set(lazyChunks.flatMap(({ imports }) => imports));
  const merged = lazyChunks.filter(
    ({ isDynamicEntry, fileName, modules }) =>
      isDynamicEntry && imported.has(fileName) && !Object.keys(modules).every(isLibrary),
  );
  return new Map(merged.map((chunk, index) => [`shared-${String(index + 1)}-${chunk.name}`, chunk]));
}

export function lazyCuts(graph: ModuleGraph, all: readonly ModuleInfo[], { order: page, lazyChunks }: Trial): Cut[] {
  const importers = page.modules.filter((module) => isOwnModule(module.id) && importsAtOnce(graph, module));
  const ids = new Set(importers.flatMap(({ dynamicallyImportedIds }) => dynamicallyImportedIds).filter(isOwnModule));
  return [...ids].flatMap((id, index) => {
    const root = graph.getModuleInfo(id);
    const chunk = lazyChunks.find(({ modules }) => id in modules);
    if (root === null || chunk === undefined || !standsAlone(chunk, lazyChunks)) return [];
    const order = orderOf(graph, root, all, chunk);
    const parts = [...pageParts(order)].filter(([module]) => !isStylesheet(module));
    const prefix = `lazy-${String(index + 1)}-`;
    return parts.length === 0 ? [] : { order, parts: new Map(parts.map(([module, name]) => [module, prefix + name])) };
  });
}
