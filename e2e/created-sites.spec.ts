/**
 * Takes the built site of each template and of the starter through a first visit, a deployment and an offline start.
 * Chromium and Firefox share one group, so that a project needs only one installation and two builds.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BrowserContext, Page } from 'playwright/test';
import type { OpenCluster } from '../toolkit/playwright/index.ts';
import { type CreatedProject, createProject } from './created-project.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import { previewProject } from './previewed-project.ts';
import { button, linkOf } from './starter.ts';

type Tab = Pick<FirefoxTab, 'evaluate' | 'close'>;

interface Application {
  /** The arguments of `flotilla create`. */
  readonly options: readonly string[];
  /** The file that a deployment changes, and a text that it displays. */
  readonly view: readonly [file: string, text: string];
  readonly policy?: string;
  /** The button that creates a group, unless the home page does that by itself. */
  readonly create?: string;
}

const applications: Readonly<Record<string, Application>> = {
  'the hosted React template, under a strict Content Security Policy': {
    options: ['--template', 'react', '--hosted'],
    view: ['src/View.tsx', 'First come'],
    policy: "default-src 'self'; worker-src 'self' blob:; base-uri 'none'; object-src 'none'",
  },
  'the Vue template': { options: ['--template', 'vue'], view: ['src/View.vue', 'First come'] },
  'the Svelte template': { options: ['--template', 'svelte'], view: ['src/View.svelte', 'First come'] },
  'the starter': { options: [], view: ['src/columns.tsx', 'Add a card'], create: 'New board' },
};

const newWording = 'Second deployment';
const saved = 'All changes are saved';
const field = 'main form input';

function edit({ folder }: CreatedProject, file: string, text: string, replacement: string): void {
  const before = readFileSync(join(folder, file), 'utf8');
  expect(before, file).toContain(text);
  writeFileSync(join(folder, file), before.replace(text, replacement));
}

const tabOf = (page: Page): Tab => ({
  evaluate: page.evaluate.bind(page) as Tab['evaluate'],
  close: () => page.close(),
});
const textOf = (tab: Tab): Promise<string> => tab.evaluate(() => document.body.innerText);
const markupOf = (tab: Tab): Promise<string> => tab.evaluate(() => document.body.innerHTML);

async function expectTexts(tabs: readonly Tab[], ...texts: readonly string[]): Promise<void> {
  for (const tab of tabs) {
    for (const text of texts) await expect.poll(() => textOf(tab)).toContain(text);
    expect(await textOf(tab)).not.toContain('Opening…');
  }
}

/** Signs up a guest, or adds a card. */
async function add(tab: Tab, text: string): Promise<void> {
  await expect.poll(() => tab.evaluate((field) => document.querySelector(field) !== null, field)).toBe(true);
  await tab.evaluate(
    ({ field, text }) => {
      const input = document.querySelector(field);
      // React ignores a value that was assigned through the element's own property.
      Reflect.set(HTMLInputElement.prototype, 'value', text, input);
      input?.dispatchEvent(new Event('input', { bubbles: true }));
    },
    { field, text },
  );
  await tab.evaluate((field) => document.querySelector<HTMLInputElement>(field)?.form?.requestSubmit(), field);
}

/** Adds an item in each tab, and waits until all tabs have saved it. */
async function exchange(tabs: readonly Tab[], label: string): Promise<void> {
  for (const [index, tab] of tabs.entries()) {
    await add(tab, `${label} ${index}`);
    await expectTexts(tabs, `${label} ${index}`, saved);
  }
}

/** Returns a growing list of uncaught errors and of what the Content Security Policy has blocked. */
async function recordProblems(context: BrowserContext): Promise<readonly string[]> {
  const problems: string[] = [];
  context.on('weberror', (error) => problems.push(String(error.error())));
  await context.addInitScript(() => {
    document.addEventListener('securitypolicyviolation', ({ blockedURI, effectiveDirective, sourceFile }) => {
      // Zod tests whether it may use `eval`, and works without it.
      if (blockedURI !== 'eval') throw new Error(`${effectiveDirective} blocked ${blockedURI} in ${sourceFile}`);
    });
  });
  return problems;
}

/** Lists the sockets that have sent something. Only the early script is no module, and so has a `currentScript`. */
const recordSockets = `window.usedSockets = new Set();
window.WebSocket = class extends WebSocket {
  kind = document.currentScript === null ? 'late' : 'early';
  send(data) {
    usedSockets.add(this.kind);
    super.send(data);
  }
}`;

