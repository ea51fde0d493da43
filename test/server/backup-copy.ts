/** Copies the backup folder of a running server, as an operator's off-site job does. */
import { cpSync } from 'node:fs';
import { partialSuffix } from '../../src/server/hosting/catalog/server-files.ts';

/** Skips the files that are still being written, because the server may rename one between listing and copying. */
export function copyBackups(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (path) => !path.endsWith(partialSuffix) });
}
