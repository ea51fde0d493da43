/** The Next.js example as a user gets it: from the packed package, in an empty folder, with a production build. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright/test';
import { WebSocket } from 'ws';
import { Balancer } from '../scripts/shared/balancer.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { hasPostgres, TemporaryPostgres } from '../scripts/shared/postgres.ts';
import { expect, test } from './fixtures.ts';
import { buildExample, button, createBoard, expectHistory, signIn, startExample } from './nextjs.ts';

let folder = '';

test.beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-nextjs-'));
  buildExample(folder);
});

test.afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

const players = (page: Page): Locator => page.getByRole('list', { name: 'Players' }).getByRole('listitem');
const seat = (page: Page, name: string): Locator => page.getByRole('listitem', { name });

/** Plays a card, and waits until the command is committed. */
async function play(page: Page, card: string): Promise<void> {
  await button(page, card).click();
  await expect(button(page, card)).toHaveAttribute('aria-pressed', 'true');
}

async function startRound(page: Page, story: string): Promise<void> {
  await page.getByLabel('Next story').fill(story);
  await button(page, 'Start round').click();
}

/** Returns a set that collects every story that the page shows after its next navigation. */
async function recordStories(page: Page): Promise<ReadonlySet<string>> {
  const stories = new Set<string>();
  await page.exposeFunction('recordStory', (story: string) => stories.add(story));
  await page.addInitScript(() => {
    const { recordStory } = globalThis as unknown as { readonly recordStory: (story: string) => void };
    new MutationObserver(() => {
      const story = document.querySelector('h2')?.textContent ?? '';
      if (story !== '') recordStory(story);
    }).observe(document, { subtree: true, childList: true, characterData: true });
  });
  return stories;
}

/** Connects to a board's name as a page does, and resolves to the reason for which the server closes the socket. */
async function refusalOf(board: string, cookie: string): Promise<string> {
  const { origin } = new URL(board);
  const socket = new WebSocket(board.replace('/boards/', '/sync/g/'), { origin, headers: { cookie } });
  const [, reason] = (await once(socket, 'close')) as [number, Buffer];
  return reason.toString();
}

test('the Next.js example signs users in, renders on the server and mirrors each command once @long', async ({
  browser,
}) => {
  const port = String(await freePort());
  const settings = { PORT: port, URL: `http://127.0.0.1:${port}`, DATA_DIRECTORY: join(folder, 'one-process') };
  let server = await startExample(folder, settings);
  try {
    const ann = await signIn(browser, `${settings.URL}/`, 'Ann');
    const board = await createBoard(ann, 'Sprint 12');
    const [annAgain, bob] = await Promise.all([signIn(browser, board, 'Ann'), signIn(browser, board, 'Bob')]);

    await test.step('one account is one user in two browsers', async () => {
      await startRound(ann, 'Checkout');
      await expect(bob.getByRole('heading', { name: 'Checkout' })).toBeVisible();
      await play(ann, '3');
      await play(annAgain, '5');
      await expect(button(ann, '5')).toHaveAttribute('aria-pressed', 'true');
      await play(bob, '8');
      await button(annAgain, 'Reveal').click();
      await expect(bob.getByText('Average 6.5')).toBeVisible();
      await expect(players(bob)).toHaveText([/^5AnnFacilitator$/, /^8Bob \(you\)Player$/]);
    });

    const plain = await signIn(browser, board, 'Ann', false);
    await test.step('the HTML has the state without JavaScript', async () => {
      await expect(plain.getByRole('heading', { name: 'Checkout' })).toBeVisible();
      await expect(players(plain)).toHaveText([/^5Ann \(you\)Facilitator$/, /^8BobPlayer/]);
    });

    await test.step('a visitor without a valid session is refused', async () => {
      const response = await fetch(board, { redirect: 'manual' });
      expect(response.status).toBe(307);
      expect(await response.text()).not.toContain('Checkout');
      for (const cookie of ['', 'session=invalid']) expect(await refusalOf(board, cookie)).toMatch(/^unauthorized/);
      expect(await ann.context().cookies()).toMatchObject([{ name: 'session', httpOnly: true }]);
    });

    await test.step('a returning browser never shows its older, stored state', async () => {
      await bob.goto(settings.URL);
      await startRound(ann, 'Search');
      await expect(annAgain.getByRole('heading', { name: 'Search' })).toBeVisible();
      const stories = await recordStories(bob);
      await bob.goto(board);
      await expect(bob.getByRole('status')).toHaveText('Live');
      await play(bob, '13');
      expect([...stories]).toEqual(['Search']);
    });

    await test.step('a command that is proposed while the server is down is committed after its restart', async () => {
      await server.stop('SIGKILL');
      await button(ann, '2').click();
      server = await startExample(folder, settings);
      await expect(bob.getByText('2 cards played')).toBeVisible();
    });

    await test.step('a demotion takes effect at once, and lasts through a reload', async () => {
      await button(seat(ann, 'Bob'), 'Make observer').click();
      await expect(seat(bob, 'Bob')).toContainText('Observer');
      await bob.reload();
      await expect(bob.getByRole('status')).toHaveText('Live');
      await expect(button(bob, '1')).toBeDisabled();
      // The group refuses the command, whatever the page offers.
      await bob.getByRole('group', { name: 'Your cards' }).evaluate((hand) => hand.removeAttribute('disabled'));
      await button(bob, '1').click();
      await expect(bob.getByRole('main').getByRole('alert')).not.toBeEmpty();
    });

    await test.step('a removed user loses the board', async () => {
      await button(seat(ann, 'Bob'), 'Remove').click();
      await expect(players(annAgain)).toHaveCount(1);
      await expect(players(bob)).toHaveCount(0);
      expect((await bob.reload())?.status()).toBe(404);
    });

    await test.step('the process exits by itself after SIGTERM, and the SQL table has each command once', async () => {
      expect(await server.stop('SIGTERM')).toBe(0);
      server = await startExample(folder, settings);
      await button(annAgain, 'Reveal').click();
      await expectHistory(plain, board, [
        ...['Ann started “Checkout”', 'Ann played 3', 'Ann played 5', 'Bob played 8', 'Ann revealed the cards'],
        ...['Ann started “Search”', 'Bob played 13', 'Ann played 2', 'Ann revealed the cards'],
      ]);
    });

    await test.step("signing out stops the board in the browser's other tab", async () => {
      const home = await ann.context().newPage();
      await home.goto(settings.URL);
      await button(home, 'Sign out').click();
      await expect(home).toHaveURL(/sign-in/);
      await expect(ann.getByRole('status')).toHaveText('You have signed out.');
    });
  } finally {
    await Promise.all(browser.contexts().map((context) => context.close()));
    await server.stop('SIGKILL');
  }
});

