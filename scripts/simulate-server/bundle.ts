/**
 * Bundles the worker of the server simulation. In a single file, `import()` resolves without reading from the disk,
 * which would take real time and change the order of events. A mutant is applied to the sources on the way.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type Plugin } from 'vite';
import type { ServerMutant } from '../../test/server-simulation/mutants/server-mutant.ts';
import type { Bundle } from '../simulate/bundle.ts';
import { fastSpread } from '../simulate/fast-spread.ts';

function mutate({ name, edits }: ServerMutant): Plugin {
  const missing = new Set(edits);
  return {
    name: 'mutate',
    enforce: 'pre',
    transform(source, path) {
      let code = source;
      for (const edit of edits) {
        const parts = path.endsWith(`/${edit.file}`) ? code.split(edit.right) : [];
        if (parts.length !== 2) continue;
        code = parts.join(edit.wrong);
        missing.delete(edit);
      }
      return code === source ? null : { code, map: null };
    },
    buildEnd() {
      for (const { file, right } of missing)
        this.error(`update the mutant ${name}: ${file} must contain \`${right}\` once`);
    },
  };
}

/** @param entry the worker's main module */
export async function bundleServerWorker(
  mutant: ServerMutant | null,
  entry: URL = new URL('./worker.ts', import.meta.url),
): Promise<Bundle> {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-simulate-server-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  await build({
    configFile: false,
    logLevel: 'error',
    plugins: mutant === null ? [fastSpread] : [mutate(mutant), fastSpread],
    // The simulation never loads the optional packages.
    ssr: { noExternal: true, external: ['classic-level', 'node-datachannel', 'ws'] },
    build: {
      ssr: fileURLToPath(entry),
      outDir: directory,
      emptyOutDir: false,
      minify: false,
      target: 'node20',
      rolldownOptions: { output: { codeSplitting: false, entryFileNames: 'worker.mjs' } },
    },
  }).catch((error: unknown) => {
    remove();
    throw error;
  });
  return { path: join(directory, 'worker.mjs'), remove };
}
