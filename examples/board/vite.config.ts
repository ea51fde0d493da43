import react from '@vitejs/plugin-react';
import { flotilla, releases } from 'flotilla/vite';
import { defineConfig } from 'vitest/config';
import { preloadLazyChunks } from './preload-lazy-chunks.ts';

export default defineConfig(({ mode }) => ({
  plugins: [
    // A production build runs the frozen rules in releases/, and fails if src/board.ts has changed since.
    releases('src/board.ts'),
    react(),
    preloadLazyChunks,
    // Serves the Worker's two addresses on your computer, so that `dev`, `preview` and `test` need no account.
    flotilla({
      url: '/signaling',
      iceServers: [],
      // Tests start without data, and can run beside `dev` and `preview`.
      ...(mode === 'test' && { store: { directory: 'test-results/flotilla-data' } }),
    }),
  ],
  build: {
    outDir: mode === 'test' ? 'test-results/site' : 'dist', // a test build has unreleased rules
    manifest: 'build-manifest.json', // the files that public/service-worker.js caches
    chunkSizeWarningLimit: 1500, // React, the router and Flotilla together exceed the default of 500 kB
  },
  test: { dir: 'src' },
}));
