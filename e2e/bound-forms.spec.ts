/** The draft of `bindForm` follows the user's edits and the page's removals, so it has what the form shows. */
import type { Page } from 'playwright/test';
import type { FormDraft, Group } from '../src/index.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla } from './pages/offer.ts';
import type { RandomForms } from './pages/random-forms.ts';

type Values = Record<string, unknown>;

declare const flotilla: Flotilla;
declare const opened: Promise<Group<number, Values, never>>;
declare const randomForms: RandomForms;
declare const draft: FormDraft<Values>;
declare const form: HTMLFormElement;

async function playRandomForms(tab: Pick<FirefoxTab, 'evaluate'>, reload: () => Promise<unknown>): Promise<void> {
  const played = await tab.evaluate(async () => {
    for (let seed = 10; seed < 160; seed++) await randomForms.play(seed, false);
    const controls = [];
    for (let seed = 0; seed < 4; seed++) controls.push(await randomForms.play(seed, true));
    return controls;
  });
  await reload();
  await tab.evaluate(async (all) => {
    for (const [seed, controls] of all.entries()) await randomForms.resume(seed, controls);
  }, played);
}

test('random forms agree with their drafts, also after a reload and "Edit"', async ({ page, harness }) => {
  await page.goto(`${harness}random-forms.html`);
  await playRandomForms(page, () => page.reload());
});

test('each type of control saves what it shows, or refuses the type of value @long', async ({ page, harness }) => {
  await page.goto(`${harness}random-forms.html`);
  expect(await page.evaluate(() => randomForms.pairs())).toEqual([]);
});

test('Firefox: random forms agree with their drafts @long', async ({ profile, harness }) => {
  const firefox = await Firefox.launch(profile);
  test.skip(firefox === null, 'Firefox is not installed');
  if (firefox === null) return;
  try {
    const tab = await firefox.open(`${harness}random-forms.html`);
    await playRandomForms(tab, () => tab.go(`${harness}random-forms.html?again`));
    expect(await tab.evaluate(() => randomForms.pairs())).toEqual([]);
  } finally {
    await firefox.close();
  }
});

/** Binds the clone of a template, and then attaches it. The page removes the elements `removed` at once. */
async function bind(page: Page, harness: string, html: string, initial: Values, removed = 'none'): Promise<void> {
  await page.goto(`${harness}random-forms.html`);
  await page.evaluate(
    async (given) => {
      const template = document.createElement('template');
      template.innerHTML = `<form data-reload-safe onsubmit="return false">${given.html}</form>`;
      const copy = template.content.cloneNode(true) as DocumentFragment;
      const bound = flotilla.formDraft(await opened, 'form', { initial: given.initial });
      Object.assign(globalThis, { draft: bound, form: copy.firstChild });
      flotilla.bindForm(bound, form);
      document.body.append(copy);
      for (const element of form.querySelectorAll(given.removed)) element.remove();
    },
    { html, initial, removed },
  );
}

const valuesOf = (page: Page): Promise<Values> => page.evaluate(() => draft.getSnapshot());
const storedText = (page: Page): Promise<string> => page.evaluate(() => JSON.stringify(localStorage));
const remove = (page: Page, selector: string): Promise<void> =>
  page.locator(selector).evaluate((node) => node.remove());

test('text that is no number stays as typed, and a number is one again after a reload', async ({ page, harness }) => {
  await bind(page, harness, '<input name="amount">', { amount: 0 });
  await expect(page.locator('input')).toHaveValue('0');
  await page.locator('input').clear();
  await page.locator('input').pressSequentially('-12,50');
  await expect(page.locator('input')).toHaveValue('-12,50');
  expect(await valuesOf(page)).toEqual({ amount: '-12,50' });

  await bind(page, harness, '<input name="amount">', { amount: 0 });
  await expect(page.locator('input')).toHaveValue('-12,50');
  // A form that opens later has never seen a number.
  await page.evaluate(() => {
    const later = form.cloneNode(true);
    form.replaceWith(later);
    flotilla.bindForm(draft, later);
  });
  await page.locator('input').clear();
  await page.locator('input').pressSequentially('12.50');
  await expect(page.locator('input')).toHaveValue('12.50');
  expect(await valuesOf(page)).toEqual({ amount: 12.5 });
});

