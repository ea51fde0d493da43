/** Writes a group's store to a file, for `flotilla inspect --export`. */
import { createWriteStream, rmSync, statSync } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { GroupId } from '../ids.ts';
import { renameWithRetries } from '../server/node/busy-files.ts';
import type { LevelDatabase } from '../storage/key-value/leveldb.ts';

/**
 * Exports a group to `file`. A regular file is replaced only when the export is complete. Other targets, such as
 * /dev/stdout, are written directly.
 */
export async function writeStore(
  database: LevelDatabase,
  group: GroupId,
  file: string,
  compression = false,
): Promise<void> {
  const isFile = statSync(file, { throwIfNoEntry: false })?.isFile() ?? true;
  const path = isFile ? `${file}.part` : file;
  try {
    await pipeline(Readable.from(database.export(group, { compression })), createWriteStream(path, { mode: 0o600 }));
    if (isFile) await renameWithRetries(path, file);
  } catch (error) {
    if (isFile) rmSync(path, { force: true });
    throw error;
  }
}
