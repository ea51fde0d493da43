/** The stylesheets of created projects keep refusals on the screen of a scrolled phone. */
import { readFileSync } from 'node:fs';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';
import { lost, missing, notice, type PlainStatus, refused, statusOf } from './sync-notices.ts';

const styleElement = /(?<=<style>).*(?=<\/style>)/s;
const stylesheets = {
  'templates/shared/src/style.css': /:root.*/s,
  'examples/board/src/style.css': /.*/s,
  'examples/auction/src/app.html': styleElement,
};

/** Runs in the page. Whether an element is on the screen, and nothing covers its middle. */
function isSeen(element: Element): boolean {
  const { x, y, width, height } = element.getBoundingClientRect();
  return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}

/** Runs in the page. */
function addLongForm(): void {
  const main = document.querySelector('main');
  main?.classList.add('board');
  for (let row = 0; row < 100; row++) {
    main?.appendChild(document.createElement('p')).append(document.createElement('input'));
  }
}

test.use({ viewport: { width: 375, height: 700 }, bypassCSP: true });

for (const [file, pattern] of Object.entries(stylesheets)) {
  test(`${file} shows refusals on a scrolled page, clear of the focused field @long`, async ({ page, harness }) => {
    const set = (status: PlainStatus) => page.evaluate((given) => syncView.set(given), status);
    const expectSeen = (selector: string) => expect.poll(() => page.locator(selector).evaluate(isSeen)).toBe(true);
    await page.goto(`${harness}sync-view.html`);
    await page.addStyleTag({ content: pattern.exec(readFileSync(at(file), 'utf8'))?.[0] ?? '' });
    await page.evaluate(addLongForm);
    await page.getByRole('textbox').nth(70).focus();

    const many = [missing, lost, ...Array.from({ length: 30 }, (_, index) => refused(`Guest ${index}`))];
    await set(statusOf('problem', ...many));
    await expectSeen('text="Guest 0"');
    await set(statusOf('problem', ...many, notice('error', 'Enter a name.', { label: 'OK' })));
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
