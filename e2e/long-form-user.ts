/** Somebody who fills in `sync-apps/long-form` with a real mouse and keyboard, in Chromium or Firefox. */
import type { TabMember } from '../toolkit/playwright/index.ts';
import type { Firefox } from './firefox.ts';
import { expect } from './fixtures.ts';
import { RotaUser } from './rota-user.ts';

export interface Shift {
  readonly name: string;
  readonly phone: string;
  readonly day: string;
  readonly note: string;
  readonly hasCar: boolean;
}

export interface Tab {
  evaluate<Value>(run: (given?: string[]) => Value, given?: string[]): Promise<Value>;
  click(x: number, y: number): Promise<void>;
  type(text: string): Promise<void>;
  close(): Promise<void>;
  crash(): Promise<void>;
  reopen(): Promise<unknown>;
}

export const chromiumTab = (member: TabMember<unknown, unknown, unknown>): Tab => ({
  evaluate: (run, given) => member.page.evaluate(run, given),
  click: (x, y) => member.page.mouse.click(x, y),
  type: (text) => member.page.keyboard.type(text),
  close: () => member.close(),
  crash: () => member.crash(),
  reopen: () => member.reopen(),
});

export async function firefoxTab(firefox: Firefox, link: string): Promise<Tab> {
  let tab = await firefox.open(link);
  return {
    evaluate: (run, given) => tab.evaluate(run, given),
    click: (x, y) => tab.click(x, y),
    type: (text) => tab.type(text),
    close: () => tab.close(),
    crash: () => firefox.crashTabs(),
    reopen: async () => (tab = await firefox.open(link)),
  };
}

/** Runs in the page. Returns the middle of the first matching element that a click can reach. */
function locate([selector = '', text]: string[] = []): { x: number; y: number } {
  for (const element of document.querySelectorAll(selector)) {
    if (text !== undefined && element.textContent.trim() !== text) continue;
    const { left, top, width, height } = element.getBoundingClientRect();
    const middle = { x: Math.round(left + width / 2), y: Math.round(top + height / 2) };
    if (element.contains(document.elementFromPoint(middle.x, middle.y))) return middle;
  }
  throw new Error(`cannot click ${text ?? selector} in: ${document.body.innerText}`);
}

/** Runs in the page. */
function readFields(ids: string[] = []): unknown[] {
  return ids.map((id) => {
    const field = document.querySelector<HTMLInputElement>(`#${id}`);
    if (field?.type === 'checkbox') return field.checked;
    return field?.matches('input, select, textarea') === true ? field.value : field?.textContent;
  });
}

export class LongFormUser extends RotaUser {
  readonly tab: Tab;

  constructor(tab: Tab, name: string) {
    super(name);
    this.tab = tab;
  }

  /** What this user enters for a day. */
  shift(day: string): Shift {
    return { name: this.name, phone: '5551234', day, note: '<b>Late</b> start', hasCar: true };
  }

  evaluate<Value>(run: () => Value): Promise<Value> {
    return this.tab.evaluate(run);
  }

  async #clickOn(...target: [selector: string] | [selector: string, text: string]): Promise<void> {
    await expect(async () => {
      const { x, y } = await this.tab.evaluate(locate, target);
      await this.tab.click(x, y);
    }).toPass({ timeout: 30_000 });
  }

  click(label: string): Promise<void> {
    return this.#clickOn('button, option, [role=option]', label);
  }

  async type(field: keyof Shift, text: string): Promise<void> {
    await this.click(field === 'note' ? 'Step 2' : 'Step 1');
    await this.#clickOn(`#${field}`);
    await this.tab.type(text);
  }

  async choose(day: string): Promise<void> {
    await this.click('Step 1');
    await this.#clickOn('#day');
    await this.click(day);
  }

  async fill(day: string): Promise<void> {
    for (const field of ['name', 'phone', 'note'] as const) await this.type(field, this.shift(day)[field]);
    await this.#clickOn('#hasCar');
    await this.choose(day);
  }

  async submit(): Promise<void> {
    await this.click('Step 2');
    await this.click('Sign up');
    await this.seesEmptyForm();
  }

  async seesForm({ name, phone, day, note, hasCar }: Shift): Promise<void> {
    await this.click('Step 2');
    await expect.poll(() => this.tab.evaluate(readFields, ['note', 'hasCar'])).toEqual([note, hasCar]);
    await this.click('Step 1');
    await expect.poll(() => this.tab.evaluate(readFields, ['name', 'phone', 'day'])).toEqual([name, phone, day]);
  }

  seesEmptyForm(): Promise<void> {
    return this.seesForm({ name: '', phone: '', day: '', note: '', hasCar: false });
  }

  async crashAndReturn(): Promise<void> {
    await this.tab.crash();
    await this.tab.reopen();
  }
}
