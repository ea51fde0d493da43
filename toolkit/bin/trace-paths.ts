/** Finds and opens the files that the arguments of `flotilla check` name. Windows shells do not expand patterns. */
import { closeSync, type Dirent, existsSync, openSync, readdirSync, readSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { decodeChunks, encodingOf } from '../../signaling-server/operations/text-encoding.ts';
import type { TraceFile } from '../trace/formats/lines.ts';

const isPattern = (path: string): boolean => /[*?]|\[.+\]/.test(path) && !existsSync(path);

/** Compiles one segment of a pattern. As in a shell, a wildcard does not match a leading dot. */
function matcherOf(segment: string): RegExp {
  const source = segment.replaceAll(/\*+|\[!?[\w-]+\]|[$()+.?[\\\]^{|}]/g, (token) => {
    if (token.startsWith('*')) return '.*';
    if (token === '?') return '.';
    return token.length > 1 ? token.replace('!', '^') : `\\${token}`;
  });
  return new RegExp(
    `^${segment.startsWith('.') ? '' : '(?!\\.)'}${source}$`,
    process.platform === 'win32' ? 'isu' : 'su',
  );
}

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

const entriesOf = (folder: string): Dirent[] => readdirSync(folder, { withFileTypes: true });

function withSubfolders(folder: string): string[] {
  const children = entriesOf(folder).filter((entry) => entry.isDirectory() && !entry.name.startsWith('.'));
  return [folder, ...children.flatMap(({ name }) => withSubfolders(join(folder, name)))];
}

function matchesOf(pattern: string): string[] {
  if (!isPattern(pattern) || dirname(pattern) === pattern) return [pattern];
  const folders = matchesOf(dirname(pattern)).filter(isFolder);
  if (basename(pattern) === '**') return folders.flatMap(withSubfolders);
  const matcher = matcherOf(basename(pattern));
  return folders.flatMap((folder) =>
    entriesOf(folder).flatMap(({ name }) => (matcher.test(name) ? [join(folder, name)] : [])),
  );
}

function expand(argument: string): string[] {
  if (!isPattern(argument)) return [argument];
  const paths = matchesOf(argument).filter((path) => !isFolder(path));
  if (paths.length === 0) throw new Error(`No file matches ${argument}.`);
  return paths.sort();
}

function reading<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    throw new Error(code === 'ENOENT' ? `${path} does not exist.` : `${path} cannot be read (${code}).`, { cause });
  }
}

export interface FoundFile {
  readonly path: string;
  readonly size: number;
}

/**
 * Returns each named file once, because a second copy would look like a restart that lost its state.
 * @throws Error if an argument names no file
 */
export function findFiles(names: readonly string[]): FoundFile[] {
  const files = new Map<string, FoundFile>();
  for (const path of names.flatMap(expand)) {
    const stats = reading(path, () => statSync(path));
    // A pipe or a device has no size that could be checked before reading it.
    if (!stats.isFile()) throw new Error(`${path} is not a file. Name the trace files, such as raft-*.jsonl.`);
    files.set(realpathSync(path), { path, size: stats.size });
  }
  return [...files.values()];
}

/** Yields a file's bytes up to the size that it was found with. Each chunk overwrites the previous one. */
function* bytesOf({ path, size }: FoundFile): Generator<Uint8Array> {
  const buffer = new Uint8Array(32_768);
  const descriptor = openSync(path, 'r');
  try {
    for (let offset = 0; offset < size;) {
      const length = readSync(descriptor, buffer, 0, Math.min(buffer.length, size - offset), offset);
      if (length === 0) return;
      offset += length;
      yield buffer.subarray(0, length);
    }
  } finally {
    closeSync(descriptor);
  }
}

/** @throws Error if the file cannot be read */
export function openFile(file: FoundFile): TraceFile {
  const encoding = reading(file.path, () => encodingOf(() => bytesOf(file), { allowsLegacy: true }));
  return { name: file.path, chunks: () => decodeChunks(encoding, bytesOf(file)) };
}
