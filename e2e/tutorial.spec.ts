/** Follows the tutorial and the other recipes for a deployment as written, using the packed package. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { openBrowser } from '../scripts/shared/chromium.ts';
import { at } from '../scripts/shared/pages.ts';
import type * as Flotilla from '../src/index.ts';
import { decompress, extract, previous } from '../test/released/archives.ts';
import { expect, test as base } from './fixtures.ts';
import { LocalCloudflare } from './local-cloudflare.ts';
import { oldPage } from './tutorial-old-page.ts';
import { bundleWorker, TutorialSteps } from './tutorial-steps.ts';
import { expectWorkerRoutes } from './worker-routes.ts';

const test = base.extend<{ steps: TutorialSteps; visitor: () => Promise<Page> }>({
  async steps({ profile }, use) {
    const steps = await TutorialSteps.open(profile);
    await use(steps);
    await steps.stopServers();
  },
  /** Opens a page in a browser context of its own. */
  async visitor({ profile }, use) {
    const context = await openBrowser(join(profile, 'browser'), { more: ['--ignore-certificate-errors'] });
    const browser = context.browser();
    if (browser === null) throw new Error('the context has no browser');
    await use(async () => (await browser.newContext()).newPage());
    await context.close();
  },
});
test.describe.configure({ timeout: 600_000 });

const isMissing = (command: string): boolean => spawnSync(command, ['--version']).error !== undefined;

async function add(page: Page, text: string): Promise<void> {
  await page.getByLabel('What to buy').fill(text);
  await page.getByRole('button', { name: 'Add' }).click();
}

async function share(address: string, ann: Page, ben: Page, { asksFirst = false } = {}): Promise<void> {
  await ann.goto(address);
  if (asksFirst) await ann.getByRole('button', { name: 'Start a new list' }).click();
  await expect(ann).toHaveURL(/#flotilla=/);
  await add(ann, 'milk');
  await ben.goto(ann.url());
  await expect(ben.getByRole('listitem')).toContainText(['milk']);
  await add(ben, 'bread');
  await ben.getByLabel('milk').check();
  await expect(ann.getByRole('listitem')).toContainText(['milk', 'bread']);
  await expect(ann.getByLabel('milk')).toBeChecked();
}

/** Runs in a page, which then connects as it would behind a symmetric NAT. */
function allowOnlyRelays(): void {
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration?: RTCConfiguration) {
      super({ ...configuration, iceTransportPolicy: 'relay' });
    }
  };
}

/** Opens a room by name with a build of the library, and returns the number of visitors so far. */
async function enterRoom(page: Page, site: string, name: string, library = 'flotilla'): Promise<number> {
  await page.goto(`${site}/blank`);
  return page.evaluate(
    async (given) => {
      const { defineMachine, openRoom } = (await import(`/${given.library}.js`)) as typeof Flotilla;
      const machine = defineMachine({
        name: 'visitors',
        initial: 0,
        apply: (count: number, more: number) => ({ state: count + more, result: count + more }),
      });
      // The previous release joins these rooms, as in `test/released/unsealed.ts`.
      Object.assign(machine, { sealedOptionsOf: undefined });
      const iceServers = (await (await fetch('/ice-servers')).json()) as Flotilla.IceServers;
      const group = await openRoom({
        machine,
        name: given.name,
        create: true,
        signaling: `wss://${location.host}/signaling`,
        iceServers,
      });
      return group.propose(1, { timeoutMs: 60_000 });
    },
    { name, library },
  );
}

