/**
 * Tests the site built by `npm run docs`: it works under any path, makes no third-party requests, and is searchable.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { at } from '../scripts/shared/pages.ts';
import { serveFile } from '../src/server/node/static/application-files.ts';
import { expect, test } from './fixtures.ts';
import { searchTerms } from './search-terms.ts';

test('the documentation site works under a subpath, and its search ranks the right guide in the top two hits @long', async ({
  browserContext,
}) => {
  test.setTimeout(600_000); // most of it is the build
  const { status, stderr } = spawnSync('npm', ['run', 'docs'], { cwd: at(''), encoding: 'utf8' });
  expect(status, stderr).toBe(0);
  const folder = '/some/folder/';
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://site');
    void serveFile(at('dist/site'), pathname.replace(folder, '/'), request, response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const site = `http://127.0.0.1:${(server.address() as AddressInfo).port}${folder}`;
  try {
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
    const hits = page.getByRole('option').getByRole('link');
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
    await page.getByRole('link', { name: 'flotilla > Calls and classes > createGroup' }).click();
    await expect(page).toHaveURL(`${site}docs/reference/flotilla.html#createGroup`);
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
  } finally {
    server.close();
  }
});
