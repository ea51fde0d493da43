/** Removes unused code from a dependency where bundlers cannot: class methods, and branches on constant options. */
import { copyFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Rolldown } from 'vite';

/** Resolves a path relative to the repository root. */
export const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** A pattern, and the text that replaces all of its matches. */
export type Edit = readonly [pattern: string | RegExp, replacement: string];

/**
 * Applies edits in order.
 * @throws Error if a pattern does not match, so that a new version of the dependency gets reviewed
 */
export function edited(source: string, edits: readonly Edit[]): string {
  return edits.reduce((code, [pattern, replacement]) => {
    const result = code.replaceAll(pattern, replacement);
    if (result === code) throw new Error(`a dependency no longer contains ${String(pattern)}: review its edits`);
    return result;
  }, source);
}

/** Returns an edit that removes a class method whose declaration is indented by `indent` spaces. */
export const withoutMethod = (name: string, indent: number): Edit => [
  new RegExp(`^ {${indent}}(?:async |get )?\\*?${name} ?\\(.*\\) \\{$[^]*?^ {${indent}}\\}$`, 'gm'),
  '',
];

/** Declares methods as private (`#name`), like the library's own, so that a minifier can shorten them. */
export const withPrivateMethods = (code: string, isPrivate: RegExp, indent: number): string =>
  edited(
    code,
    [...code.matchAll(new RegExp(`^ {${indent}}(\\w+) ?\\(.*\\) \\{$`, 'gm'))]
      .flatMap(([, name = '']) => (isPrivate.test(name) ? [name] : []))
      .map((name) => [new RegExp(`(this\\.|^ {${indent}})${name}\\b(?= ?\\()`, 'gm'), `$1#${name}`]),
  );

export interface DependencyBuild {
  readonly name: string;
  /** The license and the copyright holder, for the comment that bundlers retain. */
  readonly notice: string;
  /** The entry module, relative to the package. */
  readonly entry: string;
  readonly plugins: Rolldown.Plugin[];
}

/** Writes a dependency as one module, and its license beside it. */
export async function bundleDependency(
  { name, notice, entry, plugins }: DependencyBuild,
  outDir: string,
  fileName: string,
): Promise<void> {
  const folder = resolve(at(''), outDir);
  await build({
    configFile: false,
    logLevel: 'warn',
    plugins,
    publicDir: false,
    build: {
      outDir: folder,
      emptyOutDir: false,
      target: 'es2022',
      reportCompressedSize: false,
      lib: { entry: at(`node_modules/${name}/${entry}`), formats: ['es'], fileName: () => fileName },
      rolldownOptions: { output: { banner: `/*! ${name}, ${notice}. See ${fileName}.LICENSE.txt */` } },
    },
  });
  copyFileSync(at(`node_modules/${name}/LICENSE`), resolve(folder, `${fileName}.LICENSE.txt`));
}
