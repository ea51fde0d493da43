/** Runs a Worker and its static files in workerd, through `wrangler dev`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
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
 * Requests a static file every second until `wrangler dev` exits. When its proxy reuses a connection that workerd is
 * closing as idle, it holds that request until another one arrives, so the only open page would never load. The fix
 * (cloudflare/workers-sdk#15252) is in no version for Node 20. A static file does not wake the Durable Object.
 */
export function releaseHeldRequests(wrangler: ChildProcess): void {
  const command = wrangler.spawnargs.join(' ');
  const port = /--port (\d+)/.exec(command)?.[1];
  if (port === undefined) throw new Error(`no port in: ${command}`);
  const { get } = command.includes('--local-protocol https') ? https : http;
  const file = { host: '127.0.0.1', port, path: '/index.html', agent: false, rejectUnauthorized: false };
  // Requests fail until Wrangler listens.
  const timer = setInterval(() => get(file, (response) => response.resume()).on('error', () => undefined), 1000);
  wrangler.once('close', () => clearInterval(timer));
}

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
  const child = spawn('npx', ['--yes', 'wrangler@4.86', 'dev', ...args, ...inspector], {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  child.stdout.resume();
  releaseHeldRequests(child);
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
