/** Bundles the worker of the server simulation, and applies a mutant to its sources. */
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vite';
import { extract, previous } from '../../test/released/archives.ts';
import type { ServerMutant } from '../../test/server-simulation/mutants/server-mutant.ts';
import { type Bundle, bundleWorker } from '../simulate/bundle.ts';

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
  const bundle = await bundleWorker(entry, { plugins: mutant === null ? [] : [mutate(mutant)] });
  // The plan `personal-links` imports the previous release from here. Bundling it would slow down every other plan.
  const released = join(bundle.path, '../released');
  extract(previous, 'node.br', released);
  writeFileSync(join(released, 'package.json'), JSON.stringify({ type: 'module' }));
  symlinkSync(
    fileURLToPath(new URL('../../node_modules', import.meta.url)),
    join(released, 'node_modules'),
    'junction',
  );
  return bundle;
}
