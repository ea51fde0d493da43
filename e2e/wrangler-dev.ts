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

export interface RunningWrangler {
  /** Suspends Wrangler and workerd. The system still accepts their connections, but nothing is answered. */
  suspend(): void;
  resume(): void;
  stop(): Promise<unknown>;
}

/** Starts Wrangler in a process group of its own, because `npx` passes no signal on. Does not wait until it listens. */
export async function startWrangler(
  cwd: string,
  env: NodeJS.ProcessEnv,
  args: readonly string[],
): Promise<RunningWrangler> {
  const inspector = ['--inspector-port', String(await freePort())];
  const child = spawn('npx', ['--yes', 'wrangler@4', 'dev', ...args, ...inspector], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.resume();
  const closed = once(child, 'close');
  const signal = (name: NodeJS.Signals): void => {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, name);
  };
  return {
    suspend: () => signal('SIGSTOP'),
    resume: () => signal('SIGCONT'),
    stop() {
      signal('SIGKILL');
      return closed;
    },
  };
}
