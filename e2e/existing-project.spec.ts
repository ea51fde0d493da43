/**
 * Follows "Before you publish" of docs/guides/existing-project.md in the projects that create-vite generates, with the
 * code blocks of the guides as they are printed. The projects use their own compilers and settings.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright/test';
import { at } from '../scripts/shared/pages.ts';
import { blockOf } from './example.ts';
import { expect, test } from './fixtures.ts';

const generator = 'create-vite@9.4.2';
const guide = 'docs/guides/vue-and-svelte.md';

/** In CI, `flotilla release` only checks. Vite has set NODE_ENV for the builds of other tests. */
const { CI: _ci, NODE_ENV: _mode, FORCE_COLOR: _color, ...inherited } = process.env;
const env = { ...inherited, NO_COLOR: '1', npm_config_prefer_offline: 'true', npm_config_audit: 'false' };

/** Returns the first code block of a page that contains `words`. */
function blockWith(page: string, words: string): string {
  const blocks = [...readFileSync(at(page), 'utf8').matchAll(/^ *```\w*\n(.*?)^ *```$/gms)];
  const code = blocks.find(([block]) => block.includes(words))?.[1];
  if (code === undefined) throw new Error(`${page} has no code with ${words}`);
  return code;
}

let folder: string;
test.beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-existing-')));
});
test.afterEach(() => rmSync(folder, { recursive: true, force: true }));

const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
const write = (file: string, text: string): void => writeFileSync(join(folder, file), text);

function run(line: string, ...more: readonly string[]): Promise<string> {
  const [command = '', ...args] = line.split(' ');
  return new Promise((resolve, reject) => {
    execFile(command, [...args, ...more], { cwd: folder, env }, (error, stdout) => {
      if (error === null) resolve(stdout.trim());
      else reject(new Error(`${error.message}\n${stdout}`));
    });
  });
}

async function followList(framework: string): Promise<void> {
  await run(`npx --yes ${generator} . --template ${framework}-ts --no-interactive`);
  const packed = await run('npm pack --silent', at(''));
  await run(`npm install -E ./${packed} zod classic-level`);
  for (const file of ['rules.ts', 'options.ts', `App.${framework}`]) write(`src/${file}`, blockWith(guide, ` ${file}`));
  const plugins = blockWith('docs/guides/existing-project.md', 'offline(');
  write('vite.config.ts', plugins + read('vite.config.ts').replace('plugins: [', '$&...plugins, '));
  for (const file of ['worker.js', 'wrangler.json']) {
    cpSync(join(folder, 'node_modules/flotilla/examples/board', file), join(folder, file));
  }
}

/** Adds the guides' other blocks, for the type check. e2e/bindings.spec.ts runs the components. */
function addOtherSnippets(framework: string): void {
  const machine = readFileSync(at('e2e/pages/count-machine.ts'), 'utf8');
  const bound = (words: string): string => blockWith(guide, words).replace('flotilla/vue', `flotilla/${framework}`);
  write('src/machine.ts', machine.replace('../../src/index.ts', 'flotilla'));
  write(`src/Count.${framework}`, blockOf('docs/guides/routing.md', framework, './machine.js'));
  write('src/selectors.ts', `${bound('useConnection(')}export { online, problem };`);
  write('src/hooks.ts', `import { machine } from './rules.js';\n${bound('hooksFor(')}`);
}

async function withPreview(use: (address: string) => Promise<void>): Promise<void> {
  const args = ['node_modules/vite/bin/vite.js', 'preview', '--host', '127.0.0.1', '--port', '0'];
  const server = spawn(process.execPath, args, { cwd: folder, env, stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(server, 'exit');
  try {
    for await (const line of createInterface(server.stdout)) {
      const address = /Local: +(\S+)/.exec(line)?.[1];
      if (address === undefined) continue;
      await use(address);
      return;
    }
    throw new Error('`vite preview` has ended before it listened');
  } finally {
    server.kill();
    await exited;
  }
}

async function addGuest(page: Page, name: string): Promise<void> {
  await page.getByLabel('Guest').fill(name);
  await page.getByRole('button', { name: 'Add' }).click();
}

for (const framework of ['vue', 'svelte']) {
  test(`Vite's ${framework}-ts project compiles the guides' code, and keeps its data across releases @long`, async ({
    browser,
  }) => {
    test.slow();
    await followList(framework);
    addOtherSnippets(framework);
    await expect(run('env FLOTILLA_BUILD=production npx --no -- vite build')).rejects.toThrow('has no release');
    await run('npx --no flotilla release');
    await run('npx --no -- vite build');

    await withPreview(async (address) => {
      const ann = await browser.newPage();
      const ben = await browser.newPage();
      await ann.goto(address);
      await expect(ann.getByRole('status')).toHaveText('All changes are saved');
      await ben.goto(ann.url());
      await addGuest(ann, '');
      await expect(ann.locator('.flotilla-sync')).toContainText('Enter a name.');
      for (const name of ['Ada', 'Bob', 'Cleo']) await addGuest(ann, name);
      await expect(ann.locator('.flotilla-sync')).toContainText('The list is full.');
      await expect(ann.getByLabel('Guest')).toHaveValue('Cleo');
      await expect(ben.getByText('Bob')).toBeVisible();

      write('src/rules.ts', read('src/rules.ts').replace('>= 2', '>= 3'));
      await expect(run('npx --no -- vite build')).rejects.toThrow('flotilla release');
      await run('npx --no flotilla release');
      // Vue's script `build` checks the types itself.
      if (framework === 'svelte') await run('npm run check');
      await run('env FLOTILLA_BUILD=production npm run build');

      await ann.reload();
      await ben.getByRole('button', { name: 'Reload' }).click();
      await expect(ann.getByText('Bob')).toBeVisible();
      await addGuest(ann, 'Cleo');
      await expect(ben.getByText(/^(Ada|Bob|Cleo)$/)).toHaveCount(3);
      await expect(ann.getByRole('status')).toHaveText('All changes are saved');
      await Promise.all([ann.close(), ben.close()]);
    });
  });
}