test('the tutorial leads from an empty folder to a Worker with TLS and TURN @long', async ({ steps, visitor }) => {
  await steps.follow(1, 5);
  await test.step('on localhost', async () => {
    const first = await visitor();
    const ben = await visitor();
    const address = `http://localhost:${steps.ports.files}`;
    await expect.poll(async () => (await fetch(`${address}/main.js`)).status).toBe(200);
    await share(`${address}/boards/7`, first, ben);

    // The creator leaves, and sees all changes after returning.
    const link = first.url();
    await first.close();
    await ben.getByRole('listitem').filter({ hasText: 'milk' }).getByRole('button').click();
    await add(ben, 'eggs');
    const ann = await first.context().newPage();
    await ann.goto(link);
    for (const page of [ben, ann]) await expect(page.getByRole('listitem')).toContainText(['bread', 'eggs']);

    // Vite reloads both pages, which replay their commands with the edited reducer.
    const path = join(steps.folder, 'list.js');
    const reducer = readFileSync(path, 'utf8');
    writeFileSync(path, reducer.replace(/\[\.\.\.others, (.*?)]/, '[$1, ...others]'));
    for (const page of [ann, ben]) await expect(page.getByRole('listitem')).toContainText(['eggs', 'bread']);
    await add(ben, 'tea');
    for (const page of [ann, ben]) await expect(page.getByRole('listitem')).toContainText(['tea', 'eggs', 'bread']);
    for (const page of [ann, ben]) await page.close();
    writeFileSync(path, reducer);

    const late = await visitor();
    // A link that is pasted into a tab with a list of its own still opens.
    await late.goto(`${address}/boards/7`);
    await expect(late).toHaveURL(/boards\/7#flotilla=/);
    await late.goto(link);
    await expect(late.locator('#status')).toContainText('waiting for someone');
    await late.goto('about:blank');
    await late.goto(link.slice(0, -9));
    await expect(late.getByRole('alert')).toContainText('link');
    await late.close();
    await steps.stopServers();
  });

  await steps.follow(6, 6);
  test.skip(isMissing('turnserver'), 'the relay needs a package: apt-get install coturn');
  steps.run('cp node_modules/flotilla/dist/flotilla.js dist');
  writeFileSync(join(steps.folder, 'dist/blank.html'), '<!doctype html>');
  writeFileSync(join(steps.folder, `dist/${previous}.js`), decompress(previous, 'library.br'));
  const cloudflare = new LocalCloudflare(steps);
  const { site } = cloudflare;
  try {
    await cloudflare.start();
    await test.step('three browsers agree, and a fourth joins by invite after hibernation', async () => {
      const [ann, ben, relayed, newcomer] = await Promise.all([visitor(), visitor(), visitor(), visitor()]);
      await relayed.addInitScript(allowOnlyRelays);
      await share(site, ann, ben);
      await relayed.goto(ann.url());
      await add(relayed, 'tea');
      for (const page of [ann, ben, relayed])
        await expect(page.getByRole('listitem')).toContainText(['milk', 'bread', 'tea']);
      await cloudflare.hibernation();
      await newcomer.goto(ann.url());
      await add(newcomer, 'eggs');
      const all = [ann, ben, relayed, newcomer];
      for (const page of all) await expect(page.getByRole('listitem')).toContainText(['milk', 'bread', 'tea', 'eggs']);
      for (const page of all) await page.close();
    });

    await test.step('pages of this and the previous release join by name after hibernation', async () => {
      const host = await visitor();
      expect(await enterRoom(host, site, 'lobby')).toBe(1);
      await cloudflare.hibernation();
      const pages = [host];
      for (const library of ['flotilla', previous]) {
        const page = await visitor();
        pages.push(page);
        expect(await enterRoom(page, site, 'lobby', library), library).toBe(pages.length);
      }
      for (const page of pages) await page.close();
    });

    await test.step('a room of five forms within the messages that the guide assumes', async () => {
      const before = await cloudflare.counts();
      for (let count = 1; count <= 5; count++) expect(await enterRoom(await visitor(), site, 'five')).toBe(count);
      const messages = (await cloudflare.counts()).messages - before.messages;
      process.stdout.write(`a room of five formed with ${messages} signaling messages\n`);
      expect(messages).toBeLessThanOrEqual(300);
    });
    expect(cloudflare.credentialsIssued).toBeLessThanOrEqual((await cloudflare.counts()).instances);
  } finally {
    cloudflare.close();
  }
});

test("the tutorial's list keeps its items, drafts and refused changes across deployments @long", async ({
  steps,
  visitor,
}) => {
  const expectSaved = (page: Page) => expect(page.getByRole('status')).toHaveText('All changes are saved');
  const expectItems = (page: Page, items: string[]) => expect(page.locator('li label')).toHaveText(items);
  await steps.follow(1, 4);
  expect(() => steps.run('FLOTILLA_BUILD=production npx vite build')).toThrow('no release');
  await steps.follow(6, 6);
  const site = await steps.serveDeployment();
  await expectWorkerRoutes(site);
  const ann = await visitor();
  const ben = await visitor();
  await share(`${site}/lists/7`, ann, ben);
  const link = ann.url();
  await add(ann, '  ');
  await expect(ann.getByRole('alert')).toHaveText('Type what to buy.');
  await add(ann, 'milk');
  await expectSaved(ann);
  const items = ['milk', 'bread', 'milk'];

  await test.step('a new rule takes effect, and changes no stored result', async () => {
    await ben.getByLabel('What to buy').fill('<b>tea');
    await steps.follow(7, 7);
    await steps.serveDeployment();
    await ann.reload();
    await expect(ann.getByLabel('Update of the list')).toContainText('earlier rules');
    await Promise.all([ben.waitForEvent('load'), ben.getByRole('button', { name: 'Reload' }).click()]);
    await expect(ann.getByLabel('Update of the list')).toBeEmpty();
    await add(ann, 'milk');
    await expect(ann.getByRole('alert')).toHaveText('That is already on the list.');
    await expect(ann.getByLabel('What to buy')).toHaveValue('milk');
    await expect(ben.getByLabel('What to buy')).toHaveValue('<b>tea');
    await ben.getByRole('button', { name: 'Add' }).click();
    items.push('<b>tea');
    for (const page of [ann, ben]) await expectItems(page, items);
  });

  await test.step('the page opens while the site is down, and keeps a change that is refused later', async () => {
    await expectSaved(ben);
    await ben.evaluate(async () => (await navigator.serviceWorker.ready).scope);
    await ben.goto('about:blank');
    await add(ann, 'eggs');
    await expectSaved(ann);
    await steps.stopServers();
    await ben.goto(link);
    await expectItems(ben, items);
    await add(ben, 'eggs');
    items.push('eggs');
    await expect(ben.getByRole('status')).toContainText(/cannot be reached.*1 unsaved change/);
    await steps.serveDeployment();
    await ben.reload();
    await expect(ben.getByLabel('Refused changes to the list')).toContainText(/add eggs.*Not saved: That is already/);
    await ben.getByRole('button', { name: 'Discard' }).click();
    await expectSaved(ben);
  });

  await test.step('with hosting, a newcomer without WebRTC gets the results of both releases', async () => {
    await steps.follow(9, 9);
    await steps.serveDeployment();
    for (const page of [ann, ben]) await page.reload();
    const newcomer = await visitor();
    await newcomer.addInitScript(() => Reflect.deleteProperty(window, 'RTCPeerConnection'));
    await newcomer.goto(link);
    await expectItems(newcomer, items);
  });
});

test("flotilla/playwright tests the tutorial's site against its default Worker @long", async ({ steps, cluster }) => {
  await steps.follow(1, 4);
  await steps.follow(6, 6);
  const url = await steps.serveDeployment();
  const group = await cluster({
    members: 2,
    url,
  });
  const [ann, ben] = group.members;
  await add(ben.page, 'milk');
  await expect(ann.page.getByRole('listitem')).toContainText(['milk']);
});

/** Replaces the project's package and library with the previous release. Returns a function that updates them. */
function installRelease(steps: TutorialSteps): () => void {
  const folder = join(steps.folder, 'node_modules/flotilla');
  const exports = { './signaling-worker': './src/server/edge/signaling/index.js' };
  steps.run('mkdir dist; mv node_modules/flotilla current');
  extract(previous, 'node.br', folder);
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'module', exports }));
  writeFileSync(join(steps.folder, 'dist/flotilla.js'), decompress(previous, 'library.br'));
  return () => {
    steps.run('cp current/dist/flotilla.js dist; rm -r node_modules/flotilla; mv current node_modules/flotilla');
  };
}

