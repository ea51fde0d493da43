/** A person who uses the starter in Firefox, which Playwright cannot drive. A small counterpart of `BoardUser`. */
import { type Cards, type ColumnName, columnNames } from './board-user.ts';
import { Firefox, type FirefoxTab } from './firefox.ts';
import { expect } from './fixtures.ts';

export class FirefoxBoardUser {
  readonly name: string;
  readonly #firefox: Firefox;
  #openTab: FirefoxTab | null = null;

  /** Returns null if Firefox is not installed. */
  static async launch(profile: string, name: string): Promise<FirefoxBoardUser | null> {
    const firefox = await Firefox.launch(profile);
    return firefox === null ? null : new FirefoxBoardUser(firefox, name);
  }

  private constructor(firefox: Firefox, name: string) {
    this.#firefox = firefox;
    this.name = name;
  }

  get #tab(): FirefoxTab {
    if (this.#openTab === null) throw new Error(`${this.name} has no open tab`);
    return this.#openTab;
  }

  async open(address: string): Promise<void> {
    this.#openTab = await this.#firefox.open(address);
  }

  /** Resolves when the new page has replaced the old one. */
  async reload(): Promise<void> {
    const loadedAt = (): Promise<number> => this.#tab.evaluate(() => performance.timeOrigin);
    const before = await loadedAt();
    await this.#tab.reload();
    await expect(async () => expect(await loadedAt()).not.toBe(before)).toPass({ timeout: 60_000 });
  }

  /** Closes the tab. The browser keeps its boards. */
  async close(): Promise<void> {
    await this.#tab.close();
    this.#openTab = null;
  }

  quit(): Promise<void> {
    return this.#firefox.close();
  }

  async untilCached(): Promise<void> {
    const state = () => this.#tab.evaluate(async () => (await navigator.serviceWorker.ready).active?.state);
    await expect.poll(state).toBe('activated');
  }

  introduce(): Promise<void> {
    return this.#submit('Your name', this.name);
  }

  add(column: ColumnName, text: string): Promise<void> {
    return this.#submit(`New card in ${column}`, text);
  }

  /** Waits for the field with this label, types into it, and submits its form if it has one. */
  async #submit(label: string, text: string): Promise<void> {
    const type = (given?: { label: string; text: string }): boolean => {
      const field = [...document.querySelectorAll('input')].find(({ ariaLabel }) => ariaLabel === given?.label);
      // React ignores an assignment to `value`.
      if (field !== undefined) Reflect.set(HTMLInputElement.prototype, 'value', given?.text, field);
      field?.focus();
      return field?.dispatchEvent(new InputEvent('input', { bubbles: true })) ?? false;
    };
    await expect.poll(() => this.#tab.evaluate(type, { label, text }), { message: label }).toBe(true);
    await this.#tab.evaluate(() => document.activeElement?.closest('form')?.requestSubmit());
  }

  async seesSaved(cards: Cards): Promise<void> {
    const read = (names: readonly string[] = []) => {
      const textsIn = (name: string) =>
        [...document.querySelectorAll(`section[aria-label="${name}"] li`)].map((card) => card.textContent);
      return {
        cards: Object.fromEntries(names.map((name) => [name, textsIn(name)])),
        status: (document.querySelector('main [role=status]') ?? document.body).textContent,
      };
    };
    await expect
      .poll(() => this.#tab.evaluate(read, columnNames), { message: `the board of ${this.name}` })
      .toEqual({ cards, status: 'All changes are saved' });
  }
}
