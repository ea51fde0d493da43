/** The hosted seats example on phones: what its screens say about work that is not saved, and about members. */
import { createProject } from './created-project.ts';
import { DeployedProject } from './deployed-project.ts';
import { expect, test } from './fixtures.ts';
import { button, inspect, submit, visit } from './phone-visitor.ts';

test('seats shows what is unsaved, asks before it changes a role, and explains a copy @long', async ({ browser }) => {
  test.setTimeout(900_000);
  const project = await createProject('--example', 'seats', '--hosted');
  using _project = { [Symbol.dispose]: () => project.remove() };
  const site = await DeployedProject.open(project);
  await using _site = { [Symbol.asyncDispose]: () => site.stop() };
  // The Worker names a public STUN server.
  site.edit('src/group.ts', "() => fetch('/ice-servers').then((response) => response.json())", '[]');
  await site.deploy();

  const ann = await visit(browser, site.address);
  await submit(ann, 'New event', 'Film night', 'Create');
  await submit(ann, 'Your name', 'Ann', 'Save');
  const address = ann.url();
  await ann.getByRole('link', { name: 'Share' }).click();
  const namesake = await visit(browser, await ann.getByLabel('Share link').inputValue());
  await submit(namesake, 'Your name', 'Ann', 'Save');
  await button(namesake, 'A1 Free').click();
  await expect(button(namesake, 'A1 You')).toBeVisible();
  await ann.getByRole('link', { name: 'Members' }).click();
  await expect(ann.locator('li b')).toHaveText([/^Ann #\S{4} \(you\)/, /^Ann #\S{4}\s*$/]);

  await test.step('a personal link names its event', async () => {
    await button(ann, 'Create my link').click();
    const download = ann.waitForEvent('download');
    await button(ann, 'Download').click();
    expect((await download).suggestedFilename()).toBe('Personal link for my event - Film night.txt');
    await button(ann, 'I have saved it').click();
  });

  await test.step('a booking and a removal wait, and their pages are left', () =>
    site.whileDown(async () => {
      await button(namesake, 'A2 Free').click();
      await expect(button(namesake, 'A2 Unsaved')).toHaveAttribute('aria-pressed', 'false');
      await inspect(namesake, 'unsaved-seat');
      await button(ann, 'Remove').click();
      await expect(ann.getByText('Removing Ann is waiting')).toBeVisible();
      await inspect(ann, 'waiting-removal');
      for (const page of [namesake, ann]) await page.goto('about:blank');
    }));

  await test.step('the removal has failed visibly', async () => {
    await ann.goto(`${address}/members`);
    await expect(ann.getByText('Removing Ann was not saved')).toBeVisible();
    await expect(ann.getByText('You have 1 unsaved change to review')).toBeInViewport({ timeout: 60_000 });
    await inspect(ann, 'failed-removal');
    await button(ann, 'Dismiss').click();
    await expect(ann.getByText('All changes are saved')).toBeVisible();
  });

  await test.step('an arrow key asks first', async () => {
    const questions: string[] = [];
    const role = ann.getByLabel('Role of Ann').last();
    ann.removeAllListeners('dialog');
    ann.once('dialog', (dialog) => {
      questions.push(dialog.message());
      void dialog.dismiss();
    });
    await role.press('ArrowUp');
    await expect.poll(() => questions).toEqual([expect.stringMatching(/^Make Ann #\S{4} an owner\?/)]);
    await expect(role).toHaveValue('editor');
    ann.once('dialog', (dialog) => void dialog.accept());
    await role.press('ArrowDown');
    await expect(role).toHaveValue('reader');
  });

  await test.step("the demoted user's booking is refused in the application's words", async () => {
    await namesake.goto(address);
    await expect(namesake.getByText('Not saved: You can only view. Ask an owner to let you book.')).toBeVisible();
    await expect(button(namesake, 'A2 Free')).toBeDisabled();
    await inspect(namesake, 'refused');
  });

  await test.step('a copy', async () => {
    await site.deleteGroup(address.slice(address.lastIndexOf('/') + 1));
    await button(ann, 'Copy to a new event').click();
    await expect(ann.getByRole('dialog')).toContainText('every booked seat will be booked for you');
    await inspect(ann, 'copy');
    await button(ann, 'Copy').click();
    await expect(ann.getByRole('heading', { name: 'Copy of Film night' })).toBeVisible();
    await expect(button(ann, 'A1 You')).toBeVisible();
  });
});
