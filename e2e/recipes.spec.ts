/**
 * Tests the recipes in `examples/` as a user gets them by copying a folder: outside this repository, with the packed
 * package and only the declared dependencies.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { createServer, type ViteDevServer } from 'vite';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { at } from '../scripts/shared/pages.ts';
import { folderOf } from './application-folder.ts';
import { expect, test } from './fixtures.ts';
import { startNostrRelay } from './nostr-relay.ts';
import { PokerTeam } from './planning-poker.ts';
import { playQuiz } from './quiz.ts';

const recipes = ['game', 'one-tab', 'indexeddb', 'undo', 'text', 'react'];

/** The examples of custom adapters, which have tests of their own. */
const adapters = ['encrypted-storage', 'custom-transport', 'trystero'];

/** Added to each example. `listGroups` misses a group in memory or in a custom database, so `start` exposes those. */
const signOutModule = `
  import { listGroups, signOut } from 'flotilla';
  export async function signOutOfExample() {
    const { id } = globalThis.exampleGroup ?? (await listGroups())[0];
    await signOut({ id, discard: true });
  }`;

let folder = '';

function run(command: string, ...args: readonly string[]): void {
  const { status, stdout } = spawnSync(command, args, {
    cwd: folder,
    encoding: 'utf8',
    env: { ...process.env, NODE_ENV: 'development' },
    stdio: ['ignore', 'pipe', 2],
  });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} has failed:\n${stdout}`);
}

/** Installs the dependencies of all recipes once, in their common parent folder. */
test.beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-recipes-'));
  run('npm', 'pack', '--silent', at(''));
  const versions = [...recipes, ...adapters, 'planning-poker', 'quiz', 'shopping-list'].flatMap((recipe) => {
    cpSync(at(folderOf(recipe)), join(folder, recipe), { recursive: true });
    writeFileSync(join(folder, recipe, 'sign-out.js'), signOutModule);
    const manifest = JSON.parse(readFileSync(join(folder, recipe, 'package.json'), 'utf8')) as {
      readonly dependencies: object;
      readonly devDependencies: object;
    };
    return [...Object.entries(manifest.dependencies), ...Object.entries(manifest.devDependencies)];
  });
  const { version } = JSON.parse(readFileSync(at('package.json'), 'utf8')) as { readonly version: string };
  const dependencies = { ...Object.fromEntries(versions), flotilla: `file:flotilla-${version}.tgz` };
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, type: 'module', dependencies }));
  run('npm', 'install', '--silent', '--prefer-offline', '--no-audit', '--no-fund');
});

test.afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Creates the dev server that `npm start` runs for a recipe, but on a free port and with the test's signaling server.
 */
async function start(recipe: string, signaling: string): Promise<ViteDevServer> {
  return createServer({
    root: join(folder, recipe),
    logLevel: 'warn',
    server: { host: '127.0.0.1', port: 0 },
    plugins: [
      {
        name: 'other-signaling-server',
        enforce: 'pre',
        transform: (code) => code.replace('ws://127.0.0.1:8787', signaling),
      },
      {
        name: 'no-public-stun-server',
        enforce: 'pre',
        transform: (code, id) =>
          id.includes('node_modules') ? null : code.replace(/\bmachine: \w+,/, '$& iceServers: [],'),
      },
      {
        name: 'exposed-group',
        transform: (code, id) =>
          adapters.includes(recipe) && id.endsWith('/main.ts')
            ? code.replace('group.subscribe(', 'globalThis.exampleGroup = group; $&')
            : null,
      },
    ],
  });
}

const button = (page: Page, name: string) => page.getByRole('button', { name });

/** Signs out with the page's own instance of the library, and expects the page to show nothing but the reason. */
async function expectNoDataAfterSignOut(page: Page): Promise<void> {
  await page.evaluate(`import('/sign-out.js').then(({ signOutOfExample }) => signOutOfExample())`);
  await expect(page.locator('body')).toHaveText(/^\s*You have signed out\.\s*(Open again)?\s*$/, {
    useInnerText: true,
  });
}

/** The test scenario of each recipe. Its two pages share a browser, unless the recipe distinguishes users. */
const scenes: Readonly<Record<string, (page: Page, other: Page) => Promise<void>>> = {
  game: async (page, other) => {
    await button(page, 'rock').click();
    await expect(other.getByRole('status')).toHaveText('Your opponent has chosen. Choose a move.');
    await button(page, 'paper').click();
    await expect(page.getByRole('status')).toHaveText('You have already chosen.');
    // The creator of the game reloads the page, and can still reveal the move.
    await page.reload();
    await expect(page.getByRole('status')).toHaveText('Waiting for your opponent.');
    await button(other, 'scissors').click();
    await expect(page.getByRole('status')).toHaveText('You have won: rock against scissors.');
    await expect(other.getByRole('status')).toHaveText('You have lost: scissors against rock.');
    await button(other, 'New round').click();
    await expect(page.getByRole('status')).toHaveText('Choose a move.');
  },
  'one-tab': async (page, other) => {
    const job = (tab: Page) => tab.getByText(/asks it/);
    await expect(other.locator('output')).toHaveText(/\d/);
    await expect(job(page)).toHaveText('This tab asks it.');
    await expect(job(other)).toHaveText('Another tab asks it.');
    await page.close();
    await expect(job(other)).toHaveText('This tab asks it.');
  },
  indexeddb: async (page, other) => {
    const add = async (tab: Page, note: string): Promise<void> => {
      await tab.getByLabel('Note').fill(note);
      await button(tab, 'Add').click();
      await expect(tab.getByRole('listitem').last()).toHaveText(note);
    };
    /** Returns the notes in the application's database, after replacing the first one if `first` is given. */
    const stored = (first?: string): Promise<unknown> =>
      other.evaluate(async (replacement) => {
        const resultOf = <Result>(request: IDBRequest<Result>): Promise<Result> =>
          new Promise((resolve) => request.addEventListener('success', () => resolve(request.result)));
        const { name = '' } = (await indexedDB.databases()).find((each) => each.name?.startsWith('notes ')) ?? {};
        const db = await resultOf(indexedDB.open(name));
        const notes = db.transaction('notes', 'readwrite').objectStore('notes');
        if (replacement !== undefined) notes.put(replacement, 0);
        return resultOf<unknown[]>(notes.getAll()).finally(() => db.close());
      }, first);
    for (const tab of [page, other]) await expect(tab.getByRole('link')).toHaveAttribute('href');
    await add(page, 'one');
    await add(other, 'two');
    await page.close();
    await add(other, 'three');
    await expect.poll(stored).toEqual(['one', 'two', 'three']);
    // The edit survives a reload only if the state comes from the database, and no command is applied again.
    await stored('edited');
    await other.reload();
    await expect(other.getByRole('listitem')).toHaveText(['edited', 'two', 'three']);
  },
  undo: async (page, other) => {
    const friday = (tab: Page) => tab.getByLabel('Friday');
    await friday(page).fill('Soup');
    await friday(page).press('Tab');
    await expect(friday(other)).toHaveValue('Soup');
    await button(page, 'Undo').click();
    await expect(friday(other)).toHaveValue('');
    await button(page, 'Redo').click();
    await expect(friday(other)).toHaveValue('Soup');
    await friday(other).fill('Pizza');
    await friday(other).press('Tab');
    await expect(friday(page)).toHaveValue('Pizza');
    await button(page, 'Undo').click();
    await expect(page.getByRole('alert')).toContainText('Friday was changed since');
    await expect(friday(page)).toHaveValue('Pizza');
  },
  text: async (page, other) => {
    const typed = (tab: Page) => tab.getByRole('textbox');
    // Four tabs that are opened at once fill in the template once.
    const more = await Promise.all([1, 2].map(async () => page.context().newPage()));
    await Promise.all(more.map((tab) => tab.goto(page.url())));
    for (const tab of [page, other, ...more]) await expect(typed(tab)).toContainText(/^Agenda\s*1\.\s*$/);
    await typed(page).press('Control+End');
    await typed(page).pressSequentially('Cake');
    await expect(typed(other)).toContainText('Cake');
    await expect.poll(() => other.evaluate(() => localStorage.getItem('notes'))).toContain('Cake');
  },
  react: async (page, other) => {
    await page.getByLabel('A film').fill('Alien');
    await button(page, 'Suggest').click();
    await button(other, 'Alien: 1').click();
    await expect(button(page, 'Alien: 2')).toBeVisible();
  },
};

for (const recipe of recipes) {
  test(`the ${recipe} example works when copied out of the repository @long`, async ({
    browserContext,
    profile,
    signaling,
  }) => {
    const server = await start(recipe, signaling.url);
    // The game treats each browser as one user, so the second user needs another browser.
    const friend = recipe === 'game' ? await openBrowser(profile) : null;
    try {
      await server.listen();
      const page = await browserContext.newPage();
      const other = await (friend ?? browserContext).newPage();
      const address = server.resolvedUrls?.local[0] ?? '';
      const hasBareAddress = ['one-tab', 'indexeddb', 'text'].includes(recipe);
      await page.goto(address);
      if (!hasBareAddress) await expect(page).toHaveURL(/#flotilla=/);
      await other.goto(page.url());
      await scenes[recipe]?.(page, other);
      await expectNoDataAfterSignOut(other);
    } finally {
      await friend?.close();
      await server.close();
    }
  });
}

test('planning poker outlasts a reload and its host, and three of five continue later @long', async ({
  profile,
  signaling,
}) => {
  test.setTimeout(600_000);
  const server = await start('planning-poker', signaling.url);
  await server.listen();
  const team = new PokerTeam(profile, server.resolvedUrls?.local[0] ?? '');
  try {
    await team.firstMeeting();
    // Each meeting lacks the browser that has closed last.
    await team.laterMeeting([2, 0, 3]);
    await team.laterMeeting([0, 1, 4]);
  } finally {
    await team.close();
    await server.close();
  }
});

test("the quiz survives a typo, a frozen player with another's reload, and a kick @long", async ({
  cluster,
  signaling,
}) => {
  test.setTimeout(600_000);
  const server = await start('quiz', signaling.url);
  await server.listen();
  try {
    await playQuiz(cluster, server.resolvedUrls?.local[0] ?? '');
  } finally {
    await server.close();
  }
});

test('the examples of custom adapters compile against the packed package @long', () => {
  const compilerOptions = {
    strict: true,
    noEmit: true,
    target: 'ES2022',
    module: 'NodeNext',
    lib: ['ESNext', 'DOM'],
    types: [],
    allowImportingTsExtensions: true,
  };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: adapters }));
  run(process.execPath, at('node_modules/typescript7/bin/tsc'), '-p', 'tsconfig.json');
});

test('the encrypted diary survives a reload, and refuses a wrong passphrase and a second tab @long', async ({
  browserContext,
}) => {
  const server = await start('encrypted-storage', '');
  try {
    await server.listen();
    const unlock = async (tab: Page, passphrase: string): Promise<void> => {
      await tab.goto(server.resolvedUrls?.local[0] ?? '');
      await tab.getByLabel('Passphrase').fill(passphrase);
      await button(tab, 'Unlock').click();
    };
    const page = await browserContext.newPage();
    const other = await browserContext.newPage();
    await unlock(page, 'right');
    await page.getByLabel('Note').fill('a secret note');
    await button(page, 'Add').click();
    await expect(page.getByRole('listitem')).toHaveText(['a secret note']);
    await unlock(other, 'right');
    await expect(other.getByRole('alert')).toHaveText('The diary is open in another tab.');
    await unlock(page, 'wrong');
    await expect(page.getByRole('alert')).toHaveText('Wrong passphrase.');
    await unlock(page, 'right');
    await expect(page.getByRole('listitem')).toHaveText(['a secret note']);
    expect(await page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name))).toEqual(['diary']);
    await expectNoDataAfterSignOut(page);
  } finally {
    await server.close();
  }
});

test('a page and two iframes share a counter over MessagePorts, without WebRTC @long', async ({ browserContext }) => {
  const server = await start('custom-transport', '');
  try {
    await server.listen();
    const page = await browserContext.newPage();
    await page.addInitScript('delete window.RTCPeerConnection');
    await page.goto(server.resolvedUrls?.local[0] ?? '');
    const frames = [0, 1].map((i) => page.locator('iframe').nth(i).contentFrame());
    const counters = [...frames, page].map((frame) => frame.getByRole('button'));
    for (const counter of counters) await counter.click();
    for (const counter of counters) await expect(counter).toHaveText('Count: 3');
    await expectNoDataAfterSignOut(page);
  } finally {
    await server.close();
  }
});

const nobodyOnline = /waiting for someone who already has access/;

/** Loads the page again without the end of its invite, as when a chat program has cut off the link. */
async function expectTruncatedLinkToFail(page: Page): Promise<void> {
  const truncated = page.url().slice(0, -9);
  await page.goto('about:blank');
  await page.goto(truncated);
  await expect(page.getByText('This invite link is not valid.')).toBeVisible();
}

test('the examples with invites show that nobody is online, and that a link is truncated @long', async ({
  browserContext,
  signaling,
}) => {
  let invite = '';
  for (const recipe of ['undo', 'game', 'planning-poker', 'shopping-list', 'react']) {
    await test.step(recipe, async () => {
      const server = await start(recipe, signaling.url);
      const page = await browserContext.newPage();
      try {
        await server.listen();
        const { port } = new URL(server.resolvedUrls?.local[0] ?? '');
        // One abandoned group serves all examples. Each origin has its own storage.
        if (invite === '') {
          await page.goto(`http://creator.localhost:${port}/`);
          await expect(page).toHaveURL(/#flotilla=/);
          invite = new URL(page.url()).hash;
        }
        await page.goto(`http://${recipe}.localhost:${port}/${invite}`);
        await expect(page.getByText(nobodyOnline)).toBeVisible();
        await expectTruncatedLinkToFail(page);
      } finally {
        await page.close();
        await server.close();
      }
    });
  }
});

