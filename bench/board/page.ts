/**
 * Measures the CPU time of the main thread of a page that runs the starter's production build. Each size has its own
 * browsers, and the sizes take turns, so that background load affects them equally. The baseline is the first size.
 */
import type { CDPSession, Page } from 'playwright';
import type { Plugin } from 'vite';
import { middleOf } from '../../scripts/shared/figures.ts';
import { flotilla, offline } from '../../src/vite/index.ts';
import { launch, servePages } from '../browsers.ts';
import type { Measure, Report } from '../measure.ts';
import { step, temporaryFolder, wait } from '../watchdog.ts';
import { asStarter, first, firstText, meterPage, threadMsOf, untilCards, untilShown } from './starter-page.ts';
import { additionsOf, type BoardGroup, cardOf, type Command, editsOf, planOf } from './workload.ts';

/** Defined by `watched-pages.ts`. The last one is the open board. */
declare const openedGroups: readonly BoardGroup[];
declare const submit: (group: BoardGroup | undefined, command: Command) => void;

/** Gives the page `submit`. The starter stores only those changes in its outbox, and not the ones of `propose`. */
const withSubmit: Plugin = {
  name: 'submit',
  transform: (code, id) =>
    id.endsWith('/examples/board/src/group.ts')
      ? `${code}\nimport { trackSync } from 'flotilla';\nglobalThis.submit = (group, command) => trackSync(group).submit(command);`
      : null,
};

/** The time after a frame in which observers and timers do the rest of an action's work. */
const settleMs = 100;
/** Cheap actions are repeated more often, because their times vary more. */
const cheapRepeats = 2;

interface OpenBoard {
  readonly cards: number;
  /** The measured page. */
  readonly page: Page;
  readonly session: CDPSession;
  /** The page of another user, in another browser. */
  readonly other: Page;
}

/** Does something, and resolves when the measured page shows the result. `turn` counts from 0. */
type Action = (board: OpenBoard, turn: number) => Promise<void>;

async function click(page: Page, selector: string): Promise<void> {
  await untilShown(page, first(selector));
  await page.evaluate(`${first(selector)}.click()`);
}

/** Proposes commands, and resolves when they are committed. */
const commit = (page: Page, commands: readonly Command[]): Promise<void> =>
  page.evaluate(async (all) => {
    await Promise.all(all.map(async (command) => openedGroups.at(-1)?.propose(command, { timeoutMs: Infinity })));
  }, commands);

/** Submits commands, and resolves when they are in the outbox. */
async function queue(page: Page, commands: readonly Command[]): Promise<void> {
  await page.evaluate((all) => {
    for (const command of all) submit(openedGroups.at(-1), command);
  }, commands);
  await untilShown(page, 'openedGroups.at(-1).pending.at(-1).isPersisted');
}

async function createBoard(url: string, cards: number): Promise<OpenBoard> {
  const page = await (await launch()).newPage();
  const other = await (await launch()).newPage();
  step(`a page to add ${cards} cards`);
  const session = await meterPage(page);
  await page.goto(url, { timeout: 0 });
  await click(page, '.list .primary');
  await untilCards(page, 0);
  await commit(page, additionsOf(cards));
  await untilCards(page, cards);
  // An idle member takes a snapshot by itself, which would fall into a measurement.
  await page.evaluate(async () => openedGroups.at(-1)?.snapshot({ timeoutMs: Infinity }));
  return { cards, page, session, other };
}

async function share({ cards, page, other }: OpenBoard): Promise<void> {
  step(`another user to join ${cards} cards`);
  await click(page, '.tools .primary');
  await untilShown(page, first('dialog input'));
  const link = await page.evaluate<string>(`${first('dialog input')}.value`);
  await page.keyboard.press('Escape');
  await other.goto(link, { timeout: 0 });
  await untilCards(other, cards);
  await untilShown(page, first('.people li'));
}

const leave: Action = async ({ page }) => {
  await page.evaluate(`${first('nav a')}.click()`);
  await untilShown(page, first('.list li a'));
};

const open: Action = async ({ page, cards }) => {
  await page.evaluate(`${first('.list li a')}.click()`);
  await untilCards(page, cards);
};

