/**
 * `npm run check:size`: measures what a browser downloads, and fails if a figure differs from the documented one by
 * more than 2%. This is an alarm, not a budget. If a feature needs the bytes, update shared/download/documented.ts,
 * README.md and docs/guides/performance.md.
 */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { documentedPages, documentedSingleFileKb, documentedTemplateKb } from './shared/download/documented.ts';
import { measureDownloads } from './shared/download/measure.ts';
import { measureTemplateSite } from './shared/download/template-site.ts';
import { at } from './shared/pages.ts';

const figures = ['requests', 'kB', 'rounds'] as const;

function compare(name: string, measured: number, documented: number): void {
  // A count may change by one.
  const tolerance = Math.max(1, documented / 50);
  if (Math.abs(measured - documented) <= tolerance) return;
  console.error(`${name}: measured ${measured}, but documented ${documented} ± ${tolerance}. See scripts/size.ts.`);
  process.exitCode = 1;
}

for (const measured of await measureDownloads()) {
  const { page, files, requests, kB, rounds } = measured;
  console.log(`${page}: ${requests} requests, ${kB.toFixed(1)} kB, ${rounds} rounds before the first state`);
  for (const { round, bytes, file } of files) {
    console.log(`  round ${round} ${(bytes / 1000).toFixed(1).padStart(6)} kB  ${file}`);
  }
  for (const figure of figures) compare(`${page}, ${figure}`, measured[figure], documentedPages[page][figure]);
}

// `measureDownloads` has packed the package, which builds this file.
const singleFile = readFileSync(at('dist/flotilla.js'));
const singleFileKb = gzipSync(singleFile, { level: 9 }).length / 1000;
console.log(`single file: ${singleFileKb.toFixed(1)} kB`);
compare('single file, kB', singleFileKb, documentedSingleFileKb);

const templateKb = await measureTemplateSite();
console.log(`React template, whole site: ${templateKb.toFixed(1)} kB`);
compare('React template, kB', templateKb, documentedTemplateKb);
