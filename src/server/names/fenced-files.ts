/** Keeps a previous owner of a name from changing its backup folder, which the next owner writes to as well. */
import type { ServerFiles } from '../hosting/backup/server-files.ts';

/** Returns a view of `files` that rejects every change, with the signal's reason, once `ended` is aborted. */
export function fencedFiles(files: ServerFiles, ended: AbortSignal): ServerFiles {
  const fenced = (change: () => Promise<void>): Promise<void> =>
    ended.aborted ? Promise.reject(ended.reason as Error) : change();
  return {
    list: (folder) => files.list(folder),
    open: (path) => files.open(path),
    sync: (path) => files.sync(path),
    makeFolder: (path) => fenced(() => files.makeFolder(path)),
    write: (path, content) => fenced(() => files.write(path, content)),
    rename: (from, to) => fenced(() => files.rename(from, to)),
    remove: (path) => fenced(() => files.remove(path)),
  };
}
