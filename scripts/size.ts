/**
 * `npm run check:size`: measures what a browser downloads, and fails if a figure is more than 10% above the recorded
 * one. This is an alarm, not a budget. If a feature needs the bytes, update the figures here, in README.md and in
 * docs/performance.md.
 */
import { measureDownloads, type PageDownload, type PageName } from './shared/download/measure.ts';

const figures = ['requests', 'kB', 'rounds'] as const;
type Figures = Pick<PageDownload, (typeof figures)[number]>;

const recorded: Readonly<Record<PageName, Figures>> = {
  'peer-to-peer': { requests: 5, kB: 199, rounds: 2 },
  accounts: { requests: 9, kB: 249, rounds: 2 },
};

/** Adds 10%, rounded up, so that a count may grow by one. */
const limitOf = (figure: number): number => Math.ceil((figure * 11) / 10);

for (const measured of await measureDownloads()) {
  const { page, files, requests, kB, rounds } = measured;
  console.log(`${page}: ${requests} requests, ${kB.toFixed(1)} kB, ${rounds} rounds before the first state`);
  for (const { round, bytes, file } of files) {
    console.log(`  round ${round} ${(bytes / 1000).toFixed(1).padStart(6)} kB  ${file}`);
  }
  for (const figure of figures) {
    const limit = limitOf(recorded[page][figure]);
    if (measured[figure] <= limit) continue;
    console.error(`${page}: ${measured[figure]} ${figure} exceed the limit of ${limit}. See scripts/size.ts.`);
    process.exitCode = 1;
  }
}