test('a cleared number stays empty after a reload, and a slider follows its limits', async ({ page, harness }) => {
  const html = '<input name="price" type="number"><input name="size" type="range">';
  await bind(page, harness, html, { price: 12, size: 200 });
  expect(await valuesOf(page)).toEqual({ price: 12, size: 100 });
  expect(await storedText(page)).not.toContain('size');
  await page.getByRole('spinbutton').clear();
  await bind(page, harness, html, { price: 12, size: 200 });
  await expect(page.getByRole('spinbutton')).toHaveValue('');
  await page.getByRole('slider').evaluate((field) => field.setAttribute('max', '10'));
  expect(await valuesOf(page)).toEqual({ price: '', size: 10 });
});

test('a draft is not submitted while a late field cannot hold its value', async ({ page, harness }) => {
  await bind(page, harness, '<input name="days" type="checkbox" value="mon">', { days: 'mon' });
  const errors = await page.evaluate(async () => {
    const messages: string[] = [];
    addEventListener('error', (event) => {
      event.preventDefault();
      messages.push(event.message);
    });
    form.insertAdjacentHTML('beforeend', '<input name="days" type="checkbox" value="tue">');
    await Promise.resolve();
    return messages;
  });
  expect(errors).toEqual([expect.stringMatching(/"days".*an array of strings/)]);
  const submit = () => page.evaluate(() => draft.submit(draft.getSnapshot()).error?.message);
  await expect(submit()).rejects.toThrow('an array of strings');
  await remove(page, '[value=tue]');
  expect(await submit()).toContain('The court is taken.');
});

test('a reset discards the draft of a form from a template, unless the page cancels it', async ({ page, harness }) => {
  await bind(page, harness, '<input name="note"><button type="reset">Clear</button>', { note: 'Usual' });
  await page.locator('input').fill('Typed');
  await page.evaluate(() => document.addEventListener('reset', (event) => event.preventDefault(), { once: true }));
  await page.getByText('Clear').click();
  expect(await valuesOf(page)).toEqual({ note: 'Typed' });
  await page.evaluate(() => form.addEventListener('reset', (event) => event.stopPropagation()));
  await page.getByText('Clear').click();
  await expect(page.locator('input')).toHaveValue('Usual');
  expect(await valuesOf(page)).toEqual({ note: 'Usual' });
});

test('an untouched form that loses an option stores no draft, and restores its earlier one', async ({
  page,
  harness,
}) => {
  const html = '<input name="note"><select name="court"><option id="taken">1<option>2</select>';
  await bind(page, harness, html, { note: '', court: '1' }, '#taken');
  expect(await valuesOf(page)).toEqual({ note: '', court: '' });
  expect(await storedText(page)).not.toContain('court');
  await page.locator('input').fill('Half typed');
  await bind(page, harness, html, { note: '', court: '1' }, '#taken');
  await expect(page.locator('input')).toHaveValue('Half typed');
  expect(await valuesOf(page)).toEqual({ note: 'Half typed', court: '' });
});

test('a button does not submit a withdrawn option that a reset has brought back', async ({ page, harness }) => {
  const html = '<select name="court"><option id="taken">1<option>2</select><button type="button">Book</button>';
  await bind(page, harness, html, { court: '1' }, '#taken');
  await page.evaluate(() => form.reset());
  await expect(page.locator('select')).toHaveValue('');
  await page.getByText('Book').click();
  expect(await valuesOf(page)).toEqual({ court: '' });
});

test('a disabled select keeps its value while its options are loaded again', async ({ page, harness }) => {
  await bind(page, harness, '<select name="court"><option>1<option>2</select>', { court: '1' });
  const select = page.locator('select');
  await select.selectOption('2');
  await select.evaluate((node) => void Object.assign(node, { disabled: true, innerHTML: '' }));
  await select.evaluate((node) => void Object.assign(node, { disabled: false, innerHTML: '<option>1<option>2' }));
  await expect(select).toHaveValue('2');
  await select.evaluate((node) => node.lastElementChild?.setAttribute('disabled', ''));
  expect(await valuesOf(page)).toEqual({ court: '' });
});

