/**
 * Recognizes the files that `flotilla serve --files` must never serve: data, backups, tokens and TLS keys. It compares
 * inodes and not names, so links, mounts and case-insensitive file systems cannot disguise a file.
 */
import type { BigIntStats, Dirent } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

export const inodeOf = ({ dev, ino }: BigIntStats): string => `${dev}:${ino}`;

/** The directory depth to search. The server writes no deeper, and the limit bounds the cost of unrelated contents. */
const maxDepth = 3;
const maxCachedFiles = 10_000;

export class PrivatePaths {
  readonly #paths: readonly string[];
  /**
   * The creation time of each inode that a private path has led to. A file stays private after it is renamed or its
   * link is replaced, because the server may still use it. A new file that reuses the inode has another creation time.
   */
  readonly #seen = new Map<string, bigint>();
  /** The results of `#hasPrivateLink`, by inode and change time. Adding or renaming a hard link updates that time. */
  readonly #hardLinks = new Map<string, boolean>();

  private constructor(paths: readonly string[]) {
    this.#paths = paths;
  }

  /**
   * Creates the set of private paths, including the targets of symbolic links inside them.
   * @param given files and directories, which need not exist yet
   */
  static async open(given: readonly string[]): Promise<PrivatePaths> {
    // `link/..` means different directories to the operating system and to `path.join`.
    const paths = new Set(given.flatMap((path) => (path.includes('..') ? [path, resolve(path)] : [resolve(path)])));
    for (const directory of [...paths]) {
      for await (const [path, entry] of entriesBelow(directory)) if (entry.isSymbolicLink()) paths.add(path);
    }
    const opened = new PrivatePaths([...paths]);
    await opened.#currentInodes();
    return opened;
  }

  /**
   * Returns whether a file or directory is private, or is inside a private directory.
   * @param path absolute, with all symbolic links resolved
   * @param stats of that path
   */
  async includes(path: string, stats: BigIntStats): Promise<boolean> {
    const [current, parents] = await Promise.all([
      this.#currentInodes(),
      Promise.all(parentsOf(path).map((parent) => lstat(parent, { bigint: true }))),
    ]);
    const isPrivate = (each: BigIntStats): boolean =>
      // A symbolic link has replaced a part of the path since it was resolved, and may lead anywhere.
      each.isSymbolicLink() || current.has(inodeOf(each)) || this.#seen.get(inodeOf(each)) === each.birthtimeNs;
    if ([stats, ...parents].some(isPrivate)) return true;
    return stats.isFile() && stats.nlink > 1n && this.#hasPrivateLink(stats);
  }

  async #currentInodes(): Promise<ReadonlySet<string>> {
    const found = (await Promise.all(this.#paths.map(statIfPresent))).filter((stats) => stats !== null);
    for (const stats of found) this.#seen.set(inodeOf(stats), stats.birthtimeNs);
    return new Set(found.map(inodeOf));
  }

  /** Returns whether a file has another hard link in a private directory. */
  async #hasPrivateLink(file: BigIntStats): Promise<boolean> {
    const key = `${inodeOf(file)}:${file.ctimeNs}:${file.nlink}`;
    const isPrivate = this.#hardLinks.get(key) ?? (await this.#search(inodeOf(file)));
    if (this.#hardLinks.size >= maxCachedFiles) this.#hardLinks.clear();
    this.#hardLinks.set(key, isPrivate);
    if (isPrivate) this.#seen.set(inodeOf(file), file.birthtimeNs);
    return isPrivate;
  }

  async #search(inode: string): Promise<boolean> {
    for (const directory of this.#paths) {
      for await (const [path] of entriesBelow(directory)) {
        const stats = await statIfPresent(path);
        if (stats !== null && inodeOf(stats) === inode) return true;
      }
    }
    return false;
  }
}

/** Returns null after any error: a backup disk that has failed must not take the site down. */
const statIfPresent = (path: string): Promise<BigIntStats | null> => stat(path, { bigint: true }).catch(() => null);

function parentsOf(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...parentsOf(parent)];
}

/** The error codes for a directory that is missing or inaccessible, and so cannot contain the server's files. */
const noDirectory: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP']);

async function* entriesBelow(directory: string, depth = 1): AsyncGenerator<readonly [path: string, entry: Dirent]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
    if (noDirectory.has((error as NodeJS.ErrnoException).code)) return [];
    throw error;
  });
  for (const entry of entries) {
    const path = join(directory, entry.name);
    if (!entry.isDirectory()) yield [path, entry];
    else if (depth < maxDepth) yield* entriesBelow(path, depth + 1);
  }
}
