/** Tests that the members of a cluster can run different builds, and reload into another. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { readScript } from '../toolkit/playwright/servers.ts';
import { test as base, expect } from './fixtures.ts';

/** Answers from its cache first, and never updates it. */
const serviceWorker = `
  oninstall = (event) => event.waitUntil(caches.open('page').then((cache) => cache.add('/')));
  onfetch = (event) => {
    if (event.request.mode === 'navigate') event.respondWith(caches.match('/'));
  };`;

/** Two builds of the built-in page, which have their names as titles, and which browsers may cache for an hour. */
const test = base.extend<{ readonly builds: Record<string, string> }>({
  async builds({}, use) {
    const scripts: Record<string, string> = { '/group.js': await readScript('group'), '/worker.js': serviceWorker };
    const servers = ['old', 'new'].map((name) =>
      createServer(({ url = '' }, response) => {
        response.setHeader('cache-control', 'max-age=3600');
        response.setHeader('content-type', url in scripts ? 'text/javascript' : 'text/html');
        response.end(scripts[url] ?? `<title>${name}</title><script type="module" src="group.js"></script>`);
      }).listen(0, '127.0.0.1'),
    );
    await Promise.all(servers.map((server) => once(server, 'listening')));
    const [first = '', second = ''] = servers.map((one) => `http://127.0.0.1:${(one.address() as AddressInfo).port}`);
    await use({ old: first, new: second });
    for (const server of servers) server.close();
  },
});

const url = ({ signaling, invite }: { readonly signaling: string; readonly invite: string | null }): string =>
  `/?signaling=${encodeURIComponent(signaling)}${invite ?? ''}`;

for (const isolation of ['tab', 'browser'] as const) {
  test(`a member keeps its identity, storage and faults in another build, with isolation ${isolation} @long`, async ({
    cluster,
    builds,
  }) => {
    const group = await cluster({ builds, url, isolation, timeoutMs: 40_000 });
    const [a, b, c] = group.members;
    const titles = (): Promise<string[]> => Promise.all(group.members.map(({ page }) => page.title()));
    expect(await titles()).toEqual(['old', 'old', 'old']);
    await a.page.evaluate(async () => {
      localStorage.setItem('draft', 'kept');
      await navigator.serviceWorker.register('/worker.js');
      await navigator.serviceWorker.ready;
    });
    const identity = [a.origin, a.group?.memberId];

    const partition = await group.partition([a], [b, c]);
    await a.jumpClock(3_600_000);
    await a.reload({ build: 'new' });
    expect(await titles()).toEqual(['new', 'old', 'old']);
    expect([a.origin, a.group?.memberId]).toEqual(identity);
    expect(await a.page.evaluate(() => localStorage.getItem('draft'))).toBe('kept');
    expect(await a.page.evaluate(() => Date.now())).toBeGreaterThan(Date.now() + 3_000_000);
    await b.read();
    await expect(a.read({ timeoutMs: 3000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    await partition.undo();
    await a.read();
    // The majority may have demoted `a`, and a sole voter could read while it is offline.
    await group.until('all vote', ({ member }) => member.members.filter(({ kind }) => kind === 'voter').length === 3);

    const offline = await b.offline();
    await b.reload({ build: 'new' });
    expect(await b.page.evaluate(() => navigator.onLine)).toBe(false);
    await expect(b.read({ timeoutMs: 3000 })).rejects.toMatchObject({ code: 'TIMEOUT' });
    await offline.undo();

    await a.reload();
    await c.crash();
    await c.reopen({ build: 'new' });
    await b.reload({ build: 'old' });
    await group.join({ build: 'new' });
    expect(await titles()).toEqual(['new', 'old', 'new', 'new']);
    await expect(group).toAgree();
  });
}

test('an unknown build is refused, and `machine` causes a warning that names `builds` @long', async ({
  cluster,
  builds,
}) => {
  for (const wrong of [{}, { old: 'dist' }, { old: `${builds.old}/app` }]) {
    await expect(cluster({ builds: wrong })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
  const group = await cluster({ builds, url, members: 1 });
  const [a] = group.members;
  await expect(a.reload({ build: 'next' })).rejects.toThrow('`builds` has old, new');
  await expect(group.join({ build: 'next' })).rejects.toThrow('`builds` has old, new');
  expect(group.members).toHaveLength(1);

  const [plain] = (await cluster({ members: 1 })).members;
  await expect(plain.reload({ build: 'new' })).rejects.toThrow('needs the option `builds`');
  expect(test.info().annotations).toEqual([]);
  await plain.reload({ machine: {} } as object);
  const [warning] = test.info().annotations;
  expect(warning?.description).toMatch(/`reload\(\{ machine \}\)` has no effect.*`builds`.*`reload\(\{ build \}\)`/);
});
