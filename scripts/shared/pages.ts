/** Builds pages and serves them, and bundles those of `flotilla/playwright`. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type InlineConfig, type Plugin, type PluginOption, preview } from 'vite';
import { nodeShims } from './node-shims/plugin.ts';

/** Resolves a path relative to the repository root. */
export const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

export interface Site {
  /** The base URL, with a trailing slash. */
  readonly url: string;
  close(): Promise<void>;
}

/**
 * Builds the pages of a folder, named relative to the repository, and serves them as files. Opening a built page takes
 * a quarter of the processor time of one from Vite's development server, and the tests open hundreds.
 */
export async function serve(folder: string, plugins: PluginOption[] = []): Promise<Site> {
  const root = at(folder);
  const outDir = mkdtempSync(join(tmpdir(), 'flotilla-pages-'));
  const config: InlineConfig = {
    configFile: at('vite.config.ts'),
    root,
    plugins: [onlyPagesOf(root), uncompressed, plugins],
    build: { outDir, emptyOutDir: true, minify: false, reportCompressedSize: false },
    worker: { plugins: () => [nodeShims] },
    // Allow cross-origin module loads, from sandboxed frames and from pages under other host names.
    preview: { host: '127.0.0.1', port: 0, cors: true, allowedHosts: true },
    logLevel: 'warn',
  };
  await build(config);
  const server = await preview(config);
  const close = async (): Promise<void> => {
    await server.close();
    rmSync(outDir, { recursive: true });
  };
  return { url: server.resolvedUrls?.local[0] ?? '', close };
}

/** Vite would compress each file again for each page that loads it. */
const uncompressed: Plugin = {
  name: 'uncompressed',
  configurePreviewServer: ({ middlewares }) => {
    middlewares.use((request, _response, next) => {
      delete request.headers['accept-encoding'];
      next();
    });
  },
};

/** Builds only the pages of this folder, since the configuration names those of the demo. */
function onlyPagesOf(root: string): Plugin {
  const pages = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.html'));
  return {
    name: 'pages',
    config: ({ build: building }) => {
      const input = pages.map((name) => join(root, name));
      Object.assign(building ?? {}, { rolldownOptions: { ...building?.rolldownOptions, input } });
    },
  };
}

export interface BundleInit {
  /** Relative to the repository, as is `outDir`. */
  readonly entry: string;
  readonly outDir: string;
  readonly fileName: string;
  readonly format?: 'es' | 'iife';
  /** For a file that pages load as it is: minified, with a source map. */
  readonly isPublished?: boolean;
}

/** Bundles a module with all that it imports, now or later, into one file. */
export async function bundle({
  entry,
  outDir,
  fileName,
  format = 'es',
  isPublished = false,
}: BundleInit): Promise<void> {
  await build({
    configFile: false,
    root: at('src'),
    logLevel: 'warn',
    plugins: [nodeShims],
    // In the published bundle, `developmentMode` must see the application's build mode, if it has one.
    define: isPublished ? {} : { 'process.env.NODE_ENV': '"production"' },
    build: {
      outDir: at(outDir),
      emptyOutDir: false,
      target: 'es2024',
      sourcemap: isPublished,
      reportCompressedSize: false,
      // Vite does not minify the whitespace of an ES module.
      rolldownOptions: { output: { codeSplitting: false, ...(isPublished && { minify: true }) } },
      lib: { entry: at(entry), formats: [format], name: 'flotilla', fileName: () => fileName },
    },
  });
}

/**
 * Bundles the two scripts that `flotilla/playwright` puts into pages: `hook.js` runs before the scripts of any
 * application, `group.js` is the built-in page.
 * @param outDir relative to the repository; `toolkit/playwright/servers.ts` says where it looks
 */
export async function bundleKitPages(outDir = 'dist/playwright'): Promise<void> {
  const pages = 'toolkit/playwright/pages';
  await bundle({ entry: `${pages}/hook.ts`, outDir, fileName: 'hook.js', format: 'iife' });
  await bundle({ entry: `${pages}/group.ts`, outDir, fileName: 'group.js' });
}
