/** A production build whose releases seem to use no approximated function of `Math`, and so leaves out their code. */
import type { Page } from 'playwright/test';
import { expect, test as base } from './fixtures.ts';
import { RotaSite } from './rota-site.ts';

/** See `sync-apps/lazy-math`. Calls resolve with `done`, or with the code of their error. */
declare const numbers: {
  propose(command: string): Promise<string>;
  send(command: string): Promise<void>;
  submit(command: string): Promise<string | undefined>;
  barrier(): Promise<string>;
  state(): Promise<number[]>;
};

const test = base.extend<object, { site: RotaSite }>({
  site: [
    async ({}, use) => {
      const site = await RotaSite.create('lazy-math');
      await site.release('first');
      site.edit('src/rules.js', '1.2', '1.3');
      site.keepCommands(`import { hiddenSine } from '../../src/sine.js';
        export const revertCommand = (command) => (hiddenSine() > 0 ? command : undefined);`);
      await site.release('converting');
      site.edit('src/rules.js', 'Math.round(1.3)', 'Math.sin(1)');
      site.keepCommands();
      await site.release('visible');
      await use(site);
      await site.remove();
    },
    { scope: 'worker' },
  ],
});
test.use({ serviceWorkers: 'block' });
test.beforeEach(({ site }) => site.deploy('first'));

const portableSine = 0.8414709848078965;
const mathFile = '**/portable-math-*.js';

const propose = (page: Page, command: string): Promise<string> => page.evaluate((it) => numbers.propose(it), command);
const stateOf = (page: Page): Promise<number[]> => page.evaluate(() => numbers.state());

const expectHalt = (page: Page): Promise<void> =>
  expect.poll(() => page.evaluate(() => numbers.barrier())).toBe('MACHINE_EXHAUSTED');

function requestsOf(page: Page): readonly string[] {
  const addresses: string[] = [];
  page.on('request', (request) => addresses.push(request.url()));
  return addresses;
}

async function openAndWrite(page: Page, { address }: RotaSite): Promise<void> {
  await page.goto(address);
  expect(await propose(page, 'round')).toBe('done');
}

test('released rules open without the portable Math, and other rules wait for it @long', async ({ page, site }) => {
  const requested = requestsOf(page);
  await openAndWrite(page, site);
  expect(requested.join()).not.toContain('portable-math');

  await page.route(mathFile, (route) => route.abort());
  await page.goto(`${site.address}?unreleased`);
  expect(await propose(page, 'sine')).toBe('NOT_SUPPORTED');

  await page.unroute(mathFile);
  await page.reload();
  expect(await propose(page, 'sine')).toBe('done');
  expect(await stateOf(page)).toEqual([portableSine]);
});

test('rules that visibly use it have it without a further download @long', async ({ page, site }) => {
  await site.deploy('visible');
  await page.route(mathFile, (route) => route.abort());
  await openAndWrite(page, site);
  expect(await stateOf(page)).toEqual([portableSine]);
});

test('a reducer that reaches a missing function halts until a reload, also in a replay @long', async ({
  page,
  site,
}) => {
  await openAndWrite(page, site);
  const requested = requestsOf(page);
  await page.evaluate(() => numbers.send('sine'));
  await expectHalt(page);
  expect(await stateOf(page)).toEqual([1]);
  expect(requested.join()).not.toContain('portable-math');
  await page.reload();
  await expect.poll(() => stateOf(page)).toEqual([1, portableSine]);

  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await expectHalt(page);
  expect(await stateOf(page)).toEqual([1]);
  await page.reload();
  await expect.poll(() => stateOf(page)).toEqual([1, portableSine]);
});

test("the sender's schema halts there, and does not call the command invalid @long", async ({ page, site }) => {
  await openAndWrite(page, site);
  expect(await page.evaluate(() => numbers.submit('checked'))).toBe('MACHINE_EXHAUSTED');
  await expectHalt(page);
  await page.reload();
  expect(await propose(page, 'checked')).toBe('done');
});

test('a conversion halts there, and its command is sent after a reload @long', async ({ page, site }) => {
  await openAndWrite(page, site);
  await site.deploy('converting');
  await page.reload();
  await page.evaluate(() => numbers.send('round'));
  await expectHalt(page);
  await page.reload();
  await expect.poll(() => stateOf(page)).toEqual([1, 1]);
});

test('a page that cannot remember a halt downloads the functions @long', async ({ page, site }) => {
  await page.addInitScript(() => Object.defineProperty(globalThis, 'localStorage', { value: undefined }));
  await page.goto(site.address);
  expect(await propose(page, 'sine')).toBe('done');
  expect(await stateOf(page)).toEqual([portableSine]);
});

test.describe('with its service worker', () => {
  test.use({ serviceWorkers: 'allow' });

  test('a reload ends the halt offline @long', async ({ page, site }) => {
    await openAndWrite(page, site);
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
    await expect.poll(() => page.evaluate(() => caches.match('/').then(Boolean))).toBe(true);
    await site.stop();
    await page.evaluate(() => numbers.send('sine'));
    await expectHalt(page);
    await page.reload();
    await expect.poll(() => stateOf(page)).toEqual([1, portableSine]);
  });
});
