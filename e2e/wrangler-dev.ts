/** Runs a Worker and its static files in workerd, through `wrangler dev`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { freePort } from '../scripts/shared/free-port.ts';

/** These stop Wrangler's requests to other hosts. Its banner checks for updates. */
export const offlineWrangler: Readonly<Record<string, string>> = {
  WRANGLER_HIDE_BANNER: 'true',
  WRANGLER_SEND_METRICS: 'false',
  WRANGLER_SEND_ERROR_REPORTS: 'false',
  CLOUDFLARE_CF_FETCH_ENABLED: 'false',
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
};

/**
 * Starts Wrangler in a process group of its own, because `npx` passes no signal on. Does not wait until it listens.
 * @returns a function that stops it
 */
export async function startWrangler(
  cwd: string,
  env: NodeJS.ProcessEnv,
  args: readonly string[],
): Promise<() => Promise<unknown>> {
  const inspector = ['--inspector-port', String(await freePort())];
  const child = spawn('npx', ['--yes', 'wrangler@4.86', 'dev', ...args, ...inspector], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.resume();
  const closed = once(child, 'close');
  return () => {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
    return closed;
  };
}
