/** `bindForm` with a real browser's fields, and the draft of a form beside a released tab. */
import type { Page } from 'playwright/test';
import type { Group } from '../src/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';

declare const flotilla: Flotilla;
declare const notes: Group<string[], string, null>;

const markup = `<div id="status"></div><form data-reload-safe>
  <textarea name="note"></textarea><input name="seats" type="number"><input name="lights" type="checkbox">
  <input name="side" type="radio" value="left"><input name="side" type="radio" value="right">
  <select name="days" multiple><option>Mon<option>Tue</select>
  <input name="word" type="password"><input name="pay" autocomplete="billing cc-number"><input name="cardNumber">
  <input name="photo" type="file"><input name="unlisted"><button>Send</button><button type="reset">Reset</button></form>`;

async function open(page: Page, address: string): Promise<void> {
  await page.goto(`${address}.html?{"isShared":true}`);
  await page.evaluate(async (html) => {
    document.body.innerHTML = html;
    const machine = flotilla.defineMachine({
      name: 'notes',
      initial: [] as string[],
      apply(state, note: string) {
        if (note === 'Too late') throw new Error('The court is taken.');
        return { state: [...state, note], result: null };
      },
    });
    const options = { machine, iceServers: [], outbox: true };
    const [stored] = await flotilla.listGroups();
    const group = await (stored ? flotilla.openGroup({ ...options, id: stored.id }) : flotilla.createGroup(options));
    Object.assign(globalThis, { notes: group });
    const sync = flotilla.trackSync(group, { describe: String, drafts: { command: ({ text }) => text } });
    flotilla.showSyncStatus(sync, document.querySelector('#status'));
  }, markup);
}

async function openForm(page: Page, harness: string): Promise<void> {
  await open(page, `${harness}library`);
  await page.evaluate(() => {
    const draft = flotilla.formDraft(notes, 'note', {
      initial: { note: '', seats: 2, lights: false, side: '', days: [], word: '', pay: '', cardNumber: '', photo: '' },
      edit: (note) => ({ note }),
      onEdit: () => document.querySelector('textarea')?.focus(),
    });
    flotilla.bindForm(draft, document.querySelector('form'));
    document.addEventListener('submit', (event) => {
      event.preventDefault();
      draft.submit(draft.getSnapshot().note);
    });
  });
}

const field = (page: Page, name: string) => page.locator(`[name=${name}]`).last();
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const storedText = (page: Page): Promise<string> => page.evaluate(() => JSON.stringify(localStorage));

test('a reload keeps every field of a plain form, except passwords, payment fields and files', async ({
  page,
  harness,
}) => {
  await openForm(page, harness);
  await field(page, 'note').pressSequentially('New balls');
  await field(page, 'seats').fill('4');
  for (const name of ['lights', 'side']) await field(page, name).check();
  await field(page, 'days').selectOption(['Mon', 'Tue']);
  await field(page, 'word').evaluate((input) => input.setAttribute('type', 'text'));
  for (const name of ['word', 'pay', 'cardNumber', 'unlisted']) await field(page, name).fill('private');
  await field(page, 'photo').setInputFiles({ name: 'private.txt', mimeType: 'text/plain', buffer: Buffer.from('a') });
  expect(await storedText(page)).not.toContain('private');

  await openForm(page, harness);
  await expect(field(page, 'note')).toHaveValue('New balls');
  for (const name of ['lights', 'side']) await expect(field(page, name)).toBeChecked();
  await expect(field(page, 'days')).toHaveValues(['Mon', 'Tue']);
  await field(page, 'seats').evaluate((input) => void (input.outerHTML = '<input name="seats">'));
  await expect(field(page, 'seats')).toHaveValue('4');
  await button(page, 'Reset').click();
  await expect(field(page, 'seats')).toHaveValue('2');
  expect(await storedText(page)).not.toContain('New balls');
});

test('a released tab neither sends nor deletes a form that is being corrected', async ({ page, harness }) => {
  await openForm(page, harness);
  await field(page, 'note').fill('Half typed');
  await page.evaluate(() => notes.propose('Too late').catch(() => null));
  const old = await page.context().newPage();
  await open(old, `${harness}released-b11e9923`);
  await expect(button(old, 'Try again')).toBeVisible();
  await button(page, 'Edit').click();
  await button(page, 'Replace').click();
  await expect(field(page, 'note')).toHaveValue('Too late');
  await expect(field(page, 'note')).toBeFocused();
  await expect(button(old, 'Try again')).toBeHidden();
  await field(page, 'note').fill('Corrected');

  await page.goto('about:blank');
  await open(old, `${harness}released-b11e9923`);
  await old.evaluate(() => notes.propose('From the release'));
  await expect(old.locator('#status')).toContainText('Corrected');
  await old.close();

  await openForm(page, harness);
  await expect(field(page, 'note')).toHaveValue('Corrected');
  await expect(page.locator('#status')).toContainText('The court is taken.');
  await button(page, 'Send').click();
  await expect(page.locator('#status')).toHaveAttribute('data-state', 'saved');
  await expect.poll(() => page.evaluate(() => notes.state)).toEqual(['From the release', 'Corrected']);
});
