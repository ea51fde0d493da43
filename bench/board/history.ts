/**
 * Measures what the `history` option costs the main thread of a page. The page has no view, whose rendering would hide
 * that cost. The baseline is a browser without the option. The two take turns, so that background load affects both.
 */
import type { CDPSession, Page } from 'playwright';
import { middleOf } from '../../scripts/shared/figures.ts';
import { benchPage, launch, type OpenTab } from '../browsers.ts';
import type { Measure, Report } from '../measure.ts';
import type { BoardHistoryBench } from '../pages/board-history.ts';
import { step } from '../watchdog.ts';
import { additionsOf, cardOf, type Command, editsOf, planOf } from './workload.ts';

declare const bench: BoardHistoryBench;

/** At one command a second, a browser keeps one state for this many. */
const commandsPerRound = 60;
const defaultRounds = 15;

interface OpenBoard {
  readonly page: Page;
  readonly session: CDPSession;
  /** The edits that are still to be proposed. */
  readonly edits: Command[];
}

interface Comparison {
  /** The common start of the figures' names. */
  readonly name: string;
  readonly keeping: OpenBoard;
  readonly plain: OpenBoard;
  readonly rounds: number;
}

async function createBoard(openTab: OpenTab, cards: number, rounds: number, history: boolean): Promise<OpenBoard> {
  const page = await openTab(await launch());
  step(`a page to add ${cards} cards`);
  await page.evaluate((given) => bench.create(...given), [history, additionsOf(cards)] as const);
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  return { page, session, edits: editsOf(cardOf(0), (rounds + 1) * commandsPerRound + rounds) };
}

/** Returns the CPU time of the main thread for an expression, in milliseconds. */
async function cpuMsOf({ page, session }: OpenBoard, expression: string): Promise<number> {
  const threadMs = async (): Promise<number> => {
    const { metrics } = await session.send('Performance.getMetrics');
    return 1000 * (metrics.find(({ name }) => name === 'ThreadTime')?.value ?? Number.NaN);
  };
  const before = await threadMs();
  await page.evaluate(expression);
  return (await threadMs()) - before;
}

/** Commits the next edits, and returns the CPU time for each. */
async function edit(board: OpenBoard, count: number): Promise<number> {
  return (await cpuMsOf(board, `bench.commit(${JSON.stringify(board.edits.splice(0, count))})`)) / count;
}

const takeLongTasks = ({ page }: OpenBoard): Promise<number> => page.evaluate(() => bench.takeLongTasks());

async function measureRound({ name, keeping, plain }: Comparison) {
  step(`a round of ${name}`);
  const baseline = await edit(plain, commandsPerRound);
  const command = await edit(keeping, commandsPerRound);
  const keep = await cpuMsOf(keeping, 'bench.keep()');
  return {
    baseline,
    command,
    keep,
    total: command + keep / commandsPerRound,
    longTasks: await takeLongTasks(keeping),
    plainLongTasks: await takeLongTasks(plain),
  };
}

type Round = Awaited<ReturnType<typeof measureRound>>;

async function measureCommands(report: Report, comparison: Comparison): Promise<void> {
  const { name, rounds } = comparison;
  // The first round warms up the JIT compiler.
  await measureRound(comparison);
  const samples: Round[] = [];
  while (samples.length < rounds) samples.push(await measureRound(comparison));

  const middle = (key: keyof Round) => middleOf(samples.map((sample) => sample[key]));
  const sum = (key: keyof Round): number => samples.reduce((total, sample) => total + sample[key], 0);
  const floor = middle('baseline').value;
  report({ name: `${name}.command`, ...middle('command'), floor, unit: 'ms' });
  report({ name: `${name}.command-and-keep`, ...middle('total'), floor, unit: 'ms' });
  report({ name: `${name}.keep`, ...middle('keep'), unit: 'ms' });
  report({ name: `${name}.long-tasks`, value: sum('longTasks'), unit: 'tasks', n: rounds });
  report({ name: `${name}.long-tasks.without`, value: sum('plainLongTasks'), unit: 'tasks', n: rounds });
}

/** Has its own rounds, because watching the main thread keeps it busy. */
async function measureBlocking(report: Report, { name, keeping, rounds }: Comparison): Promise<void> {
  const longest = { keep: 0, read: 0 };
  const actions = ['keep', 'read'] as const;
  for (let round = 0; round < rounds; round++) {
    step(`a state of ${name} to be kept and read`);
    await edit(keeping, 1);
    for (const action of actions) {
      const ms = await keeping.page.evaluate((given) => bench.longestBlockOf(given), action);
      longest[action] = Math.max(longest[action], ms);
    }
  }
  for (const action of actions)
    report({ name: `${name}.${action}.longest-task`, value: longest[action], unit: 'ms', n: rounds });
}

export const boardHistory: Measure = async (report, options) => {
  const { sizes, rounds } = planOf({ ...options, rounds: options.rounds ?? defaultRounds });
  const openTab = await benchPage('board-history');
  for (const cards of sizes) {
    const keeping = await createBoard(openTab, cards, rounds, true);
    const plain = await createBoard(openTab, cards, rounds, false);
    const comparison = { name: `board.${cards}.history`, keeping, plain, rounds };
    await measureCommands(report, comparison);
    await measureBlocking(report, comparison);
    for (const { page } of [keeping, plain]) await page.context().close();
  }
};
