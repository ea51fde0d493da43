/**
 * The file operations of a server, apart from its database. `disk-files.ts` implements them with `node:fs`; the server
 * simulation implements them in memory and loses what was not synced.
 */
import { dirname } from 'node:path';

export type FileContent = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface ServerFiles {
  /** Creates a folder and its parents, readable by this user only. Does nothing if the folder exists. */
  makeFolder(path: string): Promise<void>;
  /** Returns the names in a folder, or null if the path is not a folder. */
  list(folder: string): Promise<readonly string[] | null>;
  /** Returns the content of a file, or null if it does not exist. Rejects if it exists and cannot be read. */
  open(path: string): Promise<Blob | null>;
  /** Creates or replaces a file, readable by this user only. The content is not durable before `sync`. */
  write(path: string, content: FileContent): Promise<void>;
  /** Makes the content of a file durable, or the names in a folder. */
  sync(path: string): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  /** Deletes a file. Does nothing if it does not exist. */
  remove(path: string): Promise<void>;
}

/** The suffix of a file that is still being written. */
export const partialSuffix = '.part';

/**
 * Writes a file atomically and durably: after a power loss the path has either its previous content or all of the new
 * content, and it has the new content once this has resolved.
 * @param verify rejects if the complete file must not be put in place
 */
export async function writeDurably(
  files: ServerFiles,
  path: string,
  content: FileContent,
  verify?: (partialPath: string) => Promise<void>,
): Promise<void> {
  const partial = path + partialSuffix;
  try {
    await files.write(partial, content);
    await verify?.(partial);
    await files.sync(partial);
    await files.rename(partial, path);
  } catch (error) {
    await files.remove(partial).catch(() => undefined);
    throw error;
  }
  await files.sync(dirname(path));
}

/** Reads a small file. Returns null if it does not exist. */
export async function readBytes(files: ServerFiles, path: string): Promise<Uint8Array | null> {
  const file = await files.open(path);
  return file && new Uint8Array(await file.arrayBuffer());
}
