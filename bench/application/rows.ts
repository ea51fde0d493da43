/**
 * Measures the CPU time of a page's main thread in Chromium while each row of a list calls a hook, in React, Vue and
 * Svelte. The frameworks alternate in one page, so that load affects them equally.
 */
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { middleOf } from '../../scripts/shared/figures.ts';
import { launch } from '../browsers.ts';
import type { Measure, MeasureOptions, Report } from '../measure.ts';
import { step } from '../watchdog.ts';
import { MeteredPage, serveApplication } from './metered-page.ts';
import type { Action, Framework, RowsBench } from './rows/main.ts';
import type { Hook } from './rows/view.ts';

declare const bench: RowsBench;

const frameworks: readonly Framework[] = ['react', 'vue', 'svelte'];

/** A list whose rows call `hook`, and what happens while it is mounted. */
type Case = readonly [hook: Hook, ...actions: Action[]];

/** Returns the milliseconds of each step: of the mount, of one of each action, and of the unmount. */
async function timesOf(metered: MeteredPage, framework: Framework, [hook, ...actions]: Case, count: number) {
  step(`the hook "${hook}" in ${framework}`);
  const { page } = metered;
  const mount = () => page.evaluate((given) => bench.mount(given.framework, given.hook), { framework, hook });
  const times = new Map([['mount', await metered.cpuMsOf(mount)]]);
  for (const action of actions) {
    const repeat = () => page.evaluate((given) => bench.repeat(given.action, given.count), { action, count });
    times.set(action, (await metered.cpuMsOf(repeat)) / count);
    const isCurrent = (hook !== 'plain' && hook !== 'state') || (await page.evaluate((h) => bench.isCurrent(h), hook));
    if (!isCurrent) throw new Error(`the list in ${framework} is out of date after "${action}"`);
  }
  return times.set('unmount', await metered.cpuMsOf(() => page.evaluate(() => bench.unmount())));
}

/** Reports each step of each case, with the same step in React as its baseline. */
async function measure(report: Report, cases: readonly Case[], options: MeasureOptions): Promise<void> {
  const { isSmallest, rounds = 3, sizes = isSmallest ? [10] : [1000] } = options;
  const url = await serveApplication('rows', svelte({ configFile: false }));
  const browser = await launch();
  for (const size of sizes) {
    const metered = await MeteredPage.open(browser, url);
    await metered.page.evaluate((cards) => bench.open(cards), size);
    for (const each of cases) {
      const samples: { readonly framework: Framework; readonly name: string; readonly ms: number }[] = [];
      // Round 0 warms up the JIT compiler.
      for (let round = 0; round <= rounds; round++) {
        for (const framework of frameworks) {
          const times = await timesOf(metered, framework, each, isSmallest ? 1 : 10);
          if (round > 0) for (const [name, ms] of times) samples.push({ framework, name, ms });
        }
      }
      for (const [name, ofStep] of Map.groupBy(samples, (sample) => sample.name)) {
        const middleIn = (framework: Framework) =>
          middleOf(ofStep.filter((sample) => sample.framework === framework).map(({ ms }) => ms));
        for (const framework of frameworks) {
          const baseline = framework === 'react' ? {} : { floor: middleIn('react').value };
          report({
            name: `application.${size}.${each[0]}.${name}.${framework}`,
            ...middleIn(framework),
            ...baseline,
            unit: 'ms',
          });
        }
      }
    }
    await metered.page.close();
  }
}

export const rows: Measure = (report, options) =>
  measure(
    report,
    [
      ['plain', 'edit'],
      ['state', 'submit'],
    ],
    { ...options, rounds: options.rounds ?? 15 },
  );

export const hooks: Measure = (report, options) => {
  const cases: Case[] = [
    ['state', 'submit', 'undo'],
    ['predictions', 'submit'],
    ['presence', 'visit'],
    ['connection', 'submit'],
    ['users', 'submit'],
    ['status', 'submit'],
  ];
  return measure(report, cases, { ...options, sizes: options.sizes ?? (options.isSmallest ? [10] : [200, 2000]) });
};
