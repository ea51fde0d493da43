/** Compares paths as the disk does, for guards that another spelling or a symbolic link must not get past. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';

/** Returns the absolute path without symbolic links. Its last segments need not exist. */
export function realPathOf(given: string): string {
  const path = resolve(given);
  try {
    return realpathSync.native(path);
  } catch {
    return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
  }
}

const inOtherCase = (name: string): string =>
  name.replace(/[a-z]/i, (letter) => (letter === letter.toLowerCase() ? letter.toUpperCase() : letter.toLowerCase()));

/** Tries an entry of the folder in another case, since every system has both kinds of disk. In doubt, returns true. */
function ignoresCase(folder: string): boolean {
  try {
    const names = readdirSync(folder);
    const name = names.find((each) => inOtherCase(each) !== each && existsSync(join(folder, each)));
    if (name === undefined) return true;
    return !names.includes(inOtherCase(name)) && existsSync(join(folder, inOtherCase(name)));
  } catch {
    return true;
  }
}

/** Returns `path` relative to `folder`, both as they are written and with their links resolved. */
function relativePaths(folder: string, path: string): readonly string[] {
  const isFolded = ignoresCase(dirname(resolve(folder)));
  const fold = (text: string): string => (isFolded ? text.toLowerCase() : text);
  return [resolve, realPathOf].map((absolute) => relative(fold(absolute(folder)), fold(absolute(path))));
}

/** Returns whether `path` names `folder`. Neither needs to exist. */
export const isSameFolder = (folder: string, path: string): boolean => relativePaths(folder, path).includes('');

/** Returns whether `path` names `folder` or something below it. Neither needs to exist. */
export const isInFolder = (folder: string, path: string): boolean =>
  relativePaths(folder, path).some((rest) => !isAbsolute(rest) && rest.split(sep)[0] !== '..');