/** Reads the group that the test has exposed, because the page shows pending commands like committed ones. */
const observe = (page: Page) =>
  page.evaluate(() => {
    const { group } = globalThis as { group?: Flotilla.Group<readonly { text: string }[], unknown, null> };
    const status = group?.status();
    const committed = group?.state.map(({ text }) => text);
    return { committed, cause: status?.cause?.kind, isHosted: status?.server?.isHosted };
  });

test('a list from a released signaling Worker is hosted after three lines and one visit @long', async ({
  steps,
  visitor,
}) => {
  const site = `https://pages.test:${steps.ports.site}`;
  const deploy = async (): Promise<void> => {
    await steps.stopServers();
    steps.run(`cp network.js dist; ${bundleWorker}`);
    const command = `npx wrangler dev uploaded/worker.js --local-protocol https --port ${steps.ports.site}`;
    await steps.start(command, steps.ports.site);
  };
  await steps.follow(1, 1);
  const update = installRelease(steps);
  await steps.writeFilesOf(2);
  writeFileSync(join(steps.folder, 'dist/index.html'), oldPage);
  await deploy();
  const ann = await visitor();
  const ben = await visitor();
  await share(site, ann, ben, { asksFirst: true });
  const link = ann.url();

  await test.step('the last leaver writes alone', async () => {
    await ben.goto('about:blank');
    await add(ann, 'eggs');
    await expect.poll(() => observe(ann)).toMatchObject({ committed: ['milk', 'bread', 'eggs'] });
    await ann.goto('about:blank');
  });

  update();
  await steps.writeFilesOf(9);
  await deploy();

  await test.step('the other browser waits until the last leaver has visited', async () => {
    await ben.goto(link);
    await expect.poll(() => observe(ben)).toMatchObject({ committed: ['milk', 'bread'], cause: 'no-quorum' });
    await expect(ben.getByRole('status')).toContainText(/waiting/i);
    await ben.goto('about:blank');
    await ann.goto(link);
    await expect.poll(() => observe(ann)).toMatchObject({ isHosted: true });
    await ann.close();
  });

  const items = ['milk', 'bread', 'eggs', 'tea'];
  await test.step('the other browser writes alone', async () => {
    await ben.goto(link);
    await add(ben, 'tea');
    await expect.poll(() => observe(ben)).toMatchObject({ committed: items });
    await ben.close();
  });

  await test.step('after a restart, a newcomer without WebRTC joins by the old link while nobody is online', async () => {
    await deploy();
    const newcomer = await visitor();
    await newcomer.addInitScript(() => Reflect.deleteProperty(window, 'RTCPeerConnection'));
    await newcomer.goto(link);
    await expect(newcomer.getByRole('listitem')).toContainText(items);
    await expect(newcomer.getByLabel('milk')).toBeChecked();
    await add(newcomer, 'jam');
    await expect.poll(() => observe(newcomer)).toMatchObject({ committed: [...items, 'jam'] });
    await expect(newcomer.getByRole('status')).toBeEmpty();
  });
});

