/** Visits the built Vue and Svelte templates: across a deployment, with links that fail, and after a sign-out. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright/test';
import { createProject } from './created-project.ts';
import { expect, test } from './fixtures.ts';
import { previewProject } from './previewed-project.ts';

const signOutHook = `
  import { signOut } from 'flotilla';
  Object.assign(globalThis, { signOutOfTemplate: () => signOut({ forgetUser: true, discard: true }) });`;

const statusOf = (page: Page) => page.locator('.flotilla-sync');

async function signUp(page: Page, name: string): Promise<void> {
  await page.getByLabel('Your name').fill(name);
  await page.getByRole('button', { name: 'Sign up' }).click();
}

for (const template of ['svelte', 'vue']) {
  test(`the ${template} template keeps its guests in a deployment, and explains links that fail @long`, async ({
    browser,
  }) => {
    test.setTimeout(900_000);
    const project = await test.step('create and install', () => createProject('--template', template));
    using _project = { [Symbol.dispose]: () => project.remove() };
    // This stands for a developer's computer: in CI, no release is made.
    Object.assign(project.env, { CI: 'false', FLOTILLA_BUILD: 'production' });
    appendFileSync(join(project.folder, 'src/group.ts'), signOutHook);
    const release = () => project.run('npx', '--no', '--', 'flotilla', 'release');
    const build = () => project.run('npx', '--no', '--', 'vite', 'build');
    await expect(build()).rejects.toThrow('has no release');
    await release();
    await build();
    const site = await previewProject(project);
    await using _site = { [Symbol.asyncDispose]: () => site.close() };
    await using context = await browser.newContext({ serviceWorkers: 'block' });
    const page = await context.newPage();

    await test.step('a deployment', async () => {
      await page.goto(site.url);
      await signUp(page, 'Ann');
      await expect(page.locator('li b')).toHaveText(['Ann']);
      await expect(statusOf(page)).toHaveText('All changes are saved');

      const rules = join(project.folder, 'src/rules.ts');
      writeFileSync(
        rules,
        readFileSync(rules, 'utf8').replace('{ id, name, seats }]', '{ id, name: `${name}!`, seats }]'),
      );
      await expect(build()).rejects.toThrow('flotilla release');
      expect(await release()).not.toContain('Not checked');
      await build();
      await page.reload();
      // A pending upgrade would add a notice.
      await expect(statusOf(page)).toHaveText('All changes are saved');
      await signUp(page, 'Ben');
      await expect(page.locator('li b')).toHaveText(['Ann', 'Ben!']);
      await expect(statusOf(page)).toHaveText('All changes are saved');
    });

    const link = page.url();
    await test.step('a sign-out', async () => {
      await page.getByLabel('Your name').fill('Cyd');
      await page.evaluate('signOutOfTemplate()');
      await expect(statusOf(page)).toContainText('You have signed out.');
      await expect(page.locator('main')).not.toContainText(/Ann|Ben|Cyd|seats free/);
      await expect(page.getByLabel('Your name')).toHaveValue('');
    });

    await test.step('nobody is online, and a link is truncated', async () => {
      await using visitor = await browser.newPage();
      await visitor.goto(link);
      await expect(visitor.getByText(/waiting for someone who already has access/)).toBeVisible();
      await visitor.goto('about:blank');
      await visitor.goto(link.slice(0, -9));
      await expect(visitor.getByText('This invite link is not valid.')).toBeVisible();
    });
  });
}
