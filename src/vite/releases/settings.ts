/** The arguments of the `releases` plugin. `flotilla release` finds them in the project's configuration of Vite. */

export interface ReleaseSettings {
  /** The module that defines the machine, relative to Vite's root. */
  readonly file: string;
  readonly export: string;
  /** The folder of the releases, relative to Vite's root. */
  readonly folder: string;
}

export const defaultSettings: Omit<ReleaseSettings, 'file'> = { export: 'machine', folder: 'releases' };

export const pluginName = 'flotilla:releases';

/** What is used of Vite's resolved configuration. */
export interface ViteConfig {
  readonly root: string;
  readonly mode: string;
  readonly command: string;
  readonly configFile?: string | undefined;
  readonly build: { readonly outDir: string };
  readonly plugins: readonly { readonly name: string; readonly api?: unknown }[];
  readonly logger: { warn(message: string): void };
  createResolver(): (specifier: string, importer: string) => Promise<string | undefined>;
}

export const settingsIn = ({ plugins }: Pick<ViteConfig, 'plugins'>): ReleaseSettings[] =>
  plugins.filter(({ name }) => name === pluginName).map(({ api }) => api as ReleaseSettings);
