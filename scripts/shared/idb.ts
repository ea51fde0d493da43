/** Builds idb without its shortcuts on the database and its cursor movement. The package ships the result. */
import type { Rolldown } from 'vite';
import { bundleDependency, type Edit, edited } from './trim-dependency.ts';

const edits: readonly Edit[] = [
  // Each of the two extensions installs itself with one call.
  [/^replaceTraps\(\(oldTraps\) => \(\{$[^]*?^\}\)\);$/gm, ''],
  // The library reads only the first record of a cursor.
  [/^ {4}if \(getCursorAdvanceMethods\(\).*$[^]*?^ {4}\}$/gm, ''],
  // The library neither assigns properties of wrapped objects nor tests for them with `in`.
  [/^ {4}(?:set|has)\(target, prop.*$[^]*?^ {4}\},$/gm, ''],
  // The library notices a terminated connection when a request fails.
  [/if \(terminated\)\n.*|, terminated(?= \})/g, ''],
];

export const smallIdb: Rolldown.Plugin = {
  name: 'small-idb',
  transform: {
    filter: { id: /\/idb\/build\/index\.js$/ },
    handler: (source) => ({ code: edited(source, edits), map: null }),
  },
};

export const bundleIdb = (outDir: string, fileName: string): Promise<void> =>
  bundleDependency(
    { name: 'idb', notice: 'ISC License, (c) Jake Archibald', entry: 'build/index.js', plugins: [smallIdb] },
    outDir,
    fileName,
  );
