import react from '@vitejs/plugin-react';
import { flotilla } from 'flotilla/vite';
import { defineConfig } from 'vitest/config';
import { preloadLazyChunks } from './preload-lazy-chunks.ts';

export default defineConfig(({ mode }) => ({
  plugins: [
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
    manifest: 'build-manifest.json', // the files that public/service-worker.js caches
    chunkSizeWarningLimit: 1500, // React, the router and Flotilla together exceed the default of 500 kB
  },
  test: { dir: 'src' },
}));
