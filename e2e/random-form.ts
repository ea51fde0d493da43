/** A seeded random form that a user edits and a page changes, with the values that its draft must have. */
import { type Random, seededRandom } from '../src/core/random.ts';

const kinds = ['text', 'typed', 'number', 'flag', 'select', 'radios', 'multiple', 'boxes', 'rows'] as const;
const texts = ['Ann', 'Ben', 'Cy', 'Dee', ''];
const numbers: readonly (readonly [string, string | number])[] = [
  ['12,50', '12,50'],
  ['-', '-'],
  ['-5', -5],
  ['1.50', 1.5],
  ['', ''],
  [' ', ' '],
  ['0', 0],
  ['0x1', '0x1'],
  ['12345678901234567891', '12345678901234567891'],
];

/** Two values for each type of field that takes text. */
export const samples: Readonly<Record<string, readonly [string, string]>> = {
  text: ['Ann', '12'],
  search: ['Ann', '12'],
  tel: ['+47 1', '12'],
  url: ['https://example.org/', 'https://example.com/'],
  email: ['ann@example.org', 'ben@example.org'],
  hidden: ['Ann', '12'],
  textarea: ['Two\nlines', '12'],
  number: ['-2.5', '0'],
  range: ['30', '0'],
  color: ['#ff0000', '#0000ff'],
  date: ['2030-01-31', '2031-02-01'],
  time: ['09:30', '23:59'],
  'datetime-local': ['2030-01-31T09:30', '2031-02-01T23:59'],
  month: ['2030-01', '2031-02'],
  week: ['2030-W01', '2031-W52'],
};

export const fieldOf = (type: string, attributes: string): string =>
  type === 'textarea' ? `<textarea ${attributes}></textarea>` : `<input ${attributes} type="${type}" step="any">`;

export type Value = string | number | boolean | string[];

export interface Control {
  readonly name: string;
  readonly kind: (typeof kinds)[number];
  /** A key of `samples`, for the kind `typed`. */
  readonly type: string;
  /** Two steps are in the form. The third is beside it, and has the attribute `form`. */
  readonly step: number;
  value: Value;
  choices: string[];
  withdrawn: string[];
  rows: number;
}

const isSingle = ({ kind }: Control): boolean => kind === 'select' || kind === 'radios';
const isMultiple = ({ kind }: Control): boolean => kind === 'multiple' || kind === 'boxes';
const listOf = ({ value }: Control): string[] => [value].flat().map(String);

export function initialOf(control: Control): Value {
  if (control.kind === 'rows' || isMultiple(control)) return [];
  if (control.kind === 'number') return 7;
  if (control.kind === 'typed') return found(samples[control.type])[0];
  return control.kind === 'flag' ? false : isSingle(control) ? 'c0' : '';
}

export function randomControls(seed: number): Control[] {
  const random = seededRandom(seed);
  return Array.from({ length: 7 }, (_, i) => {
    // A text field shows that its step is one.
    const kind = i < 2 ? 'text' : (kinds[1 + random.below(kinds.length - 1)] ?? 'text');
    const step = i < 2 ? i : random.below(3);
    const choices = ['c0', 'c1', 'c2'];
    const types = Object.keys(samples);
    const type = found(types[random.below(types.length)]);
    const control: Control = { name: `f${i}`, kind, type, step, value: '', choices, withdrawn: [], rows: 2 };
    return { ...control, value: initialOf(control) };
  });
}

function found<Item>(item: Item | null | undefined): Item {
  if (item === null || item === undefined) throw new Error('the form lacks an element');
  return item;
}

function parse(html: string): HTMLElement {
  const template = document.createElement('template');
  template.innerHTML = html;
  return template.content.firstElementChild as HTMLElement;
}

export class RandomForm {
  readonly form: HTMLFormElement = parse('<form id="random" data-reload-safe></form>') as HTMLFormElement;
  readonly controls: Control[];
  readonly #random: Random;
  readonly #steps: HTMLFieldSetElement[];

  constructor(seed: number, controls: Control[]) {
    this.#random = seededRandom(seed, 1);
    this.controls = controls;
    this.#steps = [0, 1, 2].map((step) => this.#renderStep(step));
    this.form.append(...this.#steps.slice(0, 2));
  }

  attach(parent: ParentNode): void {
    parent.append(this.form, ...this.#steps.slice(2));
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)] as Item;
  }

