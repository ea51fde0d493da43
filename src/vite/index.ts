/** `flotilla/vite`: mounts a server in Vite's dev and preview servers. */
import type { Server } from 'node:net';
import { defaultDirectory, type ServerOptions, validateServerOptions } from '../server/server-options.ts';
import { mountWhileListening } from './mount.ts';
import { globOf, viteDenies } from './private-folders.ts';
import { developmentStore, previewStore, vitestStore } from './stores.ts';

/** What the plugin uses of Vite's dev and preview servers. */
interface ViteServer {
  readonly httpServer: Server | null;
  readonly config?: {
    readonly mode?: string;
    readonly plugins?: readonly { readonly name: string }[];
    readonly logger?: { warn(message: string): void };
  };
}

/**
 * Recognizes Vitest's server by either of two signs, because a miss would let tests change the development data.
 * - Vitest documents `VITEST` and the mode `test`. The variable alone is no evidence: a dev server that a test starts
 *   inherits it.
 * - The prefix of its plugins is undocumented, but also covers `vitest --mode`.
 *
 * The `configureVitest` hook is too late: Vitest 5 calls it after its server listens.
 */
function isVitest({ config }: ViteServer): boolean {
  if (process.env.VITEST !== undefined && config?.mode === 'test') return true;
  return config?.plugins?.some(({ name }) => /^vitest(:|$)/.test(name)) === true;
}

/** A plugin for Vite. It has a type of its own, so that it fits every version of Vite. */
export interface FlotillaPlugin {
  readonly name: string;
  config(given: { readonly server?: { readonly fs?: { readonly deny?: string[] }; readonly watch?: unknown } }): object;
  configureServer(vite: ViteServer): void;
  configurePreviewServer(vite: ViteServer): void;
}

/**
 * Returns a plugin that runs a server while Vite's dev or preview server listens. Routes get it from `getServer` of
 * `flotilla/server`. Nothing runs in a build, or in middleware mode.
 * @param options those of `createServer`. `keepVote` defaults to true, because Vite cuts its connections at once.
 *   Without `store`, the preview has a folder of its own, and Vitest a temporary one.
 * @throws RaftError INVALID_ARGUMENT
 */
export function flotilla(options: ServerOptions = {}): FlotillaPlugin {
  const read = validateServerOptions(options);
  const { store = { directory: defaultDirectory }, backup } = read;
  const globs = [store, backup].flatMap((place) => (place && 'directory' in place ? globOf(place.directory) : []));
  const settings = { ...read, keepVote: read.keepVote ?? true };
  return {
    name: 'flotilla',
    config: ({ server }) => ({
      server: {
        fs: { deny: server?.fs?.deny === undefined ? [...viteDenies, ...globs] : globs },
        ...(server?.watch !== null && { watch: { ignored: globs } }),
      },
    }),
    configureServer(vite) {
      const choose = isVitest(vite) ? vitestStore : developmentStore;
      if (vite.httpServer !== null) mountWhileListening(vite.httpServer, () => choose(settings));
    },
    configurePreviewServer({ httpServer, config }) {
      const warn = (message: string): void => config?.logger?.warn(message);
      if (httpServer !== null) mountWhileListening(httpServer, () => previewStore(settings, warn));
    },
  };
}
