/** Runs Verdaccio on loopback. It has its own `flotilla`, and gets other packages from npm's configured registry. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { x } from 'tinyexec';
import { vi } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';

const verdaccio = 'verdaccio@6.10.4';

export interface LocalRegistry {
  /** Ends with a slash. */
  readonly url: string;
  publish(tarball: string, tag: string): Promise<void>;
  stop(): Promise<void>;
}

/** @param folder a new folder for the server and its packages */
export async function startRegistry(folder: string): Promise<LocalRegistry> {
  const npm = (...args: readonly string[]) => x('npm', args, { throwOnError: true, nodeOptions: { cwd: folder } });
  mkdirSync(folder);
  writeFileSync(join(folder, 'package.json'), '{ "private": true }');
  await npm('install', '--prefer-offline', '--no-audit', '--ignore-scripts', verdaccio);

  const upstream = (await npm('config', 'get', 'registry')).stdout.trim();
  const configuration = {
    storage: 'storage',
    web: { enable: false },
    max_body_size: '100mb',
    log: { type: 'stdout', level: 'error' },
    uplinks: { upstream: { url: upstream, timeout: '120s' } },
    packages: { flotilla: { access: '$all', publish: '$all' }, '**': { access: '$all', proxy: 'upstream' } },
  };
  // JSON is also YAML.
  writeFileSync(join(folder, 'config.yaml'), JSON.stringify(configuration));

  const host = `127.0.0.1:${await freePort()}`;
  const url = `http://${host}/`;
  const args = ['node_modules/verdaccio/bin/verdaccio', '--config', 'config.yaml', '--listen', host];
  const server = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit'] });
  const exited = once(server, 'exit');
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
  };
  try {
    await vi.waitFor(() => fetch(`${url}-/ping`), { timeout: 120_000 });
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    url,
    stop,
    async publish(tarball, tag) {
      // npm insists on a token, which this server ignores.
      await npm('publish', tarball, '--tag', tag, '--registry', url, `--//${host}/:_authToken=anonymous`);
    },
  };
}
