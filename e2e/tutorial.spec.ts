/**
 * Follows the tutorial literally: runs its commands and writes its files in an empty folder, using the packed package.
 * At the end, two browsers share a list.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

function run(folder: string, command: string): string {
  // Vite has set NODE_ENV when it built the pages of the tests.
  const env = { ...process.env, NODE_ENV: 'development', npm_config_prefer_offline: 'true' };
  const { status, stdout } = spawnSync('sh', ['-ec', command], { cwd: folder, encoding: 'utf8', env });
  if (status !== 0) throw new Error(`${command} has failed:\n${stdout}`);
  return stdout;
}

test('following the tutorial produces an application in which two browsers share a list @long', async ({ profile }) => {
  test.setTimeout(600_000); // most of the time is spent in npm
  const port = String(await freePort());
  run(at(''), `npm pack --silent --pack-destination ${profile}`);
  const packed = readdirSync(profile).find((name) => name.endsWith('.tgz')) ?? '';
  const home = join(profile, 'home');
  mkdirSync(home);
  let folder = home;
  let server: ChildProcess | undefined;
  let address = '';

  const tutorial = readFileSync(at('docs/tutorial.md'), 'utf8');
  for (const [, words = '', language, code = ''] of tutorial.matchAll(/(.*)\n\n```(\w+)\n([\s\S]*?)```/g)) {
    if (language !== 'sh') {
      const name = /`([\w./]+)`/.exec(words)?.[1] ?? `no name in "${words}"`;
      writeFileSync(join(folder, name), code.replace('ws://127.0.0.1:8080#KEY', address));
    } else if (!code.includes('flotilla serve')) {
      const lines = code.replace('install flotilla ', `install ${join(profile, packed)} `);
      folder = run(folder, `${lines}\npwd`).trim().split('\n').at(-1) ?? folder;
    } else if (server === undefined) {
      server = spawn('sh', ['-c', `exec ${code}`], { cwd: folder, env: { ...process.env, PORT: port } });
      if (server.stdout === null) throw new Error('the server has no output');
      for await (const line of createInterface(server.stdout)) {
        address = /'(ws:.*)'/.exec(line)?.[1] ?? '';
        if (address !== '') break;
      }
    }
  }
  expect(address).toMatch(`ws://127.0.0.1:${port}#`);

  const browsers = await Promise.all(['ann', 'ben'].map((name) => openBrowser(join(profile, name))));
  try {
    const [ann, ben] = (await Promise.all(browsers.map((browser) => browser.newPage()))) as [Page, Page];
    const add = async (page: Page, text: string) => {
      await page.getByLabel('What to buy').fill(text);
      await page.getByRole('button', { name: 'Add' }).click();
    };
    await ann.goto(`http://127.0.0.1:${port}`);
    await expect(ann).toHaveURL(/#flotilla=/);
    await add(ann, 'milk');
    await ben.goto(ann.url());
    await expect(ben.getByRole('listitem')).toContainText(['milk']);
    await add(ben, 'bread');
    await ben.getByLabel('milk').check();
    await expect(ann.getByRole('listitem')).toContainText(['milk', 'bread']);
    await expect(ann.getByLabel('milk')).toBeChecked();

    // The creator leaves, and sees all changes after returning.
    const link = ann.url();
    await ann.close();
    await ben.getByRole('listitem').filter({ hasText: 'milk' }).getByRole('button').click();
    await add(ben, 'eggs');
    const again = (await browsers[0]?.newPage()) ?? ann;
    await again.goto(link);
    for (const page of [ben, again]) await expect(page.getByRole('listitem')).toContainText(['bread', 'eggs']);

    // One browser reloads with an edited reducer, while the other still runs the old one.
    const reducer = join(folder, 'public/list.js');
    writeFileSync(reducer, readFileSync(reducer, 'utf8').replace(/\[\.\.\.others, (.*?)]/, '[$1, ...others]'));
    await again.reload();
    await add(ben, 'tea');
    await expect(again.getByRole('listitem')).toContainText(['tea', 'eggs', 'bread']);
    await ben.reload();
    await expect(ben.getByRole('listitem')).toContainText(['tea', 'eggs', 'bread']);
  } finally {
    await Promise.all(browsers.map((browser) => browser.close()));
    const exit = server && once(server, 'exit');
    server?.kill('SIGTERM');
    await exit;
  }
});
