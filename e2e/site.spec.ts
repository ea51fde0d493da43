/**
 * Tests the site built by `npm run docs`: it works under any path, makes no third-party requests, and is searchable
 * and accessible.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { at } from '../scripts/shared/pages.ts';
import { serveFile } from '../src/server/node/static/application-files.ts';
import { accessibilityViolations } from './accessibility.ts';
import { expectNoOutsideHost } from './contacts.ts';
import { expect, test } from './fixtures.ts';
import { searchTerms } from './search-terms.ts';

const folder = '/some/folder/';
const server = createServer((request, response) => {
  const { pathname } = new URL(request.url ?? '', 'http://site');
  void serveFile(at('dist/site'), pathname.replace(folder, '/'), request, response);
});
let site = '';

test.beforeAll(async () => {
  test.setTimeout(600_000);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  site = `http://127.0.0.1:${(server.address() as AddressInfo).port}${folder}`;
  const env = {
    ...process.env,
    SITE_URL: site,
    GITHUB_SERVER_URL: 'https://git.example',
    GITHUB_REPOSITORY: 'ann/flotilla',
  };
  const { status, stderr } = spawnSync('npm', ['run', 'docs'], { cwd: at(''), encoding: 'utf8', env });
  expect(status, stderr).toBe(0);
});

test.afterAll(() => {
  server.close();
});

test('the documentation site works under a subpath, and its search ranks the right guide in the top two hits @long', async ({
  browserContext,
}) => {
  const page = await browserContext.newPage();
  page.setDefaultTimeout(60_000);
  const wrong: string[] = [];
  page.on('request', (request) => {
    if (!/^(data|blob):/.test(request.url()) && !request.url().startsWith(site)) wrong.push(request.url());
  });
  page.on('response', (response) => {
    if (response.status() >= 400) wrong.push(`${response.status()} ${response.url()}`);
  });
  page.on('pageerror', ({ message }) => wrong.push(message));

  await page.goto(`${site}docs/`);
  await page.getByRole('button', { name: 'Search' }).first().click();
  const hits = page.getByRole('option');
  const missed: string[] = [];
  for (const [guide, terms] of Object.entries(searchTerms)) {
    for (const term of terms) {
      // Clears the previous hits, so that they cannot be mistaken for this term's.
      await page.getByRole('searchbox').fill('');
      await expect(hits).toHaveCount(0);
      await page.getByRole('searchbox').fill(term);
      await expect(hits.first(), term).toBeVisible();
      const links = await hits.evaluateAll((all) => all.slice(0, 2).map((hit) => hit.getAttribute('href') ?? ''));
      if (!links.some((link) => link.includes(`docs/${guide}.html`))) missed.push(`${term}: ${links.join(', ')}`);
    }
  }
  expect(missed, 'terms whose guide is not among the first two hits').toEqual([]);

  await page.getByRole('searchbox').fill('createGroup');
  await page.getByRole('option', { name: 'flotilla > Calls and classes > createGroup' }).click();
  await expect(page).toHaveURL(`${site}docs/reference/flotilla.html#creategroup`);
  // Links must still resolve correctly after client-side navigation.
  await page.getByRole('banner').getByRole('link', { name: 'Docs', exact: true }).click();
  await expect(page).toHaveURL(`${site}docs/`);
  await page.locator('.VPNavBarTitle a').click();
  await expect(page).toHaveURL(site);

  await page.setViewportSize({ width: 1280, height: 800 });
  await page.goto(`${site}docs/errors.html`);
  const codes = page.getByRole('table').filter({ hasText: 'What to do' }).first();
  expect(await codes.evaluate((table) => table.scrollWidth - table.clientWidth), 'hidden width').toBe(0);
  expect(wrong).toEqual([]);
});

test('pages take their link preview and their link to the repository from the environment of the build @long', async ({
  openTab,
}) => {
  for (const path of ['examples/', 'docs/', 'docs/guides/react.html']) {
    const page = await openTab(site + path);
    await expect(page.locator('meta[property="og:url"]')).toHaveAttribute('content', site + path);
    await expect(page.locator('meta[property="og:image"]')).toHaveAttribute('content', `${site}preview.png`);
    const source = page.getByRole('link', { name: 'Source on GitHub' });
    await expect(source).toHaveAttribute('href', 'https://git.example/ann/flotilla');
  }
});

test('the demo pages of the site contact no outside host @long', async ({ browser, signaling }) => {
  await expectNoOutsideHost(browser, site, signaling.url);
});

/** One page of each kind. */
const pageKinds = [
  'index',
  'teaching/visualizer',
  'guides/react',
  'errors',
  'examples/one-tab',
  'reference/flotilla-react',
  'reference/commands',
  '404',
];

test('the documentation has no accessibility violations in light or dark mode @long', async ({ openTab }) => {
  const page = await openTab(`${site}docs/`);
  await page.setViewportSize({ width: 1280, height: 720 });
  await expect(page.getByRole('banner').getByRole('navigation').getByRole('link')).toHaveText([
    'Docs',
    'Learn',
    'Visualizer',
    'Live',
    'Examples',
  ]);
  for (const name of pageKinds) {
    await page.goto(`${site}docs/${name}.html`);
    // The switch gets its name when the page has been hydrated.
    await expect(page.getByRole('switch', { name: 'Switch to' })).toBeVisible();
    expect.soft(await accessibilityViolations(page), name).toEqual([]);
  }

  await page.goto(`${site}docs/guides/concepts.html`);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill('snapshot');
  await expect(page.getByRole('option').first()).toBeVisible();
  expect.soft(await accessibilityViolations(page), 'search').toEqual([]);
  await page.keyboard.press('Escape');

  await page.setViewportSize({ width: 390, height: 844 });
  expect.soft(await accessibilityViolations(page), 'phone').toEqual([]);
  await page.getByRole('button', { name: 'Menu', exact: true }).click();
  await page.getByRole('button', { name: 'Internals', expanded: false }).press('Enter');
  await expect(page.getByRole('button', { name: 'Internals', expanded: true })).toBeVisible();
  expect.soft(await accessibilityViolations(page), 'menu').toEqual([]);
});
