/** What Git knows about a folder of releases. Without Git or a repository, it knows nothing. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { pathFrom } from './refusal.ts';

/** Runs a command on a path, which may have been deleted. Returns the output; null if the command failed. */
function gitBytes(path: string, ...args: readonly string[]): Buffer | null {
  let cwd = dirname(path);
  while (!existsSync(cwd)) cwd = dirname(cwd);
  const all = ['--literal-pathspecs', '--no-optional-locks', '-c', 'log.follow=false', ...args];
  const { status, stdout } = spawnSync('git', [...all, '--', pathFrom(cwd, path)], { cwd, maxBuffer: Infinity });
  return status === 0 ? stdout : null;
}

const git = (path: string, ...args: readonly string[]): string | null => gitBytes(path, ...args)?.toString() ?? null;

/** Returns the releases in the history of the current commit, each with the commit that first added it. */
export function committedReleases(folder: string): ReadonlyMap<string, string> {
  // `--full-history` and `-m` also find a folder that a merge has dropped or added.
  const options = ['--full-history', '-m', '--root', '--no-renames', '--diff-filter=A', '--name-only', '--format=%H'];
  const commits = new Map<string, string>();
  let commit = '';
  for (const line of git(folder, 'log', ...options)?.split('\n') ?? []) {
    if (/^[\da-f]{40,}$/.test(line)) commit = line;
    const id = /\/(\d+-[\da-f]{10})\/release\.json"?$/.exec(line)?.[1];
    if (id !== undefined) commits.set(id, commit);
  }
  return commits;
}

/** Writes a deleted folder again, without staging it. Returns whether that worked. */
export const restoreFolder = (folder: string, commit: string): boolean =>
  git(folder, 'restore', `--source=${commit}`, '--worktree') !== null;

export function commitState(folder: string): 'committed' | 'uncommitted' | 'ignored' | 'no repository' {
  const status = git(folder, 'status', '--porcelain', '--ignored', '--untracked-files=all');
  if (status === null) return 'no repository';
  const lines = status.split('\n').filter((line) => /\.([mc]?[jt]sx?|json|txt)"?$/.test(line));
  if (lines.some((line) => line.startsWith('!!'))) return 'ignored';
  return lines.length === 0 ? 'committed' : 'uncommitted';
}

export const isShallow = (folder: string): boolean =>
  git(folder, 'rev-parse', '--is-shallow-repository')?.startsWith('true') === true;

/** Returns the newest content of a file on any branch, also if it was deleted since; null if no commit has it. */
export function lastCommittedBytes(file: string): Uint8Array | null {
  const commit = git(file, 'log', '--all', '--full-history', '-1', '--diff-filter=AM', '--format=%H')?.trim();
  return commit ? gitBytes(file, 'show', `${commit}:./${basename(file)}`) : null;
}

/** Returns whether the checkout knows a branch, its own or a remote's. */
export const hasBranch = (cwd: string, name: string): boolean =>
  spawnSync('git', ['show-ref', '--quiet', name], { cwd, stdio: 'ignore' }).status === 0;

/** Updates the remote-tracking branches, if there is a remote that answers. */
export function fetchBranches(cwd: string): void {
  const env = { ...process.env, GIT_TERMINAL_PROMPT: '0' };
  spawnSync('git', ['fetch', '--quiet'], { cwd, env, stdio: 'ignore', timeout: 15_000 });
}
