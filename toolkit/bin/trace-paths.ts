/** Finds and opens the files that the arguments of `flotilla check` name. */
import { closeSync, openSync, readSync, realpathSync, statSync } from 'node:fs';
import { decodeChunks, encodingOf } from '../../signaling-server/operations/text-encoding.ts';
import type { TraceFile } from '../trace/formats/lines.ts';
import { filesMatching, isPattern } from './path-patterns.ts';

function expand(argument: string): string[] {
  if (!isPattern(argument)) return [argument];
  const paths = filesMatching(argument);
  if (paths.length === 0) throw new Error(`No file matches ${argument}.`);
  return paths;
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
