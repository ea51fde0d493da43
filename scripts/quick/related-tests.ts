/**
 * Selects the unit tests that are closest to changed files. Vitest's `--changed` follows every import, and thereby
 * selects most of the suite for any file that a host uses.
 */
import { posix } from 'node:path';
import { parseSync } from 'vite';

/** The text of each TypeScript file, by its path from the root of the repository. */
export type Sources = ReadonlyMap<string, string>;

type Importers = ReadonlyMap<string, readonly string[]>;

const isTest = (path: string): boolean => path.startsWith('test/') && path.endsWith('.test.ts');
const isShortTest = (path: string): boolean => isTest(path) && !/\.(long|real)\.test\.ts$/.test(path);

/** Returns the relative paths that a file loads. Imports of types are left to the type check. */
function importsOf(path: string, text: string): string[] {
  const { staticImports, staticExports, dynamicImports } = parseSync(path, text).module;
  const ofValues = staticImports.filter(({ entries }) => entries.length === 0 || entries.some(({ isType }) => !isType));
  const exported = staticExports.flatMap(({ entries }) => entries).filter(({ isType }) => !isType);
  const specifiers = [
    ...[...ofValues, ...exported].map(({ moduleRequest }) => moduleRequest?.value ?? ''),
    ...dynamicImports.map(({ moduleRequest }) => text.slice(moduleRequest.start + 1, moduleRequest.end - 1)),
  ];
  return specifiers.filter((specifier) => specifier.startsWith('.'));
}

function importersIn(sources: Sources): Importers {
  const importers = new Map<string, string[]>();
  for (const [path, text] of sources) {
    for (const specifier of importsOf(path, text)) {
      const imported = posix.join(path, '..', specifier);
      const known = importers.get(imported) ?? [];
      known.push(path);
      importers.set(imported, known);
    }
  }
  return importers;
}

/** Returns the short tests that reach `path` through the fewest imports. */
function nearestTests(path: string, importers: Importers): string[] {
  const seen = new Set([path]);
  let level = [path];
  while (level.length > 0 && !level.some(isShortTest)) {
    const next = new Set(level.flatMap((file) => importers.get(file) ?? []));
    level = [...next].filter((file) => !seen.has(file));
    for (const file of level) seen.add(file);
  }
  return level.filter(isShortTest);
}

/** Returns the short tests in the folder of `test/` that mirrors the folder of `path`. */
function mirroringTests(path: string, sources: Sources): string[] {
  const folder = posix.dirname(`test/${path.replace(/^src\//, '')}`);
  return [...sources.keys()].filter((file) => isShortTest(file) && posix.dirname(file) === folder);
}

/** Returns the test files for the changed paths, sorted. A change of code selects no long test but itself. */
export function relatedTests(changed: readonly string[], sources: Sources): string[] {
  const importers = importersIn(sources);
  const tests = changed.flatMap((path) => {
    if (isTest(path)) return [path];
    if (path.endsWith('.md')) return ['test/documentation.long.test.ts'];
    return [...nearestTests(path, importers), ...mirroringTests(path, sources)];
  });
  return [...new Set(tests)].filter((path) => sources.has(path)).sort();
}