test("the tutorial's page runs on a static host, with Caddy and coturn on an own machine @long", async ({
  steps,
  visitor,
}) => {
  test.skip(
    ['caddy', 'turnserver'].some(isMissing),
    'the deployment needs more packages: apt-get install caddy coturn',
  );
  await steps.follow(1, 1);
  await steps.writeFilesOf(2);
  await steps.follow(3, 4);
  await steps.deployOnOwnMachine();
  const ann = await visitor();
  const ben = await visitor();
  for (const page of [ann, ben]) await page.addInitScript(allowOnlyRelays);
  await share(`https://pages.test:${steps.ports.site}/shopping/`, ann, ben);
});

test('the template of the signaling Worker shares its counter at a route @long', async ({ steps, visitor }) => {
  const port = steps.ports.files;
  steps.folder = join(steps.folder, 'template');
  cpSync(at('examples/signaling-worker'), steps.folder, { recursive: true });
  steps.run(`npm install ${steps.tarball}`);
  await steps.start(`npm start -- --port ${port}`, port);
  await expectWorkerRoutes(`http://localhost:${port}`);
  const ann = await visitor();
  const ben = await visitor();
  await ann.goto(`http://localhost:${port}/boards/7`);
  await ann.getByRole('button', { name: '+1' }).click();
  await ben.goto(ann.url());
  await ben.getByRole('button', { name: '+1' }).click();
  for (const page of [ann, ben]) await expect(page.locator('output')).toHaveText('2');
});

test("the commands of the signaling server's Dockerfile start it on the port in PORT @long", async ({ steps }) => {
  const page = readFileSync(at('docs/server/signaling.md'), 'utf8');
  const [, install = 'false', command = 'false'] = /^RUN (.*?)\n.*?^CMD (.*?)```/ms.exec(page) ?? [];
  const port = steps.ports.signaling;
  steps.run(`${install} --prefix .`);
  await steps.start(`PORT=${port}; ${command.replace('0.0.0.0', '127.0.0.1')}`, port);
  expect((await fetch(`http://127.0.0.1:${port}/healthz`)).status).toBe(200);
});
