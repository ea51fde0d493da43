/** Serves the production build of a created project with its own `vite preview`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { freePort } from '../scripts/shared/free-port.ts';
import type { Site } from '../scripts/shared/pages.ts';
import type { CreatedProject } from './created-project.ts';
import { expect } from './fixtures.ts';

/** The site serves each later build as well. Closing it twice is harmless. */
export async function previewProject({ folder, env }: Pick<CreatedProject, 'folder' | 'env'>): Promise<Site> {
  const port = String(await freePort());
  const args = ['node_modules/vite/bin/vite.js', 'preview', '--host', '127.0.0.1', '--port', port, '--strictPort'];
  const server = spawn(process.execPath, args, { cwd: folder, env, stdio: ['pipe', 'ignore', 'inherit'] });
  const exited = once(server, 'exit');
  const close = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
  };
  const url = `http://127.0.0.1:${port}/`;
  try {
    await expect(() => fetch(url)).toPass({ timeout: 60_000 });
  } catch (error) {
    await close();
    throw error;
  }
  return { url, close };
}
