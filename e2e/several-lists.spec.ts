/** Follows docs/guides/several-lists.md as printed, and then uses the result on phones, served by workerd. */
import { readFileSync } from 'node:fs';
import { at } from '../scripts/shared/pages.ts';
import { createProject } from './created-project.ts';
import { DeployedProject } from './deployed-project.ts';
import { expect, test } from './fixtures.ts';
import { button, inspect, submit, visit } from './phone-visitor.ts';

const guide = readFileSync(at('docs/guides/several-lists.md'), 'utf8');

async function follow(use: (site: DeployedProject) => Promise<void>): Promise<void> {
  const [creation = '', checks = ''] = [...guide.matchAll(/```sh\n([^`]*)```/g)].map(([, code]) => code);
  const [create = '', , ...installs] = creation.trim().split('\n');
  const project = await createProject(...create.split(' ').slice(4));
  using _project = { [Symbol.dispose]: () => project.remove() };
  const site = await DeployedProject.open(project);
  await using _site = { [Symbol.asyncDispose]: () => site.stop() };
  project.env.npm_config_audit = 'false';
  await project.run('sh', '-ec', installs.join('\n'));
  site.applyDiffs(guide);
  for (const [, name = '', code = ''] of guide.matchAll(/`([^`\n]+)`:\n\n```(?:vue|ts)\n([\s\S]*?)```/g)) {
    site.write(name, code);
  }
  expect(await project.run('sh', '-ec', checks)).toMatch(/Tests\s+4 passed.*\b1 passed/s);
  await use(site);
}

test('the guide to several lists leads to an application that people only visit @long', async ({ browser }) => {
  test.setTimeout(900_000);
  await follow(async (site) => {
    // The Worker names a public STUN server.
    site.edit('src/group.ts', "() => fetch('/ice-servers').then((response) => response.json())", '[]');
    await site.deploy();

    const ann = await visit(browser, site.address);
    await submit(ann, 'New list', 'Picnic', 'Create');
    await ann.getByRole('link', { name: 'My lists' }).click();
    await submit(ann, 'New list', 'Supper', 'Create');
    await submit(ann, 'Member name', 'Ann', 'Save');
    await expect(ann.getByText('All changes are saved')).toBeVisible();
    await button(ann, 'Share').click();
    const link = await ann.getByLabel('Share link').inputValue();
    await button(ann, 'Close').click();
    await ann.getByRole('link', { name: 'My lists' }).click();
    await expect(ann.getByRole('listitem')).toHaveText(['Supper', 'Picnic']);

    const ben = await visit(browser, link);
    await submit(ben, 'Member name', 'Ben', 'Save');
    await expect(ben.getByRole('listitem')).toHaveText([/Ann\s*owner/, /Ben\s*you/]);
    await expect(ben.getByText('All changes are saved')).toBeVisible();
    expect(ben.url()).not.toContain('#');

    await site.whileDown(async () => {
      await submit(ben, 'Your name', 'Bea', 'Sign up');
      await expect(ben.getByRole('listitem').first()).toHaveText(/Bea\s*Not saved yet/);
      await inspect(ben, 'unsaved');
      await ben.getByRole('link', { name: 'My lists' }).click();
      await expect(ben.getByRole('listitem')).toHaveText(/Supper\s*Unsaved changes: 1/, { timeout: 60_000 });
      await inspect(ben, 'home');
    });
    await expect(ben.getByRole('listitem')).toHaveText('Supper', { timeout: 90_000 });

    await ann.getByRole('link', { name: 'Supper' }).click();
    await expect(button(ann, 'Remove Bea')).toBeVisible();
    await inspect(ann, 'owner');
    await button(ann, 'Remove member').click();
    await expect(ann.getByText('Ben', { exact: true })).toBeHidden();
    await button(ann, 'Share').click();
    await expect(ann.getByLabel('Share link')).not.toHaveValue(link);
  });
});
