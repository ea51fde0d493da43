import { fileURLToPath } from 'node:url';
import { defineConfig, type UserConfig } from 'vite';

/** Bundles the worker into one file. Node-only packages stay external, and are never loaded. */
const config: UserConfig = defineConfig({
  root: fileURLToPath(new URL('.', import.meta.url)),
  ssr: { noExternal: true, external: ['classic-level', 'node-datachannel', 'ws'] },
  build: {
    ssr: 'worker.ts',
    minify: false,
    rolldownOptions: { external: [/^cloudflare:/], output: { codeSplitting: false } },
  },
});

export default config;