async function expectPartitionToHold(cluster: OpenCluster, url: string, { create }: Application): Promise<void> {
  let link = url;
  const group = await cluster({
    members: 2,
    isolation: 'browser',
    failOnPageErrors: true,
    url: () => link,
    async enter(page, { invite }) {
      if (invite !== null) return;
      if (create !== undefined) await button(page, create).click();
      link = await linkOf(page);
    },
  });
  const [ann, ben] = group.members;
  await ben.page.addInitScript(recordSockets);
  // Only a link with a fragment dials early, and the starter removes the fragment.
  await ben.page.addInitScript((link) => {
    if (link.startsWith(location.origin)) history.replaceState(null, '', link);
  }, link);
  // On a fast network, the library sometimes dials first.
  await expect(async () => {
    await ben.reload();
    await expect.poll(() => ben.page.evaluate('usedSockets.size')).toBeGreaterThan(0);
    expect(await ben.page.evaluate('[...usedSockets]')).toEqual(['early']);
  }).toPass({ timeout: 60_000 });
  const tabs = [tabOf(ann.page), tabOf(ben.page)];
  await exchange(tabs, 'Connected');
  expect(await ben.page.evaluate('[...usedSockets]')).toEqual(['early']);

  const partition = await group.isolate(ben);
  await add(tabOf(ben.page), 'Isolated');
  await expect(ben.read({ timeoutMs: 3000 })).rejects.toMatchObject({ name: 'RaftError' });
  await expect(ben.page.getByText('1 unsaved change')).toBeVisible();
  expect(await textOf(tabOf(ann.page))).not.toContain('Isolated');
  await partition.undo();
  await expectTexts(tabs, 'Isolated', saved);
}

for (const [name, application] of Object.entries(applications)) {
  test(`${name}: a first visit, a deployment, a partition and an offline start @long`, async ({
    browserContext,
    cluster,
    profile,
  }) => {
    test.setTimeout(900_000);
    const { options, view, policy, create } = application;
    const firefox = await Firefox.launch(profile);
    test.skip(firefox === null, 'Firefox is not installed');
    if (firefox === null) return;
    await using _firefox = { [Symbol.asyncDispose]: () => firefox.close() };
    const project = await test.step('create and install', () => createProject(...options));
    using _project = { [Symbol.dispose]: () => project.remove() };
    const build = (): Promise<string> => test.step('build', () => project.run('npx', '--no', '--', 'vite', 'build'));
    if (policy !== undefined) {
      const preview = JSON.stringify({ headers: { 'content-security-policy': policy } });
      edit(project, 'vite.config.ts', 'plugins: [', `preview: ${preview}, plugins: [`);
    }
    // This stands for a developer's computer: in CI, no release is made.
    project.env.CI = 'false';
    await project.run('npx', '--no', '--', 'flotilla', 'release');
    await build();
    const site = await previewProject(project);
    await using _site = { [Symbol.asyncDispose]: () => site.close() };

    const problems = await recordProblems(browserContext);
    const first = await browserContext.newPage();
    expect((await first.goto(site.url))?.headers()['content-security-policy']).toBe(policy);
    if (create !== undefined) await button(first, create).click();
    const link = await linkOf(first);
    const oldTabs = [tabOf(first), await firefox.open(link)];
    const openNewBuild = async (): Promise<readonly Tab[]> => {
      const page = await browserContext.newPage();
      await page.goto(link);
      const tabs = [tabOf(page), await firefox.open(link)];
      for (const tab of tabs) await expect.poll(() => markupOf(tab)).toContain(newWording);
      return tabs;
    };

    await test.step('a first visit', async () => {
      await exchange(oldTabs, 'First');
      for (const tab of oldTabs) await tab.evaluate(async () => (await navigator.serviceWorker.ready).scope);
    });

    await test.step('a deployment, beside the tabs of the previous one', async () => {
      edit(project, ...view, newWording);
      await build();
      const tabs = [...oldTabs, ...(await openNewBuild())];
      await exchange(tabs, 'Later');
      for (const tab of oldTabs) expect(await markupOf(tab)).not.toContain(newWording);
      for (const tab of tabs) await tab.close();
    });

    await test.step('a partition of a page that uses the early socket', () =>
      expectPartitionToHold(cluster, site.url, application));

    await test.step('an offline start', async () => {
      await site.close();
      const offlineTabs = await openNewBuild();
      await expectTexts(offlineTabs, 'First 0', 'First 1', 'Later 3');
      for (const tab of offlineTabs) {
        const missingImages = () =>
          tab.evaluate(() => [...document.images].filter((image) => image.naturalWidth === 0).map(({ src }) => src));
        await expect.poll(missingImages).toEqual([]);
      }
    });
    expect(problems).toEqual([]);
  });
}
