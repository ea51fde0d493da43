/** A person who uses the starter in a browser of their own. Acts and reads only through the page. */
import type { Locator, Page } from 'playwright/test';
import type { TabMember } from '../toolkit/playwright/index.ts';
import { expect } from './fixtures.ts';

export const columnNames = ['To do', 'Doing', 'Done'] as const;
export type ColumnName = (typeof columnNames)[number];
export type Cards = Record<ColumnName, string[]>;

export class BoardUser {
  readonly member: TabMember<unknown, unknown, unknown>;
  readonly name: string;

  constructor(member: TabMember<unknown, unknown, unknown>, name: string) {
    this.member = member;
    this.name = name;
  }

  get page(): Page {
    return this.member.page;
  }

  get status(): Locator {
    return this.page.getByRole('main').getByRole('status');
  }

  get title(): Locator {
    return this.page.getByLabel('Board title');
  }

  get online(): Locator {
    return this.page.getByRole('list', { name: 'Online' }).getByRole('listitem');
  }

  button(name: string | RegExp): Locator {
    return this.page.getByRole('button', { name, exact: true });
  }

  region(name: ColumnName | 'Refused cards' | 'Update of the board'): Locator {
    return this.page.getByRole('region', { name, exact: true });
  }

  async introduce(): Promise<void> {
    await this.page.getByLabel('Your name').fill(this.name);
  }

  async add(column: ColumnName, text: string): Promise<void> {
    const field = this.page.getByLabel(`New card in ${column}`);
    await field.fill(text);
    await field.press('Enter');
    await expect(this.region(column).getByRole('listitem').filter({ hasText: text })).toBeVisible();
  }

  /** Types a card's new text. Enter saves it. */
  async startEditing(text: string, replacement: string): Promise<void> {
    await this.button(text).click();
    await this.page.getByLabel('Card text').fill(replacement);
  }

  async cards(): Promise<Cards> {
    const read = async (name: ColumnName) => [name, await this.region(name).getByRole('listitem').allTextContents()];
    return Object.fromEntries(await Promise.all(columnNames.map(read))) as Cards;
  }

  async sees(cards: Cards): Promise<void> {
    await expect.poll(() => this.cards(), { message: `the cards of ${this.name}` }).toEqual(cards);
  }

  /** Waits until the page shows these cards, and reports neither a pending change nor a problem. */
  async seesSaved(cards: Cards): Promise<void> {
    await this.sees(cards);
    await expect(this.status, `the status of ${this.name}`).toHaveText('All changes are saved');
    await this.sees(cards);
  }

  /** Opens a closed browser at the list of boards, and chooses one. */
  async comeBack(title: string): Promise<void> {
    this.member.entry = { enter: (page) => page.getByRole('link', { name: title, exact: true }).click() };
    await this.member.reopen();
  }
}
