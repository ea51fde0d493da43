/** Expands `*`, `?`, `[…]` and `**` in a path, which Windows shells do not. The package bundles this file by itself. */
import { existsSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { globSync } from 'tinyglobby';

export const isPattern = (path: string): boolean => /[*?]|\[.+\]/.test(path) && !existsSync(path);

/** Returns the matching files, sorted. A folder that exists is taken literally, as is other punctuation. */
export function filesMatching(pattern: string): string[] {
  let cwd = dirname(pattern);
  while (isPattern(cwd) && dirname(cwd) !== cwd) cwd = dirname(cwd);
  const rest = relative(cwd, pattern)
    .replaceAll(sep, '/')
    .replaceAll(/[(){}|]|^!/g, '\\$&');
  const options = { cwd, expandDirectories: false, caseSensitiveMatch: process.platform !== 'win32' };
  return globSync(rest, options)
    .map((path) => join(cwd, path))
    .sort();
}
