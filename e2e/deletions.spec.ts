/** After each way of deleting, searches everything that a real browser stores for the texts that must be gone. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { createServer, type FlotillaServer } from '../src/server/index.ts';
import { originRows } from '../test/storage/origin-rows.ts';
import { findTexts } from '../test/storage/raw-search.ts';
import { list, type ListGroup } from '../test/sync/random-users/list.ts';
import { expect, test } from './fixtures.ts';
import type { DeletionsPage } from './pages/deletions.ts';

declare const group: DeletionsPage['group'];
declare const sync: DeletionsPage['sync'];
declare const signIn: DeletionsPage['signIn'];
declare const signOut: DeletionsPage['signOut'];

const name = 'list';
/** In the state, dropped by the rollback, refused afterwards, and typed into the field. */
const texts = { shared: '<shared text>', dropped: '<dropped text>', refused: '<refused text>', typed: '<typed text>' };
const allTexts = Object.values(texts);

async function startServer(site: string, directory: string): Promise<FlotillaServer> {
  const server = await createServer({
    store: { directory: join(directory, 'store') },
    backup: { directory: join(directory, 'backups'), everyMs: 1000, keep: 1000 },
    allowedOrigins: [new URL(site).origin],
    keepVote: true,
    log: () => undefined,
    authorize({ headers }) {
      const user = headers.get('authorization')?.replace('Bearer ', '');
      return user === undefined ? null : { user, role: 'editor' };
    },
  });
  const http = createHttpServer();
  server.attach(http);
  await once(http.listen(0, '127.0.0.1').unref(), 'listening');
  return server;
}

async function inBackend<Result>(server: FlotillaServer, use: (board: ListGroup) => Promise<Result>): Promise<Result> {
  await using board = await server.open({ name, machine: list });
  return await use(board);
}

const signInAs = (page: Page, server: FlotillaServer, user: string): Promise<void> =>
  page.evaluate((given) => signIn(given.address, given.user), { address: server.address(name), user });

const add = (page: Page, text: string): Promise<unknown> =>
  page.evaluate((given) => group.propose({ op: 'add', text: given }).then(() => group.history.list()), text);

const search = async (page: Page) => findTexts(await page.evaluate(originRows, undefined), allTexts);
const storedTexts = async (page: Page): Promise<string[]> => [...new Set((await search(page)).map(({ text }) => text))];

/** Leaves Ann's browser with a store, a replaced store, a copy, a history, a kept change and a draft. */
async function fillEveryPlace(page: Page, server: FlotillaServer, directory: string): Promise<void> {
  const id = await inBackend(server, (board) => Promise.resolve(board.id));
  const folder = join(directory, 'backups');
  const backupWith = (text: string): string | undefined =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.includes(id) && file.endsWith('.flotilla'))
      .map((file) => join(folder, file))
      .find((path) => findTexts([[path, readFileSync(path)]], [text]).length > 0);
  await signInAs(page, server, 'ann');
  await add(page, texts.shared);
  await expect.poll(() => backupWith(texts.shared)).toBeDefined();
  const path = backupWith(texts.shared) ?? '';
  await add(page, texts.dropped);

  await server.restore({ path });
  await expect.poll(() => page.evaluate(() => group.status().stopped?.code)).toBe('RECOVERED');
  await signInAs(page, server, 'ann');
  await expect(page.locator('body')).toContainText(texts.dropped);

  await inBackend(server, (board) => board.propose({ op: 'close' }));
  await page.evaluate((text) => void group.propose({ op: 'add', text }).catch(() => undefined), texts.refused);
  await expect(page.locator('body')).toContainText('Try again');
  await page.evaluate((text) => sync.draft('text').type(text), texts.typed);
  expect(await storedTexts(page)).toEqual(allTexts);
  // The history is compressed, so this shows that the search sees inside it.
  expect((await search(page)).filter(({ key }) => key.includes('history'))).not.toEqual([]);
}

test('an erasure after a rollback leaves no earlier text in the browser', async ({ page, harness, profile }) => {
  await using server = await startServer(harness, profile);
  await page.goto(`${harness}deletions.html`);
  await fillEveryPlace(page, server, profile);
  await inBackend(server, async (board) => {
    await board.propose({ op: 'purge', user: 'ann' });
    await board.users.erase('cy');
  });
  await expect.poll(() => search(page)).toEqual([]);
  await expect(page.locator('body')).toContainText('erased');
});

test("a change of account asks first, and then leaves only the group's shared text in the browser", async ({
  page,
  context,
  harness,
  profile,
}) => {
  await using server = await startServer(harness, profile);
  await page.goto(`${harness}deletions.html`);
  await fillEveryPlace(page, server, profile);
  await page.close();
  const next = await context.newPage();
  await next.goto(`${harness}deletions.html`);
  await expect(signInAs(next, server, 'bo')).rejects.toThrow('previous user');
  expect(await storedTexts(next)).toEqual(allTexts);
  await next.getByRole('button', { name: 'Delete their changes' }).click();
  await expect(next.locator('body')).not.toContainText(' text>');
  await next.getByRole('button', { name: 'Delete them and continue' }).click();
  await expect.poll(() => storedTexts(next)).toEqual([texts.shared]);
  expect(await next.evaluate(() => sync.draft('text').getSnapshot())).toBeUndefined();
  await expect(next.locator('body')).toContainText('All changes are saved');
});

test('a sign-out leaves no text in the browser', async ({ page, harness, profile }) => {
  await using server = await startServer(harness, profile);
  await page.goto(`${harness}deletions.html`);
  await fillEveryPlace(page, server, profile);
  await page.evaluate((address) => signOut({ server: address, discard: true }), server.address(name));
  expect(await search(page)).toEqual([]);
});
