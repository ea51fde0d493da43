/** Builds idb without its shortcuts on the database and its cursor iterators. The package ships the result. */
import type { Rolldown } from 'vite';
import { bundleDependency, edited } from './trim-dependency.ts';

export const smallIdb: Rolldown.Plugin = {
  name: 'small-idb',
  transform: {
    filter: { id: /\/idb\/build\/index\.js$/ },
    // Each of the two extensions installs itself with one call.
    handler: (source) => ({
      code: edited(source, [[/^replaceTraps\(\(oldTraps\) => \(\{$[^]*?^\}\)\);$/gm, '']]),
      map: null,
    }),
  },
};

export const bundleIdb = (outDir: string, fileName: string): Promise<void> =>
  bundleDependency(
    { name: 'idb', notice: 'ISC License, (c) Jake Archibald', entry: 'build/index.js', plugins: [smallIdb] },
    outDir,
    fileName,
  );
