/**
 * The download sizes that README.md and docs/guides/performance.md state. `npm run check:size` compares them with the
 * build, and test/scripts/documented-sizes.test.ts with those pages.
 */
import type { PageDownload, PageName } from './measure.ts';

type Figures = Pick<PageDownload, 'requests' | 'kB' | 'rounds'>;

export const documentedPages: Readonly<Record<PageName, Figures>> = {
  'peer-to-peer': { requests: 5, kB: 311, rounds: 2 },
  accounts: { requests: 11, kB: 386, rounds: 2 },
};

/** `dist/flotilla.js`, after gzip. */
export const documentedSingleFileKb = 508;

/** All that a first visit to a project from the React template downloads, after gzip. */
export const documentedTemplateKb = 510;