  isUsable({ step }: Control): boolean {
    return this.#steps[step]?.isConnected === true && !this.#steps[step].disabled;
  }

  /** What a user does to a field. Returns a description. */
  edit(): string {
    const control = this.pick(this.controls);
    const fields = this.#fieldsOf(control);
    if (!this.isUsable(control) || fields.length === 0) return 'nothing';
    const field = this.pick(fields) as HTMLInputElement;
    const { kind, choices } = control;
    if (kind === 'text') control.value = field.value = this.pick(texts);
    else if (kind === 'typed') control.value = field.value = this.pick(found(samples[control.type]));
    else if (kind === 'number') [field.value, control.value] = this.pick(numbers);
    else if (kind === 'flag') control.value = field.checked = control.value !== true;
    else if (kind === 'rows') {
      const list = this.#rowsOf(control);
      list[fields.indexOf(field)] = field.value = this.pick(texts);
      control.value = list;
    } else if (choices.length === 0) return 'nothing';
    else {
      const choice = this.pick(choices);
      const others = listOf(control).filter((text) => text !== choice && !control.withdrawn.includes(text));
      const isChosen = isSingle(control) || !listOf(control).includes(choice);
      control.value = isSingle(control) ? choice : [...others, ...(isChosen ? [choice] : [])];
      const element = this.#choiceOf(control, choice);
      if (element instanceof HTMLOptionElement) {
        for (const option of (field as unknown as HTMLSelectElement).options) {
          option.selected = listOf(control).includes(option.value);
        }
      } else if ((element as HTMLInputElement).checked !== isChosen && this.pick([true, false])) {
        (element as HTMLInputElement).click();
        return `${control.name}: clicked ${choice}`;
      } else Object.assign(element, { checked: isChosen });
      return this.#announce(element.closest('select') ?? element, control);
    }
    return this.#announce(field, control);
  }

