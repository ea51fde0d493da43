/** `ServerFiles` on the real file system. */
import { createWriteStream, openAsBlob } from 'node:fs';
import { mkdir, open, readdir, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isError } from '../../realms.ts';
import type { ServerFiles } from '../hosting/catalog/server-files.ts';
import { renameWithRetries, retryWhileBusy } from './busy-files.ts';

const codeOf = (error: unknown): unknown => (isError(error) && 'code' in error ? error.code : null);

function nullIfMissing(error: unknown): null {
  if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return null;
  throw error;
}

async function sync(path: string): Promise<void> {
  const isFolder = (await stat(path)).isDirectory();
  // Windows cannot sync a folder, and journals renames itself.
  if (isFolder && process.platform === 'win32') return;
  const file = await retryWhileBusy(() => open(path, isFolder ? 'r' : 'r+'));
  try {
    await file.sync();
  } catch (error) {
    // Some network file systems cannot sync a folder either.
    if (!isFolder || (codeOf(error) !== 'EINVAL' && codeOf(error) !== 'ENOTSUP')) throw error;
  } finally {
    await file.close();
  }
}

export const diskFiles: ServerFiles = {
  async makeFolder(path) {
    const first = await mkdir(path, { recursive: true, mode: 0o700 });
    if (first === undefined) return;
    const existing = dirname(resolve(first));
    for (let made = resolve(path); made.length > existing.length; made = dirname(made)) await sync(dirname(made));
  },
  list: (folder) => readdir(folder).catch(nullIfMissing),
  // Call `stat` first, because the errors of `openAsBlob` do not distinguish a missing file.
  open: (path) => stat(path).then(() => openAsBlob(path), nullIfMissing),
  write: (path, content) => pipeline(Readable.from(content), createWriteStream(path, { mode: 0o600 })),
  sync,
  rename: renameWithRetries,
  remove: (path) => retryWhileBusy(() => rm(path, { force: true })),
};
