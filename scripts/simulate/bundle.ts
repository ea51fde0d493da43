/**
 * Bundles the simulator's worker into one plain script. Under tsx, the name-preserving wrapper around each function
 * costs a sixth of the speed, and each worker would load a hundred files.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'vite';
import { fastSpread } from './fast-spread.ts';

export interface Bundle {
  readonly path: string;
  /** Deletes the bundle. */
  remove(): void;
}

/** Bundles `worker.ts`, with a source map. */
export async function bundleWorker(): Promise<Bundle> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-simulate-'));
  await build({
    configFile: false,
    logLevel: 'warn',
    plugins: [fastSpread],
    ssr: { noExternal: true },
    build: {
      ssr: fileURLToPath(new URL('./worker.ts', import.meta.url)),
      outDir: directory,
      emptyOutDir: false,
      minify: false,
      sourcemap: true,
      target: 'node20',
      rolldownOptions: { checks: { bundlerTimings: false } },
    },
  });
  return { path: join(directory, 'worker.js'), remove: () => rmSync(directory, { recursive: true, force: true }) };
}
