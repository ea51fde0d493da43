/** Measures how the costs of the starter's board grow with its cards: in the library alone, and in Chromium. */
import type { Measure } from '../measure.ts';
import { measureLibrary } from './library.ts';
import { measurePages } from './pages.ts';

export const board: Measure = async (report, { isSmallest, rounds = 7, sizes }) => {
  const plan = { rounds, sizes: sizes ?? (isSmallest ? [2, 4] : [50, 500, 5000]) };
  await measureLibrary(report, plan);
  await measurePages(report, plan);
};
