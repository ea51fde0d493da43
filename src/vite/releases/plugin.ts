/** `releases`: the Vite plugin for `flotilla release`. Its checks load only when a build starts. */
import { callOptions, text, validator } from '../../arguments.ts';
import type { Asset, PreparedBuild } from './released-build.ts';
import { defaultSettings, isSiteUrl, pluginName, type ReleaseSettings, type ViteConfig } from './settings.ts';

/** Options of `releases`. */
export interface ReleasesOptions {
  /** The name of the machine's `export const`. Default: `machine`. */
  readonly export?: string | undefined;
  /** The folder of the machine's releases, relative to Vite's root. Each machine needs its own. Default: `releases`. */
  readonly folder?: string | undefined;
  /** Has no effect, because the checks of a deployment always run. `false` is refused. */
  readonly strict?: true | undefined;
  /**
   * The URL of the [live site](docs/guides/releases.md#protect-the-live-site). Default: what `flotilla deploy` has
   * recorded, or the host names.
   */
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
  strict: validator(
    'true or absent, because an unchecked deployment can halt every group: remove the option, and if the live site ' +
      'cannot be reached, set the variable FLOTILLA_ALLOW_UNREACHABLE_SITE=1',
    (given) => given === true,
  ),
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
    transform(code: string, id: string, options?: { readonly ssr?: boolean }): object | null {
      const edited = build.transform(code, id, !isWorker && options?.ssr !== true);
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
 * unreleased rules, an edited release or a changed package. A deployment also fails without a first release, for
 * unreleased types, or if it lacks a release of the live site. A pull request's preview needs no release, and has
 * groups of its own. The dev server, Vitest and a build with `--mode test` run the working file, as does a local build
 * before the first release.
 * @param file the module that defines the machine, relative to Vite's root
 * @throws RaftError INVALID_ARGUMENT
 */
export function releases(file: string, options: ReleasesOptions = {}): ReleasesPlugin {
  const { export: name = defaultSettings.export, folder = defaultSettings.folder, site } = validateOptions(options);
  return createPlugin({ file: validatePath(file, 'file'), export: name, folder, site });
}
