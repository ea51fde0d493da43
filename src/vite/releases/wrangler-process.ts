/**
 * Finds the command line of the Wrangler that has started this build. The variables do not tell where the build goes:
 * `wrangler preview` sets `WRANGLER_COMMAND=deploy` too, and none has `--name` or `--env`.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

interface RunningProcess {
  readonly parent: number;
  readonly words: readonly string[];
}

/** Returns null if the system does not tell, as on Windows. */
function describeProcess(id: number): RunningProcess | null {
  if (id === 0 || process.platform === 'win32') return null;
  try {
    if (process.platform === 'linux') {
      const parent = /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1];
      return { parent: Number(parent), words: readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0').slice(0, -1) };
    }
    const args = ['-ww', '-o', 'ppid=', '-o', 'args=', '-p', String(id)];
    const [parent, ...words] = execFileSync('ps', args, { encoding: 'utf8', stdio: 'pipe' }).trim().split(/\s+/);
    return { parent: Number(parent), words };
  } catch {
    return null;
  }
}

/** Returns the arguments of the nearest Wrangler among the ancestors of this process; null if none is visible. */
export function callingWranglerArguments(): string[] | null {
  for (let each = describeProcess(process.ppid); each !== null; each = describeProcess(each.parent)) {
    const script = each.words.findIndex((word) => /(^|\/)wrangler(\.[cm]?js|-dist\/cli\.js)?$/.test(word));
    if (script >= 0) return each.words.slice(script + 1);
  }
  return null;
}
