/** The service worker of `offline()` is invisible while online: a site with the plugin behaves like one without it. */
import { readFileSync, statSync } from 'node:fs';
import type { IncomingHttpHeaders, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { at } from '../scripts/shared/pages.ts';
import { expect } from './fixtures.ts';
import { expectBuild, firstVisit, type Tab, test } from './offline-fixtures.ts';
import { type Fault, UnreliableSite } from './unreliable-site.ts';

const html = { 'content-type': 'text/html; charset=utf-8' };
const attachment = { 'content-disposition': 'attachment; filename=export.bin' };

function answer(status: number, headers: OutgoingHttpHeaders, body: string | Buffer = ''): Fault {
  return (response) => response.writeHead(status, headers).end(body);
}

/** The backend's routes. Each ends on a page that says "Grüße". */
const page = '<!doctype html><link rel="icon" href="data:,"><body>Grüße';
const routes: Readonly<Record<string, Fault>> = {
  '/account': answer(200, html, page),
  '/api/account': answer(200, html, page),
  '/about.html': answer(200, html, page),
  '/hilfe%20(%C3%BC)/': answer(200, html, page),
  '/cacheable': answer(200, { ...html, 'cache-control': 'max-age=600' }, page),
  '/rendered': (response, file) => {
    // The application's page, changed by the backend. It looks cacheable, but each visit reaches the backend.
    response.writeHead(200, { ...html, 'cache-control': 'max-age=600', vary: '*' }).end(`${file.toString()}Grüße`);
  },
  '/validated': (response) => {
    const isKnown = response.req.headers['if-none-match'] === '"1"';
    response.writeHead(isKnown ? 304 : 200, { ...html, etag: '"1"' }).end(page);
  },
  '/latin1': answer(200, { 'content-type': 'text/html; charset=iso-8859-1' }, Buffer.from(page, 'latin1')),
  '/utf16': answer(200, { 'content-type': 'text/html' }, Buffer.from(`\uFEFF${page}`, 'utf16le')),
  '/gzip': answer(200, { ...html, 'content-encoding': 'gzip' }, gzipSync(page)),
  '/text': answer(200, { 'content-type': 'text/plain; charset=utf-8' }, 'Grüße'),
  '/401': answer(401, html, page),
  '/403': answer(403, html, page),
  '/302': answer(302, { location: '/account', 'set-cookie': 'redirected=1' }),
  '/307': answer(307, { location: '/api/account' }),
  '/streamed': (response) => {
    // The page ends only after the browser has run its start.
    response.writeHead(200, html).write(`${page}<script>fetch('/started')</script>${' '.repeat(2000)}`);
    streams.push(response);
  },
  '/started': (response) => {
    for (const stream of [response, ...streams.splice(0)]) stream.end();
  },
};
const streams: ServerResponse[] = [];

/** After these, the browser stays on its page. */
const routesWithoutPage: Readonly<Record<string, Fault>> = {
  '/204': answer(204, html),
  '/205': answer(205, html),
  '/download': answer(200, { ...html, ...attachment }, page),
};
const leftToBrowser = /^\/(api|about|hilfe)/;

/** The headers that an engine changes for any service worker. Only `exclude` avoids that. */
const changedHeaders = {
  Chromium: ['service-worker-navigation-preload'],
  Firefox: ['sec-fetch-dest', 'sec-fetch-mode', 'sec-fetch-site', 'priority'],
};

type Results = Record<string, unknown>;
type Way = 'link' | 'link from another site' | 'iframe';
const ways: readonly Way[] = ['link', 'link from another site', 'iframe'];

async function follow(tab: Tab, url: string, way: Way = 'link'): Promise<void> {
  await tab.evaluate(
    ({ src, isFrame }) => {
      if (isFrame) document.body.append(Object.assign(document.createElement('iframe'), { src }));
      else setTimeout(() => location.assign(src));
    },
    { src: url, isFrame: way === 'iframe' },
  );
}

/** Returns the path and text of the loaded page, or of its frame. Null while it loads. */
const shownIn = (tab: Tab): Promise<string | null> =>
  tab
    .evaluate(() => {
      const { readyState, location, body } = document.querySelector('iframe')?.contentDocument ?? document;
      return readyState === 'complete' ? `${location.pathname} ${body.innerText.trim()}` : null;
    })
    .catch(() => null);

/** Opens each route in each way. Returns what the backend has received and what the browser has shown. */
async function visitRoutes(site: UnreliableSite, tab: Tab, ignored: readonly string[]): Promise<Results> {
  const requests: { path: string; headers: IncomingHttpHeaders }[] = [];
  site.fail(/^/, (response, file) => {
    const { url: path = '', headers } = response.req;
    const route = routes[path] ?? routesWithoutPage[path];
    const kept = Object.entries(headers).filter(([name]) => leftToBrowser.test(path) || !ignored.includes(name));
    if (route !== undefined && path !== '/started') requests.push({ path, headers: Object.fromEntries(kept) });
    if (path === '/api/start') {
      const cookies = ['strict=1; SameSite=Strict; Path=/', 'lax=1; SameSite=Lax; Path=/', 'redirected=; Path=/'];
      response.writeHead(200, { ...html, 'set-cookie': cookies }).end(page.replace('Grüße', 'Start'));
    } else if (route === undefined) response.end(file);
    else route(response, file);
  });

  const results: Results = {};
  for (const way of ways) {
    const origin = way === 'link from another site' ? site.address.replace('127.0.0.1', 'localhost') : site.address;
    for (const path of Object.keys(routes).filter((name) => name !== '/started')) {
      await tab.go(`${origin}/api/start`);
      await follow(tab, site.address + path, way);
      await expect.poll(() => shownIn(tab), { message: `${way} to ${path}`, intervals: [20] }).toContain('Grüße');
      results[`${way} to ${path}`] = { shown: await shownIn(tab), requests: requests.splice(0) };
    }
  }
  for (const path of Object.keys(routesWithoutPage)) {
    await tab.go(`${site.address}/api/start`);
    await follow(tab, site.address + path);
    await expect.poll(() => requests.length).toBeGreaterThan(0);
    // The next request names the page that the browser is on.
    await follow(tab, `${site.address}/account`, 'iframe');
    await expect.poll(() => shownIn(tab)).toContain('Grüße');
    results[path] = requests.splice(0);
  }
  return JSON.parse(JSON.stringify(results).replaceAll(new URL(site.address).port, 'port')) as Results;
}

for (const engine of ['Chromium', 'Firefox'] as const) {
  test.describe(engine, () => {
    test.use({ engine });
    const short = { tag: engine === 'Firefox' ? ['@long'] : [] };

    test("changes neither a backend's requests nor its responses", short, async ({ site, open, profile }) => {
      const { tab } = await firstVisit({ site, open });
      const plain = await UnreliableSite.open(join(profile, 'plain'));
      try {
        plain.hasPlugin = false;
        await plain.deploy('first');
        const expected = await visitRoutes(plain, tab, changedHeaders[engine]);
        expect(expected['link from another site to /account']).toMatchObject({
          requests: [{ headers: { cookie: 'lax=1; redirected=' } }],
        });
        expect(await visitRoutes(site, tab, changedHeaders[engine])).toEqual(expected);
      } finally {
        plain.close();
      }
    });

    test('opens each deployment at once, although the host lets its HTML be cached', short, async ({ site, open }) => {
      const { tab } = await firstVisit({ site, open });
      const cookies = new Set<string | undefined>();
      let title = '';
      site.fail(/^\/(boards|$)/, (response, file) => {
        if (response.req.url === '/boards/9') cookies.add(response.req.headers.cookie);
        response.writeHead(200, { 'cache-control': 'max-age=600' }).end(`${file.toString()}<title>${title}</title>`);
      });
      await tab.evaluate(() => (document.cookie = 'strict=1; SameSite=Strict; Path=/'));
      for (const name of ['first', 'second', 'third']) {
        await site.deploy(name);
        for (const path of ['/boards/8', '/']) {
          await tab.go(site.address + path);
          await expectBuild(tab, name);
        }
        await tab.go(`${site.address.replace('127.0.0.1', 'localhost')}/about.html`);
        await follow(tab, `${site.address}/boards/9`);
        await expect.poll(() => shownIn(tab)).toContain('/boards/9');
        await expectBuild(tab, name);
      }
      expect([...cookies]).toEqual([undefined]);
      title = 'Only the HTML is new';
      await tab.go(`${site.address}/boards/8`);
      expect(await tab.evaluate(() => document.title)).toBe(title);
    });

    test('leaves the request for a password to the browser @long', async ({ site, open }) => {
      const { tab } = await firstVisit({ site, open });
      await tab.evaluate(() => (document.cookie = 'strict=1; SameSite=Strict; Path=/'));
      await tab.go(`${site.address.replace('127.0.0.1', 'localhost')}/about.html`);
      // No prompt can be answered here, so the host admits the request for which a browser would show one.
      site.fail(/^\/boards/, (response) => {
        const { headers } = response.req;
        const isOwn = headers['sec-fetch-dest'] === 'document' && !('service-worker-navigation-preload' in headers);
        if (isOwn) response.writeHead(200, html).end(`${page} ${headers.cookie ?? 'without cookies'}`);
        else response.writeHead(401, { ...html, 'www-authenticate': 'Basic realm="club"' }).end('Locked');
      });
      await follow(tab, `${site.address}/boards/8#secret`);
      await expect.poll(() => shownIn(tab)).toBe('/boards/8 Grüße without cookies');
      expect(await tab.evaluate(() => location.hash)).toBe('#secret');
      site.fail(/^/, (response) => response.destroy());
      await tab.go(`${site.address}/boards/9`);
      await tab.go(`${site.address}/boards/8`);
      await expectBuild(tab, 'first');
    });

    test('opens a link to a cached file if the host fails or lacks it @long', async ({ site, open }) => {
      const { tab, scripts } = await firstVisit({ site, open });
      const styles = scripts.find((path) => path.endsWith('.css')) ?? '';
      for (const fault of [answer(404, html), (response: ServerResponse) => response.destroy()]) {
        site.fail(/^\/assets/, fault);
        await tab.go(`${site.address}${styles}?from=menu#top`);
        expect(await tab.evaluate(() => document.contentType)).toBe('text/css');
        await tab.go(`${site.address}/assets/7`);
        await expectBuild(tab, 'first');
      }
    });

    test("the guide's steps remove the worker and its cache @long", async ({ site, open }) => {
      const { tab } = await firstVisit({ site, open });
      site.hasPlugin = false;
      await site.deploy('second');
      const [, steps = ''] = readFileSync(at('docs/guides/vite.md'), 'utf8').split('### Remove the plugin');
      const [, worker] = /```js\n([^]*?)```/.exec(steps) ?? [];
      site.fail(/^\/service-worker\.js/, answer(200, { 'content-type': 'text/javascript' }, worker));
      await tab.go(`${site.address}/boards/8`);
      await expectBuild(tab, 'second');
      const remains = (): Promise<unknown[]> =>
        tab.evaluate(async () => [...(await caches.keys()), ...(await navigator.serviceWorker.getRegistrations())]);
      await expect.poll(remains, { timeout: 30_000 }).toEqual([]);
      await tab.go(`${site.address}/boards/9`);
      expect(await tab.evaluate(() => navigator.serviceWorker.controller)).toBeNull();
    });

    test('opens routes with a dot offline, and leaves `public` to the browser', short, async ({ site, open }) => {
      const { tab } = await firstVisit({ site, open });
      site.fail(/about/, answer(404, html, '<title>Gone</title>'));
      await tab.go(`${site.address}/about.html?from=menu`);
      expect(await tab.evaluate(() => document.title)).toBe('Gone');
      site.fail(/^/, (response) => response.destroy());
      for (const path of ['/users/ann.lee', '/notes/about.html', '/v1.2/']) {
        await tab.go(site.address + path);
        await expectBuild(tab, 'first');
      }
    });
  });
}

test('leaves no navigation preload to the worker of an older build', async ({ site, open }) => {
  const { tab } = await firstVisit({ site, open });
  const isEnabled = (): Promise<boolean | undefined> =>
    tab.evaluate(async () => (await (await navigator.serviceWorker.ready).navigationPreload.getState()).enabled);
  await expect.poll(isEnabled).toBe(true);
  await site.deploy('older', true);
  await open();
  await expect.poll(isEnabled).toBe(false);
});

test.describe('Firefox', () => {
  test.use({ engine: 'Firefox' });

  test('completes a download that outlasts an idle service worker @long', async ({ site, open, profile }) => {
    await firstVisit({ site, open });
    const seconds = 75;
    const part = Buffer.alloc(10_000);
    site.fail(/export/, (response) => {
      response.writeHead(200, { 'content-type': 'application/octet-stream', ...attachment });
      let sent = 0;
      const timer = setInterval(() => (sent++ < seconds ? response.write(part) : response.end()), 1000);
      response.once('close', () => clearInterval(timer));
    });
    await follow(await open(), `${site.address}/export`);
    const folder = join(profile, 'downloads');
    const sizeOf = (name: string) => statSync(join(folder, name), { throwIfNoEntry: false })?.size;
    await expect.poll(() => sizeOf('export.bin'), { timeout: 120_000 }).toBe(seconds * part.length);
  });
});
