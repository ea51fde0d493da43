/** Runs `npm start` for a test. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { at } from '../scripts/shared/pages.ts';

/** Serves the demo for the duration of `use`, which gets the address of the landing page. */
export async function withNpmStart(use: (address: string) => Promise<void>): Promise<void> {
  const ports = ['--port', '0', '--signaling-port', '0'];
  const command = ['scripts/start.ts', '--host', '127.0.0.2', ...ports];
  const started = spawn(process.execPath, command, { cwd: at('.'), stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    await use(await addressIn(started.stdout));
  } finally {
    started.kill();
    await once(started, 'close');
  }
}

/** Waits until the process prints its addresses, and returns the first. */
async function addressIn(output: Readable): Promise<string> {
  let text = '';
  for await (const chunk of output.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    const [, address] = /Open (http\S+)\n/.exec(text) ?? [];
    if (address !== undefined) return address;
  }
  throw new Error(`npm start has ended with this output: ${text}`);
}