const keystroke: Action = async ({ page }, turn) => {
  await page.keyboard.press('a');
  await untilShown(page, `document.activeElement.value.length === ${cardOf(0).text.length + turn + 1}`);
};

/** Edits the first card in `done`. */
const remoteEdit: Action = async ({ page, other }, turn) => {
  await commit(other, editsOf(cardOf(1), turn + 1).slice(turn));
  await untilShown(page, `${firstText('done')} === 'Edit ${turn + 1}'`);
};

/** Moves a card between the tops of two columns. That is the worst case, because it shifts all other cards. */
const remoteMove: Action = async ({ page, other, cards }, turn) => {
  const { id, text } = cardOf(0);
  const there: Command = { op: 'move', id, from: 'todo', to: 'done', before: cardOf(1).id };
  const back: Command = { op: 'move', id, from: 'done', to: 'todo', before: cards > 2 ? cardOf(2).id : null };
  const move = turn % 2 === 0 ? there : back;
  await commit(other, [move]);
  await untilShown(page, `${firstText(move.to)} === '${text}'`);
};

const remoteCursor: Action = async ({ page, other }, turn) => {
  const x = turn % 2 === 0 ? 0.25 : 0.5;
  const presence = { name: 'Ben', cursor: { column: 'todo', x, y: 0 } };
  await other.evaluate(`openedGroups.at(-1).presence.set(${JSON.stringify(presence)})`);
  await untilShown(page, `${first('[data-column=todo] .cursor')}?.style.left === '${100 * x}%'`);
};

/** Makes further commands wait for a third disk, and queues as many as the board has cards. */
async function stopSaving({ cards, page }: OpenBoard): Promise<void> {
  step(`${cards} unsaved changes`);
  await page.evaluate(async () => openedGroups.at(-1)?.setMinDurableCopies(3, { timeoutMs: Infinity }));
  await queue(page, editsOf(cardOf(0), cards));
}

const offlineChange: Action = async ({ page, cards }, turn) => {
  const earlier = cards + turn;
  await queue(page, editsOf(cardOf(0), earlier + 1).slice(earlier));
};

/** Runs the actions in turn on each board, and reports their medians. The first turn warms up the JIT compiler. */
async function measure(report: Report, boards: readonly OpenBoard[], turns: number, actions: Record<string, Action>) {
  const samples: { readonly name: string; readonly cards: number; readonly ms: number }[] = [];
  for (let turn = 0; turn <= turns; turn++) {
    for (const board of boards) {
      for (const [name, action] of Object.entries(actions)) {
        step(`${name} with ${board.cards} cards`);
        const before = await threadMsOf(board.session);
        await action(board, turn);
        await wait('the page to settle', settleMs);
        const ms = (await threadMsOf(board.session)) - before;
        if (turn > 0) samples.push({ name, cards: board.cards, ms });
      }
    }
  }
  for (const name of Object.keys(actions)) {
    let baseline: { readonly floor: number } | undefined;
    for (const { cards } of boards) {
      const middle = middleOf(samples.filter((one) => one.name === name && one.cards === cards).map(({ ms }) => ms));
      report({ name: `board.${cards}.page.${name}`, ...middle, ...baseline, unit: 'ms' });
      baseline ??= { floor: middle.value };
    }
  }
}

export const boardPage: Measure = async (report, options) => {
  const { sizes, rounds } = planOf(options);
  const server = flotilla({ url: '/signaling', iceServers: [], store: { directory: temporaryFolder() } });
  const url = await servePages('examples/board', [asStarter, withSubmit, ...offline(), server]);
  const boards: OpenBoard[] = [];
  for (const cards of sizes) boards.push(await createBoard(url, cards));
  await measure(report, boards, rounds, { leave, open });

  for (const board of boards) await share(board);
  for (const { page } of boards) await click(page, '.card .text');
  await measure(report, boards, cheapRepeats * rounds, { keystroke });
  for (const { page } of boards) await page.keyboard.press('Escape');

  await measure(report, boards, cheapRepeats * rounds, { 'remote-edit': remoteEdit });
  await measure(report, boards, cheapRepeats * rounds, { 'remote-cursor': remoteCursor });
  await measure(report, boards, rounds, { 'remote-move': remoteMove });

  for (const board of boards) await stopSaving(board);
  await measure(report, boards, rounds, { 'offline-change': offlineChange });
};
