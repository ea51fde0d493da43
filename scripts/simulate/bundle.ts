/**
 * Bundles the worker of either simulation into one plain script, so that each worker need not load a hundred files.
 * In a single file, `import()` also resolves without reading from the disk, which would take real time and change the
 * order of events.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'vite';

export interface Bundle {
  readonly path: string;
  /** Deletes the bundle. */
  remove(): void;
}

interface BundleOptions {
  readonly plugins?: readonly Plugin[];
  readonly sourcemap?: boolean;
}

/** @param entry the worker's main module */
export async function bundleWorker(entry: URL, { plugins = [], sourcemap = false }: BundleOptions): Promise<Bundle> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-simulate-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  await build({
    configFile: false,
    logLevel: 'error',
    plugins: [...plugins],
    // A simulation never loads the optional packages.
    ssr: { noExternal: true, external: ['classic-level', 'node-datachannel', 'ws'] },
    build: {
      ssr: fileURLToPath(entry),
      outDir: directory,
      emptyOutDir: false,
      minify: false,
      sourcemap,
      target: 'node26',
      rolldownOptions: { output: { codeSplitting: false, entryFileNames: 'worker.mjs' } },
    },
  }).catch((error: unknown) => {
    remove();
    throw error;
  });
  return { path: join(directory, 'worker.mjs'), remove };
}
