/**
 * Removes what a check of the types leaves among the sources, such as a vite.config.js that hides vite.config.ts.
 * `tsc --build` cannot always run without output, because a project reads the declarations of those it references.
 */
import { type Dirent, existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return []; // missing, or another user's, as the volume of a container can be
  }
}

function isOutput(file: string): boolean {
  const stem = file.replace(/\.(d\.[cm]?ts|[cm]?jsx?)(\.map)?$/, '');
  if (stem === file) return file.endsWith('.tsbuildinfo');
  const sources = ['ts', 'tsx', 'mts', 'cts'].map((extension) => `${stem}.${extension}`);
  return [...sources, ...(stem.endsWith('.vue') ? [stem] : [])].some((source) => existsSync(source));
}

function filesIn(folder: string): string[] {
  return entriesOf(folder).flatMap((entry) => {
    const path = join(folder, entry.name);
    // Vite's templates have their .tsbuildinfo there. It would tell the compiler that the removed files still exist.
    if (entry.name === 'node_modules') return filesIn(join(path, '.tmp'));
    return entry.isDirectory() && entry.name !== '.git' ? filesIn(path) : path;
  });
}

/** Runs a check in the current directory. Earlier files stay, as does an `outDir`, which the build may need. */
export function withoutCompilerOutput(check: () => number): number {
  const earlier = new Set(filesIn('.'));
  // Ctrl+C then ends only the compiler, which fails the check.
  const survive = (): void => undefined;
  process.on('SIGINT', survive);
  try {
    return check();
  } finally {
    for (const file of filesIn('.')) if (!earlier.has(file) && isOutput(file)) rmSync(file, { force: true });
    process.off('SIGINT', survive);
  }
}
