/** A developer adds roles to a deployed starter, as docs/guides/access-control.md says. */
import type { BrowserContext, Page } from 'playwright/test';
import { test as base } from './deployed-fixtures.ts';
import type { DeployedProject } from './deployed-project.ts';
import { blockOf } from './example.ts';
import { expect } from './fixtures.ts';
import { add, button, cards, linkOf, newTab, status } from './starter.ts';

interface Fixtures {
  /** Opens the address in a new browser. */
  readonly visit: (address: string) => Promise<Page>;
}

const test = base.extend<Fixtures>({
  async visit({ browser }, use) {
    const contexts: BrowserContext[] = [];
    await use(async (address) => {
      const context = await browser.newContext();
      contexts.push(context);
      const page = await context.newPage();
      await page.goto(address);
      return page;
    });
    await Promise.all(contexts.map((context) => context.close()));
  },
});
test.describe.configure({ timeout: 900_000 });
test.use({ actionTimeout: 60_000 });

const saved = 'All changes are saved';

function followGuide(site: DeployedProject): void {
  site.write('src/share-with-roles.tsx', blockOf('docs/guides/access-control.md', 'tsx'));
  site.edit('src/board.ts', 'defineMachine({', "defineMachine({ may: 'editor',");
  site.edit('src/dialogs.tsx', '<ShareLink />', '<ShareWithRoles />');
  site.edit('src/dialogs.tsx', '\nimport ', "\nimport { ShareWithRoles } from './share-with-roles.tsx';\nimport ");
}

async function openShare(page: Page, access: string): Promise<void> {
  await button(page, 'Share').click();
  await page.getByLabel('Access').selectOption(access);
}

/** Returns the link that Share offers, after a click on the button `creation` if there is one. */
async function share(page: Page, access: string, creation?: string): Promise<string> {
  await openShare(page, access);
  if (creation !== undefined) await button(page, creation).click();
  const link = await page.getByLabel('Share link').inputValue();
  await button(page, 'Close').click();
  return link;
}

/** Only users other than owners see this message. */
async function expectNoLink(page: Page, access: string): Promise<void> {
  await openShare(page, access);
  await expect(page.getByRole('dialog')).toContainText('Ask an owner');
  await button(page, 'Close').click();
}

for (const isHosted of [false, true]) {
  test(`Share makes no owners and no dead links, ${isHosted ? 'with' : 'without'} hosting @long`, async ({
    site,
    visit,
  }) => {
    if (isHosted) site.applyDiffs(site.readmeSection(/host/));
    await site.deploy();
    const ann = await visit(site.address);
    await button(ann, 'New board').click();
    await add(ann, 'To do', 'Pack');
    const oldLink = await linkOf(ann);
    const away = await visit(oldLink);
    await expect(cards(away, 'To do')).toHaveText(['Pack']);
    await expect(status(away)).toHaveText(saved);
    await away.close();
    await add(ann, 'To do', 'Cook');
    await expect(status(ann)).toHaveText(saved);

    followGuide(site);
    await site.deploy();
    // The first page with the new rules is a visitor's.
    const early = await newTab(away.context(), ann.url());
    await expect(early.getByText('opened in the browser that created it')).toBeVisible();
    await expect(button(early, 'Copy to a new board')).toBeVisible();
    await early.close();
    await ann.reload();
    await expect(button(ann, 'Create my link')).toBeVisible();
    const editorLink = await share(ann, 'Can edit');
    expect(editorLink).toBe(oldLink);
    const viewerLink = await share(ann, 'Can view', 'Create a link');

    const editor = await visit(editorLink);
    await add(editor, 'To do', 'Read');
    await expect(cards(ann, 'To do')).toHaveText(['Pack', 'Cook', 'Read']);
    await expectNoLink(editor, 'Can view');
    expect(await share(editor, 'Can edit')).toBe(editorLink);

    const viewer = await visit(viewerLink);
    await add(viewer, 'To do', 'Swim');
    await expect(viewer.getByRole('alert')).toContainText('You can view this');
    await expect(cards(viewer, 'To do')).toHaveText(['Pack', 'Cook', 'Read']);
    await expectNoLink(viewer, 'Can edit');
    await viewer.close();

    // A member from before the roles stays one, and shares the same link.
    const back = await newTab(away.context(), ann.url());
    await add(back, 'To do', 'Rest');
    await expect(cards(ann, 'To do')).toHaveText(['Pack', 'Cook', 'Read', 'Rest']);
    await expectNoLink(back, 'Can view');
    const newcomer = await visit(await share(back, 'Can edit'));
    await expectNoLink(newcomer, 'Can view');
  });
}
