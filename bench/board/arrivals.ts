/**
 * Measures the library alone, in Node, when users arrive at a hosted board after other people's changes. The server has
 * its own process. The baseline is Yjs, which only decodes the same history and reads the cards.
 */
import * as Y from 'yjs';
import { middleOf } from '../../scripts/shared/figures.ts';
import { compileServe, newBrowser, ServeProcess } from '../../scripts/shared/serve-process.ts';
import type { MemoryDatabase } from '../../src/storage/memory.ts';
import { cpuMsOf, type Measure, type Report } from '../measure.ts';
import { step, temporaryFolder } from '../watchdog.ts';
import { HostedBoard, snapshotInterval, startHostingWorker } from './hosted-board.ts';
import { loadYjs, planOf } from './workload.ts';

async function startServe(...flags: readonly string[]): Promise<string> {
  step('the server to start');
  return (await ServeProcess.start('--data', temporaryFolder(), '--port', '0', ...flags)).address;
}

const servers = {
  worker: startHostingWorker,
  'serve-compacting': () => startServe('--snapshot-threshold', String(snapshotInterval)),
  serve: () => startServe(),
};

interface Arrivals {
  readonly name: string;
  readonly board: HostedBoard;
  readonly cards: number;
  /** Each arrives once. */
  readonly browsers: readonly MemoryDatabase[];
  /** What Yjs has stored, if anything, and what it receives. */
  readonly updates: readonly Uint8Array[];
}

async function measure(report: Report, { name, board, cards, browsers, updates }: Arrivals): Promise<void> {
  const samples: number[] = [];
  const entries: number[] = [];
  const floors: number[] = [];
  for (const browser of browsers) {
    const visit = await board.visit(browser);
    samples.push(visit.ms);
    entries.push(visit.entries);
    floors.push(await cpuMsOf(() => loadYjs(updates, cards)));
  }
  report({ name: `board.${cards}.${name}`, ...middleOf(samples), floor: middleOf(floors).value, unit: 'ms' });
  report({ name: `board.${cards}.${name}.replayed`, ...middleOf(entries), unit: 'entries' });
}

export const boardArrivals: Measure = async (report, options) => {
  const { sizes, rounds } = planOf(options);
  const missed = options.isSmallest ? 3 : 900;
  const newBrowsers = (): Promise<MemoryDatabase[]> => Promise.all(Array.from({ length: rounds }, newBrowser));
  step('the build of the server');
  await compileServe();
  for (const [server, start] of Object.entries(servers)) {
    const address = await start();
    for (const cards of sizes) {
      const board = await HostedBoard.create(address, cards);
      if (server !== 'serve') await board.fillInterval();
      const regulars = await newBrowsers();
      const stored = Y.encodeStateAsUpdate(board.doc);
      const known = Y.encodeStateVector(board.doc);
      // Their first visits also warm up the JIT compiler.
      await measure(() => undefined, { name: 'first', board, cards, browsers: regulars, updates: [stored] });
      await board.change(missed);

      const whole = [Y.encodeStateAsUpdate(board.doc)];
      const parts = [stored, Y.encodeStateAsUpdate(board.doc, known)];
      await measure(report, { name: `${server}.return`, board, cards, browsers: regulars, updates: parts });
      await measure(report, {
        name: `${server}.newcomer`,
        board,
        cards,
        browsers: await newBrowsers(),
        updates: whole,
      });
    }
  }
};
