/** A project of 0.8.0 runs on today's package, and follows `docs/old-releases.md` while a user has unsaved work. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { npmIn, unpackProject, updateProject } from '../test/released/released-project.ts';
import { expect, test } from './fixtures.ts';
import { resume } from './recorded-starter.ts';
import { button, cards, region, status } from './starter.ts';

const sections = readFileSync(at('docs/old-releases.md'), 'utf8').split(/^### /m);
const steps = sections.find((section) => section.startsWith('Move a created project')) ?? '';
const blockOf = (language: string): string => steps.split(`\`\`\`${language}\n`)[1]?.split('\n```')[0] ?? '';

function followSteps(project: string): void {
  const commit = 'git -c user.name=Test -c user.email=test@example.com -c commit.gpgsign=false commit -m Update';
  const script = ['git init', 'git add --all', commit, blockOf('sh')].join('\n');
  execFileSync('bash', ['-ec', script], { cwd: project, stdio: 'pipe' });

  const file = join(project, 'vite.config.ts');
  for (const hunk of blockOf('diff').split('\n\n')) {
    const [removed = '', added = ''] = hunk.split('\n').map((line) => `${line.slice(1)}\n`);
    const config = readFileSync(file, 'utf8');
    expect(config).toContain(removed);
    writeFileSync(file, config.replace(removed, added));
  }
}

/** Serves the project's build, with signaling. */
async function preview(project: string, url: string): Promise<AsyncDisposable> {
  const args = ['node_modules/vite/bin/vite.js', 'preview', '--host', '127.0.0.1', '--port', new URL(url).port];
  const vite = spawn(process.execPath, [...args, '--strictPort'], { cwd: project, stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(vite, 'exit');
  const listens = new Promise<void>((resolve) => {
    vite.stdout.on('data', (text) => String(text).includes('127.0.0.1') && resolve());
  });
  await Promise.race([listens, ended]);
  return {
    async [Symbol.asyncDispose]() {
      vite.kill();
      await ended;
    },
  };
}

async function expectUnsavedWork(ben: Page): Promise<void> {
  await expect(ben.getByLabel('Your name')).toHaveValue('Ben');
  await expect(cards(ben, 'To do')).toHaveText(['Pack', 'Queued']);
  await expect(ben.getByLabel('New card in Done')).toHaveValue('Draft');
  await expect(ben.getByLabel('New card in Doing')).toHaveValue('Half typed');
  await expect(region(ben, 'Refused cards').getByText('Refused', { exact: true })).toBeVisible();
  await expect(region(ben, 'Waiting changes').getByText('Waiting', { exact: true })).toBeVisible();
}

test('a project of f9bebdbc moves over, and loses no unsaved work @long', async ({ browser, page: ben, profile }) => {
  test.setTimeout(900_000);
  const project = join(profile, 'project');
  const url = `http://127.0.0.1:${await freePort()}/`;
  const libraryView = ben.locator('.flotilla-sync');
  unpackProject(project, 'f9bebdbc');
  await updateProject(project);

  await test.step('with its own files', async () => {
    await npmIn(project, 'run', 'build');
    await using _site = await preview(project, url);
    await resume(ben, 'ben', url);
    await ben.getByLabel('New card in Doing').fill('Half typed');
    await expectUnsavedWork(ben);
    await expect(libraryView).toHaveCount(0);
    await ben.evaluate(async () => (await navigator.serviceWorker.ready).scope);
  });

  await test.step('after the steps', async () => {
    followSteps(project);
    await npmIn(project, 'run', 'build');
    expect(await npmIn(project, 'run', 'deploy', '--', '--help')).toContain('Usage: flotilla deploy');
    await using _site = await preview(project, url);
    await ben.reload();
    await expect(libraryView).toBeVisible();
    await expectUnsavedWork(ben);
  });

  await test.step('while the site is down', async () => {
    await ben.reload();
    await expect(libraryView).toBeVisible();
    await expectUnsavedWork(ben);
  });

  await using _site = await preview(project, url);
  await using ann = await browser.newPage();
  await resume(ann, 'ann', url);
  await expect(cards(ann, 'Review')).toHaveText(['Waiting'], { timeout: 60_000 });
  for (const column of ['Doing', 'Done']) await ben.getByLabel(`New card in ${column}`).press('Enter');
  await button(ben, 'Add as a new card').click();
  await button(ben, 'Add to the board').click();
  for (const page of [ann, ben]) {
    await expect(cards(page, 'To do')).toHaveText(['Pack', 'Queued', 'Refused']);
    await expect(cards(page, 'Doing')).toHaveText(['Late', 'Half typed']);
    await expect(cards(page, 'Review')).toHaveText(['Waiting']);
    await expect(cards(page, 'Done')).toHaveText(['Draft', 'Lost']);
    await expect(status(page)).toHaveText('All changes are saved');
  }
  await npmIn(project, 'exec', '--no', '--', 'vitest', 'run');
});
