/** The default stylesheet, also beside those of created projects, keeps the status on a scrolled phone's screen. */
import { readFileSync } from 'node:fs';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import { lost, missing, notice, type PlainStatus, refused, statusOf } from './sync-notices.ts';

/** Each application's stylesheet, and the class of its `main`. The seats example shows its notices last. */
const applications = [
  [null, 'page'],
  ['templates/shared/src/style.css', 'page'],
  ['examples/board/src/style.css', 'board'],
  ['examples/seats/src/style.css', 'event'],
] as const;

/** Runs in the page. Whether an element is on the screen, and nothing covers its middle. */
function isSeen(element: Element): boolean {
  const { x, y, width, height } = element.getBoundingClientRect();
  return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}

/** Runs in the page. */
function addLongForm(name: string): void {
  const form = document.createElement('div');
  form.className = 'pages';
  for (let row = 0; row < 100; row++) {
    form.appendChild(document.createElement('p')).append(document.createElement('input'));
  }
  document.querySelector('main')?.classList.add(name);
  document.querySelector('main')?.append(form);
}

test.use({ viewport: { width: 375, height: 700 }, bypassCSP: true });

for (const [file, name] of applications) {
  test(`${file ?? 'sync-status.css'} shows what is unsaved on a scrolled page, clear of the focus @long`, async ({
    page,
    harness,
  }) => {
    const set = (status: PlainStatus) => page.evaluate((given) => syncView.set(given), status);
    const expectSeen = (selector: string) => expect.poll(() => page.locator(selector).evaluate(isSeen)).toBe(true);
    await page.goto(`${harness}sync-view.html`);
    if (file) await page.addStyleTag({ content: readFileSync(at(file), 'utf8').replace(/^@import.*/m, '') });
    await page.evaluate(addLongForm, name);
    const offer = { ...notice('people', 'The link is for Ann.', { label: 'Switch' }), id: 'unused-link 1' };
    await set(statusOf('saved', notice('status', 'All changes are saved'), offer));
    await expectSeen('text="Switch"');
    await page.screenshot({ path: test.info().outputPath('offer.png') });

    await page.getByRole('textbox').nth(70).focus();

    const saving = notice('status', 'Saving…');
    await set(statusOf('unsaved', saving, notice('people', 'Save a personal link.')));
    await expectSeen('[role=status]');
    await expect(page.getByText('Save a personal link.')).not.toBeInViewport();
    await page.screenshot({ path: test.info().outputPath('saving.png') });

    const many = [missing, lost, ...Array.from({ length: 30 }, (_, index) => refused(`Guest ${index}`))];
    await set(statusOf('problem', ...many));
    await expectSeen('text="Guest 0"');
    await set(statusOf('problem', ...many, notice('error', 'Enter a name.', { label: 'OK' })));
    await expectSeen('[role=status]');
    await expectSeen('text="Enter a name."');
    await expectSeen('text="Guest 0"');
    await page.screenshot({ path: test.info().outputPath('scrolled.png') });

    for (const key of ['Shift+Tab', 'Tab']) {
      for (let count = 0; count < 20; count++) {
        await page.keyboard.press(key);
        await expectSeen(':focus');
      }
    }

    // A refusal can arrive over the field in which somebody types.
    await set(statusOf('saved'));
    await page.locator(':focus').evaluate((field) => field.scrollIntoView());
    await set(statusOf('unsaved', ...many));
    await page.keyboard.press('a');
    await expectSeen(':focus');
  });
}
