import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import react from '@vitejs/plugin-react';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { realTimeRetries } from './scripts/shared/flaky/retry-policy.ts';
import { flakyReporter } from './scripts/shared/flaky/vitest-reporter.ts';
import { linkPreview } from './scripts/shared/link-preview.ts';
import { filledIn } from './scripts/shared/masthead.ts';
import { nodeShims } from './scripts/shared/node-shims/plugin.ts';
import { shuffledFiles } from './scripts/shared/shuffled-files.ts';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** The sources of the packages, by the names that users import. */
const { paths } = (
  JSON.parse(readFileSync(at('tsconfig.json'), 'utf8')) as {
    readonly compilerOptions: { readonly paths: Readonly<Record<string, readonly string[]>> };
  }
).compilerOptions;

const { devDependencies } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as {
  readonly devDependencies: object;
};

const inDemo = (path: string): string => at(`demo/${path}`);

/** Pages beside the first one, each in a folder of its own. */
const applications = ['live-example', 'lab', 'lecture', 'live', 'remote', 'examples', 'board', 'booking', 'chat'];

const shuffleSeed = process.env.SHUFFLE_SEED;

const config: ViteUserConfig = defineConfig({
  root: at('demo'),
  // The built pages work in any folder of any web server.
  base: './',
  plugins: [react(), nodeShims, filledIn, linkPreview],
  resolve: {
    alias: [
      ...Object.entries(paths).map(([name, [path = '']]) => ({ find: new RegExp(`^${name}$`), replacement: at(path) })),
      // Optional for us, so that Vite by itself would take it for missing.
      { find: 'react', replacement: at('node_modules/react') },
    ],
  },
  optimizeDeps: {
    // Known before the first page asks: finding them out then would reload the page under its user.
    include: [
      '@msgpack/msgpack',
      ...Object.keys(devDependencies).filter((name) => name.startsWith('@stdlib/')),
      'idb',
      'qrcode.react',
      'react',
      'react-dom/client',
      'react/jsx-dev-runtime',
      'react/jsx-runtime',
      'simple-peer',
      'zod/v3',
    ],
    rolldownOptions: { plugins: [nodeShims] },
  },
  build: {
    outDir: at('dist/demo'),
    emptyOutDir: true,
    target: 'es2024',
    license: { fileName: 'licenses.txt' },
    rolldownOptions: {
      input: ['index.html', 'live/member.html', ...applications.map((name) => `${name}/index.html`)].map(inDemo),
      // `use client` is for servers that render React.
      checks: { moduleLevelDirective: false, bundlerTimings: false },
    },
  },
  test: {
    root: at('.'),
    pool: 'forks',
    // More than there are cores, since tests of processes and servers wait half of their time.
    maxWorkers: Math.ceil(1.5 * availableParallelism()),
    reporters: ['default', flakyReporter],
    sequence: shuffleSeed === undefined ? {} : { sequencer: shuffledFiles(shuffleSeed) },
    // Many tests provoke warnings. They are printed only if the test fails.
    silent: 'passed-only',
    tags: [
      { name: 'mutant', description: 'Tests a checker with an injected bug, at a pinned seed.' },
      { name: 'full', description: 'A slow test that `npm test` and the gate leave to the full tier.' },
    ],
    // Keeps the transformed modules on disk, by their content, for the next run.
    fsModuleCache: true,
    setupFiles: ['test/setup.ts'],
    globalSetup: ['test/compiled-command.ts'],
    // Files share a process, which has loaded and compiled the library once. Those of `calls` have one each: they
    // install and remove the globals of a page.
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          include: ['test/!(calls)/**/*.test.ts', 'test/*.test.ts'],
          exclude: ['**/*.{long,real}.test.ts'],
          isolate: false,
        },
      },
      { extends: true, test: { name: 'page', include: ['test/calls/**/*.test.ts'] } },
      // Slow tests that do not depend on real time, and are therefore never retried.
      {
        extends: true,
        test: {
          name: 'long',
          include: ['test/**/*.long.test.ts'],
          isolate: false,
          // Some need 20 s of a core, and may get only a fraction of one.
          testTimeout: 300_000,
        },
      },
      // Slow tests on real processes, sockets and services.
      {
        extends: true,
        test: {
          name: 'real',
          include: ['test/**/*.real.test.ts'],
          isolate: false,
          retry: realTimeRetries,
        },
      },
    ],
    // For what hangs, not for what is slow: no test is about how fast a machine is.
    testTimeout: 60_000,
    hookTimeout: 60_000,
    expect: { poll: { timeout: 30_000 } },
  },
});

export default config;
