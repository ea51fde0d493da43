/** What the operating system offers to tests. Linux has all of it, so a failed probe cannot skip a test there. */
import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const isLinux: boolean = process.platform === 'linux';

/** Windows has no file modes and no signals to catch, and cannot replace a file that is open. */
export const isWindows: boolean = process.platform === 'win32';

function mayCreateSymlink(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-link-'));
  try {
    symlinkSync(folder, join(folder, 'link'));
    return existsSync(join(folder, 'link'));
  } catch {
    return false;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Windows allows symbolic links only to administrators, and in Developer Mode. */
export const hasSymlinks: boolean = !isWindows || mayCreateSymlink();
