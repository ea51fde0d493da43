/** Edits the machine of the development guide under a real Vite dev server, with the built package. */
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import react from '@vitejs/plugin-react';
import type { Page } from 'playwright/test';
import { build, createServer, type InlineConfig, preview } from 'vite';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import { serve } from './served.ts';

const [, machine = ''] = /```ts\n([\s\S]*?)```/.exec(readFileSync(at('docs/guides/development.md'), 'utf8')) ?? [];

const app = (server: string): string => `
import { createGroup, hasInvite, joinGroup } from 'flotilla';
import { inspect } from 'flotilla/devtools';
import { GroupProvider, useGroup, useOpenGroup, useReplicated } from 'flotilla/react';
import { useEffect } from 'react';
import { list } from './list.ts';

async function open() {
  const options = { machine: list, server: '${server}', iceServers: [] };
  const group = await (hasInvite(location.href) ? joinGroup({ ...options, invite: location.href }) : createGroup(options));
  location.hash = group.invite;
  group.on('halted', (error) => console.warn(error.code));
  return (window.group = group);
}

export function App() {
  const { group, error } = useOpenGroup(open);
  return group ? <GroupProvider group={group}><Items /></GroupProvider> : <h1>{error?.code}</h1>;
}

function Items() {
  const group = useGroup();
  useEffect(() => {
    const inspector = document.body.appendChild(inspect(group));
    return () => inspector.remove();
  }, [group]);
  return <h1>{useReplicated().join(' ')}</h1>;
}`;

declare const group: { propose(item: string): Promise<number>; readonly memberId: string };

/** Writes an application that has the built package in its `node_modules`, so that Vite pre-bundles it. */
function writeProject(root: string, server: string): void {
  const modules = join(root, 'node_modules');
  mkdirSync(modules, { recursive: true });
  for (const path of ['package.json', 'dist/lib'])
    cpSync(at(path), join(modules, 'flotilla', path), { recursive: true });
  for (const name of ['react', 'react-dom', '@noble']) symlinkSync(at(`node_modules/${name}`), join(modules, name));
  const files = {
    'index.html': '<!doctype html><main></main><script type="module" src="main.jsx"></script>',
    'main.jsx': `import { StrictMode } from 'react';
      import { createRoot } from 'react-dom/client';
      import { App } from './App.jsx';
      createRoot(document.querySelector('main')).render(<StrictMode><App /></StrictMode>);`,
    'App.jsx': app(server),
    'list.ts': machine,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
}

test('an edited reducer runs in every tab and browser, and never in a production build @long', async ({
  browser,
  profile,
}) => {
  const { server, address } = await serve(0, '--data', join(profile, 'data'));
  const root = join(profile, 'app');
  writeProject(root, address);
  const local = { host: '127.0.0.1', port: 0 };
  const config: InlineConfig = { root, configFile: false, logLevel: 'warn', server: local, preview: local };
  const { NODE_ENV: inherited } = process.env;
  // Vite takes the build mode from this variable, which it has set when it built the pages of the tests.
  process.env.NODE_ENV = 'development';
  const vite = await (await createServer({ ...config, plugins: [react()] })).listen();
  const ann = await browser.newContext();
  const ben = await browser.newContext();
  const problems: string[] = [];
  const open = async (context: typeof ann, url: string): Promise<Page> => {
    const page = await context.newPage();
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (message) => /^flotilla|DIVERGED/.test(message.text()) && problems.push(message.text()));
    await page.goto(url);
    await page.waitForFunction(() => 'group' in globalThis || document.querySelector('h1')?.textContent);
    return page;
  };
  const expectAll = (pages: readonly Page[], text: string) =>
    Promise.all(pages.map((page) => expect(page.locator('h1')).toHaveText(text)));
  const edit = (to: string): void => writeFileSync(join(root, 'list.ts'), machine.replace('[...items, item]', to));
  try {
    const first = await open(ann, vite.resolvedUrls?.local[0] ?? '');
    await first.evaluate(() => group.propose('a'));
    const pages = [first, await open(ann, first.url()), await open(ben, first.url())] as const;
    const [, secondary, friend] = pages;
    await secondary.evaluate(() => group.propose('b'));
    await friend.evaluate(() => group.propose('c'));
    await expectAll(pages, 'a b c');

    const before = await first.evaluateHandle(() => group);
    edit('[item, ...items]');
    await expectAll(pages, 'c b a');
    expect(await before.evaluate((kept) => kept === group)).toBe(true);
    await secondary.evaluate(() => group.propose('d'));
    await expectAll(pages, 'd c b a');
    const commands = secondary.getByLabel('Commands').getByRole('listitem');
    await expect(commands).toContainText(['d', 'c', 'b', 'a'].map((item) => `+ state[0]: "${item}"`));
    expect(problems).toEqual([]);

    // An edit while all pages are closed reaches the stored groups, and a new browser that only the server can supply.
    const link = first.url();
    await Promise.all(pages.map((page) => page.close()));
    edit('[...items, item.toUpperCase()]');
    const eve = await browser.newContext();
    const returned = [await open(eve, link), await open(ann, link)] as const;
    await returned[1].evaluate(() => group.propose('e'));
    await expectAll(returned, 'A B C D E');
    await eve.close();
    // Only the browser that had the earlier state can report the difference.
    expect(problems).toEqual([expect.stringContaining('That is expected if you have edited the reducer')]);

    // Without development mode, a hot update keeps the old code, with a warning.
    await returned[1].close();
    const plain = machine.replace('= developmentMode(', '= ((machine) => machine)(');
    writeFileSync(join(root, 'list.ts'), plain);
    await expectAll([await open(ben, link)], 'WRONG_MACHINE');
    await open(ann, vite.resolvedUrls?.local[0] ?? '');
    writeFileSync(join(root, 'list.ts'), plain.replace('[...items, item]', '[item]'));
    await expect.poll(() => problems).toContainEqual(expect.stringContaining('useOpenGroup keeps its first `machine`'));

    edit('[...items, item]');
    process.env.NODE_ENV = 'production';
    await build({ ...config, logLevel: 'error', plugins: [react()] });
    const site = await preview(config);
    try {
      await expectAll([await open(ben, `${site.resolvedUrls?.local[0]}${new URL(link).hash}`)], 'WRONG_MACHINE');
    } finally {
      await site.close();
    }
  } finally {
    Object.assign(process.env, { NODE_ENV: inherited ?? 'production' });
    await Promise.all([ann.close(), ben.close(), vite.close()]);
    server.kill('SIGKILL');
  }
});
