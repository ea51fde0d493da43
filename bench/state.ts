/** Measures one command on states of several sizes, in Node and in Chromium. */
import { benchPage, launch } from './browsers.ts';
import type { Measure } from './measure.ts';
import { stateFigures } from './state-commands.ts';
import { step } from './watchdog.ts';

declare const bench: typeof stateFigures;

export const state: Measure = async (report, { rounds = 400 }) => {
  for (const figure of stateFigures(rounds)) report({ ...figure, name: `state.${figure.name}` });
  const openTab = await benchPage('state');
  const page = await openTab(await launch());
  step('the commands in Chromium');
  const figures = await page.evaluate((count) => bench(count), rounds);
  for (const figure of figures) report({ ...figure, name: `state.chromium.${figure.name}` });
};
