/** Bundles the worker of the server simulation, and applies a mutant to its sources. */
import type { Plugin } from 'vite';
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
export function bundleServerWorker(
  mutant: ServerMutant | null,
  entry: URL = new URL('./worker.ts', import.meta.url),
): Promise<Bundle> {
  return bundleWorker(entry, { plugins: mutant === null ? [] : [mutate(mutant)] });
}