  /** What a page does to the form. Returns a description. */
  change(): string {
    const control = this.pick(this.controls);
    const step = found(this.#steps[control.step]);
    if (control.step < 2 && (!step.isConnected || this.#random.below(12) === 0)) return this.#toggleStep(control.step);
    if (step.disabled || this.#random.below(12) === 0) {
      step.disabled = !step.disabled;
      return `disabled of step ${control.step}: ${step.disabled}`;
    }
    if (control.kind === 'rows') return `${control.name}: ${this.#changeRows(control)}`;
    if (isSingle(control) || isMultiple(control)) return `${control.name}: ${this.#changeChoices(control)}`;
    this.#redraw(control);
    return `${control.name}: redrawn`;
  }

  /** Returns values for `draft.set`, some of whose choices and rows have not arrived. */
  lateValues(): Record<string, Value> {
    const control = this.pick(this.controls);
    const late = this.#nextChoice(control);
    if (control.kind === 'rows') control.value = ['Eve', 'Fay', 'Gus', 'Hal'];
    else if (isSingle(control)) control.value = late;
    else if (isMultiple(control)) control.value = [...control.choices.slice(0, 1), late];
    return { [control.name]: control.value };
  }

  /** A submission does not wait for a choice that was withdrawn. */
  submit(): void {
    for (const control of this.controls) {
      const isLocked = !this.isUsable(control) && (control.kind === 'select' || control.kind === 'multiple');
      if (this.#fieldsOf(control).length > 0 && !isLocked) this.#drop(control, control.withdrawn);
    }
    this.form.requestSubmit();
  }

  #announce(field: Element, { name, value }: Control): string {
    for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
    return `${name}: edited to ${JSON.stringify(value)}`;
  }

  #toggleStep(index: number): string {
    const step = found(this.#steps[index]);
    if (step.isConnected) step.remove();
    else this.form.append((this.#steps[index] = this.pick([step, this.#renderStep(index)])));
    return `step ${index} toggled`;
  }

  #changeChoices(control: Control): string {
    const action = this.pick(['remove', 'replace', 'add', 'redraw', 'reverse']);
    const box = this.#boxOf(control);
    const list = box.querySelector('optgroup') ?? box.querySelector('select') ?? box;
    const choice = this.pick(control.choices);
    if (action === 'add' || control.choices.length === 0) {
      const added = this.#nextChoice(control);
      control.choices.push(added);
      list.append(parse(this.#renderChoice(control, added)));
      return `add ${added}`;
    }
    if (action === 'redraw') this.#redraw(control);
    else if (action === 'reverse') list.append(...[...list.children].toReversed());
    else {
      control.choices = control.choices.filter((other) => other !== choice);
      control.withdrawn.push(choice);
      this.#drop(control, [choice]);
      if (action === 'remove') this.#choiceOf(control, choice).remove();
      else list.innerHTML = control.choices.map((other) => this.#renderChoice(control, other)).join('');
    }
    return `${action} ${choice}`;
  }

  #changeRows(control: Control): string {
    const action = control.rows === 0 ? 'add' : this.pick(['add', 'remove', 'move', 'redraw', 'render without']);
    const box = this.#boxOf(control);
    const index = this.#random.below(control.rows || 1);
    const list = this.#rowsOf(control);
    if (action === 'add') {
      control.rows++;
      box.append(parse(this.#renderRow(control, '')));
    } else if (action === 'redraw') this.#redraw(control);
    else if (action === 'move') {
      list.unshift(...list.splice(index, 1));
      box.prepend(found(box.children[index]));
    } else {
      list.splice(index, 1);
      const shown = list.slice(0, --control.rows);
      // Blank rows would not say which one has left.
      if (action === 'remove' || shown.every((text) => text === '')) box.children[index]?.remove();
      else box.innerHTML = shown.map((text) => this.#renderRow(control, text)).join('');
    }
    control.value = list;
    return `${action} row ${index}`;
  }

  #drop(control: Control, choices: readonly string[]): void {
    if (isMultiple(control)) control.value = listOf(control).filter((text) => !choices.includes(text));
    else if (isSingle(control) && choices.includes(String(control.value))) control.value = '';
  }

  #nextChoice = ({ choices, withdrawn }: Control): string => `c${choices.length + withdrawn.length}`;

  #rowsOf(control: Control): string[] {
    const list = listOf(control);
    return Array.from({ length: Math.max(list.length, control.rows) }, (_, i) => list[i] ?? '');
  }

  #boxOf({ name, step }: Control): Element {
    return found(this.#steps[step]?.querySelector(`[data-box=${name}]`));
  }

  #fieldsOf(control: Control): Element[] {
    return [...this.#boxOf(control).querySelectorAll('[name]')].filter(({ isConnected }) => isConnected);
  }

  #choiceOf(control: Control, choice: string): Element {
    return found(this.#boxOf(control).querySelector(`[value=${choice}]`));
  }

  #redraw(control: Control): void {
    this.#boxOf(control).innerHTML = this.#render(control);
  }

  #renderStep(step: number): HTMLFieldSetElement {
    const controls = this.controls.filter((control) => control.step === step);
    const boxes = controls.map((control) => `<div data-box="${control.name}">${this.#render(control)}</div>`);
    return parse(`<fieldset>${boxes.join('')}</fieldset>`) as HTMLFieldSetElement;
  }

  #attributes = ({ name, step }: Control): string => `name="${name}"${step === 2 ? ' form="random"' : ''}`;

  #renderRow = (control: Control, text: string): string =>
    `<div><input ${this.#attributes(control)} value="${text}"></div>`;

  #renderChoice(control: Control, choice: string): string {
    if (control.kind === 'select' || control.kind === 'multiple') return `<option value="${choice}">${choice}</option>`;
    return `<input ${this.#attributes(control)} type="${isSingle(control) ? 'radio' : 'checkbox'}" value="${choice}">`;
  }

  #render(control: Control): string {
    const { kind } = control;
    if (kind === 'rows') return this.#renderRow(control, '').repeat(control.rows);
    const choices = control.choices.map((choice) => this.#renderChoice(control, choice)).join('');
    if (kind === 'radios' || kind === 'boxes') return choices;
    const attributes = this.#attributes(control);
    if (kind === 'typed') return fieldOf(control.type, attributes);
    if (kind !== 'select' && kind !== 'multiple')
      return `<input ${attributes}${kind === 'flag' ? ' type="checkbox"' : ''}>`;
    const options = this.pick([choices, `<optgroup>${choices}</optgroup>`]);
    return `<select ${attributes}${kind === 'multiple' ? ' multiple' : ''}>${options}</select>`;
  }
}
