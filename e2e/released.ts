/**
 * Provides each released build as the module `virtual:released/NAME`, for compatibility tests with the current build.
 */
import type { Plugin } from 'vite';
import { at } from '../scripts/shared/pages.ts';
import { decompress, type Release, runnableReleases } from '../test/released/archives.ts';

const moduleOf = (release: Release): string => at(`test/released/${release}/library.js`);

export function importsReleased(): Plugin {
  return {
    name: 'released',
    enforce: 'pre',
    resolveId: (id) => {
      const release = runnableReleases.find((name) => id === `virtual:released/${name}`);
      return release === undefined ? null : moduleOf(release);
    },
    load: (id) => {
      const release = runnableReleases.find((name) => id === moduleOf(name));
      return release === undefined ? null : new TextDecoder().decode(decompress(release, 'library.br'));
    },
  };
}
