/**
 * Measures the main thread of the starter's page, from the navigation until it paints the current state of a board on
 * the hosting Worker. The baseline shows the same columns from Yjs, with y-websocket and y-indexeddb.
 */
import type { BrowserContext } from 'playwright';
import type { Plugin } from 'vite';
import { WebSocket } from 'ws';
import { WebsocketProvider } from 'y-websocket';
import { middleOf } from '../../scripts/shared/figures.ts';
import { at } from '../../scripts/shared/pages.ts';
import { launch, servePages } from '../browsers.ts';
import { startYjsServer } from '../loaded-servers.ts';
import type { Measure } from '../measure.ts';
import { atEnd, step, temporaryFolder, until, wait } from '../watchdog.ts';
import { HostedBoard, startHostingWorker } from './hosted-board.ts';
import { asStarter, firstText, meterPage, threadMsOf, untilCards, untilShown } from './starter-page.ts';
import { planOf } from './workload.ts';

/** Long enough for a page to store the state and to take its idle snapshot. */
const firstVisitMs = 4000;
const starter = at('examples/board/src/');
const replacedModules = new Set(['./board.ts', './group.ts', './people.tsx', './sync.ts', at('src/react/index.ts')]);

const onYjs: Plugin = {
  name: 'on-yjs',
  enforce: 'pre',
  resolveId: (id, importer) =>
    importer?.startsWith(starter) && replacedModules.has(id) ? at('bench/board/yjs-page/replacements.ts') : null,
};

function hostedBy(server: string): Plugin {
  const code = `export const network = ${JSON.stringify({ server, iceServers: [] })};`;
  return { name: 'hosted', enforce: 'pre', load: (id) => (id === `${starter}network.ts` ? code : null) };
}

/** A user has one browser, in which the two sites have separate origins. */
interface User {
  readonly browser: BrowserContext;
  readonly urls: Record<'flotilla' | 'yjs', string>;
}

/** Visits both sites in turn, and returns the CPU time of each. */
async function visit({ browser, urls }: User, board: HostedBoard, cards: number, stayMs = 0) {
  const ms = { flotilla: 0, yjs: 0 };
  for (const site of ['flotilla', 'yjs'] as const) {
    step(`the page on ${site} to show ${cards} cards`);
    const page = await browser.newPage();
    const session = await meterPage(page);
    await page.goto(urls[site], { timeout: 0, waitUntil: 'commit' });
    await untilShown(page, `${firstText('doing')} === '${board.marker}'`);
    ms[site] = await threadMsOf(session);
    await untilCards(page, cards);
    await wait('the user to leave', stayMs);
    // The starter has removed the invite from its address.
    urls[site] = page.url();
    await page.close();
  }
  return ms;
}

export const boardPageArrivals: Measure = async (report, options) => {
  const { sizes, rounds } = planOf(options);
  const address = await startHostingWorker();
  const { url: server } = await startYjsServer(temporaryFolder());
  const site = await servePages('examples/board', [asStarter, hostedBy(address)]);
  const yjsSite = await servePages('bench/board/yjs-page', [asStarter, onYjs]);
  for (const cards of sizes) {
    const board = await HostedBoard.create(address, cards);
    await board.fillInterval();
    const WebSocketPolyfill = WebSocket as unknown as typeof globalThis.WebSocket;
    const provider = new WebsocketProvider(server, board.id, board.doc, { WebSocketPolyfill, disableBc: true });
    atEnd(() => [provider, board.doc].forEach((part) => part.destroy()));
    await until('the server of Yjs to have the board', () => provider.synced);

    const flotilla = `${site}boards/${board.id}#${board.invite}`;
    const yjs = `${yjsSite}?${new URLSearchParams({ server, room: board.id }).toString()}`;
    const newUser = async (): Promise<User> => ({ browser: await launch(), urls: { flotilla, yjs } });
    const regulars: User[] = [];
    while (regulars.length < rounds) regulars.push(await newUser());
    for (const user of regulars) await visit(user, board, cards, options.isSmallest ? 0 : firstVisitMs);
    await board.change(options.isSmallest ? 3 : 600);

    for (const name of ['return', 'newcomer']) {
      const samples = [];
      for (const regular of regulars) {
        const user = name === 'return' ? regular : await newUser();
        samples.push(await visit(user, board, cards));
        await user.browser.close();
      }
      const floor = middleOf(samples.map((ms) => ms.yjs)).value;
      report({ name: `board.${cards}.page.${name}`, ...middleOf(samples.map((ms) => ms.flotilla)), floor, unit: 'ms' });
    }
  }
};