test('numbered rows take their values along, and a field that the next step reuses does not', async ({
  page,
  harness,
}) => {
  const rows = [1, 2, 3].map((i) => `<div id="row${i}"><input name="guest${i}"></div>`).join('');
  await bind(page, harness, `${rows}<input name="q1">`, { guest1: '', guest2: '', guest3: '', q1: '', q2: '' });
  for (const [i, text] of ['Ann', 'Ben', 'Cy', 'Yes'].entries()) await page.locator('input').nth(i).fill(text);
  await remove(page, '#row2');
  await page.locator('[name=guest3]').evaluate((field) => field.setAttribute('name', 'guest2'));
  await page.locator('[name=q1]').evaluate((field) => field.setAttribute('name', 'q2'));
  expect(await valuesOf(page)).toEqual({ guest1: 'Ann', guest2: 'Cy', guest3: '', q1: 'Yes', q2: '' });
  await remove(page, '#row3');
  expect(await valuesOf(page)).toMatchObject({ guest1: 'Ann', guest2: '' });
});

test('a step that has only rows keeps them', async ({ page, harness }) => {
  await bind(page, harness, '<div><p><input name="guests"></p><p><input name="guests"></p></div>', { guests: [] });
  for (const [i, text] of ['Ann', 'Ben'].entries()) await page.locator('input').nth(i).fill(text);
  await remove(page, 'form div');
  expect(await valuesOf(page)).toEqual({ guests: ['Ann', 'Ben'] });
});

test('a step that has only choices keeps them, and rows that are all removed do not', async ({ page, harness }) => {
  const html = `<div id="step"><input name="side" type="radio" value="a">
    <input name="side" type="radio" value="b"></div>
    <div id="rows"><input name="guests"><input name="guests"></div>`;
  await bind(page, harness, html, { side: '', guests: ['Ann', 'Ben'] });
  await page.locator('[value=b]').check();
  for (const id of ['#step', '#rows']) await page.locator(id).evaluate((box) => void (box.innerHTML = '<p>Done</p>'));
  expect(await valuesOf(page)).toEqual({ side: 'b', guests: [] });
});

test('a page may render its rows from the draft, and remove a row from both', async ({ page, harness }) => {
  await bind(page, harness, '', { guests: ['Ann', 'Ben', 'Cy'] });
  await page.evaluate(() => void (form.innerHTML = '<input name="guests">'.repeat(3)));
  await page.evaluate(() => {
    draft.set({ guests: ['Ann', 'Cy'] });
    form.children[1]?.remove();
  });
  await expect(page.locator('input').last()).toHaveValue('Cy');
  await page.evaluate(() => {
    draft.subscribe(() => {
      form.replaceChildren();
      form.innerHTML = '<input name="guests">'.repeat((draft.getSnapshot().guests as string[]).length + 1);
    });
  });
  await page.locator('input').last().fill('Dee');
  await expect(page.locator('input')).toHaveCount(4);
  expect(await valuesOf(page)).toEqual({ guests: ['Ann', 'Cy', 'Dee'] });
});

test('warns once of each key whose field is skipped, and stores no revealed password', async ({ page, harness }) => {
  const warnings: string[] = [];
  page.on('console', (message) => message.text().includes('bindForm') && warnings.push(message.text()));
  const html = `<input name="iban"><input name="word" type="password"><star-rating name="stars"></star-rating>
    <input name="cvc"><input name="note">`;
  await bind(page, harness, html, { iban: '', word: '', stars: 0, note: '', later: '' });
  await page.locator('[name=word]').evaluate((field) => void (field.outerHTML = '<input name="word">'));
  for (const name of ['iban', 'word', 'cvc']) await page.locator(`[name=${name}]`).fill('private');
  await page.locator('[name=note]').fill('Stored');
  await page.evaluate(() => void flotilla.bindForm(draft, form));
  expect(await storedText(page)).toContain('Stored');
  expect(await storedText(page)).not.toContain('private');
  expect(warnings).toEqual([
    expect.stringMatching(/"iban".*Remove the key/),
    expect.stringMatching(/"word".*Remove the key/),
    expect.stringMatching(/"stars".*draft\.set/),
  ]);
});
