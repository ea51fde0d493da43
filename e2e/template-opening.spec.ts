/** The built templates open their group before their view has arrived, and the view takes over the outcome. */
import { execFile } from 'node:child_process';
import { appendFileSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Page } from 'playwright/test';
import { installPackedPackage } from '../scripts/shared/packed-package.ts';
import { expect, test } from './fixtures.ts';
import { previewProject } from './previewed-project.ts';

const frameworks = {
  react: ['react', 'react-dom', '@vitejs/plugin-react'],
  vue: ['vue', '@vitejs/plugin-vue'],
  svelte: ['svelte', '@sveltejs/vite-plugin-svelte'],
};

const viewFile = '**/assets/render-*.js';
// In CI, no release is made.
const env = { PATH: process.env.PATH, CI: 'false' };

const signOutHook = `
  import { signOut } from 'flotilla';
  Object.assign(globalThis, { signOutOfTemplate: () => signOut({ forgetUser: true, discard: true }) });`;

/** Creates and builds a project with this repository's packages, which is much faster than `npm install`. */
async function buildProject(parent: string, template: string, packages: readonly string[]): Promise<string> {
  const folder = join(parent, 'site');
  const node = (cwd: string, ...args: string[]) => promisify(execFile)(process.execPath, args, { cwd, env });
  const cli = join(parent, 'node_modules/flotilla/dist/lib/src/node/cli.js');
  await installPackedPackage(parent, []);
  await node(parent, cli, 'create', folder, '--template', template);
  await installPackedPackage(folder, ['vite', 'vitest', 'zod', 'classic-level', ...packages]);
  appendFileSync(join(folder, 'src/group.ts'), signOutHook);
  await node(folder, 'node_modules/flotilla/dist/lib/src/node/cli.js', 'release');
  const { stderr } = await node(folder, 'node_modules/vite/bin/vite.js', 'build');
  expect(stderr).not.toContain('fastStart()');
  return folder;
}

/** Opens an address, and lets its view arrive only after `meanwhile`. */
async function visitSlowly(page: Page, url: string, meanwhile: () => Promise<unknown>): Promise<void> {
  const gate = Promise.withResolvers<undefined>();
  await page.goto('about:blank');
  await page.route(viewFile, (route) => gate.promise.then(() => route.continue()), { times: 1 });
  await page.goto(url, { waitUntil: 'commit' });
  await page.waitForFunction(() => 'signOutOfTemplate' in globalThis);
  await meanwhile();
  await expect(page.getByRole('button', { name: 'Share' })).toHaveCount(0);
  gate.resolve(undefined);
}

const inviteIn = (page: Page): Promise<void> => expect.poll(() => page.url()).toMatch(/#flotilla=\d/);
const heldLocks = (page: Page): Promise<number> =>
  page.evaluate(async () => (await navigator.locks.query()).held?.length ?? 0);

for (const [template, packages] of Object.entries(frameworks)) {
  test(`the ${template} template opens its group while its view downloads @long`, async ({ browser }) => {
    test.setTimeout(300_000);
    using parent = mkdtempDisposableSync(join(tmpdir(), 'flotilla-opening-'));
    const site = await previewProject({ folder: await buildProject(parent.path, template, packages), env });
    await using _site = { [Symbol.asyncDispose]: () => site.close() };
    await using page = await browser.newPage({ serviceWorkers: 'block' });
    await using visitor = await browser.newPage({ serviceWorkers: 'block' });
    let link = '';

    await test.step('a new group is created once', async () => {
      await visitSlowly(page, `${site.url}#flotilla=new`, () => inviteIn(page).then(() => (link = page.url())));
      await page.getByLabel('Your name').fill('Ann');
      await page.getByRole('button', { name: 'Sign up' }).click();
      await expect(page.getByText('All changes are saved')).toBeVisible();
      expect(page.url()).toBe(link);
    });

    await test.step('a return without an invite', async () => {
      await visitSlowly(page, site.url, () => inviteIn(page));
      await expect(page.locator('li b')).toHaveText(['Ann']);
    });

    await test.step('a view that does not arrive is explained, and its group closes', async () => {
      await page.goto('about:blank');
      await page.route(viewFile, (route) => inviteIn(page).then(() => route.abort()));
      await page.goto(site.url, { waitUntil: 'commit' });
      await expect(page.getByRole('alert')).toContainText('This page could not be loaded.');
      await expect.poll(() => heldLocks(page)).toBe(0);
      await page.unroute(viewFile);
    });

    await test.step('a sign-out before the view', async () => {
      await visitSlowly(page, site.url, () => inviteIn(page).then(() => page.evaluate('signOutOfTemplate()')));
      await expect(page.getByText('You have signed out.')).toBeVisible();
      await expect(page.locator('main')).not.toContainText('Ann');
    });

    await test.step('the view shows what the early call waits for, or why it has failed', async () => {
      await visitSlowly(visitor, link, () => expect.poll(() => heldLocks(visitor)).toBeGreaterThan(0));
      await expect(visitor.getByText(/waiting for someone who already has access/)).toBeVisible();
      await visitSlowly(visitor, link.slice(0, -9), () => Promise.resolve());
      await expect(visitor.getByText('This invite link is not valid.')).toBeVisible();
    });

    await test.step('an offline start', async () => {
      await using offline = await browser.newPage();
      await offline.goto(site.url);
      await expect(offline.getByText('All changes are saved')).toBeVisible();
      await offline.evaluate(async () => (await navigator.serviceWorker.ready).scope);
      await site.close();
      await offline.reload();
      await expect(offline.getByLabel('Your name')).toBeVisible();
    });
  });
}