test('on two processes over PostgreSQL, killing the owner under writes loses and repeats no command @long', async ({
  browser,
}) => {
  test.skip(!hasPostgres, 'PostgreSQL is not installed');
  await using database = await TemporaryPostgres.create();
  const ports = [await freePort(), await freePort()];
  const balancer = await Balancer.open(ports, '/sync/healthz');
  const settings = { URL: `http://127.0.0.1:${balancer.port}`, DATABASE_URL: database.url() };
  const servers = await Promise.all(ports.map((port) => startExample(folder, { ...settings, PORT: String(port) })));
  try {
    await Promise.all(ports.map((port) => balancer.check(port)));
    const ann = await signIn(browser, `${settings.URL}/`, 'Ann');
    const board = await createBoard(ann, 'Sprint 13');
    const bob = await signIn(browser, board, 'Bob');
    await expect(bob.getByRole('status')).toHaveText('Live');

    const played: Record<string, string[]> = { Ann: [], Bob: [] };
    const counts = (): number[] => Object.values(played).map(({ length }) => length);
    const writing = { isOver: false };
    const writers = Object.entries({ Ann: ann, Bob: bob }).map(async ([name, page]) => {
      for (let turn = 0; !writing.isOver; turn++) {
        const card = ['1', '2', '3', '5', '8', '13', '21'][turn % 7] ?? '';
        await play(page, card);
        played[name]?.push(card);
      }
    });
    await expect.poll(() => Math.min(...counts())).toBeGreaterThan(5);
    const [owner] = await database.query<{ address: string }>(
      `SELECT address FROM flotilla.flotilla_names n JOIN flotilla.flotilla_processes p ON p.id = n.process
       WHERE name <> ''`,
    );
    await (servers[ports.indexOf(Number(new URL(owner?.address ?? '').port))] ?? noOwner()).stop('SIGKILL');
    const beforeFailover = Math.max(...counts());
    await expect.poll(() => Math.min(...counts())).toBeGreaterThan(beforeFailover + 5);
    writing.isOver = true;
    await Promise.all(writers);

    const mirrored = async (): Promise<unknown> => {
      const rows = await database.query<{ name: string; cards: string[] }>(
        `SELECT name, array_agg(command ->> 'card' ORDER BY c.id) AS cards
         FROM commands c LEFT JOIN users u ON u.id = user_id GROUP BY name`,
      );
      return Object.fromEntries(rows.map(({ name, cards }) => [name, cards]));
    };
    await expect.poll(mirrored).toEqual(played);
    const plain = await signIn(browser, board, 'Bob', false);
    await expect(button(plain, played.Bob?.at(-1) ?? '')).toHaveAttribute('aria-pressed', 'true');
  } finally {
    await Promise.all(browser.contexts().map((context) => context.close()));
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
    balancer.close();
  }
});

function noOwner(): never {
  throw new Error('neither process owns the board');
}
