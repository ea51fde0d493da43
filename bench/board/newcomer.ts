/**
 * Measures the library alone, in Node, when a newcomer opens a board with a long history while one page is open. No
 * member sets `snapshots` or takes one. The page and the server have their own processes. The baseline is Yjs, which
 * only decodes the same history and reads the cards.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import * as Y from 'yjs';
import { middleOf } from '../../scripts/shared/figures.ts';
import { compileServe, newBrowser, openVisitor, ServeProcess } from '../../scripts/shared/serve-process.ts';
import { cpuMsOf, type Measure } from '../measure.ts';
import { step, temporaryFolder } from '../watchdog.ts';
import { leave } from './hosted-board.ts';
import { join, startFounder } from './library.ts';
import { type BoardGroup, countCards, loadYjs, memberOptions, yjsBoard } from './workload.ts';

/** The JIT compiler needs several rounds, because a newcomer runs most of its code only once. */
const warmUpRounds = 3;
const editsPerCard = 4200 / 5000;

interface Site {
  /** Joins with a new identity, and returns the CPU time until the board is current. */
  visit(): Promise<number>;
  close(): void;
}

async function amongBrowsers(cards: number, edits: number): Promise<Site> {
  const founder = await startFounder(cards, 'snapshot', edits);
  const visit = async (): Promise<number> => {
    let newcomer: Awaited<ReturnType<typeof join>> | undefined;
    const ms = await cpuMsOf(async () => {
      newcomer = await join(founder);
      await untilEdited(newcomer.group, edits);
    });
    newcomer?.group.close();
    newcomer?.disconnect();
    return ms;
  };
  return { visit, close: () => void founder.child.kill() };
}

async function withServer(cards: number, edits: number): Promise<Site> {
  step('the server to start');
  await compileServe();
  const { address } = await ServeProcess.start('--data', temporaryFolder(), '--port', '0');
  step(`a page to add ${cards} cards`, 600_000);
  const child = fork(new URL('hosted-founder.ts', import.meta.url), [address, String(cards), String(edits)]);
  const [invite] = (await once(child, 'message')) as [string];
  const visit = async (): Promise<number> => {
    const { host } = await openVisitor(await newBrowser());
    const ms = await cpuMsOf(async () => {
      const group = await host.join(memberOptions.machine, invite);
      await untilEdited(group, edits);
      if (countCards(group.state) !== cards) throw new Error('a newcomer lacks cards');
    });
    await leave(host);
    return ms;
  };
  return { visit, close: () => void child.kill() };
}

function untilEdited(group: BoardGroup, edits: number): Promise<void> {
  const last = `Edit ${edits - 1}`;
  return new Promise((resolve) => {
    const check = (): void => {
      if (Object.values(group.state.columns).some((cards) => cards.some(({ text }) => text === last))) resolve();
    };
    group.subscribe(check);
    check();
  });
}

export const boardNewcomer: Measure = async (report, { isSmallest, sizes = [isSmallest ? 4 : 5000], rounds = 9 }) => {
  for (const cards of sizes) {
    const edits = Math.ceil(editsPerCard * cards);
    const update = Y.encodeStateAsUpdate(yjsBoard(cards, edits));
    for (const [name, open] of Object.entries({ 'peer-to-peer': amongBrowsers, serve: withServer })) {
      const site = await open(cards, edits);
      const samples: number[] = [];
      const floors: number[] = [];
      for (let round = isSmallest ? 0 : -warmUpRounds; round < rounds; round++) {
        step(`a newcomer to get ${cards} cards`);
        const sample = await site.visit();
        const floor = await cpuMsOf(() => loadYjs([update], cards));
        if (round < 0) continue;
        samples.push(sample);
        floors.push(floor);
      }
      site.close();
      report({
        name: `board.${cards}.edited.${name}`,
        ...middleOf(samples),
        floor: middleOf(floors).value,
        unit: 'ms',
      });
    }
  }
};