test('three browsers agree over Trystero, and a visitor sees why it cannot join @long', async ({ browser }) => {
  const relay = await startNostrRelay();
  const config = { appId: 'test', relayConfig: { urls: [relay.url] }, rtcConfig: { iceServers: [] } };
  writeFileSync(join(folder, 'trystero/config.ts'), `export const config = ${JSON.stringify(config)};`);
  const server = await start('trystero', '');
  const hosts = new Set<string>();
  const pages: Page[] = [];
  const visit = async (address: string): Promise<Page> => {
    const page = await browser.newPage();
    pages.push(page);
    page.on('websocket', (socket) => hosts.add(new URL(socket.url()).hostname));
    await page.goto(address);
    return page;
  };
  const notes: string[] = [];
  const add = async (note: string, author: Page, ...readers: readonly Page[]): Promise<void> => {
    notes.push(note);
    await author.getByLabel('Note').fill(note);
    await button(author, 'Add').click();
    for (const page of [author, ...readers]) await expect(page.getByRole('listitem')).toHaveText(notes);
  };
  try {
    await server.listen();
    const ann = await visit(server.resolvedUrls?.local[0] ?? '');
    await add('before the others', ann);
    const link = ann.url();
    const ben = await visit(link);
    const eve = await visit(link);
    await add('larger than a frame.'.repeat(2000), ben, ann, eve);
    await ann.reload();
    await add("after the leader's reload", eve, ann, ben);
    for (const page of pages) await page.close();

    const late = await visit(link);
    await expect(late.getByRole('status')).toHaveText(nobodyOnline);
    relay.close();
    await expect(late.getByRole('status')).toContainText('waiting for a connection');
    await expectTruncatedLinkToFail(late);
    expect([...hosts]).toEqual(['127.0.0.1']);
  } finally {
    for (const page of pages) await page.close();
    relay.close();
    await server.close();
  }
});
