/** People who use the rota in `sync-apps/vue-form`, in Chromium or Firefox. They act and read only through the page. */
import type { Page } from 'playwright/test';
import type { TabMember } from '../toolkit/playwright/index.ts';
import type { Firefox, FirefoxTab } from './firefox.ts';
import { expect } from './fixtures.ts';

/** Runs in the page. */
function readScreen() {
  return {
    shifts: [...document.querySelectorAll('#shifts li')].map((shift) => shift.textContent).toSorted(),
    status: document.querySelector('[role=status]')?.textContent,
    notices: document.querySelector<HTMLElement>('.flotilla-sync')?.innerText.replaceAll(/\s+/g, ' '),
    name: document.querySelector<HTMLInputElement>('[name=name]')?.value,
  };
}

export abstract class RotaUser {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  abstract evaluate<Value>(run: () => Value): Promise<Value>;
  abstract fill(day: string): Promise<void>;
  abstract click(label: string): Promise<void>;

  /** Submits the form, and returns the shift's text. */
  async signUp(day: string): Promise<string> {
    await this.fill(day);
    await this.click('Sign up');
    await this.sees({ name: '' });
    return `${this.name} on ${day}`;
  }

  /** Waits for these parts of the screen, also through a reload. */
  async sees(parts: Partial<Record<'shifts' | 'status' | 'notices' | 'name', unknown>>): Promise<void> {
    const read = () => this.evaluate(readScreen).catch((error: unknown) => ({ error }));
    await expect.poll(read, { message: `the screen of ${this.name}` }).toMatchObject(parts);
  }

  reads(notice: RegExp): Promise<void> {
    return this.sees({ notices: expect.stringMatching(notice) });
  }

  /** Identifies the current load of the page. */
  loadedAt(): Promise<number> {
    return this.evaluate(() => performance.timeOrigin);
  }

  async untilReloaded(loadedAt: number): Promise<void> {
    // The pauses between a page's checks of the site grow to a minute.
    await expect(async () => expect(await this.loadedAt()).not.toBe(loadedAt)).toPass({ timeout: 120_000 });
  }

  async reload(): Promise<void> {
    const loadedAt = await this.loadedAt();
    await this.evaluate(() => void setTimeout(() => location.reload()));
    await this.untilReloaded(loadedAt);
  }

  /** Makes the page appear hidden until its next load. Headless browsers hide no tab. */
  hide(): Promise<void> {
    return this.evaluate(() => {
      Object.defineProperties(document, { hidden: { value: true }, visibilityState: { value: 'hidden' } });
      document.dispatchEvent(new Event('visibilitychange'));
    });
  }

  async untilCached(): Promise<void> {
    const state = () => this.evaluate(async () => (await navigator.serviceWorker.ready).active?.state);
    await expect.poll(state).toBe('activated');
  }
}

export class ChromiumRotaUser extends RotaUser {
  readonly member: TabMember<unknown, unknown, unknown>;

  constructor(member: TabMember<unknown, unknown, unknown>, name: string) {
    super(name);
    this.member = member;
  }

  get page(): Page {
    return this.member.page;
  }

  evaluate<Value>(run: () => Value): Promise<Value> {
    return this.page.evaluate(run);
  }

  async fill(day: string): Promise<void> {
    await this.page.getByLabel('Name').fill(this.name);
    await this.page.getByRole('combobox').selectOption(day);
  }

  click(label: string): Promise<void> {
    return this.page.getByRole('button', { name: label, exact: true }).click();
  }
}

export class FirefoxRotaUser extends RotaUser {
  readonly #firefox: Firefox;
  #openTab: FirefoxTab | null = null;

  constructor(firefox: Firefox, name: string) {
    super(name);
    this.#firefox = firefox;
  }

  get #tab(): FirefoxTab {
    if (this.#openTab === null) throw new Error(`${this.name} has no open tab`);
    return this.#openTab;
  }

  async open(address: string): Promise<void> {
    this.#openTab = await this.#firefox.open(address);
  }

  async close(): Promise<void> {
    await this.#tab.close();
    this.#openTab = null;
  }

  evaluate<Value>(run: () => Value): Promise<Value> {
    return this.#tab.evaluate(run);
  }

  fill(day: string): Promise<void> {
    const fill = (values: Record<string, string> = {}): void => {
      for (const [name, value] of Object.entries(values)) {
        const field = document.querySelector<HTMLInputElement | HTMLSelectElement>(`[name=${name}]`);
        if (field === null) throw new Error(`the form has no field ${name}`);
        field.value = value;
        for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
      }
    };
    return this.#tab.evaluate(fill, { name: this.name, day });
  }

  async click(label: string): Promise<void> {
    const click = (text?: string): boolean => {
      const buttons = [...document.querySelectorAll('button')];
      const button = buttons.find((each) => each.textContent === text && each.checkVisibility());
      button?.click();
      return button !== undefined;
    };
    await expect.poll(() => this.#tab.evaluate(click, label), { message: `the button ${label}` }).toBe(true);
  }
}
