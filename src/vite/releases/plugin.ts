/** `releases`: the Vite plugin for `flotilla release`. Its checks load only when a build starts. */
import { callOptions, flag, invalid, text, validator } from '../../arguments.ts';
import type { Asset, PreparedBuild } from './released-build.ts';
import { defaultSettings, isSiteUrl, pluginName, type ReleaseSettings, type ViteConfig } from './settings.ts';

/** Options of `releases`. */
export interface ReleasesOptions {
  /** The name of the machine's `export const`. Default: `machine`. */
  readonly export?: string | undefined;
  /** The folder of the machine's releases, relative to Vite's root. Each machine needs its own. Default: `releases`. */
  readonly folder?: string | undefined;
  /**
   * Refuses a deployment that has unreleased rules or types, or lacks a release of the live site. A pull request's
   * preview builds without a release, and has groups of its own. `flotilla release` then also refuses rules that use a
   * clock or randomness which the group's seal does not cover. Default: `false`.
   */
  readonly strict?: boolean | undefined;
  /** The URL of the live site. Needs `strict`. Default: what `flotilla deploy` has recorded, or the host names. */
  readonly site?: string | undefined;
}

/** A plugin for Vite. It has a type of its own, so that it fits every version of Vite. */
export interface ReleasesPlugin {
  readonly name: string;
}

interface BuildContext {
  resolve(specifier: string, importer: string): Promise<{ readonly id: string } | null>;
  emitFile(file: Asset): unknown;
}

const validatePath = text(4096);
const validateOptions = callOptions<ReleasesOptions>({
  export: validator(
    'the name of a constant',
    (given) => typeof given === 'string' && /^[\p{ID_Continue}$]+$/u.test(given),
  ),
  folder: validatePath,
  strict: flag,
  site: validator('a URL such as https://example.com', isSiteUrl),
});

function createPlugin(settings: ReleaseSettings, isWorker = false): ReleasesPlugin {
  let config: ViteConfig;
  let build: PreparedBuild;
  const plugin = {
    name: pluginName,
    api: settings,
    apply: 'build',
    enforce: 'pre',
    // Vite bundles Web Workers with plugins of their own.
    config: () => ({ worker: { plugins: () => [createPlugin(settings, true)] } }),
    configResolved(resolved: ViteConfig): void {
      config = resolved;
    },
    async buildStart(this: BuildContext): Promise<void> {
      const { prepareBuild } = await import('./released-build.ts');
      build = await prepareBuild(config, settings, async (...given) => (await this.resolve(...given))?.id, isWorker);
    },
    transform(code: string, id: string): object | null {
      const edited = build.transform(code, id);
      return edited === null ? null : { code: edited, map: null };
    },
    buildEnd(error?: Error): void {
      if (!error) build.checkAfterLoading();
    },
    generateBundle(this: BuildContext): void {
      for (const asset of build.assets) this.emitFile(asset);
    },
  };
  return plugin;
}

/**
 * Returns a plugin that builds a machine from the releases that `flotilla release` has frozen. The build fails for
 * unreleased rules, an edited release or a changed package. The dev server, Vitest and a build with `--mode test` run
 * the working file, as does a build before the first release, unless `strict` refuses that as a deployment.
 * @param file the module that defines the machine, relative to Vite's root
 * @throws RaftError INVALID_ARGUMENT
 */
export function releases(file: string, options: ReleasesOptions = {}): ReleasesPlugin {
  const {
    export: name = defaultSettings.export,
    folder = defaultSettings.folder,
    strict,
    site,
  } = validateOptions(options);
  if (site !== undefined && strict !== true) throw invalid('`site` needs `strict: true`');
  return createPlugin({ file: validatePath(file, 'file'), export: name, folder, strict, site });
}
