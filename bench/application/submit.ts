/**
 * Measures the CPU time of three pages' main threads together, for one `submit` until it is saved. If one user writes,
 * the leader appends about one receipt a second. If the users take turns, each command has its own. The baseline is Yjs
 * with y-webrtc and y-indexeddb, in other tabs of the same browsers. The two alternate.
 */
import type { BrowserContext } from 'playwright';
import { middleOf } from '../../scripts/shared/figures.ts';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { launch } from '../browsers.ts';
import type { Measure } from '../measure.ts';
import { atEnd, step } from '../watchdog.ts';
import { startYjsSignaling } from '../yjs-signaling.ts';
import { MeteredPage, serveApplication } from './metered-page.ts';
import { additionsOf, type Command, editOf } from './rules.ts';
import type { Library, SubmitBench } from './submit-page/main.ts';

declare const bench: SubmitBench;

const cards = 50;
const waiting = { polling: 100 };

/** Returns the milliseconds for each of some edits, which the first `writers` pages make in turn. */
type MeasureEdits = (count: number, writers: number) => Promise<number>;

async function openBoard(tabs: readonly MeteredPage[], library: Library, signaling: string): Promise<MeasureEdits> {
  step(`the pages of ${library} to connect`);
  let invite: string | null = null;
  for (const { page } of tabs) {
    const opening: Parameters<SubmitBench['open']> = [library, signaling, invite];
    invite = await page.evaluate((given) => bench.open(...given), opening);
  }
  for (const { page } of tabs) await page.waitForFunction((count) => bench.hasPages(count), tabs.length, waiting);

  async function saveAll(commands: readonly Command[], writers: number): Promise<void> {
    step(`${library} to save ${commands.length} changes`);
    for (const [i, command] of commands.entries())
      await tabs[i % writers]?.page.evaluate((given) => bench.save(given), command);
    for (const { page } of tabs)
      await page.waitForFunction((last) => last && bench.has(last), commands.at(-1), waiting);
  }
  async function usedMs(): Promise<number> {
    const times = await Promise.all(tabs.map((tab) => tab.usedMs()));
    return times.reduce((sum, ms) => sum + ms, 0);
  }

  await saveAll(additionsOf(cards), 1);
  let edits = 0;
  return async (count, writers) => {
    const commands = Array.from({ length: count }, () => editOf(cards, edits++));
    const before = await usedMs();
    await saveAll(commands, writers);
    return ((await usedMs()) - before) / count;
  };
}

const openTabs = (browsers: readonly BrowserContext[], url: string): Promise<MeteredPage[]> =>
  Promise.all(browsers.map((browser) => MeteredPage.open(browser, url)));

export const submit: Measure = async (report, { rounds = 7, isSmallest }) => {
  const edits = isSmallest ? 3 : 48;
  const signaling = await createSignalingServer({ port: 0 });
  atEnd(() => signaling.close());
  const url = await serveApplication('submit-page');
  const browsers = await Promise.all([launch(), launch(), launch()]);
  const flotilla = await openBoard(await openTabs(browsers, url), 'flotilla', signaling.url);
  const yjs = await openBoard(await openTabs(browsers, url), 'yjs', await startYjsSignaling());
  for (const [name, writers] of Object.entries({ 'one-writer': 1, 'in-turns': browsers.length })) {
    const samples: number[] = [];
    const floors: number[] = [];
    // The first round warms up the JIT compiler.
    for (let round = 0; round <= rounds; round++) {
      samples.push(await flotilla(edits, writers));
      floors.push(await yjs(edits, writers));
    }
    const floor = middleOf(floors.slice(1)).value;
    report({ name: `application.submit.${name}`, ...middleOf(samples.slice(1)), floor, unit: 'ms' });
  }
};
