/** Corrects the imports between the entry, its parts and its styles, for `package-chunks.ts`. */
import { posix } from 'node:path';
import { type BuiltFile, type Bundle, importPath, type RenderedChunk } from './build.ts';

/** Rolldown imports a part that claims to have no side effects only where it is used, which may be out of turn. */
export function withPartImports(code: string, entry: RenderedChunk, parts: readonly RenderedChunk[]): string {
  return parts.map((part) => `import ${importPath(entry, part)};`).join('') + code;
}

/** The entry imports the styles. If a part did too, each change of a style would rename it. Its line stays. */
export function withoutStylesImport(code: string, part: RenderedChunk, styles: RenderedChunk | undefined): string {
  return styles === undefined ? code : code.replace(`import ${importPath(part, styles)};`, '');
}

/**
 * Makes the bundle's lists of imports agree with the code. Vite derives from them what it preloads, and the order of
 * lazy styles. `names` are those of the parts, in order, and `isRoot` finds the file that imports them.
 */
export function updateImportLists(
  bundle: Bundle,
  names: readonly string[],
  isRoot: (file: BuiltFile) => boolean,
): void {
  const chunks = Object.values(bundle).filter(({ imports }) => imports !== undefined);
  const entry = chunks.find(isRoot);
  for (const chunk of chunks) {
    const { name = '', code = '', imports = [] } = chunk;
    if (chunk !== entry && !names.includes(name)) continue;
    const isImported = (file: string): boolean => code.includes(posix.basename(file));
    const parts = names.flatMap((each) => chunks.filter((part) => part.name === each).map(({ fileName }) => fileName));
    chunk.imports = [...new Set([...(chunk === entry ? parts : []), ...imports])].filter(isImported);
  }
}
