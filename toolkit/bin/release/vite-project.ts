/** The project in the current directory, seen through its own Vite and its own configuration. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importVite } from '../../../src/vite/releases/compiler-options.ts';
import { refusePlugAndPlay } from '../../../src/vite/releases/package-manager.ts';
import { pathFrom, Refusal, releaseCommand, shown } from '../../../src/vite/releases/refusal.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import {
  defaultSettings,
  type ReleaseSettings,
  settingsIn,
  type ViteConfig,
} from '../../../src/vite/releases/settings.ts';
import { descendants, exportedConstants, nameOf, parseScript } from '../../../src/vite/releases/syntax.ts';
import { realPath, WorkingRules } from '../../../src/vite/releases/working-rules.ts';

/** What is used of Vite, in the form that all its versions since 5 have. */
interface Vite {
  resolveConfig(config: object, command: 'build', mode: string, nodeEnv: string): Promise<ViteConfig>;
  createServer(config: object): Promise<ViteServer>;
  build(config: object): Promise<unknown>;
}

interface ViteServer {
  readonly pluginContainer: { resolveId(specifier: string, importer: string): Promise<{ readonly id: string } | null> };
  close(): Promise<void>;
}

interface Selection {
  readonly adopt?: true;
  readonly export?: string;
}

/** Returns the only exported constant of a file that defines a machine, or else the default name. */
function guessExport(file: string): string {
  const constants = existsSync(file) ? exportedConstants(parseScript(readText(file), file)) : [];
  const names = [...constants]
    .filter(([, value]) => descendants(value).some((node) => /^(defineMachine|developmentMode)$/.test(nameOf(node))))
    .map(([name]) => name);
  if (names.length <= 1 || names.includes(defaultSettings.export))
    return names.length === 1 ? names.join() : defaultSettings.export;
  throw new Refusal(`${shown(file)} exports ${names.join(' and ')}. Add --export with the one that your pages open.`);
}

export class ViteProject {
  readonly config: ViteConfig;
  readonly #vite: Vite;
  #server: Promise<ViteServer> | null = null;

  static async open(configFile: string | undefined): Promise<ViteProject> {
    const vite = (await importVite(process.cwd())) as Vite | null;
    if (vite === null) {
      refusePlugAndPlay('Vite');
      throw new Refusal(
        'Vite is not installed here. Run `npm install` in the folder of a Vite project, and try again.',
      );
    }
    const config = await vite.resolveConfig({ configFile, logLevel: 'error' }, 'build', 'production', 'production');
    return new ViteProject(vite, config);
  }

  private constructor(vite: Vite, config: ViteConfig) {
    this.#vite = vite;
    this.config = config;
  }

  /** Returns whether the plugin `releases` is configured for a machine. */
  hasPluginFor({ folder }: WorkingRules): boolean {
    return settingsIn(this.config).some((settings) => this.#rulesOf(settings).folder === folder);
  }

  /**
   * Returns the machines that a command line selects.
   * @throws Refusal
   */
  machines(file: string | undefined, { adopt, export: name }: Selection): WorkingRules[] {
    const configured = settingsIn(this.config).map((settings) => this.#rulesOf(settings));
    if (new Set(configured.map(({ folder }) => folder)).size < configured.length) {
      throw new Refusal("Two machines share a folder of releases. Give each its own: releases(file, { folder: '…' }).");
    }
    const path = file === undefined ? null : realPath(resolve(file));
    const selected = configured.filter((it) => (path ?? it.file) === it.file && (name ?? it.export) === it.export);
    if (selected.length > 1 && adopt) throw new Refusal('Name the machine to adopt, by its file and --export.');
    if (selected.length > 0) return selected;

    // A framework such as Astro has the plugins in a configuration of its own.
    const needsNoPlugin = adopt === true || this.config.configFile === undefined;
    if (path !== null && needsNoPlugin && configured.length === 0) {
      return [this.#rulesOf({ ...defaultSettings, file: path, export: name ?? guessExport(path) })];
    }
    const example = path === null ? 'src/machine.ts' : pathFrom(this.config.root, path);
    if (this.config.configFile === undefined) {
      throw new Refusal(
        `Without a configuration of Vite, name the file of your machine, as in: npx flotilla release ${example}`,
        'If the machine is already deployed, add --adopt to the first call.',
      );
    }
    throw new Refusal(
      `The configuration of Vite has no plugin \`releases\` for ${file ?? 'a machine'}.`,
      `If the machine is already deployed, run: npx flotilla release --adopt ${file ?? example}`,
      `Otherwise, import \`releases\` from 'flotilla/vite', add releases('${example}') to the plugins, and run ${releaseCommand}.`,
      ...(configured.length > 0 ? ['A further machine needs its plugin first, with a `folder` of its own.'] : []),
    );
  }

  #rulesOf(settings: ReleaseSettings): WorkingRules {
    return new WorkingRules(this.config, settings, (...given) => this.#resolveInPlugins(...given));
  }

  /** Starts the project's plugins, without listening. Only an alias that a plugin resolves needs that. */
  async #resolveInPlugins(specifier: string, importer: string): Promise<string | undefined> {
    if (specifier.startsWith('.')) return undefined;
    this.#server ??= this.#vite.createServer({
      configFile: this.config.configFile,
      logLevel: 'error',
      server: { middlewareMode: true, hmr: false, ws: false, watch: null },
      optimizeDeps: { noDiscovery: true },
    });
    return (await (await this.#server).pluginContainer.resolveId(specifier, importer))?.id;
  }

  /**
   * Runs a module that imports only frozen files, and returns its exports.
   * @param folder a temporary folder in the project, from which the bundle finds Flotilla
   */
  async evaluate(folder: string, entry: string): Promise<unknown> {
    const bundle = `bundle-${crypto.randomUUID()}.mjs`;
    const options = { external: /^flotilla($|\/)/, output: { entryFileNames: bundle } };
    await this.#vite.build({
      configFile: false,
      root: folder,
      logLevel: 'silent',
      css: { postcss: {} },
      ssr: { noExternal: true },
      build: { ssr: entry, outDir: 'out', target: 'node26', rolldownOptions: options },
    });
    return import(/* @vite-ignore */ pathToFileURL(join(folder, 'out', bundle)).href);
  }

  async close(): Promise<void> {
    await (await this.#server?.catch(() => null))?.close();
  }
}
