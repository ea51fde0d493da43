/** Binds every type of control to every type of value: the draft has what `FormData` has, or the pair is refused. */
import { type Random, seededRandom } from '../src/core/random.ts';
import { bindForm, type FormDraft } from '../src/index.ts';
import { fieldOf, samples } from './random-form.ts';

type Draft = FormDraft<{ x: unknown }, never>;

const choices = ['a', '0', '01', '2.5', '2.50'];
const options = ['', ...choices].map((text) => `<option value="${text}">${text}</option>`).join('');
const toggles = (type: string): string =>
  choices.map((text) => `<input name="x" type="${type}" value="${text}">`).join('');

/** Each value is among the choices, because one that is not waits for its option. */
const values = {
  blank: ['', null],
  firstChoice: ['a'],
  string: ['01'],
  number: [0, 1, 2.5],
  boolean: [false, true],
  strings: [[], ['a']],
  numbers: [[1]],
  others: [{ a: 1 }, [{ a: 1 }], [true], [null], [['a']]],
};
type Kind = keyof typeof values;

const singles: readonly Kind[] = ['blank', 'firstChoice', 'string', 'number'];
const lists: readonly Kind[] = ['strings', 'numbers'];

/** The markup of each control, and the kinds of value that it accepts. */
function controls(): (readonly [string, readonly Kind[]])[] {
  const fields = Object.keys(samples).flatMap((type) => {
    const html = fieldOf(type, 'name="x"');
    const form = document.createElement('form');
    form.innerHTML = html;
    // A browser without month or week fields shows a text field.
    const takesNumbers = !/date|time|month|week|color/.test((form.firstChild as HTMLInputElement).type);
    const accepted = (kinds: readonly Kind[]) => kinds.filter((kind) => takesNumbers || !kind.startsWith('number'));
    return [[html, accepted([...singles, ...lists])] as const, [html + html, accepted(lists)] as const];
  });
  return [
    ...fields,
    [`<select name="x">${options}</select>`, [...singles, ...lists]],
    [`<select name="x" multiple>${options}</select>`, lists],
    [toggles('radio'), singles],
    [`<input name="x" type="hidden">${toggles('radio')}`, singles],
    [`${toggles('radio')}<input name="x">`, []],
    [toggles('checkbox'), lists],
    ['<input name="x" type="checkbox" value="a">', ['boolean', 'blank', 'firstChoice', ...lists]],
  ];
}

function edit(form: HTMLFormElement, random: Random): void {
  const pick = <Item>(items: readonly Item[]): Item => items[random.below(items.length)] as Item;
  const visible = form.querySelectorAll<HTMLInputElement>('[name]:not([type=hidden])');
  const field = pick([...(visible.length > 0 ? visible : form.querySelectorAll('input'))]);
  if (field instanceof HTMLSelectElement) {
    const option = pick([...field.options]);
    option.selected = !field.multiple || !option.selected;
  } else if (/radio|checkbox/.test(field.type)) field.checked = field.type === 'radio' || !field.checked;
  else field.value = pick(['', ...(samples[field.type] ?? [])]);
  field.dispatchEvent(new Event('input', { bubbles: true }));
}

function agrees(form: HTMLFormElement, initial: unknown, value: unknown): boolean {
  const shown = (new FormData(form).getAll('x') as string[]).filter((text) => text !== '');
  if (typeof initial === 'boolean') return value === shown.length > 0;
  if (initial !== null && Array.isArray(value) !== Array.isArray(initial)) return false;
  const items = [value ?? ''].flat().filter((item) => item !== '');
  // A lone checkbox offers only "a", so the other items of a list wait for their choice.
  const isLone = form.length === 1 && form.querySelector('[type=checkbox]') !== null;
  const saved = isLone ? items.filter((item) => item === 'a') : items;
  const isShown = (item: unknown): boolean => shown.some((text) => item === (typeof item === 'number' ? +text : text));
  return saved.length === shown.length && saved.every(isShown);
}

/** Edits, sets, resets and reopens a bound form. Returns the first disagreement. */
async function play(draft: Draft, form: HTMLFormElement, initial: unknown, random: Random): Promise<string | null> {
  const html = form.innerHTML;
  let unbind = bindForm(draft, form);
  const steps: Readonly<Record<string, () => void>> = {
    bind: () => undefined,
    edit: () => edit(form, random),
    'edit again': () => edit(form, random),
    reopen() {
      unbind();
      form.innerHTML = html;
      unbind = bindForm(draft, form);
    },
    'set null': () => draft.set({ x: null }),
    'edit null': () => edit(form, random),
    reset: () => form.reset(),
  };
  try {
    for (const [name, step] of Object.entries(steps)) {
      step();
      for (let turn = 0; turn < 4; turn++) await Promise.resolve();
      const { x } = draft.getSnapshot();
      const shown = JSON.stringify(new FormData(form).getAll('x'));
      if (!agrees(form, initial, x)) return `after "${name}", the draft has ${JSON.stringify(x)} and the form ${shown}`;
    }
    return null;
  } finally {
    unbind();
    draft.discard();
  }
}

export async function playPairs(draftOf: (name: string, initial: { x: unknown }) => Draft): Promise<string[]> {
  const random = seededRandom(1);
  const problems: string[] = [];
  for (const [html, accepted] of controls()) {
    for (const [kind, initials] of Object.entries(values)) {
      for (const initial of initials) {
        const pair = `${html} with ${JSON.stringify(initial)}`;
        const form = document.body.appendChild(document.createElement('form'));
        form.innerHTML = html;
        const outcome = await play(draftOf(pair, { x: initial }), form, initial, random).catch(String);
        const isRight = accepted.includes(kind as Kind) ? outcome === null : outcome?.includes('cannot bind "x"');
        if (isRight !== true) problems.push(`${pair}: ${outcome ?? 'not refused'}`);
        form.remove();
      }
    }
  }
  return problems;
}
