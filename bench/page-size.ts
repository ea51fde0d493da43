/** Measures the requests, gzipped kilobytes and dependent rounds of two pages, as Chromium downloads them. */
import { measureDownloads } from '../scripts/shared/download/measure.ts';
import type { Measure } from './measure.ts';

export const pageSize: Measure = async (report) => {
  for (const { page, requests, kB, rounds } of await measureDownloads()) {
    report({ name: `page-size.${page}`, value: kB, unit: 'kB', n: 1 });
    report({ name: `page-size.${page}.requests`, value: requests, unit: 'requests', n: 1 });
    report({ name: `page-size.${page}.rounds`, value: rounds, unit: 'rounds', n: 1 });
  }
};
