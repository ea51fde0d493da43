/** Measures one command on states of several sizes, in Node and in Chromium. */
import { withBrowsers } from './browsers.ts';
import type { Measure } from './measure.ts';
import { stateFigures } from './state-commands.ts';

declare const bench: typeof stateFigures;

export const state: Measure = async (report, rounds = 400) => {
  for (const figure of stateFigures(rounds)) report({ ...figure, name: `state.${figure.name}` });
  await withBrowsers({ name: 'state' }, async (openTab, [browser]) => {
    if (browser === undefined) return;
    const page = await openTab(browser);
    const figures = await page.evaluate((count) => bench(count), rounds);
    for (const figure of figures) report({ ...figure, name: `state.chromium.${figure.name}` });
  });
};
